package httpapi

import (
	"bufio"
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"math"
	pathpkg "path"
	"strconv"
	"strings"

	"weed/filer/internal/buffers"
	"weed/filer/internal/dump"
	"weed/filer/internal/tree"
	"weed/filer/store"
	"weed/internal/http/budget"
	"weed/internal/http/httpx"
	"weed/internal/task/outage"
)

const (
	defaultListLimit = 100

	// ListedAtOnce bounds the entries that all long listings together may request.
	ListedAtOnce = 1_000_000
	// ShortListedAtOnce is the same for listings of up to shortListing entries, which never wait for long listings.
	ShortListedAtOnce = 250_000
	shortListing      = tree.MaxBatch

	// noLimit stands for all entries.
	noLimit = math.MaxInt / 2
)

// listing is a request for one page of a directory.
type listing struct {
	tree.PageQuery
	seaweed bool // write Path as SeaweedFS does
	fids    bool // show the fids of chunks
	walk    walker
	prefix  string // the path prefix that a proxy strips; links start with it
}

// walker calls visit for up to l.Limit existing entries of a directory. The next page starts after last.
type walker func(ctx context.Context, l tree.PageQuery, visit func(name string, e *tree.Entry) error) (last string, more bool, err error)

// treeFor returns a walker for a directory of the tree. The walker shows only what the client may see.
func (a readRoutes) treeFor(r *call, dir store.Path) walker {
	if a.rights.showsFields(r, dir) {
		return a.Files.List
	}
	return func(ctx context.Context, l tree.PageQuery, visit func(name string, e *tree.Entry) error) (string, bool, error) {
		return a.Files.List(ctx, l, func(name string, e *tree.Entry) error { return visit(name, e.WithoutFields()) })
	}
}

// list serves GET for a directory: HTML for browsers, otherwise JSON.
func (a readRoutes) list(r *call, dir store.Path, walk walker) error {
	query := r.query
	if a.cfg.DisableDirListing {
		return errListing
	}
	l := listing{PageQuery: tree.PageQuery{Dir: dir, Limit: min(defaultListLimit, a.cfg.DirListLimit), After: query.Get("lastFileName")},
		walk: walk, seaweed: a.likeSeaweed(r), fids: a.rights.showsFIDs(r)}
	l.Pattern, l.Exclude = query.Get("namePattern"), query.Get("namePatternExclude")
	asPage := wantsPage(r)
	if asPage {
		l.prefix = httpx.ClientOf(r.http).Prefix
		l.Limit = noLimit // programs that follow links assume that the page is complete
	}
	if text := query.Get("limit"); text != "" {
		n, err := strconv.ParseUint(text, 10, 31)
		if err != nil || n == 0 {
			return fmt.Errorf("%w limit %.40q: give a number of 1 or more", tree.ErrParameter, text)
		}
		l.Limit = int(min(n, uint64(a.cfg.DirListLimit)))
	}
	for _, name := range []string{"namePattern", "namePatternExclude"} {
		if _, err := pathpkg.Match(query.Get(name), ""); err != nil {
			return fmt.Errorf("%w %s %.100q: * stands for any letters, ? for one, [a-z] for one of these, and \\ escapes the next character",
				tree.ErrParameter, name, query.Get(name))
		}
	}
	held := l.Limit
	if asPage {
		held = min(held, tree.MaxBatch)
	}
	leave, err := a.enterListing(r, held)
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
	return a.produce(r, dir, func(out *bufio.Writer) error {
		defer leave()
		return write(r.ctx, out)
	})
}

// produce streams the output of write as the response. If it returns an error, nothing has been sent yet.
func (a *Server) produce(r *call, path store.Path, write func(*bufio.Writer) error) error {
	return httpx.Produce(r.http, write, func(err error) { a.Troubles.Note(&answerBroken, path, err, "path", string(path)) })
}

// enterListing waits until a listing of this size may start. Listings are limited because each keeps data for its entries in memory until the client
// has read the response.
func (a readRoutes) enterListing(r *call, entries int) (leave func(), err error) {
	all := a.Listings
	if entries <= shortListing {
		all = a.ShortListings
	}
	limited, cancel := context.WithTimeout(r.ctx, buffers.MaxWait)
	defer cancel()
	if all.Acquire(limited, int64(entries)) != nil {
		return nil, cmp.Or(r.ctx.Err(), budget.Listings.Refuse(buffers.ErrBusy))
	}
	return all.Watch(httpx.CutIfSlow(r.http), func() { all.Release(int64(entries)) }), nil
}

func (l listing) writeJSON(ctx context.Context, out *bufio.Writer) error {
	return writeListing(ctx, out, l)
}

// writeListing writes a page as JSON. It streams the entries. It collects the short Files and Subdirectories lists, and writes them at the end.
func writeListing(ctx context.Context, out interface{ Write([]byte) (int, error) }, l listing) error {
	slashed := string(l.Dir)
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
	last, more, err := l.walk(ctx, l.PageQuery, func(name string, e *tree.Entry) error {
		if count++; count > 1 {
			b = append(b, ',')
		}
		if !l.fids {
			e = e.WithoutFIDs()
		}
		b = dump.AppendEntry(b, tree.Join(l.Dir, name), e)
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
	b = strconv.AppendInt(b, int64(l.Limit), 10)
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

var answerBroken = outage.Kind{Began: "a response was interrupted", Level: slog.LevelError}
