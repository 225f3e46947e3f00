package console

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"sync"
	"time"

	"weed/internal/cluster/live"
	"weed/internal/cluster/problems"
	"weed/internal/ops/follow"
	"weed/internal/text/amount"
	"weed/internal/text/termtext"
)

const (
	// tailLife is how long a trace runs after its page was last loaded. An open page loads itself every two seconds.
	tailLife = 15 * time.Second
	// maxTails leaves some of a server's listeners to "weed trace".
	maxTails = 4
)

// tails are the traces that pages show, one for each filter.
type tails struct {
	mu  sync.Mutex
	all []*tail // the most recently used is last
}

// A tail is a follow.Sink that keeps the latest records.
type tail struct {
	filter live.Filter
	ctx    context.Context
	stop   context.CancelFunc
	idle   *time.Timer

	mu       sync.Mutex
	records  []*live.Record // the oldest first
	dropped  uint64
	failures map[string]error // nil for a server that is traced
}

// Record implements follow.Sink.
func (t *tail) Record(r *live.Record) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.records = append(t.records[max(0, len(t.records)+1-maxRows):], r)
}

// Dropped implements follow.Sink.
func (t *tail) Dropped(_ string, records uint64) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.dropped += records
}

// State implements follow.Sink.
func (t *tail) State(server string, problem error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.failures[server] = problem; errors.Is(problem, follow.ErrLeft) || server == follow.Masters && problem == nil {
		delete(t.failures, server)
	}
}

// tailOf returns the running trace with a filter, or starts it.
func (c *Console) tailOf(filter live.Filter) *tail {
	ts := &c.tails
	ts.mu.Lock()
	defer ts.mu.Unlock()
	ts.all = slices.DeleteFunc(ts.all, func(t *tail) bool { return t.ctx.Err() != nil })
	if i := slices.IndexFunc(ts.all, func(t *tail) bool { return t.filter == filter }); i >= 0 {
		t := ts.all[i]
		t.idle.Reset(tailLife)
		ts.all = append(slices.Delete(ts.all, i, i+1), t)
		return t
	}
	if len(ts.all) == maxTails {
		ts.all[0].stop()
		ts.all = slices.Delete(ts.all, 0, 1)
	}
	t := &tail{filter: filter, failures: map[string]error{}}
	t.ctx, t.stop = context.WithCancel(c.ctx)
	t.idle = time.AfterFunc(tailLife, t.stop)
	ts.all = append(ts.all, t)
	c.work.Go(func() {
		cfg := follow.Config{Overview: c.overview.get, Filter: filter, Trust: c.cfg.Trust, Login: c.keyOf}
		if err := follow.Run(t.ctx, cfg, t); err != nil && t.ctx.Err() == nil {
			t.State("", err)
			time.AfterFunc(tailLife/3, t.stop) // the page shows the error meanwhile, and then tries again
		}
	})
	return t
}

// keyOf returns the key that an administrator has typed for a server.
func (c *Console) keyOf(_ context.Context, address string) (accessKey, secret string, err error) {
	if key := c.key.Load(); key != nil && key.server == address {
		return key.accessKey, key.secret, nil
	}
	return "", "", errors.New("this master shares no secret with that server, so use \"weed trace\"")
}

