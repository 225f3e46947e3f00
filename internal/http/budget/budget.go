// Package budget names the budgets that refuse requests, and keeps slow readers from using up the memory for responses.
package budget

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"golang.org/x/sync/semaphore"
)

// ErrTransfers is the refusal of a filer's or a gateway's memory. All their layers share it, so none can forget to translate it.
var ErrTransfers = errors.New("too many transfers are in flight: try again in a moment")

// A Name says what a budget is for. As an error, it says that the budget has refused a request. docs/design/load.md uses the same words.
type Name string

// The budgets that can refuse a request.
const (
	Connections Name = "connections"
	Bodies      Name = "request bodies"
	Windows     Name = "read buffers of uploads"
	Chunks      Name = "chunks in flight"
	Fragments   Name = "computed fragments"
	Listings    Name = "listings"
	BucketLists Name = "lists of buckets"
	Pictures    Name = "pictures"
)

func (n Name) Error() string { return "the budget for " + string(n) + " is used up" }

// Refuse returns an error that is both kind and n.
func (n Name) Refuse(kind error) error { return fmt.Errorf("%w (%w)", kind, n) }

// lookEvery is how often a request that waits looks for slow clients.
const lookEvery = 100 * time.Millisecond

// Responses bounds what responses hold until their clients have read them. While a request waits, slow clients lose their connections.
type Responses struct {
	free *semaphore.Weighted

	mu      sync.Mutex
	sending map[*func()]struct{}
	looked  time.Time
}

// NewResponses returns a budget of so many units.
func NewResponses(total int64) *Responses {
	return &Responses{free: semaphore.NewWeighted(total), sending: map[*func()]struct{}{}}
}

// TryAcquire takes n units if they are free, and nobody waits.
func (r *Responses) TryAcquire(n int64) bool { return r.free.TryAcquire(n) }

// Acquire waits for n units, until ctx ends.
func (r *Responses) Acquire(ctx context.Context, n int64) error {
	if r.free.TryAcquire(n) {
		return nil
	}
	acquired := make(chan error)
	go func() { acquired <- r.free.Acquire(ctx, n) }()
	for {
		r.cutSlow()
		select {
		case err := <-acquired:
			return err
		case <-time.After(lookEvery):
		}
	}
}

// Release gives n units back.
func (r *Responses) Release(n int64) { r.free.Release(n) }

// Watch follows a response that holds units. cutIfSlow is from httpx.CutIfSlow. The response ends with a call of the result, which calls release.
func (r *Responses) Watch(cutIfSlow, release func()) (end func()) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.sending[&cutIfSlow] = struct{}{}
	return func() {
		r.mu.Lock()
		delete(r.sending, &cutIfSlow)
		r.mu.Unlock()
		release()
	}
}

// cutSlow holds the lock throughout, so it never cuts a connection that has gone on to its next request.
func (r *Responses) cutSlow() {
	r.mu.Lock()
	defer r.mu.Unlock()
	if time.Since(r.looked) < lookEvery {
		return // another request has just looked
	}
	r.looked = time.Now()
	for cutIfSlow := range r.sending {
		(*cutIfSlow)()
	}
}
