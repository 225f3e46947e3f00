package sites

import (
	"bytes"
	"context"
	"encoding/gob"
	"errors"
	"io"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"weed/filer/objects"
	"weed/internal/task/outage"
	"weed/internal/task/pause"
)

// proxy passes the calls that judge accepts. judge gets the bytes of the request.
type proxy struct {
	to    peer
	judge func(c *call, bytes int) error
}

func (p proxy) call(ctx context.Context, c *call, contents func(io.Writer) error) (*answer, error) {
	var body bytes.Buffer
	if must(0, gob.NewEncoder(&body).Encode(c)); contents != nil {
		must(0, contents(&body))
	}
	if err := p.judge(c, body.Len()); err != nil {
		return nil, err
	}
	return p.to.call(ctx, c, contents)
}

// runFor lets the real sender of a site work for some time of a bubble.
func (n *node) runFor(d time.Duration, judge func(c *call, bytes int) error) {
	running, stop := context.WithCancel(ctx)
	r := &runner{home: newHome(n.photos(), proxy{n, judge}), homes: new(atomic.Int64), slots: make(chan struct{}, messagesAtOnce), daily: new(sync.Mutex),
		outage: outage.New(n.Log, 0, "", "")}
	var group sync.WaitGroup
	group.Go(func() { r.run(running) })
	pause.For(ctx, d)
	stop()
	group.Wait()
}

func likeNginx(_ *call, bytes int) error {
	if bytes > 1<<20 {
		return errors.New("too large")
	}
	return nil
}

// withLargeChunks returns a mirrored bucket with versions, whose sites can hold megabytes.
func withLargeChunks(t *testing.T) (a, b *node) {
	a, b = mirrored(t, objects.Bucket{Versioning: objects.Enabled})
	a.disk.ChunkBytes, b.disk.ChunkBytes = 1<<20, 1<<20
	return a, b
}

func TestVersionsOfOneKeyAreSplitOverRequests(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a, b := withLargeChunks(t)
		for i := range 50 {
			must(a.put("report", strings.Repeat(string(rune('A'+i)), 100_000), objects.Object{}))
		}
		largest := 0
		a.runFor(5*time.Second, func(c *call, bytes int) error {
			if len(c.Plans) > 0 {
				largest = max(largest, bytes)
			}
			return likeNginx(c, bytes)
		})
		if link := a.link(); a.shown() != b.shown() || link.IsTroubled() || link.LagKeys > 0 || largest > messageBytes {
			t.Errorf("the mirror has %d versions, the largest request had %d bytes, and the link is %+v", len(b.versions()), largest, link)
		}
	})
}

func TestRemovalsWaitForAVersionOfAnEarlierMessage(t *testing.T) {
	d := &delivery{errs: make([]error, 1), message: message{at: []int{0},
		plans: []objects.Plan{{Key: "k", Whole: true, Steps: []objects.Step{{Kind: objects.StepPut, Bytes: 1000}, {Kind: objects.StepRemove}}}}}}
	first := d.cut(100)
	d.noteFailures(first, &answer{Failures: []string{"the disk is full"}})
	if rest := d.cut(100); len(first.plans[0].Steps) != 1 || first.plans[0].Whole || len(rest.plans) > 0 || d.finished() != 1 {
		t.Errorf("got %+v, and then %+v", first, rest)
	}
}

func TestRepeatedAttemptsAreReportedWithTheirLikelyCause(t *testing.T) {
	stallsUntil := func(stalls int) func(*call, int) error {
		return func(c *call, bytes int) error {
			if bytes > 1<<20 && c.stalls < stalls {
				return errStalled
			}
			return nil
		}
	}
	for cause, judge := range map[string]func(*call, int) error{"client_max_body_size": likeNginx, "proxy_request_buffering": stallsUntil(100), "": stallsUntil(2)} {
		synctest.Test(t, func(t *testing.T) {
			a, b := withLargeChunks(t)
			must(a.put("film", strings.Repeat("x", 2<<20), objects.Object{}))
			a.runFor(8*time.Second, judge)
			link := a.link()
			if cause == "" && (link.IsTroubled() || len(b.versions()) != 2) {
				t.Errorf("a longer time limit does not help: %+v", link)
			}
			if cause != "" && (len(link.Failing) != 1 || !strings.Contains(link.Failing[0].Error, cause)) {
				t.Errorf("got %+v, want %s", link, cause)
			}
		})
	}
}
