package filer

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"net/http"
	"sync"
	"time"

	"weed/filer/objects"
	"weed/filer/store"
	"weed/internal/httpx"
	"weed/internal/plaintext"
)

const (
	maxEntryLine  = 64 << 20 // bytes of one entry as JSON
	dumpCheckTime = 5 * time.Minute
)

// serveEntries answers /.weed/entries: all entries below a path as lines of JSON, or takes such lines in.
func (f *Filer) serveEntries(r *call) {
	if r.method == http.MethodPost {
		f.load(r)
		return
	}
	text := r.query.Get("path")
	if text == "" {
		text = "/"
	}
	path, _, err := parsePath(text)
	if err == nil {
		err = f.dump(r, path)
	}
	if err != nil {
		f.fail(r, err)
	}
}

// dump sends the entry of a file, or all that is below a directory: each directory before what it holds, names in
// byte order. After the tree come the S3 buckets that are below the directory, with all that they hold.
func (f *Filer) dump(r *call, path store.Path) error {
	in, key, err := f.bucketAt(r.ctx, path)
	withBuckets, only := in != nil || path == "/" || path == bucketsDir, ""
	if err == nil && withBuckets {
		if err = f.wantsAdmin(r, in); err == nil && in == nil {
			err = f.noneConverts(r.ctx) // its files would be told twice
		}
	}
	e := &Entry{Mode: fs.ModeDir}
	if in == nil && err == nil {
		e, _, err = f.find(r.ctx, path)
	} else if in != nil {
		only = in.Name
	}
	if err == nil && key != "" {
		err = fmt.Errorf("%w: the entries of a bucket are told together: ask for %s/%s", errNoMeaning, bucketsDir, only)
	}
	if err != nil {
		return err
	}
	r.set("Content-Type", mimeLines)
	if r.method == http.MethodHead {
		return nil
	}
	if e.IsDir() {
		// Clients wait only so long for an answer. A store that is too large for that is still checked page by page, by the walk.
		ctx, cancel := context.WithTimeout(r.ctx, dumpCheckTime)
		defer cancel()
		if err := f.checkStore(ctx); err != nil && !errors.Is(err, context.DeadlineExceeded) {
			return err
		}
	}
	return f.produce(r, path, func(out *bufio.Writer) error {
		var line []byte
		emit := func(path store.Path, e *Entry) error {
			line = append(e.appendJSON(line[:0], path), '\n')
			_, err := out.Write(line)
			return err
		}
		var err error
		switch {
		case in != nil:
		case e.IsDir():
			err = f.visitTree(r.ctx, path, emit)
		default:
			err = emit(path, e)
		}
		if withBuckets && err == nil {
			err = f.dumpBuckets(r.ctx, only, out)
		}
		return err
	})
}

// checkStore looks for damage that would hide entries from a walk, if the store can do that.
func (f *Filer) checkStore(ctx context.Context) error {
	if s, ok := f.store.(store.Checker); ok {
		return s.Check(ctx)
	}
	return nil
}

// visitTree calls visit for all entries below a directory that have not expired.
func (f *Filer) visitTree(ctx context.Context, dir store.Path, visit func(store.Path, *Entry) error) error {
	return visitRecords(ctx, f.store.List, dir, func(path store.Path, rec *store.Record) error {
		e, err := decodeEntry(rec.Value)
		if err != nil {
			return fmt.Errorf("%s: %w", path, err)
		}
		if e.expired(f.now()) || isReserved(path) {
			return nil
		}
		return visit(path, e)
	})
}

// lister is store.Store.List.
type lister func(context.Context, store.Path, store.ListOptions) ([]store.Record, error)

// visitRecords calls visit for all records below a directory, each directory before what it holds, names in byte order.
// Memory: a page for each level. What is removed meanwhile is left out, and what is moved meanwhile may be.
func visitRecords(ctx context.Context, lists lister, dir store.Path, visit func(store.Path, *store.Record) error) error {
	opts := store.ListOptions{Limit: firstBatch}
	for {
		list, err := lists(ctx, dir, opts)
		if isNotFound(err) || errors.Is(err, store.ErrNotDirectory) {
			return nil
		}
		if err != nil {
			return err
		}
		for i := range list {
			rec := &list[i]
			opts.After = rec.Name
			path := join(dir, rec.Name)
			if err := visit(path, rec); err != nil {
				return err
			}
			if rec.Dir {
				if err := visitRecords(ctx, lists, path, visit); err != nil {
					return err
				}
			}
		}
		if len(list) < opts.Limit {
			return nil
		}
		opts.Limit = nextBatch(list)
	}
}

