package tree

import (
	"context"
	"sync"
	"time"

	"weed/filer/store"
	"weed/internal/pause"
)

const (
	expireFirst   = time.Minute // after the start
	expireRest    = 19          // times as long as it works the walk rests: it takes a twentieth of the time
	expireMaxRest = 5 * time.Second
	expireAtOnce  = 32 // removals: they share the store's syncs
)

// expiry is one walk over the tree that removes entries whose time is over.
type expiry struct {
	tree  *Tree
	due   []purge // of the page that was read last
	since time.Time
	gone  int64
}

// expireAll walks over the tree again and again, slowly, so that what has expired and is never asked for goes too. It
// returns when ctx ends.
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

// list removes what the page before has shown to be due, rests, and reads the next page.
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

// remove removes what is due. The error is the store's, that of being away.
func (x *expiry) remove(ctx context.Context) error {
	var mu sync.Mutex // guards failed and x.gone
	var failed error
	var group sync.WaitGroup
	room := make(chan struct{}, expireAtOnce)
	for _, p := range x.due {
		room <- struct{}{}
		group.Go(func() {
			defer func() { <-room }()
			err := x.tree.removeExpiredEntry(ctx, p)
			mu.Lock()
			defer mu.Unlock()
			switch {
			case err == nil:
				x.gone++
			case !IsNotFound(err) && !IsConflict(err): // else somebody was faster, or has replaced it
				failed = err
			}
		})
	}
	group.Wait()
	x.due = x.due[:0]
	return failed
}

// removeExpiredEntry removes an entry that has expired, if it is still as it was.
func (t *Tree) removeExpiredEntry(ctx context.Context, p purge) error {
	err := t.store.Remove(ctx, p.path, p.version, store.Effects{Drops: p.drops})
	if err == nil {
		t.expired.Add(1)
		t.chunks.Collect()
	}
	return err
}

// purge is an expired entry that somebody came across.
type purge struct {
	path    store.Path
	version store.Version
	drops   []string
}

// PurgeLater has an expired entry removed in the background. When there are too many, somebody else will come across
// them.
func (t *Tree) PurgeLater(path store.Path, version store.Version, e *Entry) {
	select {
	case t.purge <- purge{path, version, e.FIDs()}:
	default:
	}
}

// purgeExpired removes what PurgeLater was told, until ctx ends.
func (t *Tree) purgeExpired(ctx context.Context) {
	for {
		select {
		case <-ctx.Done():
			return
		case p := <-t.purge:
			_ = t.removeExpiredEntry(ctx, p) // if that fails it is there next time
		}
	}
}
