package tree

import (
	"cmp"
	"context"
	pathpkg "path"
	"strings"
	"sync"
	"time"

	"weed/filer/store"
	"weed/internal/task/pause"
)

const (
	expireFirst = time.Minute // delay of the first walk after the start
	// The walk pauses 19 times as long as it works, so it is active a twentieth of the time. It slows down when clients keep the store busy.
	expireRest = 19
	// A pause takes at most this share of the interval between two walks, or expireMaxRest if that is longer.
	expireRestShare = 60
	expireMaxRest   = 5 * time.Second
	expireAtOnce    = 32 // concurrent removals, which share the store's syncs

	// expirySetting holds the path after which an unfinished walk continues. A short walk never writes it.
	expirySetting   = "expiry"
	expireSaveEvery = 30 * time.Second
)

// expiry is one walk over the tree that removes expired entries.
type expiry struct {
	tree    *Tree
	maxRest time.Duration
	due     []purge // expired entries of the last page
	since   time.Time
	saved   time.Time // when the walk began, or last saved its place
	gone    int64
}

// expireAll walks the tree slowly and repeatedly, to remove expired entries that no request touches. It returns when ctx ends.
func (t *Tree) expireAll(ctx context.Context, interval time.Duration) {
	unfinished := true // a restart may have interrupted a walk
	for wait := min(expireFirst, interval); pause.For(ctx, wait); wait = interval {
		x := expiry{tree: t, maxRest: max(interval/expireRestShare, expireMaxRest), since: time.Now(), saved: time.Now()}
		var saved []byte
		if unfinished {
			saved, _, _ = t.store.Setting(ctx, expirySetting) // without it the walk begins at the root
		}
		err := x.walk(ctx, string(saved))
		switch unfinished = err != nil; {
		case ctx.Err() != nil:
		case err != nil:
			t.log.Warn("not all of the tree was searched for entries that have expired", "removed", x.gone, "error", err)
		case x.gone > 0:
			t.log.Info("entries that had expired were removed", "removed", x.gone)
		}
	}
}

// walk searches the tree after a saved place, or all of it if that is "".
func (x *expiry) walk(ctx context.Context, saved string) error {
	// The rest of the saved directory comes first, and then the rest of each directory above it.
	for place := "/" + strings.TrimPrefix(saved, "/"); ; {
		parent, after := pathpkg.Split(place)
		dir := store.Path(pathpkg.Clean(parent))
		list := func(ctx context.Context, listed store.Path, opts store.ListOptions) ([]store.Record, error) {
			if listed == dir {
				opts.After = cmp.Or(opts.After, after)
			}
			return x.list(ctx, listed, opts)
		}
		if err := WalkRecords(ctx, list, dir, x.visit); err != nil {
			return err
		}
		if place = string(dir); dir == "/" {
			break
		}
	}
	if err := x.remove(ctx); err != nil {
		return err
	}
	x.save(ctx, "")
	return nil
}

// save stores the place of the walk. Of several filers the last one wins: every place that is saved has been reached from the root.
func (x *expiry) save(ctx context.Context, place string) {
	x.saved = time.Now()
	if old, version, err := x.tree.store.Setting(ctx, expirySetting); err == nil && string(old) != place {
		_, _ = x.tree.store.SetSetting(ctx, expirySetting, version, []byte(place)) // a full store may refuse it, and needs the walk all the more
	}
}

// list removes the expired entries of the previous page, pauses, and reads the next page.
func (x *expiry) list(ctx context.Context, dir store.Path, opts store.ListOptions) ([]store.Record, error) {
	if err := x.remove(ctx); err != nil {
		return nil, err
	}
	if time.Since(x.saved) >= expireSaveEvery {
		x.save(ctx, strings.TrimSuffix(string(dir), "/")+"/"+opts.After)
	}
	if !pause.For(ctx, min(expireRest*time.Since(x.since), x.maxRest)) {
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
	if e.Expired(x.tree.cutoff()) {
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
