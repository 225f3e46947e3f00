package tree

import (
	"context"
	"sync"
	"time"

	"weed/filer/store"
	"weed/internal/task/pause"
)

const (
	expireFirst   = time.Minute // delay of the first walk after the start
	expireRest    = 19          // the walk pauses 19 times as long as it works, so it is active a twentieth of the time
	expireMaxRest = 5 * time.Second
	expireAtOnce  = 32 // concurrent removals, which share the store's syncs
)

// expiry is one walk over the tree that removes expired entries.
type expiry struct {
	tree  *Tree
	due   []purge // expired entries of the last page
	since time.Time
	gone  int64
}

// expireAll walks the tree slowly and repeatedly, to remove expired entries that no request touches. It returns when ctx ends.
func (t *Tree) expireAll(ctx context.Context, interval time.Duration) {
	for wait := min(expireFirst, interval); pause.For(ctx, wait); wait = interval {
		x := expiry{tree: t, since: time.Now()}
		err := WalkRecords(ctx, x.list, "/", x.visit)
		if err == nil {
			err = x.remove(ctx)
		}
		switch {
		case ctx.Err() != nil:
		case err != nil:
			t.log.Warn("not all of the tree was searched for entries that have expired", "removed", x.gone, "error", err)
		case x.gone > 0:
			t.log.Info("entries that had expired were removed", "removed", x.gone)
		}
	}
}

// list removes the expired entries of the previous page, pauses, and reads the next page.
func (x *expiry) list(ctx context.Context, dir store.Path, opts store.ListOptions) ([]store.Record, error) {
	if err := x.remove(ctx); err != nil {
		return nil, err
	}
	if !pause.For(ctx, min(expireRest*time.Since(x.since), expireMaxRest)) {
		return nil, ctx.Err()
	}
	x.since = time.Now()
	return x.tree.store.List(ctx, dir, opts)
}

func (x *expiry) visit(path store.Path, rec *store.Record) error {
	e, err := Decode(rec.Value)
	if err != nil {
		x.tree.log.Error("an entry is damaged", "path", string(path), "error", err)
		return nil
	}
	if e.Expired(x.tree.now()) {
		x.due = append(x.due, purge{path, rec.Version, e.FIDs()})
	}
	return nil
}

// remove removes the entries in due. It returns an error only if the store fails.
func (x *expiry) remove(ctx context.Context) error {
	var mu sync.Mutex // guards failed and x.gone
	var failed error
	var group sync.WaitGroup
	slots := make(chan struct{}, expireAtOnce)
	for _, p := range x.due {
		slots <- struct{}{}
		group.Go(func() {
			defer func() { <-slots }()
			err := x.tree.removeExpiredEntry(ctx, p)
			mu.Lock()
			defer mu.Unlock()
			switch {
			case err == nil:
				x.gone++
			case !IsNotFound(err) && !IsConflict(err): // otherwise the entry was removed or replaced meanwhile
				failed = err
			}
		})
	}
	group.Wait()
	x.due = x.due[:0]
	return failed
}

// removeExpiredEntry removes an expired entry, unless the entry has changed.
func (t *Tree) removeExpiredEntry(ctx context.Context, p purge) error {
	err := t.store.Remove(ctx, p.path, p.version, store.Effects{Drops: p.drops})
	if err == nil {
		t.expired.Add(1)
		t.chunks.Collect()
	}
	return err
}

// purge is an expired entry that a request or a walk has found.
type purge struct {
	path    store.Path
	version store.Version
	drops   []string
}

// PurgeLater queues an expired entry for removal in the background. If the queue is full, the entry stays until it is found again.
func (t *Tree) PurgeLater(path store.Path, version store.Version, e *Entry) {
	select {
	case t.purge <- purge{path, version, e.FIDs()}:
	default:
	}
}

// purgeExpired removes the entries that PurgeLater has queued, until ctx ends.
func (t *Tree) purgeExpired(ctx context.Context) {
	for {
		select {
		case <-ctx.Done():
			return
		case p := <-t.purge:
			_ = t.removeExpiredEntry(ctx, p) // after a failure the entry is found again later
		}
	}
}
