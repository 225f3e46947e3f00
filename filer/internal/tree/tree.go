package tree

import (
	"context"
	"fmt"
	"io/fs"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"weed/filer/internal/chunks"
	"weed/filer/store"
	"weed/internal/cluster/trustedtime"
	"weed/internal/meta/capability"
)

// Tree is the directory tree. It caches no entries, so two Trees on one store see the same data.
type Tree struct {
	store   store.Store
	chunks  *chunks.Store
	log     *slog.Logger
	now     func() time.Time
	clock   *trustedtime.Clock
	moves   moves
	merges  merges
	purge   chan purge
	expired atomic.Int64
}

// New returns the tree in a store. now is the machine's clock, and clock may be nil.
func New(s store.Store, contents *chunks.Store, log *slog.Logger, now func() time.Time, clock *trustedtime.Clock) *Tree {
	return &Tree{store: s, chunks: contents, log: log, now: now, clock: clock, purge: make(chan purge, 1024),
		merges: merges{blocked: map[store.Path]time.Time{}}}
}

// A Moment is the time of a write. Its two times differ while the clock is in doubt.
type Moment struct {
	Stamp  time.Time // of the new entry
	Cutoff time.Time // by which the old entry may have expired
}

// Now returns the present moment.
func (t *Tree) Now() Moment {
	now := t.now()
	return Moment{t.clock.Stamp(now), t.clock.Cutoff(now)}
}

// Latest returns the time from which the life of new data counts.
func (t *Tree) Latest() time.Time { return t.clock.Latest(t.now()) }

func (t *Tree) cutoff() time.Time { return t.clock.Cutoff(t.now()) }

// Run removes expired entries until ctx ends. It walks the tree once in each interval.
func (t *Tree) Run(ctx context.Context, interval time.Duration) {
	var group sync.WaitGroup
	group.Go(func() { t.purgeExpired(ctx) })
	t.expireAll(ctx, interval)
	group.Wait()
}

// Expired returns how many expired entries were removed.
func (t *Tree) Expired() int64 { return t.expired.Load() }

// NewDirectory returns the entry of a plain directory.
func NewDirectory(now time.Time) *Entry {
	return &Entry{Mtime: now, Crtime: now, Mode: fs.ModeDir | DefaultDirMode}
}

// Default permissions, and the retry limit.
const (
	DefaultFileMode = fs.FileMode(0o644)
	DefaultDirMode  = fs.FileMode(0o755)
)

// Find returns the entry at a path. For an expired entry it returns store.ErrNotFound together with the entry and its version, so that the caller can
// replace the entry and drop its chunks.
func (t *Tree) Find(ctx context.Context, path store.Path) (*Entry, store.Version, error) {
	if path == "/" {
		return &Entry{Mode: fs.ModeDir | DefaultDirMode}, 0, nil
	}
	rec, err := t.store.Find(ctx, path)
	if err != nil {
		return nil, 0, err
	}
	e, err := Decode(rec.Value)
	if err != nil {
		return nil, 0, fmt.Errorf("%s: %w", path, err)
	}
	if e.Expired(t.cutoff()) {
		return e, rec.Version, store.ErrNotFound
	}
	return e, rec.Version, nil
}

// CheckStore looks for damage that would hide entries from a walk, if the store can do that.
func (t *Tree) CheckStore(ctx context.Context) error {
	if s := capability.Of(t.store).Checker; s != nil {
		return s.Check(ctx)
	}
	return nil
}
