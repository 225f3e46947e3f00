package term

import (
	"time"

	"weed/master/internal/async"
)

// EveryPulse calls work once per heartbeat interval and after each send on ask, until the term ends.
func (t *Term) EveryPulse(ask <-chan struct{}, work func()) {
	t.EveryPulseOr(ask, func(bool) { work() })
}

// quickly is the longest that work may take and still be repeated without a pause.
const quickly = 5 * time.Millisecond

// EveryPulseOr is like EveryPulse, but tells work whether the interval has triggered the call. In a large cluster requests never stop. So
// slow work is followed by a pause of four times its duration, or one interval at most.
func (t *Term) EveryPulseOr(ask <-chan struct{}, work func(pulse bool)) {
	tick := async.NewTicker(t.Clock, t.Cfg.Pulse)
	for {
		cause := tick.NextOr(t.Ctx, ask)
		if cause == async.Canceled {
			return
		}
		began := t.Clock.Now()
		work(cause == async.TimeUp)
		ended := t.Clock.Now()
		if took := ended.Sub(began); took > quickly {
			t.Clock.Wait(t.Ctx, ended.Add(min(4*took, t.Cfg.Pulse)), nil)
		}
	}
}

// Warming reports whether volume servers may not have reported yet in this term.
func (t *Term) Warming() bool { return t.Clock.Now().Before(t.WarmUpEnd) }

// AwaitServers waits until all servers that were known before this term have reported, or have had the time to report.
func (t *Term) AwaitServers() {
	for t.Warming() {
		heard := t.News.Wait()
		if t.Tree.Unheard() == 0 || t.Clock.Wait(t.Ctx, t.WarmUpEnd, heard) == async.Canceled {
			return
		}
	}
}

// SilentPulses is the number of heartbeat intervals after which the topology drops a silent server.
const SilentPulses = 3