// loaded is the answer to entries that were taken in.
type loaded struct {
	Files       int    `json:"files"`
	Directories int    `json:"directories"`
	Failed      int    `json:"failed"`
	FirstError  string `json:"firstError,omitempty"`
}

// loadersAtOnce entries of one request are written at the same time: they share the store's syncs.
const loadersAtOnce = 32

// loader writes the entries of one request.
type loader struct {
	f     *Filer
	admin func() error // refuses buckets of who may not do everything
	group sync.WaitGroup
	room  chan struct{} // loadersAtOnce

	mu     sync.Mutex
	result loaded
	fatal  error // the store is away, full or damaged
}

// add writes an entry in the background, unless err says that there is none.
func (l *loader) add(ctx context.Context, path store.Path, e *Entry, err error) {
	if err != nil {
		l.count(e, err)
		return
	}
	l.room <- struct{}{}
	l.group.Go(func() {
		l.count(e, l.f.loadEntry(ctx, path, e))
		<-l.room
	})
}

// count notes the outcome of a line; e may be nil if that is an error.
func (l *loader) count(e *Entry, err error) {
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

// end has no more lines taken.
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

// load takes entries in, line by line: they replace what is at their paths, with the chunks that they name. A line
// that does not fit is counted, and the others go on; a store that is away ends it.
func (f *Filer) load(r *call) {
	lines := bufio.NewScanner(plaintext.NewReader(r.body()))
	lines.Buffer(make([]byte, 64<<10), maxEntryLine)
	l := loader{f: f, room: make(chan struct{}, loadersAtOnce), admin: sync.OnceValue(func() error { return f.wantsAdmin(r, &objects.Bucket{Name: "*"}) })}
	for l.failure() == nil && lines.Scan() {
		if isBucketLine(lines.Bytes()) {
			l.addBucketLine(r.ctx, lines.Bytes())
		} else if isImportLine(lines.Bytes()) {
			l.addImportLine(r.ctx, lines.Bytes())
		} else if len(lines.Bytes()) > 0 {
			path, e, err := parseEntry(lines.Bytes())
			l.add(r.ctx, path, e, err)
		}
	}
	l.group.Wait()
	f.drops.poke()
	switch err := lines.Err(); {
	case l.fatal != nil:
		f.fail(r, l.fatal)
	case errors.Is(err, bufio.ErrTooLong):
		f.fail(r, fmt.Errorf("%w: a line is longer than %d bytes", errBody, maxEntryLine))
	case err != nil:
		f.fail(r, fmt.Errorf("%w: %w", errSource, err))
	default:
		httpx.JSON(r.http, http.StatusOK, &l.result)
	}
}

func (f *Filer) loadEntry(ctx context.Context, path store.Path, e *Entry) error {
	if path == "/" {
		return nil
	}
	for tries := 0; ; tries++ {
		old, version, err := f.find(ctx, path)
		if err != nil && !isNotFound(err) {
			return err
		}
		if old != nil && old.IsDir() != e.IsDir() {
			return fmt.Errorf("%s: %w", path, store.ErrIsDirectory)
		}
		effects := store.Effects{Drops: without(old.fids(), e.fids())}
		err = f.relocate(path, false, func() error {
			_, err := f.putRecord(ctx, path, version, store.Record{Dir: e.IsDir(), Value: e.encode()}, effects)
			return err
		})
		if !isConflict(err) || tries == maxConflicts {
			return err
		}
	}
}

// without returns what of a list is not in another one.
func without(list, kept []string) []string {
	if len(list) == 0 {
		return nil
	}
	in := make(map[string]bool, len(kept))
	for _, k := range kept {
		in[k] = true
	}
	var rest []string
	for _, one := range list {
		if !in[one] {
			rest = append(rest, one)
		}
	}
	return rest
}
