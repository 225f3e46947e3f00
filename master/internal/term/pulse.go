package term

import "time"

// EveryPulse does work at each pulse and when it is asked for, until the term ends.
func (t *Term) EveryPulse(ask <-chan struct{}, work func()) {
	t.EveryPulseOr(ask, func(bool) { work() })
}

// quickly is how long work may take that is done again as soon as it is asked for.
const quickly = 5 * time.Millisecond

// EveryPulseOr is EveryPulse for work that is told whether a pulse has passed. In a large cluster there is always somebody who
// asks: what takes long is done in a fifth of the time at most, or once in a pulse.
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

// AwaitServers waits until all servers have reported that were there before this term, or have had the time to.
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

// SilentPulses is the number of pulses after which topology takes a silent server out.
const SilentPulses = 3
