// Package failures counts the requests that a process has failed by the store's fault. With that, the store's health follows what
// clients get, also for a cause that no other check knows.
//
// The servers decide which failures are the store's fault. This package decides which of them are more than the pause of a failover.
package failures

import (
	"sync"
	"sync/atomic"
	"time"

	"weed/internal/wire"
)

const (
	// failover is how long requests may fail while another server takes over.
	failover = 10 * time.Second
	// quiet is the time without a failure that ends a series.
	quiet = 30 * time.Second
	// memory is how long a series is still reported after its end, so that a check every few minutes sees it.
	memory = 15 * time.Minute
)

// A Request is a kind of request. Both fields come from a fixed set, which bounds a Tally.
type Request struct{ Role, Operation string }

// ProxiedRead is the operation of a volume server that fetches a blob from another server for its client.
const ProxiedRead = "proxied read"

// isLastStop reports whether the server has already tried the other servers. Otherwise its clients do that themselves.
func (r Request) isLastStop() bool {
	return r.Role == wire.RoleFiler || r.Role == wire.RoleGateway || r.Operation == ProxiedRead
}

// A series is the failures of a kind of request that follow each other closely.
type series struct {
	server, cause string
	count         uint64
	first, last   time.Time
	recovered     bool // a request has succeeded after the last failure
}

// A Tally is safe for concurrent use. A nil Tally counts nothing.
type Tally struct {
	hasSeries atomic.Bool // spares successful requests the lock

	mu     sync.Mutex
	series map[Request]*series
}

// Fail counts a request that has failed by the store's fault at the server with this address.
func (t *Tally) Fail(r Request, server, cause string) {
	if t == nil {
		return
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	now, s := time.Now(), t.series[r]
	if s == nil || now.Sub(s.last) >= quiet {
		if t.series == nil {
			t.series = map[Request]*series{}
		}
		s = &series{server: server, first: now}
		t.series[r] = s
		t.hasSeries.Store(true)
	}
	s.cause, s.count, s.last, s.recovered = cause, s.count+1, now, false
}

// Succeed notes a request that was served. It does not keep r.
func (t *Tally) Succeed(r Request) {
	if t == nil || !t.hasSeries.Load() {
		return
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	if s := t.series[r]; s != nil {
		s.recovered = true
	}
}

// Recent returns the series that an operator should know of, in no order. A series that has turned out to be a failover has the count 0,
// which takes an earlier report back.
func (t *Tally) Recent() (all []wire.Failure) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for r, s := range t.series {
		age := time.Since(s.last)
		f := wire.Failure{Role: r.Role, Server: s.server, Operation: r.Operation, Cause: s.cause, Count: s.count, AgeSeconds: int64(age.Seconds())}
		// A success does not excuse a long series: small objects may succeed while large ones fail, or one volume may be lost.
		counts := s.last.Sub(s.first) > failover || r.isLastStop() && !s.recovered
		if age >= memory || !counts && age >= quiet {
			delete(t.series, r)
			counts = false
		}
		if f.Ongoing = counts && age < quiet; !counts {
			f.Count = 0
		}
		all = append(all, f)
	}
	t.hasSeries.Store(len(t.series) > 0)
	return all
}
