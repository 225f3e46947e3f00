package term

import (
	"sync/atomic"
	"time"
)

const (
	// lagFactor is how many times the time that a heartbeat takes is added to the silence that a server is allowed: it may
	// have given up before it was answered, and tried again.
	lagFactor = 6
	// maxLagPulses bounds that, so that dead servers are found by a master that is slow for good.
	maxLagPulses = 9
)

// Lag is how slow this master is with heartbeats. One that has too much to do must not take servers for silent that it has
// not listened to.
type Lag struct {
	slowest atomic.Int64  // since the last call of allowance
	Refused atomic.Bool   // a heartbeat was turned away, because the lease was not renewed in time
	recent  time.Duration // owned by the caller of Allowance
}

// Note notes how long a heartbeat took.
func (l *Lag) Note(took time.Duration) {
	for {
		slowest := l.slowest.Load()
		if int64(took) <= slowest || l.slowest.CompareAndSwap(slowest, int64(took)) {
			return
		}
	}
}

// Allowance returns for how much longer than usual servers may be silent. It is asked a few times in a pulse.
func (l *Lag) Allowance(pulse time.Duration) time.Duration {
	l.recent = max(time.Duration(l.slowest.Swap(0)), l.recent/2)
	if l.recent < pulse/10 {
		return 0
	}
	return min(lagFactor*l.recent, maxLagPulses*pulse)
}
