package client

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"weed/internal/wire"
)

// A server that dies with a put on a connection that was kept refuses the second attempt. The blob may be there.
func TestAbandonsUnlessRefused(t *testing.T) {
	var told atomic.Bool
	c, _ := newTestClient(t, Config{Masters: []string{serve(t, func(http.ResponseWriter, *http.Request) { told.Store(true) })}})
	for failure, want := range map[error]bool{ErrNotReached: true, &StatusError{Status: 504}: true, &StatusError{Status: 503}: false} {
		if c.abandon(t.Context(), "1,01637037d6", failure); told.Swap(false) != want {
			t.Errorf("after %v the masters were told: %v", failure, !want)
		}
	}
}

// Only a success of the same volume on the same server shows that a waiting put is merely slow.
func TestProgress(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var p progress
		p.note("a:1", "1,01637037d6")
		<-time.After(stallAfter / 3)
		got := []time.Duration{p.untilStalled("a:1", "1,02637037d6", stallAfter), p.untilStalled("b:1", "1,02637037d6", stallAfter), p.untilStalled("a:1", "2,02637037d6", stallAfter)}
		<-time.After(stallAfter)
		if got = append(got, p.untilStalled("a:1", "1,02637037d6", stallAfter)); !slices.Equal(got, []time.Duration{stallAfter / 3 * 2, 0, 0, 0}) {
			t.Error(got)
		}
	})
}

// A put is given up, and its fid named to the masters, only on their advice.
func TestSubmitAsksAboutAPutThatHangs(t *testing.T) {
	const first, second = "1,01637037d6", "2,01637037d6"
	for _, row := range []struct {
		name, advice, fid string
		abandoned         []string
	}{
		{"failed server", `{"elsewhere":true}`, second, []string{first}},
		{"slow server", `{"elsewhere":false}`, first, nil},
		{"earlier master", "", first, nil},
	} {
		t.Run(row.name, func(t *testing.T) {
			var mu sync.Mutex
			var assigns, questions int
			var abandoned []string
			askedAgain := make(chan struct{})
			s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
				_, _ = io.Copy(io.Discard, r.Body)
				if r.URL.Path == "/"+first {
					select {
					case <-askedAgain:
					case <-r.Context().Done():
					}
				}
				mu.Lock()
				defer mu.Unlock()
				switch q := r.URL.Query(); {
				case r.URL.Path == "/dir/assign":
					assigns++
					fmt.Fprintf(w, `{"fid":"%d,01637037d6","url":%q,"count":1}`, assigns, r.Host)
				case r.URL.Path == wire.PathAbandon:
					abandoned = append(abandoned, q.Get("fid"))
				case r.URL.Path == wire.PathStalled && q.Get("volumeId") == "1" && q.Get("server") == r.Host && q.Get("collection") == "c":
					if questions++; questions == 2 {
						close(askedAgain)
					}
					if row.advice == "" {
						w.WriteHeader(http.StatusNotFound)
					}
					fmt.Fprint(w, row.advice)
				default:
					fmt.Fprint(w, `{"size":1}`)
				}
			}))
			defer s.Close()
			c, err := New(Config{Masters: []string{strings.TrimPrefix(s.URL, "http://")}})
			if err != nil {
				t.Fatal(err)
			}
			defer c.Close()
			got, err := c.Submit(t.Context(), AssignOptions{Collection: "c"}, &Blob{Data: []byte("x")})
			mu.Lock()
			defer mu.Unlock()
			if err != nil || got.FID != row.fid || !slices.Equal(abandoned, row.abandoned) {
				t.Errorf("stored under %s and gave up %v (%v), want %s and %v", got.FID, abandoned, err, row.fid, row.abandoned)
			}
		})
	}
}

func TestPatienceFollowsTheLoad(t *testing.T) {
	var usual putTime
	for _, phase := range []struct {
		puts       int
		took, want time.Duration
	}{
		{1, time.Minute, 400 * time.Millisecond},
		{100, 400 * time.Millisecond, 1200 * time.Millisecond},
		{100, time.Minute, 3 * time.Second},
		{20, time.Millisecond, stallAfter},
	} {
		for range phase.puts {
			usual.note(phase.took)
		}
		if got := usual.patience().Round(100 * time.Millisecond); got != phase.want {
			t.Errorf("after %d puts of %v: %v, want %v", phase.puts, phase.took, got, phase.want)
		}
	}
}
