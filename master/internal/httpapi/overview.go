package httpapi

import (
	"fmt"
	"slices"
	"time"

	"github.com/valyala/fasthttp"

	"weed/internal/blob"
	"weed/internal/cluster/problems"
	"weed/internal/http/httpx"
	"weed/internal/wire"
	"weed/master/state"
	"weed/topology"
)

// serveOverview answers wire.PathOverview.
func (h statusRoutes) serveOverview(ctx *fasthttp.RequestCtx) {
	httpx.JSON(ctx, fasthttp.StatusOK, h.overview())
}

func (h statusRoutes) overview() *wire.Overview {
	o := wire.Overview{Collections: map[string]wire.Usage{}, Awaits: h.Recovery.WhatIsAwaited(), GarbageThreshold: h.Term.Cfg.GarbageThreshold}
	changes := h.Repair.Changes.Backlog(func(*state.Volume) bool { return true })
	o.DefaultReplication, o.Changing = h.Term.DefaultPlacement().String(), changes.Left
	if len(changes.Stuck) > 0 {
		o.ChangeStuck = fmt.Sprintf("volume %d waits: %s", changes.Stuck[0].VolumeID, changes.Stuck[0].Reason)
	}
	o.Settling, o.Survival, o.Orphans = h.Health.AnyDegraded(), h.Erasure.Survival(), h.Repair.Orphans.CountUnproven()
	o.StoreWarnings, o.Backup = h.Stores.Status().Warnings, h.api.node.Backups.Status()
	o.Clock = h.Term.Clocks.Status(h.Term.Now())
	o.StateDisks = h.Registry.StateDisks.List(h.Term.Now(), h.Term.Cfg.Pulse)
	o.Metadata = h.Registry.Metadata.List(h.Term.Now(), h.Term.Cfg.Pulse)
	o.Outgrown = h.Registry.StateDisks.Outgrown(h.Term.Now(), h.Term.Cfg.Pulse)
	o.Unreached, o.Unplaced, o.Failures = h.Allocate.Unreached(), h.Allocate.WhyUnplaced(), h.Registry.Failures.List(h.Term.Now())
	o.Exposed, o.VolumeSizeLimitBytes = h.isExposed(), h.api.node.Cfg.VolumeSizeLimitBytes
	var vacuumBytes uint64
	losses := h.Term.Machine.Survive().Losses
	counted := map[uint32]bool{}
	garbageShares := map[uint32]float64{} // of coded volumes
	var names []state.ServerID            // of o.Servers
	h.Term.Tree.Walk(func(s topology.ServerStatus) {
		server := wire.ServerOverview{Role: wire.RoleVolume, Address: s.URL, DataCenter: s.DataCenter, Rack: s.Rack, FreeSlots: s.Free,
			Machine: s.Machine, Disks: h.Health.Growth.Forecast(s.Name, s.Disks, h.Term.Now()), Draining: h.Term.Tree.Draining(s.Name)}
		for i := range s.Volumes {
			v := &s.Volumes[i]
			share := float64(v.DeletedByteCount) / float64(max(v.SizeBytes, 1))
			own := *v
			if v.Code != 0 { // most of the log and of its garbage is in shards
				own.SizeBytes -= min(v.SizeBytes, v.ShardedBytes)
				own.DeletedByteCount, garbageShares[v.ID] = uint64(share*float64(own.SizeBytes)), share
			}
			if server.Add(&own); share >= o.GarbageThreshold {
				o.DueBytes += own.DeletedByteCount
			}
			if sum := o.Collections[v.Collection]; !counted[v.ID] {
				if sum.Add(v); share > 0 && share >= o.GarbageThreshold {
					vacuumBytes += v.SizeBytes
				}
				o.Collections[v.Collection], counted[v.ID] = sum, true
				if r, ok := h.Term.Machine.Volume(blob.VolumeID(v.ID)); ok && r.Wanted().Copies() == 1 {
					o.OneCopy.Add(v)
				}
				if r, ok := h.Term.Machine.Volume(blob.VolumeID(v.ID)); ok && v.FileCount > 0 && survivesLess(r, losses) && !slices.Contains(o.Weaker, r.Collection) && len(o.Weaker) < maxWeaker {
					o.Weaker = append(o.Weaker, r.Collection)
				}
			}
		}
		o.Servers, names = append(o.Servers, server), append(names, state.ServerID(s.Name))
	})
	for i, name := range names {
		for _, shard := range h.Erasure.Listed(name) {
			garbage := uint64(garbageShares[shard.ID] * float64(shard.Bytes))
			o.Servers[i].Bytes += uint64(shard.Bytes)
			if o.Servers[i].GarbageBytes += garbage; garbageShares[shard.ID] >= o.GarbageThreshold {
				o.DueBytes += garbage
			}
		}
	}
	o.Work = h.work(o.Servers, vacuumBytes)
	for _, s := range h.Registry.Down() {
		o.Servers = append(o.Servers, wire.ServerOverview{Role: wire.RoleVolume, Address: s.URL, DataCenter: s.DataCenter, Rack: s.Rack,
			Machine: s.Machine, DownSince: s.DownSinceSecond, Usage: wire.Usage{Volumes: uint64(s.Volumes)}})
	}
	h.Registry.Fronts.DropListed(o.Servers)
	o.Servers = append(o.Servers, h.Registry.Fronts.List(h.Term.Now(), h.Term.Cfg.Pulse)...)
	for _, c := range h.Health.Current() {
		trouble := wire.Trouble{Diagnosis: c.Diagnosis, Volumes: c.Volumes, Outlook: h.Repair.Outlook(c.First[0]),
			Since: h.Term.Now().Add(-time.Duration(c.Pulses) * h.Term.Cfg.Pulse).Unix()}
		for _, id := range c.First {
			trouble.First = append(trouble.First, uint32(id))
		}
		o.Troubles = append(o.Troubles, trouble)
	}
	for _, c := range h.Repair.InProgress() {
		o.Copyings = append(o.Copyings, wire.Copying{Volume: uint32(c.VolumeID), Doing: c.Doing})
	}
	scheme := h.Erasure.FinalScheme()
	o.Survive, o.DataShards, o.ParityShards = h.Survive.Status(), scheme.Data, scheme.Parity
	o.Space = h.Erasure.Space()
	o.ReportsProved, o.OwnReadable = h.api.cfg.Guard.Closed(), ownReadable(&o, h.api.cfg.OwnDirs)
	return &o
}

// ownReadable returns the directories that a report calls readable by all users.
func ownReadable(o *wire.Overview, dirs []string) (readable []string) {
	for _, s := range problems.Servers(o) {
		for i := range s.Disks {
			if path := s.Disks[i].ReadablePath; path != "" && slices.Contains(dirs, path) && !slices.Contains(readable, path) {
				readable = append(readable, path)
			}
		}
	}
	return readable
}
