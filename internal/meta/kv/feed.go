package kv

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"weed/filer/store"
)

// ErrPosition says that the feed of changes does not continue at a position.
var ErrPosition = errors.New("the changes after this position are not kept: start again with a snapshot")

const (
	feedBytes = 4 << 20
	// For followedFor after a successful read the feed keeps more, so that its reader may pause for some seconds under full load.
	followedBytes = 64 << 20
	followedFor   = time.Minute
	writeBytes    = 64 // the memory of a Write, without its key and value
)

// Feed implements Local.Changes. It keeps the last commits in memory.
type Feed struct {
	mu      sync.Mutex
	last    uint64 // the position of the newest commit
	commits []Commit
	bytes   int
	news    chan struct{} // closed by the next commit; nil if nobody waits
	closed  bool
	read    time.Time // of the last successful read; zero if that is long ago
}

// NewFeed returns a feed that begins after a position.
func NewFeed(position uint64) *Feed { return &Feed{last: position} }

// Append adds the next commit. The newest commit is kept whatever its size.
func (f *Feed) Append(c Commit) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.last, f.commits, f.bytes = c.Position, append(f.commits, c), f.bytes+c.size()
	limit := feedBytes
	if !f.read.IsZero() && time.Since(f.read) < followedFor {
		limit = followedBytes
	} else {
		f.read = time.Time{}
	}
	for f.bytes > limit && len(f.commits) > 1 {
		f.bytes -= f.commits[0].size()
		f.commits[0], f.commits = Commit{}, f.commits[1:]
	}
	f.wake()
}

func (c Commit) size() (n int) {
	for _, w := range c.Writes {
		n += writeBytes + len(w.Key) + len(w.Value)
	}
	return n
}

// Close makes all calls of Changes fail.
func (f *Feed) Close() {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.closed = true
	f.wake()
}

func (f *Feed) wake() {
	if f.news != nil {
		close(f.news)
		f.news = nil
	}
}

// Changes implements Local.
func (f *Feed) Changes(ctx context.Context, after uint64) ([]Commit, error) {
	for {
		commits, news, err := f.poll(after)
		if news == nil {
			return commits, err
		}
		select {
		case <-news:
		case <-ctx.Done():
			return nil, ctx.Err()
		}
	}
}

// poll returns an answer, or else a channel to wait on.
func (f *Feed) poll(after uint64) ([]Commit, <-chan struct{}, error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	switch {
	case f.closed:
		return nil, nil, store.ErrClosed
	case after > f.last || f.last-after > uint64(len(f.commits)):
		return nil, nil, ErrPosition
	}
	switch f.read = time.Now(); {
	case after < f.last:
		return slices.Clone(f.commits[len(f.commits)-int(f.last-after):]), nil, nil
	case f.news == nil:
		f.news = make(chan struct{})
	}
	return nil, f.news, nil
}

// Visit passes all rows of a snapshot to visit, as Local.Snapshot does.
func Visit(ctx context.Context, r Reader, visit func(Write) error) error {
	for t := range Table(Tables) {
		for key, value := range r.Scan(t, "", "") {
			if err := ctx.Err(); err != nil {
				return err
			}
			if err := visit(Write{Table: t, Key: key, Value: value}); err != nil {
				return err
			}
		}
	}
	return nil
}
