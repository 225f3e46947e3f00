package notify

import (
	"context"
	"encoding/json"
	"time"

	"weed/filer/store"
)

const (
	// leaseTime is the term of a lease. The row has no date: another server takes the lease after it has seen the same version for so long. So clocks need not agree.
	leaseTime = 5 * time.Second
	// writeTime bounds the writes that must not be cut off when the server stops.
	writeTime = 2 * time.Second
)

// leaseValue is the stored form of a lease. It also tells the other servers how delivery is going.
type leaseValue struct {
	Holder  string `json:"holder,omitempty"` // "" after a release
	Problem string `json:"problem,omitempty"`
}

func readLease(q *store.Queue) (v leaseValue) {
	_ = json.Unmarshal(q.Lease, &v) // a queue without a readable lease is free
	return v
}

// writeLease is lease.Config.Write.
func (c *courier) writeLease(ctx context.Context, was store.Version, holder string, _ time.Time) (store.Version, error) {
	value, _ := json.Marshal(leaseValue{Holder: holder, Problem: *c.problem.Load()}) // strings always encode
	return c.queues.SetLease(ctx, c.queue, was, value)
}
