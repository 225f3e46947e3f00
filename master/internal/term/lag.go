package term

import (
	"sync/atomic"
	"time"
)

const (
	// lagFactor times the duration of a heartbeat is added to the silence that a server is allowed. The server may
	// have timed out before the response, and retried.
	lagFactor = 6
	// maxLagPulses bounds the added time, so that a master that is always slow still detects dead servers.
	maxLagPulses = 9
)

// Lag is how slowly this master handles heartbeats. An overloaded master must not declare a server dead whose heartbeats it has not read.
type Lag struct {
	slowest atomic.Int64  // since the last call of Allowance
	Refused atomic.Bool   // a heartbeat was refused because the lease was not renewed in time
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

// Allowance returns how much longer than usual servers may be silent. It is called a few times per heartbeat interval.
func (l *Lag) Allowance(pulse time.Duration) time.Duration {
	l.recent = max(time.Duration(l.slowest.Swap(0)), l.recent/2)
	if l.recent < pulse/10 {
		return 0
	}
	return min(lagFactor*l.recent, maxLagPulses*pulse)
}
