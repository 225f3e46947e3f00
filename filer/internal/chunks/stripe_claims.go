package chunks

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"time"

	"weed/client"
	"weed/internal/blob"
	"weed/internal/erasure"
	"weed/internal/task/pause"
	"weed/internal/wire"
)

const (
	// stripeClaim is the number of keys in a claim for stripes. Such a claim costs a record for each column.
	stripeClaim = 256
	// stripeAssignTimeout leaves the masters the time to create a set. After that, copies are the quicker way.
	stripeAssignTimeout = 10 * time.Second
	// copiesTime is how long a placement without a usable set gets copies, before the masters are asked again.
	copiesTime = 2 * time.Second
	// recheckWait is how long such a placement waits for that response. A store without stripes must go on writing while its masters elect.
	recheckWait = time.Second
	// Writers wait for so long for a set that the masters announce, and ask in these intervals.
	vacuumWait, vacuumLook = 15 * time.Second, 200 * time.Millisecond
)

var errNoSet = errors.New("no set takes stripes")

// forStripes returns the key of a placement's claims for stripes. ok is false if its contents get no stripes: a set has no time to live,
// and is not on one server.
func (at *Placement) forStripes() (key Placement, ok bool) {
	ok = at.Stripes && at.TTL == "" && at.DataCenter == "" && at.Rack == "" && at.DataNode == ""
	return Placement{Collection: at.Collection, Replication: at.Replication, Stripes: true}, ok
}

func (n *claim) scheme() erasure.Scheme {
	return erasure.Scheme{Data: n.set.Data, Parity: n.set.Parity}
}

// scheme returns the scheme of the set that takes the next stripe. ok is false if there is none.
func (c *claims) scheme(ctx context.Context, key Placement) (s erasure.Scheme, ok bool) {
	c.mu.Lock()
	if open, paused := c.open[key], c.pausedLocked(key); paused || open != nil {
		c.mu.Unlock()
		if paused {
			return s, false
		}
		return open.scheme(), true
	}
	f := c.fillLocked(key, 0)
	var impatient <-chan time.Time
	if _, hadCopies := c.paused[key]; hadCopies {
		impatient = time.After(time.Until(f.began.Add(recheckWait)))
	}
	c.mu.Unlock()
	select {
	case <-impatient:
	case <-f.done:
		if f.err == nil {
			return f.claim.scheme(), true
		}
	case <-ctx.Done():
	}
	return s, false
}

// pause has a placement write copies for a time.
func (c *claims) pause(key Placement, d time.Duration) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if until := time.Now().Add(d); until.After(c.paused[key]) {
		c.paused[key] = until
	}
}

func (c *claims) pausedLocked(key Placement) bool {
	return key.Stripes && time.Now().Before(c.paused[key])
}

// makeForStripes assigns keys in a set, and claims them in each column. failed is the column that has ended the last claim, or 0.
func (c *claims) makeForStripes(ctx context.Context, key Placement, failed blob.VolumeID) (n *claim, err error) {
	defer func() {
		if err != nil {
			c.pause(key, copiesTime)
		}
	}()
	a, err := c.assignStripes(ctx, key, failed)
	if err != nil || a.Set == nil {
		return nil, cmp.Or(err, errNoSet)
	}
	first, err := blob.ParseFileID(a.FID)
	if err != nil || uint32(first.Volume) != a.Set.First {
		return nil, fmt.Errorf("%w: the master assigned %q", client.ErrUnavailable, a.FID)
	}
	n = &claim{first: first, set: a.Set, count: min(max(a.Count, 1), stripeClaim), key: key, touched: c.now(),
		leftBytes: cmp.Or(max(a.MostBytes, 0), math.MaxInt64)}
	c.pace.set(a.BytesPerSecond)
	return n, c.record(ctx, n, len(a.Set.Columns))
}

func (c *claims) assignStripes(ctx context.Context, key Placement, failed blob.VolumeID) (wire.StripeAssignment, error) {
	request := wire.AssignStripes{Collection: key.Collection, Replication: key.Replication, Count: stripeClaim, Failed: uint32(failed)}
	for end := time.Now().Add(vacuumWait); ; request.Failed = 0 {
		limited, cancel := context.WithTimeout(ctx, stripeAssignTimeout)
		a, err := c.client.Columns().Assign(limited, request)
		cancel()
		c.mu.Lock()
		if (a.Set != nil || a.Later) && !c.pausedLocked(key) {
			delete(c.paused, key)
		}
		c.mu.Unlock()
		if !a.Later || time.Now().After(end) || !pause.For(ctx, vacuumLook) {
			return a, err
		}
	}
}
