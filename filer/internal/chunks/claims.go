package chunks

import (
	"cmp"
	"context"
	"crypto/rand"
	"encoding/hex"
	"errors"
	"fmt"
	"maps"
	"math"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"weed/client"
	"weed/filer/store"
	"weed/internal/blob"
	"weed/internal/cluster/trustedtime"
	"weed/internal/task/outage"
	"weed/internal/task/pause"
	"weed/internal/wire"
)

const (
	smallClaim = 256 // fids in a claim for small chunks
	largeClaim = 32  // fids in a claim for large chunks: fewer, so that the chunks spread over volumes
	// Runs of large chunks use several claims in turns, which are called tracks. A volume writes and syncs one batch at a time, so it takes
	// several volumes to keep the disks and the processors busy. There is a track for every trackBytes of buffers.
	fewestTracks, trackBytes = 4, 2 * runBytes
	largeFromBytes           = 512 << 10
	claimIdle                = 5 * time.Minute // a claim that is unused for this long is released
)

// Placement decides where a chunk may be stored. The zero value leaves the choice to the masters.
type Placement struct {
	Collection, Replication, TTL, DataCenter, Rack, DataNode string

	large  bool
	track  uint32 // for large chunks
	Bucket bool   // the chunk belongs to an S3 object
	// Stripes says that the content's row can name stripes.
	Stripes bool
	// InlineBytes is the largest content that is stored in its record.
	InlineBytes int
}

func (at *Placement) options(near string) client.AssignOptions {
	return client.AssignOptions{Collection: at.Collection, Replication: at.Replication, TTL: at.TTL,
		DataCenter: at.DataCenter, Rack: at.Rack, DataNode: at.DataNode, Near: near, Streams: at.large && near != ""}
}

// nextTrack returns the track for the next run of large chunks. Several tracks may have claims on one volume. So it is the volumes
// that take turns, and the disks of such a volume do not get twice the work.
func (c *claims) nextTrack(at Placement) uint32 {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.runs++
	at.InlineBytes, at.Stripes, at.track = 0, false, uint32(c.runs%uint64(c.tracks))
	best := c.open[at]
	if best == nil {
		return at.track
	}
	for at.track = range c.tracks {
		if n := c.open[at]; n != nil && cmp.Or(cmp.Compare(n.lastRun, best.lastRun), cmp.Compare(best.next, n.next)) < 0 {
			best = n
		}
	}
	for at.track = range c.tracks {
		if n := c.open[at]; n != nil && n.first.Volume == best.first.Volume {
			n.lastRun = c.runs
		}
	}
	return best.key.track
}

// slot is a fid to upload to. Every slot must be settled, used or not.
type slot struct {
	claim *claim
	index int
	fid   blob.FileID
}

// usesOf returns the fids of slots. The slot of a stripe has one in each column.
func usesOf(slots []slot) []store.Use {
	uses := make([]store.Use, 0, len(slots))
	for _, s := range slots {
		for _, id := range s.claim.ids {
			uses = append(uses, store.Use{Claim: id, Index: s.index})
		}
	}
	return uses
}

// claim is a range of fids that is reserved in the store.
type claim struct {
	ids   []string // of its records in the store: one for each volume
	first blob.FileID
	host  string            // the volume server to write to
	set   *wire.SetLocation // instead of host, for stripes
	count int
	key   Placement

	// Guarded by claims.mu.
	next    int // the first fid that was not given out
	pending int // slots that are not settled
	// leftBytes is how much the masters still allow for its fids.
	leftBytes int64
	closed    bool
	spare     *claim // created in advance, to replace this claim
	touched   time.Time
	lastRun   uint64 // the last run that has gone to its volume
}

// has reports whether the claim's fids are in a volume.
func (n *claim) has(volume blob.VolumeID) bool {
	return n.first.Volume <= volume && int(volume-n.first.Volume) < len(n.ids)
}

// claims hands out fids. It keeps at most one open claim for each placement.
type claims struct {
	client   *client.Client
	store    store.Store
	owner    string
	near     string // see Config.Near
	lifetime time.Duration
	tracks   uint32
	cleaner  *cleaner
	now      func() time.Time
	clock    *trustedtime.Clock // for the ends of claims, which other filers read
	pace     pace
	misdated map[string]misdatedClaim // by id; only clean uses it

	mu     sync.Mutex
	open   map[Placement]*claim
	fills  map[Placement]*fill
	paused map[Placement]time.Time // until when a placement gets no stripes
	runs   uint64                  // counts the runs of large chunks
}

// A misdatedClaim ends much later than a good clock allows. Its owner may still run, so it is released only when nobody renews it.
type misdatedClaim struct {
	until time.Time
	seen  time.Time // when it first had that end
}

// fill is a claim that is being created. The other fields are final when done is closed.
type fill struct {
	done  chan struct{}
	began time.Time
	claim *claim
	err   error
}

