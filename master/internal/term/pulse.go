package term

import "time"

// EveryPulse calls work once per heartbeat interval and after each send on ask, until the term ends.
func (t *Term) EveryPulse(ask <-chan struct{}, work func()) {
	t.EveryPulseOr(ask, func(bool) { work() })
}

// quickly is the longest that work may take and still be repeated without a pause.
const quickly = 5 * time.Millisecond

// EveryPulseOr is like EveryPulse, but tells work whether the interval has triggered the call. In a large cluster requests never stop. So
// slow work is followed by a pause of four times its duration, or one interval at most.
func (t *Term) EveryPulseOr(ask <-chan struct{}, work func(pulse bool)) {
	every := max(t.Cfg.Pulse, time.Millisecond)
	tick := time.NewTicker(every)
	defer tick.Stop()
	for {
		pulse := false
		select {
		case <-t.Ctx.Done():
			return
		case <-tick.C:
			pulse = true
		case <-ask:
		}
		began := time.Now()
		work(pulse)
		if took := time.Since(began); took > quickly {
			select {
			case <-time.After(min(4*took, every)):
			case <-t.Ctx.Done():
			}
		}
	}
}

// Warming reports whether volume servers may not have reported yet in this term.
func (t *Term) Warming() bool { return time.Now().Before(t.WarmUpEnd) }

// AwaitServers waits until all servers that were known before this term have reported, or have had the time to report.
func (t *Term) AwaitServers() {
	timer := time.NewTimer(time.Until(t.WarmUpEnd))
	defer timer.Stop()
	for t.Warming() {
		heard := t.News.Wait()
		if t.Tree.Unheard() == 0 {
			return
		}
		select {
		case <-heard:
		case <-timer.C:
		case <-t.Ctx.Done():
			return
		}
	}
}

// SilentPulses is the number of heartbeat intervals after which the topology drops a silent server.
const SilentPulses = 3
