// Package confirm keeps a request from acknowledging a change that it has only read, and that a failover could still undo.
//
// PostgreSQL shows a commit to readers once the commit has stopped waiting for the synchronous standbys, for example after a timeout or a
// restart. The request that made the commit has failed. But its retry finds nothing left to do, and would succeed without a commit of its own.
//
// So a server calls Track at the start of each mutating request, and Wait before it responds. A store that has such commits records its reads
// and its commits in the context. For all other stores, and for a request that ends with a commit, Wait returns at once.
package confirm

import (
	"context"
	"net/http"
	"sync"
)

// A Barrier returns nil once the synchronous standbys have everything that a read has seen.
type Barrier func(context.Context) error

// Reads records the reads of one request. It is safe for concurrent use. A nil Reads records nothing.
type Reads struct {
	mu        sync.Mutex
	count     uint64
	confirmed uint64  // the first so many reads were followed by a commit or a barrier
	barrier   Barrier // of the oldest unconfirmed read
}

type key struct{}

// tracked has the context and its Reads in one allocation.
type tracked struct {
	context.Context
	reads Reads
}

func (t *tracked) Value(k any) any {
	if k == (key{}) {
		return &t.reads
	}
	return t.Context.Value(k)
}

// Track returns a context with its own, empty Reads.
func Track(ctx context.Context) context.Context { return &tracked{Context: ctx} }

// ReadsOf returns the Reads of a context, or nil if the context is not tracked.
func ReadsOf(ctx context.Context) *Reads {
	reads, _ := ctx.Value(key{}).(*Reads)
	return reads
}

// Add records a read that has ended.
func (r *Reads) Add(barrier Barrier) {
	if r == nil {
		return
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.count == r.confirmed {
		r.barrier = barrier
	}
	r.count++
}

// Commit calls commit, which waits for the standbys. If commit succeeds, the reads that had ended before the call are confirmed.
func (r *Reads) Commit(commit func() error) error {
	if r == nil {
		return commit()
	}
	r.mu.Lock()
	before := r.count
	r.mu.Unlock()
	if err := commit(); err != nil {
		return err
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.confirmed = max(r.confirmed, before)
	return nil
}

// Wait returns nil once no failover to a synchronous standby can undo what was read with ctx.
func Wait(ctx context.Context) error {
	r := ReadsOf(ctx)
	if r == nil {
		return nil
	}
	r.mu.Lock()
	barrier, pending := r.barrier, r.count > r.confirmed
	r.mu.Unlock()
	if !pending {
		return nil
	}
	return r.Commit(func() error { return barrier(ctx) })
}

// Mutates reports whether a request with an HTTP method may change something.
func Mutates(method string) bool {
	return method != http.MethodGet && method != http.MethodHead && method != http.MethodOptions
}

// Acknowledges reports whether a client may conclude from an HTTP status that its change, or an earlier attempt at it, has taken effect.
// A repeated deletion gets 404, and a repeated creation gets 409 or 412.
func Acknowledges(status int) bool {
	return status < http.StatusMultipleChoices || status == http.StatusNotFound || status == http.StatusConflict || status == http.StatusPreconditionFailed
}