// NewID returns 16 random hex digits.
func NewID() string {
	var b [8]byte
	_, _ = rand.Read(b[:]) // never fails
	return hex.EncodeToString(b[:])
}

// take returns a fid for so many bytes, which is durably claimed. If possible, the fid is not on the volume avoid.
func (c *claims) take(ctx context.Context, at Placement, bytes int, avoid blob.VolumeID) (slot, error) {
	for {
		c.mu.Lock()
		if c.pausedLocked(at) {
			c.mu.Unlock()
			return slot{}, errNoSet
		}
		if open := c.open[at]; open != nil && !open.has(avoid) {
			s := slot{claim: open, index: open.next, fid: open.first}
			s.fid.Key += blob.Key(open.next)
			open.next++
			open.pending++
			open.touched = c.now()
			if open.leftBytes -= int64(bytes); open.next == open.count || open.leftBytes <= 0 {
				c.closeLocked(open)
			} else if open.next == open.count-open.count/4 {
				c.fillLocked(at, avoid) // create the next claim before an upload has to wait for it
			}
			c.mu.Unlock()
			return s, nil
		}
		f := c.fillLocked(at, avoid)
		c.mu.Unlock()
		select {
		case <-f.done:
		case <-ctx.Done():
			return slot{}, ctx.Err()
		}
		if f.err != nil {
			return slot{}, f.err
		}
		if f.claim.has(avoid) {
			avoid = 0 // there is no other volume
		}
	}
}

// fillLocked starts to create a claim, or returns the fill that is already in flight. The new claim becomes the open claim if there is none.
func (c *claims) fillLocked(at Placement, avoid blob.VolumeID) *fill {
	if f := c.fills[at]; f != nil {
		return f
	}
	f := &fill{done: make(chan struct{}), began: time.Now()}
	c.fills[at] = f
	c.cleaner.group.Go(func() {
		ctx, cancel := context.WithTimeout(c.cleaner.life, pause.Limit)
		defer cancel()
		f.claim, f.err = c.make(ctx, at, avoid)
		if errors.Is(f.err, store.ErrUnavailable) && !at.Stripes {
			// A change of leader may have left the outcome open. That claim is being released, and this one has other fids.
			f.claim, f.err = c.make(ctx, at, avoid)
		}
		if errors.Is(f.err, context.DeadlineExceeded) {
			f.err = fmt.Errorf("%w: the masters or the metadata are %w: %v", client.ErrUnavailable, client.ErrLate, f.err)
		}
		c.mu.Lock()
		delete(c.fills, at)
		if f.err == nil {
			if old := c.open[at]; old != nil && old.has(avoid) {
				c.closeLocked(old)
			}
			if c.open[at] == nil {
				c.open[at] = f.claim
			} else {
				c.spareLocked(f.claim)
			}
		}
		c.mu.Unlock()
		close(f.done)
	})
	return f
}

// spareLocked keeps a claim that was created in advance until the open claim is used up.
func (c *claims) spareLocked(n *claim) {
	if old := c.open[n.key]; old.spare == nil {
		old.spare = n
		return
	}
	c.closeLocked(n)
}

// make assigns fids and claims them.
func (c *claims) make(ctx context.Context, at Placement, avoid blob.VolumeID) (*claim, error) {
	if at.Stripes {
		return c.makeForStripes(ctx, at, avoid)
	}
	count := smallClaim
	if at.large {
		count = largeClaim
	}
	opts := at.options(c.near)
	if opts.Count = count; avoid != 0 { // the trouble may be on this machine, or all its volumes may be the one to avoid
		opts.Near, opts.Streams = "", false
	}
	var a client.Assignment
	var first blob.FileID
	for range 4 {
		var err error
		if a, err = c.client.Assign(ctx, opts); err != nil {
			return nil, err
		}
		if first, err = blob.ParseFileID(a.FID); err != nil {
			return nil, fmt.Errorf("%w: the master assigned %q", client.ErrUnavailable, a.FID)
		}
		if first.Volume != avoid {
			break
		}
	}
	n := &claim{first: first, host: a.URL, count: min(max(a.Count, 1), count), key: at, touched: c.now(),
		leftBytes: cmp.Or(max(a.MostBytes, 0), math.MaxInt64)}
	c.pace.set(a.BytesPerSecond)
	return n, c.record(ctx, n, 1)
}

// record reserves the fids of a claim in so many consecutive volumes. The records share a commit of the store.
func (c *claims) record(ctx context.Context, n *claim, volumes int) error {
	var all errgroup.Group
	for i := range volumes {
		id, first := NewID(), n.first
		first.Volume += blob.VolumeID(i)
		n.ids = append(n.ids, id)
		all.Go(func() error {
			return c.store.AddClaim(ctx, store.Claim{ID: id, Owner: c.owner, FID: first.String(), Count: n.count,
				Until: c.clock.Trusted(c.now()).Add(c.lifetime)})
		})
	}
	if err := all.Wait(); err != nil {
		c.cleaner.release(n.ids, 0) // a failed call may still have taken effect
		return fmt.Errorf("reserve fids: %w", err)
	}
	return nil
}

