package chunks

import (
	"context"
	"errors"
	"maps"
	"slices"
	"sync/atomic"
	"time"

	"weed/client"
	"weed/filer/store"
	"weed/internal/blob"
	"weed/internal/meta/confirm"
	"weed/internal/meta/kv/raw"
	"weed/internal/task/outage"
	"weed/internal/task/pause"
)

const (
	dropBatch  = 1000
	sweepBatch = 1000
	// dropDelay is the time between a change and the deletion of the chunks that it freed. A read that has just found the old entry registers its
	// chunks within this time.
	dropDelay    = 500 * time.Millisecond
	dropEvery    = time.Minute // between two passes if nothing wakes the dropper
	dropMaxDelay = time.Minute // longest delay between two retries
)

// dropper deletes the chunks that nothing refers to any more, and sweeps removed trees.
type dropper struct {
	owner *Store
	wake  chan struct{}
	sweep chan struct{}

	deleted, failed, waiting, swept atomic.Int64
	sweeping                        atomic.Bool

	// Only the goroutine of run uses these.
	passes   int
	missing  map[blob.FileID]missing
	backoffs map[blob.VolumeID]backoff // volumes on which a deletion failed
}

// missing is what is known about a chunk that a volume did not have.
type missing struct {
	since time.Time
	pass  int // the last pass that has met the chunk's drop
}

// backoff is the time during which a volume gets no delete requests.
type backoff struct {
	until time.Time
	delay time.Duration
}

func newDropper(s *Store) *dropper {
	return &dropper{owner: s, wake: make(chan struct{}, 1), sweep: make(chan struct{}, 1), missing: make(map[blob.FileID]missing),
		backoffs: make(map[blob.VolumeID]backoff)}
}

// poke signals that there may be new drops.
func (d *dropper) poke() { notify(d.wake) }

// sweepSoon signals that a tree was removed.
func (d *dropper) sweepSoon() { notify(d.sweep) }

func notify(c chan struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}

// run deletes chunks until ctx ends. It retries failures forever, with a growing delay.
func (d *dropper) run(ctx context.Context) {
	wait := time.Duration(0)
	timer := time.NewTimer(0) // start with the drops that an earlier process left
	defer timer.Stop()
	stuck := outage.New(d.owner.cfg.Log, outage.Grace, "unused chunks were not deleted: trying again", "unused chunks are deleted")
	for {
		select {
		case <-ctx.Done():
			return
		case <-d.wake:
			// Wait, so that a backlog is not scanned again for every new drop.
			if !pause.For(ctx, max(dropDelay, min(wait, 5*time.Second))) {
				return
			}
		case <-timer.C:
		}
		left, err := d.pass(ctx)
		if ctx.Err() != nil {
			return
		}
		stuck.Note(err)
		switch {
		case err != nil || left > 0:
			wait = min(max(2*wait, time.Second), dropMaxDelay)
			timer.Reset(wait)
		default:
			wait = 0
			timer.Reset(dropEvery)
		}
	}
}

// pass goes over all drops once, and returns how many are left.
func (d *dropper) pass(ctx context.Context) (left int, err error) {
	d.passes++
	for after, more := "", true; more; {
		b, err := d.gatherConfirmed(ctx, after)
		if err != nil {
			return left, err
		}
		after, more, left = b.last, len(b.chunks) >= maxBacklog, left+b.held
		sortForDisks(b.chunks)
		for batch, rest := cutBatch(b.chunks); len(batch) > 0; batch, rest = cutBatch(rest) {
			n, err := d.deleteBatch(ctx, batch)
			if left += n; err != nil {
				return left, err
			}
		}
	}
	d.waiting.Store(int64(left))
	// Another filer has confirmed the missing chunks that this pass has not met. They must not fill the map.
	maps.DeleteFunc(d.missing, func(_ blob.FileID, m missing) bool { return m.pass != d.passes })
	return left, nil
}

// gatherConfirmed is gather for deletions that no failover of the database can take back. Otherwise a row could return without its chunks.
func (d *dropper) gatherConfirmed(ctx context.Context, after string) (backlog, error) {
	ctx = confirm.Track(ctx)
	b, err := d.gather(ctx, after)
	if err == nil && len(b.chunks) > 0 {
		err = confirm.Wait(ctx)
	}
	return b, err
}

// notHeld returns the first drops of a list, as far as no backup needs their chunks. A lease that begins later holds only later drops.
func (d *dropper) notHeld(ctx context.Context, list []store.Drop) ([]store.Drop, error) {
	s := d.owner.can.Raw
	if s == nil {
		return list, nil
	}
	r, err := s.Raw(ctx, raw.Request{Op: raw.AskHeld})
	if i := slices.IndexFunc(list, func(drop store.Drop) bool { return r.Held != "" && drop.ID >= r.Held }); i >= 0 {
		list = list[:i]
	}
	return list, err
}

