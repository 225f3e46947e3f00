package filer

import (
	"bufio"
	"context"
	"fmt"
	"math"
	pathpkg "path"
	"strconv"
	"strings"

	"weed/filer/store"
	"weed/internal/httpx"
)

const (
	defaultListLimit = 100

	// Records that are in memory at a time: few at first, then as many as make batchBytes.
	firstBatch, maxBatch = 32, 1000
	batchBytes           = 8 << 20

	// listedAtOnce is how many entries all listings that go on may be asked for.
	listedAtOnce = 1_000_000

	// noLimit stands for all entries.
	noLimit = math.MaxInt / 2
)

// nextBatch returns how many records to ask for behind a batch.
func nextBatch(list []store.Record) int {
	size := 1
	for i := range list {
		size += len(list[i].Value)
	}
	return max(1, min(maxBatch, batchBytes*len(list)/size))
}

// listing is a page of a directory that is asked for.
type listing struct {
	dir     store.Path
	limit   int
	after   string
	pattern string
	seaweed bool // Path is as SeaweedFS writes it
	fids    bool // are shown
	walk    walker
	prefix  string // of links: what a proxy removes from paths
}

// walker calls visit for up to limit entries of a directory that are there. last is what the next page comes after.
type walker func(ctx context.Context, l listing, visit func(name string, e *Entry) error) (last string, more bool, err error)

// walkTree is the walker of a directory of the tree.
func (f *Filer) walkTree(ctx context.Context, l listing, visit func(name string, e *Entry) error) (last string, more bool, err error) {
	opts := store.ListOptions{Prefix: literalPrefix(l.pattern), After: l.after}
	batch := firstBatch
	for left := l.limit; ; {
		opts.Limit = batch
		if l.pattern == "" {
			opts.Limit = min(batch, left+1)
		}
		list, err := f.store.List(ctx, l.dir, opts)
		if err != nil {
			return last, false, err
		}
		now := f.now()
		for _, rec := range list {
			opts.After = rec.Name
			if l.dir == "/" && isReserved(join(l.dir, rec.Name)) {
				continue
			}
			if l.pattern != "" {
				if ok, _ := pathpkg.Match(l.pattern, rec.Name); !ok { // checked before
					continue
				}
			}
			e, err := decodeEntry(rec.Value)
			if err != nil {
				return last, false, fmt.Errorf("%s: %w", join(l.dir, rec.Name), err)
			}
			if e.expired(now) {
				f.purgeLater(join(l.dir, rec.Name), rec.Version, e)
				continue
			}
			if left == 0 {
				return last, true, nil
			}
			left--
			last = rec.Name
			if err := visit(rec.Name, e); err != nil {
				return last, false, err
			}
		}
		if len(list) < opts.Limit {
			return last, false, nil
		}
		batch = nextBatch(list)
	}
}

// treeFor returns the walker of a directory of the tree that shows only what the client may see.
func (f *Filer) treeFor(r *call, dir store.Path) walker {
	if f.showsFields(r, dir) {
		return f.walkTree
	}
	return func(ctx context.Context, l listing, visit func(name string, e *Entry) error) (string, bool, error) {
		return f.walkTree(ctx, l, func(name string, e *Entry) error { return visit(name, e.withoutFields()) })
	}
}