// settle marks slots as finished: an entry refers to them, or they were abandoned.
func (c *claims) settle(slots ...slot) {
	if len(slots) == 0 {
		return
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, s := range slots {
		s.claim.pending--
		c.releaseLocked(s.claim)
	}
}

// abandon settles slots that no entry refers to; what was uploaded to them is deleted.
func (c *claims) abandon(slots ...slot) {
	if len(slots) == 0 {
		return
	}
	c.cleaner.abandon(usesOf(slots))
	c.settle(slots...)
}

// giveUp takes no more fids from a claim, because its volume refuses writes.
func (c *claims) giveUp(n *claim) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if n.spare != nil { // assigned before the failure, so it may be on the same server
		c.closeLocked(n.spare)
		n.spare = nil
	}
	c.closeLocked(n)
}

// giveUpAll closes the claims that have not been used after idleSince.
func (c *claims) giveUpAll(idleSince time.Time) {
	c.mu.Lock()
	defer c.mu.Unlock()
	maps.DeleteFunc(c.paused, func(_ Placement, until time.Time) bool { return time.Since(until) > time.Minute })
	for at, n := range c.open {
		for ; n != nil && !n.touched.After(idleSince); n = c.open[at] { // its spare takes its place
			c.closeLocked(n)
		}
	}
}

func (c *claims) closeLocked(n *claim) {
	if n.closed {
		return
	}
	n.closed = true
	if c.open[n.key] == n {
		delete(c.open, n.key)
		if n.spare != nil {
			c.open[n.key] = n.spare
		}
	} else if n.spare != nil {
		c.closeLocked(n.spare)
	}
	n.spare = nil
	c.releaseLocked(n)
}

func (c *claims) releaseLocked(n *claim) {
	if n.closed && n.pending == 0 {
		c.cleaner.release(n.ids, n.next)
	}
}

// renew extends this filer's claims until ctx ends, so that other filers do not release them.
func (c *claims) renew(ctx context.Context) {
	tick := time.NewTicker(c.lifetime / 5)
	defer tick.Stop()
	renewed := c.now()
	stuck := outage.New(c.cleaner.log, 0, "reservations were not renewed: trying again", "reservations are renewed")
	for {
		select {
		case <-ctx.Done():
			return
		case <-tick.C:
		}
		now := c.now()
		err := c.store.RenewClaims(ctx, c.owner, c.clock.Trusted(now).Add(c.lifetime))
		if ctx.Err() == nil {
			stuck.Note(err)
		}
		// Other filers may have released the claims. A renewal succeeds even then, so it counts only after this check.
		if c.now().Sub(renewed) > c.lifetime/5*4 {
			c.giveUpAll(c.now())
		}
		if err == nil {
			renewed = now
		}
		c.giveUpAll(c.now().Add(-claimIdle))
	}
}

// clean releases the expired claims of other owners. If all is true, it also releases their claims that have not expired.
func (c *claims) clean(ctx context.Context, all bool) error {
	list, err := c.store.Claims(ctx)
	if err != nil {
		return err
	}
	var errs []error
	now, known := c.now(), c.misdated
	c.misdated = map[string]misdatedClaim{}
	for _, k := range list {
		over := all || !c.clock.Cutoff(now).Before(k.Until)
		if !over && k.Until.Sub(c.clock.Trusted(now)) > c.lifetime+trustedtime.MaxJump {
			m := known[k.ID]
			if !m.until.Equal(k.Until) {
				m = misdatedClaim{k.Until, now}
			}
			c.misdated[k.ID], over = m, now.Sub(m.seen) > c.lifetime
		}
		if k.Owner == c.owner || !over {
			continue
		}
		if err := c.store.ReleaseClaim(ctx, k.ID, k.Count); err != nil {
			errs = append(errs, err)
		}
	}
	return errors.Join(errs...)
}

// cleanClaims releases the claims of filers that have stopped. If only this filer uses the store, the claims of earlier processes are released at
// once. Otherwise claims are released when they expire.
func (s *Store) cleanClaims(ctx context.Context) {
	wait := time.Duration(0)
	stuck := outage.New(s.cfg.Log, outage.Grace, "reservations of stopped filers were not released: trying again", "reservations of stopped filers are released")
	for all := s.cfg.Alone; ; {
		if !pause.For(ctx, wait) {
			return
		}
		if err := s.claims.clean(ctx, all); err != nil {
			stuck.Note(err)
			wait = min(max(2*wait, time.Second), time.Minute)
			continue
		}
		stuck.Note(nil)
		s.Collect()
		s.SweepSoon() // finish the sweeps of the stopped filers
		all, wait = false, s.cfg.ClaimTime/10
	}
}
