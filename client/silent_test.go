package client

import (
	"context"
	"errors"
	"io"
	"net/http"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"weed/internal/wire"
)

// stopped is a server that accepts connections and responds to nothing, until resume is called.
func stopped(t *testing.T, then http.HandlerFunc) (addr string, requests *atomic.Int64, resume func()) {
	requests = new(atomic.Int64)
	resumed := make(chan struct{})
	addr = serve(t, func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path != "/healthz" {
			requests.Add(1)
		}
		<-resumed
		then(w, r)
	})
	resume = sync.OnceFunc(func() { close(resumed) })
	t.Cleanup(resume)
	return addr, requests, resume
}

// beforeIOTimeout ends well before the client would give up on a server by itself.
func beforeIOTimeout(t *testing.T) context.Context {
	ctx, cancel := context.WithTimeout(t.Context(), 25*time.Second)
	t.Cleanup(cancel)
	return ctx
}

func TestReadsAvoidASilentCopy(t *testing.T) {
	t.Parallel()
	good, back := &fakeVolume{}, &fakeVolume{}
	good.put(fid1, "content")
	back.put(fid1, "content")
	silent, requests, resume := stopped(t, back.handle)
	m := &fakeMaster{}
	m.place("3", silent, good.serve(t))
	c, _ := newTestClient(t, Config{Masters: []string{m.serve(t)}})
	ctx := beforeIOTimeout(t)
	read := func() {
		t.Helper()
		d, err := c.Download(ctx, fid1, DownloadOptions{})
		if err != nil {
			t.Fatal(err)
		}
		defer d.Close()
		if got, err := io.ReadAll(d); err != nil || string(got) != "content" {
			t.Fatalf("read %q, %v", got, err)
		}
	}
	for range 10 {
		read()
	}
	if n := requests.Load(); n != 1 {
		t.Errorf("%d reads waited for the silent copy, want 1", n)
	}
	resume()
	for requests.Load() == 1 { // until a probe has found it back
		read()
	}
}

func TestReadsFindACopyThatHasReturned(t *testing.T) {
	t.Parallel()
	m, returned := &fakeMaster{}, &fakeVolume{}
	returned.put(fid1, "content")
	silent, _, _ := stopped(t, http.NotFound)
	m.place("3", silent, returned.serve(t))
	c, clock := newTestClient(t, Config{Masters: []string{m.serve(t)}})
	c.lookups.put(3, lookupEntry{locs: []Location{{URL: silent}}, at: clock.Now().Add(-2 * lookupFreshness)})
	if got, err := c.GetBytes(beforeIOTimeout(t), fid1, nil); err != nil || string(got) != "content" {
		t.Errorf("read %q, %v", got, err)
	}
}

func TestSilentMasterIsLeft(t *testing.T) {
	t.Parallel()
	silent, _, _ := stopped(t, http.NotFound)
	var asked atomic.Int64
	electing := serve(t, func(w http.ResponseWriter, _ *http.Request) {
		if asked.Add(1) < 3 {
			w.Header().Set("Retry-After", "1")
			writeError(w, 503, "no leader")
			return
		}
		writeJSON(w, 200, Assignment{FID: fid1, URL: "a:1"})
	})
	c, clock := newTestClient(t, Config{Masters: []string{silent, electing}})
	ctx := beforeIOTimeout(t)
	if a, err := c.Assign(ctx, AssignOptions{}); err != nil || a.FID != fid1 {
		t.Errorf("Assign = %+v, %v", a, err)
	}
	if slept := clock.Slept(); len(slept) == 0 || slept[0] >= time.Second {
		t.Errorf("pauses during the election: %v", slept)
	}
	if err := c.PostJSON(UnlessSilent(ctx), silent, "/", nil, nil); !errors.Is(err, ErrUnavailable) {
		t.Errorf("PostJSON = %v, want ErrUnavailable", err)
	}
}

// A server that responds to probes is only slow.
func TestSlowServerIsWaitedFor(t *testing.T) {
	t.Parallel()
	probed := make(chan struct{})
	slow := serve(t, func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/healthz" {
			select {
			case probed <- struct{}{}:
			case <-r.Context().Done():
			}
			return
		}
		for range 2 { // the second probe shows that the first did not end the request
			select {
			case <-probed:
			case <-r.Context().Done():
				return
			}
		}
		writeJSON(w, 200, struct{}{})
	})
	c, _ := newTestClient(t, Config{})
	ctx := beforeIOTimeout(t)
	// On a loaded machine a probe may time out, and then the server is rightly left.
	for c.PostJSON(UnlessSilent(ctx), slow, "/", nil, nil) != nil {
		if ctx.Err() != nil {
			t.Fatal("the slow server was never waited for")
		}
	}
}

func TestSilentServerIsTheLastWay(t *testing.T) {
	t.Parallel()
	// The other server fails when the silent server has been left.
	pair := func(then http.HandlerFunc) []string {
		silent, _, resume := stopped(t, then)
		return []string{silent, serve(t, func(http.ResponseWriter, *http.Request) {
			resume()
			panic(http.ErrAbortHandler)
		})}
	}
	m, v := &fakeMaster{}, &fakeVolume{}
	v.put(fid1, "content")
	copies := pair(v.handle)
	m.place("3", copies[1], copies[0]) // the first read begins with the second copy
	c, _ := newTestClient(t, Config{Masters: []string{m.serve(t)}})
	if got, err := c.GetBytes(beforeIOTimeout(t), fid1, nil); err != nil || string(got) != "content" {
		t.Errorf("read %q, %v", got, err)
	}
	c, _ = newTestClient(t, Config{Masters: pair(func(w http.ResponseWriter, _ *http.Request) { writeJSON(w, 200, Assignment{FID: fid1, URL: "a:1"}) })})
	if _, err := c.Assign(beforeIOTimeout(t), AssignOptions{}); err != nil {
		t.Error(err)
	}
}

func TestAssignWaitsLongerForLateServers(t *testing.T) {
	for kind, want := range map[wire.Refusal]int{wire.RefusedLate: 30, wire.RefusedSlowDown: 10} {
		c, clock := newTestClient(t, Config{Masters: []string{serve(t, func(w http.ResponseWriter, _ *http.Request) {
			w.Header().Set("Retry-After", "1")
			w.Header().Set(wire.HeaderRefusal, string(kind))
			writeError(w, 503, "later")
		})}})
		if _, err := c.Assign(t.Context(), AssignOptions{}); RefusalOf(err) != kind || len(clock.Slept()) != want {
			t.Errorf("%s: %v after %d seconds, want %d", kind, err, len(clock.Slept()), want)
		}
	}
}
