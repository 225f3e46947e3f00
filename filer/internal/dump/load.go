package dump

import (
	"bufio"
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"sync"

	"weed/filer/internal/chunks"
	"weed/filer/internal/tree"
	"weed/filer/store"
	"weed/internal/meta/capability"
	"weed/internal/meta/format"
)

// Result is the outcome of Load.
type Result struct {
	Files       int    `json:"files"`
	Directories int    `json:"directories"`
	Failed      int    `json:"failed"`
	FirstError  string `json:"firstError,omitempty"`
}

// loadersAtOnce is how many entries of one request are written concurrently, so that they share the store's syncs.
const loadersAtOnce = 32

// loader writes the entries of one request.
type loader struct {
	dumper *Dumper
	admin  func() error // returns an error unless the client may administer buckets
	owners *owners
	group  sync.WaitGroup
	slots  chan struct{} // semaphore of size loadersAtOnce

	// adopting is the census of a store that was empty, until adoptFormat has used it. It is nil for any other store.
	adopting format.Census

	mu     sync.Mutex
	result Result
	fatal  error // ends the load, for example if the store is unavailable, full or damaged
}

// add writes an entry in the background. If err is set, add only counts the failure.
func (l *loader) add(ctx context.Context, path store.Path, e *tree.Entry, err error) {
	if err != nil {
		l.count(e, err)
		return
	}
	l.slots <- struct{}{}
	l.group.Go(func() {
		l.count(e, l.owners.loadFile(ctx, path, e))
		<-l.slots
	})
}

// count records the outcome of a line. e may be nil if err is set.
func (l *loader) count(e *tree.Entry, err error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	switch {
	case errors.Is(err, store.ErrUnavailable), errors.Is(err, store.ErrClosed), errors.Is(err, context.Canceled),
		errors.Is(err, store.ErrFull), errors.Is(err, store.ErrDamaged):
		l.fatal = err
	case err != nil:
		if l.result.Failed++; l.result.Failed == 1 {
			l.result.FirstError = err.Error()
		}
	case e.IsDir():
		l.result.Directories++
	default:
		l.result.Files++
	}
}

// end stops the load with an error.
func (l *loader) end(err error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.fatal = err
}

func (l *loader) failure() error {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.fatal
}

// Load reads entries line by line. Each entry replaces the entry at its path, and keeps the chunks that it lists. An invalid line is counted and
// skipped. An unavailable store ends the load. admin is called before a bucket is loaded.
func (d *Dumper) Load(ctx context.Context, body io.Reader, admin func() error) (Result, error) {
	d.loading.Lock()
	defer d.loading.Unlock()
	known, err := d.readOwners(ctx)
	if err != nil {
		return Result{}, err
	}
	lines := scanLines(body)
	l := loader{dumper: d, owners: known, slots: make(chan struct{}, loadersAtOnce), admin: sync.OnceValue(admin)}
	if census := capability.Of(d.Buckets.Store).Census; census != nil {
		if empty, err := format.IsEmpty(ctx, d.Buckets.Store); err != nil {
			return Result{}, err
		} else if empty {
			l.adopting = census
		}
	}
	for l.failure() == nil && lines.Scan() {
		if isBucketLine(lines.Bytes()) {
			l.addBucketLine(ctx, lines.Bytes())
		} else if isImportLine(lines.Bytes()) {
			l.addImportLine(ctx, lines.Bytes())
		} else if len(bytes.TrimSpace(lines.Bytes())) > 0 {
			path, e, err := parseEntry(lines.Bytes())
			l.add(ctx, path, e, err)
		}
	}
	l.group.Wait()
	d.Chunks.Collect()
	switch err := lines.Err(); {
	case l.fatal != nil:
		return l.result, l.fatal
	case errors.Is(err, bufio.ErrTooLong):
		return l.result, fmt.Errorf("%w: a line is longer than %d bytes", tree.ErrBody, maxEntryLine)
	case err != nil:
		return l.result, fmt.Errorf("%w: %w", chunks.ErrSource, err)
	}
	return l.result, nil
}
