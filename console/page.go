package console

import (
	"cmp"
	"fmt"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"
)

// page is all that assets/page.html can show. Every page uses some of the parts.
type page struct {
	Title, Section string // Section is the name of a Menu item
	Version, Here  string
	Who, Token     string // of the login
	Admin          bool
	Live           bool // the script loads it again and again

	Path     []cell
	Findings []finding
	Facts    []fact
	Charts   []chart
	Table    *table
	Text     string // of commands
	Picture  string // its link
	Links    []cell
	Upload   string // the link to which the name of a file is appended
	Job      *jobState
	Forms    []form
	Login    string // the file with the password
	KeyFor   string // the server that asks for a key
}

// Menu returns the sections.
func (*page) Menu() []cell {
	menu := []cell{{Text: "Overview", Link: "/ui/"}}
	for _, name := range []string{"Servers", "Volumes", "Collections", "Buckets", "Files", "Users", "Actions"} {
		menu = append(menu, cell{Text: name, Link: link(strings.ToLower(name))})
	}
	return menu
}

// Levels of findings and cells; they are classes in assets/style.css.
const (
	good    = "good"
	warning = "warning"
	bad     = "bad"
)

// A finding says what is the matter, and what will happen.
type finding struct {
	Level, What, Since, Then string
	Links                    []cell
}

type fact struct{ Name, Value, Note string }

type cell struct {
	Text, Link, Class string
	order             float64 // before Text
}

// link returns that of a page, with pairs of names and values.
func link(page string, pairs ...string) string {
	q := url.Values{}
	for i := 0; i < len(pairs); i += 2 {
		q.Set(pairs[i], pairs[i+1])
	}
	return strings.TrimSuffix("/ui/"+page+"?"+q.Encode(), "?")
}

func number[N int | uint64](n N) cell {
	text := strconv.FormatUint(uint64(n), 10)
	for i := len(text) - 3; i > 0; i -= 3 {
		text = text[:i] + "," + text[i:]
	}
	return cell{Text: text, Class: "number", order: float64(n)}
}

func size(bytes uint64) cell {
	c := cell{Text: fmt.Sprintf("%d B", bytes), Class: "number", order: float64(bytes)}
	for i, n := 0, c.order/1024; n >= 1; i, n = i+1, n/1024 {
		c.Text = fmt.Sprintf("%.1f %ciB", n, "KMGTPE"[i])
	}
	return c
}

func moment(t time.Time) cell { return cell{Text: t.UTC().Format("2006-01-02 15:04:05 UTC")} }

func several[N int | uint64](n N, noun string) string {
	if n != 1 {
		noun += "s"
	}
	return number(n).Text + " " + noun
}

// maxRows bounds those of one page.
const maxRows = 200

type table struct {
	Caption string
	Heads   []head
	Rows    [][]cell
	Search  string
	Kept    url.Values // by the search form
	More    string     // the link to the next rows
}

type head struct{ Text, Link, Sorted, Class string }

// tabulate shows rows as the query asks: searched, sorted, and from one on.
func (v *visit) tabulate(noun string, rows [][]cell, heads ...string) {
	query, _ := url.ParseQuery(string(v.http.URI().QueryString())) // what is malformed is left out
	v.Table = newTable(query, noun, rows, heads)
}

func newTable(query url.Values, noun string, rows [][]cell, heads []string) *table {
	t := &table{Search: query.Get("q"), Kept: query}
	wanted, by := strings.ToLower(strings.TrimSpace(t.Search)), query.Get("sort")
	rows = slices.DeleteFunc(rows, func(row []cell) bool {
		return !slices.ContainsFunc(row, func(c cell) bool { return strings.Contains(strings.ToLower(c.Text), wanted) })
	})
	name, down := strings.CutPrefix(by, "-")
	column := max(slices.Index(heads, name), 0)
	slices.SortStableFunc(rows, func(a, b []cell) int {
		return cmp.Or(cmp.Compare(a[column].order, b[column].order), cmp.Compare(a[column].Text, b[column].Text))
	})
	if down {
		slices.Reverse(rows)
	}
	from, _ := strconv.Atoi(query.Get("from"))
	from = min(max(from, 0), len(rows))
	t.Caption, t.Rows = several(len(rows), noun), rows[from:min(from+maxRows, len(rows))]
	if query.Set("from", strconv.Itoa(from+maxRows)); from+maxRows < len(rows) {
		t.More = "?" + query.Encode()
	}
	query.Del("from")
	for i, text := range heads {
		h := head{Text: text}
		if query.Set("sort", text); i == column && down {
			h.Sorted = "descending"
		} else if i == column {
			h.Sorted = "ascending"
			query.Set("sort", "-"+text)
		}
		if slices.ContainsFunc(t.Rows, func(row []cell) bool { return row[i].Class == "number" }) {
			h.Class = "number"
		}
		h.Link = "?" + query.Encode()
		t.Heads = append(t.Heads, h)
	}
	query.Set("sort", by)
	query.Del("q")
	return t
}
