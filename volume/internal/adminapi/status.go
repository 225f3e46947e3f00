package adminapi

import (
	"github.com/valyala/fasthttp"

	"weed/internal/blob"
	"weed/internal/http/httpx"
	"weed/internal/wire"
	"weed/storage"
)

// diskStatus is one directory in /status.
type diskStatus struct {
	Dir         string  `json:"dir"`
	All         uint64  `json:"all"`
	Used        uint64  `json:"used"`
	Free        uint64  `json:"free"`
	PercentFree float64 `json:"percent_free"`
	PercentUsed float64 `json:"percent_used"`
}

func (s *handler) getStatus(ctx *fasthttp.RequestCtx) {
	answer := struct {
		Version      string           `json:"Version"`
		DiskStatuses []diskStatus     `json:"DiskStatuses"`
		Volumes      []any            `json:"Volumes"`
		Scrub        wire.ScrubStatus `json:"Scrub"`
	}{Version: s.cfg.Version, Volumes: []any{}, Scrub: s.cfg.Scrubber.Status(0)}
	for _, d := range s.node.Store.Directories() {
		u := d.Usage
		disk := diskStatus{Dir: d.Path, All: u.TotalBytes, Used: u.TotalBytes - u.FreeBytes, Free: u.FreeBytes}
		if u.TotalBytes > 0 {
			disk.PercentFree = float64(u.FreeBytes) / float64(u.TotalBytes) * 100
			disk.PercentUsed = 100 - disk.PercentFree
		}
		answer.DiskStatuses = append(answer.DiskStatuses, disk)
	}
	for _, v := range s.node.Store.Volumes() {
		info := s.node.VolumeInfo(v)
		if s.cfg.SeaweedAnswers && string(ctx.UserAgent()) != wire.UserAgent {
			answer.Volumes = append(answer.Volumes, struct {
				wire.VolumeInfo
				TTL blob.TTL `json:"Ttl"`
			}{info, v.TTL})
			continue
		}
		answer.Volumes = append(answer.Volumes, info)
	}
	httpx.JSON(ctx, fasthttp.StatusOK, answer)
}

// getIdentity reports which server this is.
func (s *handler) getIdentity(ctx *fasthttp.RequestCtx) {
	httpx.JSON(ctx, fasthttp.StatusOK, s.cfg.Heartbeat.Identity())
}

// getReady reports whether a master knows this server.
func (s *handler) getReady(ctx *fasthttp.RequestCtx) {
	if reason := s.cfg.Heartbeat.Refusal(); reason != nil {
		httpx.Error(ctx, fasthttp.StatusServiceUnavailable, "the masters refuse this server: "+*reason)
		return
	}
	if !s.cfg.Heartbeat.Registered() {
		httpx.Error(ctx, fasthttp.StatusServiceUnavailable, "no master has accepted this server yet: check that one runs at the addresses of -master")
		return
	}
	httpx.JSON(ctx, fasthttp.StatusOK, struct{}{})
}

// answerVolume sends the state of a volume after a command has changed it.
func (s *handler) answerVolume(ctx *fasthttp.RequestCtx, id blob.VolumeID) {
	for _, v := range s.node.Store.Volumes() {
		if v.ID == id {
			httpx.JSON(ctx, fasthttp.StatusOK, s.node.VolumeInfo(v))
			return
		}
	}
	s.fail(ctx, storage.ErrNoVolume)
}

// postReport sends the master a heartbeat now.
func (s *handler) postReport(ctx *fasthttp.RequestCtx) {
	s.cfg.Heartbeat.Flush()
	httpx.JSON(ctx, fasthttp.StatusOK, struct{}{})
}
