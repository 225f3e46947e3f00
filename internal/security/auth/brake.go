package auth

import (
	"hash/maphash"
	"net/netip"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"
)

const (
	freeFailures = 10                     // wrong logins that are answered at once
	delayStep    = 100 * time.Millisecond // for each one more
	maxDelay     = 2 * time.Second
	forgetAfter  = time.Minute // without a wrong login
)

// A Brake counts wrong logins, and says how long their answers wait. Right logins never wait, so that nobody can lock out the
// others behind the same proxy. It is a prometheus.Collector.
type Brake struct {
	prometheus.Counter
	seed maphash.Seed

	mu      sync.Mutex
	sources [1024]failures // by the hash of an address: memory is fixed, and a collision only slows down other wrong logins
}

type failures struct {
	count int
	last  time.Time
}

// NewBrake returns one that has seen no wrong login.
func NewBrake() *Brake {
	return &Brake{seed: maphash.MakeSeed(), Counter: prometheus.NewCounter(prometheus.CounterOpts{
		Name: "weed_wrong_logins_total", Help: "Requests to this process with an unknown access key, a wrong secret or a wrong signature."})}
}

// Failed counts a wrong login, and returns how long its answer is to wait.
func (b *Brake) Failed(from netip.Addr, now time.Time) time.Duration {
	b.Inc()
	if from.Is6() { // one machine has a whole network of them
		from = netip.PrefixFrom(from, 64).Masked().Addr()
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	f := &b.sources[maphash.Comparable(b.seed, from)%uint64(len(b.sources))]
	if now.Sub(f.last) > forgetAfter {
		f.count = 0
	}
	f.count, f.last = f.count+1, now
	return min(time.Duration(max(f.count-freeFailures, 0))*delayStep, maxDelay)
}
