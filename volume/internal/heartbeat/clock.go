package heartbeat

import (
	"time"

	"weed/internal/wire"
	"weed/storage"
)

// aheadFrom is how far in the future a vacuum must be for its volume to be named. Good clocks differ by less.
const aheadFrom = time.Hour

// A clockSurvey collects what the times mean for the volumes of one heartbeat.
type clockSurvey struct {
	report   *wire.ClockReport
	inDoubt  bool
	futureNs int64
}

func (h *Reporter) surveyClock() clockSurvey {
	c, now := h.node.Clock, h.cfg.Now()
	return clockSurvey{c.Report(h.cfg.URL, now), c.InDoubt(now), c.Stamp(now).Add(aheadFrom).UnixNano()}
}

func (s clockSurvey) add(v *storage.Volume, info *wire.VolumeInfo) {
	if s.inDoubt && info.FileCount > 0 && (info.TTL != "" || v.HasExpiring()) {
		s.report.Expires = true
	}
	if v.Origin().AsOf > s.futureNs && len(s.report.Ahead) < wire.MaxClockNames {
		s.report.Ahead = append(s.report.Ahead, info.ID)
	}
}
