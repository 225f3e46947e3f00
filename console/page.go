package console

import (
	"cmp"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"weed/internal/text/amount"
)

// page is all that assets/page.html can show. Every page uses some of the parts.
type page struct {
	Title, Section string // Section is the name of a Menu item
	Version, Here  string
	Who, Token     string // of the login
	Browser        string // that has made the login
	Admin          bool
	may            level
	Live           bool // the script loads it again and again
	Slow           bool // but less often, because it is expensive

	Path     []cell
	Badge    cell     // beside the title
	Tools    []button // beside the title
	Tabs     []cell
	Tab      string // the current one
	Subtabs  []cell // of the current tab
	Subtab   string
	Notice   *notice
	Findings []finding
	Facts    []fact
	Overview *overview
	Charts   []chart
	Machines []panel // that are kept current, and have no forms
	Quick    []panel // forms of one line, above the table
	Table    *table
	Text     string // of commands
	Preview  preview
	Panels   []panel
	Links    []cell
	Upload   string // the link to which the name of a file is appended
	Job      *jobState
	Forms    []form
	Login    string // the file with the password
	LoginKey string // the access key of a login that failed
	SignOn   []cell // the links that begin a login at a provider
	KeyFor   string // the server that asks for a key
}

// Menu returns the sections that the visitor can open. A visitor without a login sees all, and is asked for one.
func (p *page) Menu() (menu []cell) {
	for _, item := range [][2]string{{"Overview", ""}, {"Buckets", "buckets"}, {usersAndKeys, "keys"}, {"Files", "files"},
		{"Disks", "disks"}, {"Servers", "servers"}, {"Volumes", "volumes"}, {"Collections", "collections"}, {"Trace", "trace"}, {"Actions", "actions"}} {
		if to := link(item[1]); p.may >= routes["GET "+to].needs || p.Who == "" && p.may == viewer {
			menu = append(menu, cell{Text: item[0], Link: to})
		}
	}
	return menu
}

// A button follows a Link, or else posts the action Name to Target.
type button struct {
	Text, Link, Name, Target string
	Danger                   bool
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
	Command                  string
	Folded                   bool // all but What and Command is shown on request
}

type fact struct{ Name, Value, Note string }

type cell struct {
	Text, Link, Class string
	Badge             bool
	Icon, Thumbnail   string
	Pick              string // the value of the row's checkbox
	Buttons           []button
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
	return cell{Text: amount.Number(n), Class: "number", order: float64(n)}
}

func size(bytes uint64) cell {
	return cell{Text: amount.Bytes(bytes), Class: "number", order: float64(bytes)}
}

func moment(t time.Time) cell {
	return cell{Text: t.UTC().Format("2006-01-02 15:04:05 UTC"), Class: "time"}
}

// maxRows bounds those of one page.
const maxRows = 200

type table struct {
	Caption string
	Heads   []head
	Rows    [][]cell
	Empty   string   // is shown instead of no rows
	Buttons []button // for the selected rows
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
	t.Caption, t.Rows = amount.Of(len(rows), noun), rows[from:min(from+maxRows, len(rows))]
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
		if h.Link = "?" + query.Encode(); len(t.Rows) > 0 && t.Rows[0][i].Buttons != nil && h.Class == "" {
			h.Link = ""
		}
		t.Heads = append(t.Heads, h)
	}
	query.Set("sort", by)
	query.Del("q")
	query.Del("after") // a new search begins at the first name
	return t
}
