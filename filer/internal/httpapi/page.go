package httpapi

import (
	"bufio"
	"context"
	_ "embed"
	"errors"
	"fmt"
	"html/template"
	"iter"
	"net/url"
	"strings"
	"time"

	"weed/filer/internal/tree"
	"weed/filer/store"
)

//go:embed listing.html
var listingHTML string

var listingPage = template.Must(template.New("listing").Parse(listingHTML))

// pageRow is a line of the page for browsers.
type pageRow struct {
	Name, Link, Size, Time string
}

type pageLink struct{ Name, Link string }

// wantsPage reports whether the client asks for HTML and not for JSON. rclone reads only HTML, but sends no Accept header.
func wantsPage(r *call) bool {
	accept := r.header("Accept")
	page := strings.Contains(accept, "text/html") || accept == "" && strings.HasPrefix(r.header("User-Agent"), "rclone/")
	return page && !strings.Contains(accept, mimeJSON) && r.query.Get("pretty") != "y"
}

// dirPage is the HTML listing of a directory, for browsers and for programs that follow links. Its rows are streamed from the store, so it can show
// all entries of any directory unless a limit is given.
type dirPage struct {
	ctx   context.Context
	asked listing
	last  string // the next page starts after this name
	more  bool
	err   error
}

// Path returns the directory.
func (p *dirPage) Path() store.Path { return p.asked.Dir }

// Prefix returns what every link begins with.
func (p *dirPage) Prefix() string { return p.asked.prefix }

// Above returns links to the directory and its ancestors.
func (p *dirPage) Above() []pageLink {
	links := []pageLink{{"/", p.Prefix() + "/"}}
	if p.asked.Dir != "/" {
		var at store.Path = "/"
		for name := range strings.SplitSeq(string(p.asked.Dir[1:]), "/") {
			at = tree.Join(at, name)
			links = append(links, pageLink{name + "/", p.Prefix() + LinkTo(at, true)})
		}
	}
	return links
}

// errPageEnds says that the page takes no more rows: the client is gone.
var errPageEnds = errors.New("the page takes no more rows")

// Rows returns the entries. They are read from the store during the iteration.
func (p *dirPage) Rows() iter.Seq[pageRow] {
	return func(yield func(pageRow) bool) {
		p.last, p.more, p.err = p.asked.walk(p.ctx, p.asked.PageQuery, func(name string, e *tree.Entry) error {
			row := pageRow{Name: name, Link: p.Prefix() + LinkTo(tree.Join(p.asked.Dir, name), e.IsDir()), Time: e.Mtime.UTC().Format(time.DateTime)}
			if e.IsDir() {
				row.Name += "/"
			} else {
				row.Size = sizeText(e.Size())
			}
			if !yield(row) {
				return errPageEnds
			}
			return nil
		})
	}
}

// More returns a link to the next page, "" for none. It is known after the rows.
func (p *dirPage) More() string {
	if !p.more {
		return ""
	}
	return p.link(p.last)
}

// First returns a link to the first page, "" if this is it.
func (p *dirPage) First() string {
	if p.asked.After == "" {
		return ""
	}
	return p.link("")
}

func (p *dirPage) link(after string) string {
	q := url.Values{}
	if p.asked.Limit != noLimit {
		q.Set("limit", fmt.Sprint(p.asked.Limit))
	}
	if after != "" {
		q.Set("lastFileName", after)
	}
	if p.asked.Pattern != "" {
		q.Set("namePattern", p.asked.Pattern)
	}
	if p.asked.Exclude != "" {
		q.Set("namePatternExclude", p.asked.Exclude)
	}
	return p.Prefix() + LinkTo(p.asked.Dir, true) + "?" + q.Encode()
}

// writePage writes a directory as a page.
func (l listing) writePage(ctx context.Context, out *bufio.Writer) error {
	p := dirPage{ctx: ctx, asked: l}
	err := listingPage.Execute(out, &p)
	if p.err != nil {
		err = p.err
	}
	return err
}

// LinkTo returns a path escaped for use in a URL.
func LinkTo(path store.Path, dir bool) string {
	names := strings.Split(string(path), "/")
	for i := range names {
		names[i] = url.PathEscape(names[i])
	}
	link := strings.Join(names, "/")
	if dir && path != "/" {
		link += "/"
	}
	return link
}

// sizeText formats a number of bytes in human-readable units.
func sizeText(n int64) string {
	const units = "KMGTP"
	if n < 1024 {
		return fmt.Sprintf("%d B", n)
	}
	v, i := float64(n)/1024, 0
	for ; v >= 1024 && i < len(units)-1; i++ {
		v /= 1024
	}
	return fmt.Sprintf("%.1f %cB", v, units[i])
}