// literalPrefix returns what all names that fit a pattern begin with.
func literalPrefix(pattern string) string {
	if i := strings.IndexAny(pattern, `*?[\`); i >= 0 {
		return pattern[:i]
	}
	return pattern
}

// list answers GET of a directory: a page for browsers, else JSON.
func (f *Filer) list(r *call, dir store.Path, walk walker) error {
	query := r.query
	if f.cfg.DisableDirListing {
		return errListing
	}
	l := listing{dir: dir, limit: min(defaultListLimit, f.cfg.DirListLimit), after: query.Get("lastFileName"), pattern: query.Get("namePattern"), walk: walk, seaweed: f.likeSeaweed(r), fids: f.showsFIDs(r)}
	asPage := wantsPage(r)
	if asPage {
		l.prefix = httpx.ClientOf(r.http).Prefix
		l.limit = noLimit // programs that follow links take what they see for all
	}
	if text := query.Get("limit"); text != "" {
		n, err := strconv.ParseUint(text, 10, 31)
		if err != nil || n == 0 {
			return fmt.Errorf("%w limit %.40q: give a number from 1 on", errParameter, text)
		}
		l.limit = int(min(n, uint64(f.cfg.DirListLimit)))
	}
	if _, err := pathpkg.Match(l.pattern, ""); err != nil {
		return fmt.Errorf("%w namePattern %.100q: * stands for any letters, ? for one, [a-z] for one of these, and what follows a \\ "+
			"for itself", errParameter, l.pattern)
	}
	held := l.limit
	if asPage {
		held = min(held, maxBatch)
	}
	leave, err := f.enterListing(r.ctx, held)
	if err != nil {
		return err
	}
	write := l.writePage
	if !asPage {
		write = l.writeJSON
		if httpx.Pretty(r.http) {
			write = func(ctx context.Context, out *bufio.Writer) error { return writeListing(ctx, &indenter{out: out}, l) }
		}
		r.set("Content-Type", mimeJSON)
	} else {
		r.set("Content-Type", "text/html; charset=utf-8")
		r.set("Content-Security-Policy", "default-src 'none'; style-src 'unsafe-inline'")
	}
	r.http.Response.Header.Add("Vary", "Accept")
	return f.produce(r, dir, func(out *bufio.Writer) error {
		defer leave()
		return write(r.ctx, out)
	})
}

// produce answers with what write writes, while it is written. On an error nothing is answered yet.
func (f *Filer) produce(r *call, path store.Path, write func(*bufio.Writer) error) error {
	return httpx.Produce(r.http, write, func(err error) { f.troubles.Note(&brokenOff, path, err, "path", string(path)) })
}

// enterListing waits for its turn among the listings that go on: each keeps something of its entries until the client
// has taken it.
func (f *Filer) enterListing(ctx context.Context, entries int) (leave func(), err error) {
	limited, cancel := context.WithTimeout(ctx, bufferWait)
	defer cancel()
	if f.listings.Acquire(limited, int64(entries)) != nil {
		if ctx.Err() != nil {
			return nil, ctx.Err()
		}
		return nil, errBusy
	}
	return func() { f.listings.Release(int64(entries)) }, nil
}

func (l listing) writeJSON(ctx context.Context, out *bufio.Writer) error {
	return writeListing(ctx, out, l)
}

// writeListing writes a page as JSON. What does not depend on the size of entries is gathered meanwhile.
func writeListing(ctx context.Context, out interface{ Write([]byte) (int, error) }, l listing) error {
	slashed := string(l.dir)
	if slashed != "/" {
		slashed += "/"
	}
	shown := slashed
	if l.seaweed {
		shown = strings.TrimSuffix(slashed, "/")
	}
	b := append(make([]byte, 0, 1024), `{"Path":`...)
	b = httpx.AppendString(b, shown)
	b = append(b, `,"Entries":[`...)
	var files, dirs []byte
	count := 0
	last, more, err := l.walk(ctx, l, func(name string, e *Entry) error {
		if count++; count > 1 {
			b = append(b, ',')
		}
		if !l.fids {
			e = e.withoutFIDs()
		}
		b = e.appendJSON(b, join(l.dir, name))
		if e.IsDir() {
			dirs = append(httpx.AppendString(dirs, name), ',')
		} else {
			files = append(files, `{"name":`...)
			files = httpx.AppendString(files, name)
			files = append(files, `,"fid":"`...)
			if len(e.Chunks) > 0 && !e.Chunks[0].IsGap() {
				files = e.Chunks[0].FID.AppendText(files)
			}
			files = append(files, `"},`...)
		}
		_, err := out.Write(b)
		b = b[:0]
		return err
	})
	if err != nil {
		return err
	}
	if count == 0 && l.seaweed {
		b = append(b[:len(b)-1], "null"...) // in place of the bracket
	} else {
		b = append(b, ']')
	}
	b = append(b, `,"Limit":`...)
	b = strconv.AppendInt(b, int64(l.limit), 10)
	b = append(b, `,"LastFileName":`...)
	b = httpx.AppendString(b, last)
	b = append(b, `,"ShouldDisplayLoadMore":`...)
	b = strconv.AppendBool(b, more)
	b = append(b, `,"Directory":`...)
	b = httpx.AppendString(b, slashed)
	b = append(b, `,"Files":[`...)
	b = append(b, trimComma(files)...)
	b = append(b, `],"Subdirectories":[`...)
	b = append(b, trimComma(dirs)...)
	_, err = out.Write(append(b, "]}"...))
	return err
}

func trimComma(list []byte) []byte { return list[:max(len(list)-1, 0)] }