func showTrace(v *visit) error {
	v.Title, v.Section = "Trace", "Trace"
	filter, err := live.ParseFilter(v.param)
	if err != nil {
		return &refusal{http.StatusBadRequest, problems.Sentence(err.Error())}
	}
	v.showTraceChoices(filter)
	t := v.tailOf(filter)
	t.mu.Lock()
	records, dropped, failures := slices.Clone(t.records), t.dropped, maps.Clone(t.failures)
	t.mu.Unlock()

	traced := 0
	for _, server := range slices.Sorted(maps.Keys(failures)) {
		switch problem := failures[server]; {
		case problem == nil:
			traced++
		case server == "":
			v.Findings = append(v.Findings, finding{Level: bad, What: problems.Sentence(problem.Error())})
		case server == follow.Masters:
			v.Findings = append(v.Findings, finding{Level: warning, What: problems.Sentence(server + ": " + problem.Error())})
		default:
			v.Findings = append(v.Findings, finding{Level: bad, What: "The server " + server + " is not traced.", Then: problems.Sentence(problem.Error())})
		}
	}
	if dropped > 0 {
		v.Findings = append(v.Findings, finding{Level: warning, What: "The servers have dropped " + amount.Of(dropped, "request") + " from this trace.",
			Then: "Choose a filter to get fewer."})
	}
	var rows [][]cell
	for _, r := range records {
		if rows = append(rows, traceRow(r, filter)); r.Canonical != "" {
			v.Text = "The server's canonical request for " + r.Request + ":\n\n" + string(termtext.EscapeLines([]byte(r.Canonical)))
		}
	}
	query, _ := url.ParseQuery(string(v.http.URI().QueryString())) // what is malformed is left out
	if query.Get("sort") == "" {
		query.Set("sort", "-Time")
	}
	v.Table = newTable(query, "request", rows, []string{"Time", "Status", "User", "Operation", "Bucket", "Path", "Took", "Details"})
	v.Table.Caption += ", from " + amount.Of(traced, "server")
	v.Table.Empty = "No request has ended since this page was opened."
	return nil
}

func traceLink(f live.Filter) string { return link("trace") + "?" + f.Query() }

// showTraceChoices offers the other filters. The rows have the links that choose a user or a bucket.
func (v *visit) showTraceChoices(f live.Filter) {
	for _, tab := range []option[live.Filter]{{"All", live.Filter{}}, {"Errors", live.Filter{Errors: true}},
		{"Over 100 ms", live.Filter{Slower: 100 * time.Millisecond}}, {"Over 1 s", live.Filter{Slower: time.Second}}} {
		tab.value.Bucket, tab.value.User = f.Bucket, f.User
		if v.Tabs = append(v.Tabs, cell{Text: tab.label, Link: traceLink(tab.value)}); tab.value == f {
			v.Tab = tab.label
		}
	}
	if v.Live = v.param("paused") == ""; v.Live {
		v.Tools = []button{{Text: "Pause", Link: traceLink(f) + "&paused=yes"}}
	} else {
		v.Tools = []button{{Text: "Resume", Link: traceLink(f)}}
	}
	if f.Bucket+f.User != "" {
		v.Badge = cell{Text: termtext.Escape(strings.TrimSpace(f.User + " " + f.Bucket))}
		v.Tools = append(v.Tools, button{Text: "All users and buckets", Link: traceLink(live.Filter{Errors: f.Errors, Slower: f.Slower})})
	}
}

// traceRow escapes as for a terminal, too: a browser obeys the characters that change the direction of text.
func traceRow(r *live.Record, f live.Filter) []cell {
	status, ofUser, ofBucket := cell{Text: fmt.Sprint(r.Status), Class: good, Badge: true}, f, f
	if r.Failed() {
		status.Class = bad
	}
	ofUser.User, ofBucket.Bucket = r.User, r.Bucket
	user, bucket := cell{Text: termtext.Escape(r.Who()), Class: "code"}, cell{Text: termtext.Escape(r.Bucket), Class: "code"}
	if r.User != "" {
		user.Link = traceLink(ofUser)
	}
	if r.Bucket != "" {
		bucket.Link = traceLink(ofBucket)
	}
	s := &r.Seconds
	details := fmt.Sprintf("checking %.1f, metadata %.1f, blobs %.1f, client %.1f ms; %s from %s at %s",
		s.Checking*1e3, s.Metadata*1e3, s.Blobs*1e3, s.Client*1e3, r.Request, r.From, r.Server)
	if r.Reason != "" {
		details = r.Reason + " — " + details
	}
	return []cell{{Text: r.Time.UTC().Format("15:04:05.000 UTC"), Class: "time", order: float64(r.Time.UnixMicro())}, status, user,
		{Text: termtext.Escape(r.Operation)}, bucket, {Text: termtext.Escape(r.Path)},
		{Text: fmt.Sprintf("%.1f ms", s.Total*1e3), Class: "number", order: s.Total}, {Text: termtext.Escape(details)}}
}