// deleteBatch deletes the chunks of a batch that no read holds, and confirms the deletions to the store. It returns how many drops are left.
func (d *dropper) deleteBatch(ctx context.Context, list []doomed) (left int, err error) {
	outcomes, err := d.deleteBlobs(ctx, list)
	if err != nil {
		return len(list), err
	}
	// Repair brings a deleted fragment back while k columns have its key. So the drops of a stripe stay until most of its fragments are
	// gone, which leaves fewer than k in any scheme. They do not wait for all, because a dead disk would then keep k+m drops for each stripe.
	surplus := make(map[blob.FileID]int, len(list)) // of gone fragments over the others, by lead
	for i, drop := range list {
		switch {
		case i > 0 && drop.id == list[i-1].id:
		case outcomes[drop.id] == present:
			surplus[drop.lead]--
		default:
			surplus[drop.lead]++
		}
	}
	var done []store.Drop
	for _, drop := range list {
		if drop.malformed || outcomes[drop.id] == deleted && surplus[drop.lead] > 0 {
			done = append(done, drop.Drop)
		}
	}
	if len(done) > 0 {
		if err := d.owner.cfg.Store.Dropped(ctx, done); err != nil {
			return len(list) - len(done), err
		}
		d.deleted.Add(int64(len(done)))
	}
	return len(list) - len(done), nil
}

// outcome is what a pass knows about a blob.
type outcome uint8

const (
	present outcome = iota // or not known to be gone
	absent                 // an interrupted upload may still bring it
	deleted
)

// deleteBlobs deletes the blobs whose time has come, and that no read holds.
func (d *dropper) deleteBlobs(ctx context.Context, list []doomed) (map[blob.FileID]outcome, error) {
	outcomes, all := make(map[blob.FileID]outcome, len(list)), make([]string, 0, len(list))
	for _, drop := range list {
		if !drop.malformed {
			outcomes[drop.id], all = present, append(all, drop.FID)
		}
	}
	held, err := d.owner.beingRead(ctx, all)
	if err != nil {
		return nil, err
	}
	for _, fid := range held {
		id, _ := blob.ParseFileID(fid) // it is one of all
		delete(outcomes, id)
	}
	ids, fids := make([]blob.FileID, 0, len(outcomes)), make([]string, 0, len(outcomes))
	now := time.Now()
	for _, id := range slices.SortedFunc(maps.Keys(outcomes), compareFIDs) {
		if d.mayAsk(id, now) {
			ids, fids = append(ids, id), append(fids, id.String())
		} else if _, isMissing := d.missing[id]; isMissing {
			outcomes[id] = absent
		}
	}
	var last error
	failed := 0
	for i, r := range d.owner.cfg.Client.DeleteMany(ctx, fids) {
		isMissing := errors.Is(r.Err, client.ErrNotFound)
		d.noteResult(ids[i].Volume, r.Err == nil || isMissing)
		switch {
		case r.Err == nil, isMissing && d.stayedMissing(ids[i]):
			outcomes[ids[i]] = deleted
		case isMissing:
			outcomes[ids[i]] = absent
		default:
			failed, last = failed+1, r.Err
		}
	}
	if d.failed.Add(int64(failed)); last != nil && ctx.Err() == nil {
		d.owner.cfg.Log.Info("some chunks are deleted later", "left", failed, "error", last)
	}
	return outcomes, nil
}

const maxMissing = 100_000

// mayAsk reports whether it is time to delete a chunk. The volume must not be in backoff. A missing chunk must have been missing for MissingGrace.
func (d *dropper) mayAsk(id blob.FileID, now time.Time) bool {
	m, isMissing := d.missing[id]
	if isMissing {
		d.missing[id] = missing{m.since, d.passes}
	}
	return !now.Before(d.backoffs[id.Volume].until) && (!isMissing || now.Sub(m.since) >= d.owner.cfg.MissingGrace)
}

// noteResult records whether a deletion on a volume succeeded. Each failure doubles the volume's backoff, up to dropMaxDelay.
func (d *dropper) noteResult(id blob.VolumeID, succeeded bool) {
	r, known := d.backoffs[id]
	switch now := time.Now(); {
	case succeeded:
		delete(d.backoffs, id)
	case !known || !now.Before(r.until): // count only one failure in each pass
		delay := min(max(2*r.delay, time.Second), dropMaxDelay)
		d.backoffs[id] = backoff{now.Add(delay), delay}
	}
}

// stayedMissing reports whether a chunk has been missing for MissingGrace. Before that, an interrupted upload of the chunk may still be in flight.
func (d *dropper) stayedMissing(id blob.FileID) bool {
	now := time.Now()
	m, seen := d.missing[id]
	switch {
	case !seen && len(d.missing) < maxMissing:
		d.missing[id] = missing{now, d.passes}
	case seen && now.Sub(m.since) >= d.owner.cfg.MissingGrace:
		delete(d.missing, id)
		return true
	}
	return d.owner.cfg.MissingGrace <= 0
}

// sweepAll deletes the records of removed trees, until ctx ends.
func (s *Store) sweepAll(ctx context.Context) {
	d := s.drops
	wait := time.Duration(0)
	timer := time.NewTimer(0)
	defer timer.Stop()
	stuck := outage.New(s.cfg.Log, outage.Grace, "removed directories were not cleaned up: trying again", "removed directories are cleaned up")
	for {
		select {
		case <-ctx.Done():
			return
		case <-d.sweep:
		case <-timer.C:
		}
		swept, err := s.cfg.Store.Sweep(ctx, sweepBatch)
		d.swept.Add(int64(swept.Records))
		d.sweeping.Store(err == nil && swept.More)
		if swept.Records > 0 {
			d.poke()
		}
		if ctx.Err() != nil {
			return
		}
		stuck.Note(err)
		switch {
		case err != nil:
			wait = min(max(2*wait, time.Second), dropMaxDelay)
			timer.Reset(wait)
		case swept.More:
			wait = 0
			timer.Reset(0)
		default:
			wait = 0
			timer.Reset(dropEvery)
		}
	}
}
