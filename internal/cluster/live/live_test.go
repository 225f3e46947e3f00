package live

import (
	"encoding/json"
	"errors"
	"io"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

func always() bool { return true }

func publish(h *Hub, r Record) {
	s := Begin(time.Now())
	s.Record = r
	h.Publish(s)
}

// drain closes the hub, and returns what a listener has got.
func drain(t *testing.T, h *Hub, l *Listener) (records []*Record, dropped uint64) {
	t.Helper()
	h.Close()
	for lines := json.NewDecoder(l); lines.More(); {
		var line Line
		if err := lines.Decode(&line); err != nil {
			t.Fatal(err)
		}
		if dropped += line.Dropped; line.Record != nil {
			records = append(records, line.Record)
		}
	}
	return records, dropped
}

func TestTimeCountsForOnePhase(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := Begin(time.Now())
		for i, step := range []func(){s.Checked, func() { s.Enter(Blobs) }, func() { s.Enter(Client) }, func() { s.Leave(Client) },
			func() { s.Leave(Blobs) }, s.Checked} {
			<-time.After(time.Second << i)
			step()
		}
		if got, want := s.end().Seconds, (Seconds{Total: 63, Checking: 1, Metadata: 2 + 32, Blobs: 4 + 16, Client: 8}); got != want {
			t.Errorf("%+v, want %+v", got, want)
		}
	})
}

func TestAListenerThatDoesNotReadLosesCountedRecords(t *testing.T) {
	var h Hub
	l, _ := h.Listen(Filter{}, always)
	for range queueRecords + 100 {
		publish(&h, Record{Status: 200})
	}
	if records, dropped := drain(t, &h, l); len(records) != queueRecords || dropped != 100 {
		t.Errorf("%d records, %d dropped", len(records), dropped)
	}
}

func TestListenersAreBounded(t *testing.T) {
	var h Hub
	var all []*Listener
	for range maxListeners {
		l, _ := h.Listen(Filter{}, always)
		all = append(all, l)
	}
	if _, err := h.Listen(Filter{}, always); !errors.Is(err, ErrBusy) {
		t.Errorf("one more: %v", err)
	}
	for _, l := range all {
		if !h.Listening() {
			t.Error("a listener is forgotten")
		}
		_ = l.Close()
	}
	if h.Listening() {
		t.Error("requests are still timed")
	}
}

func TestATraceEndsWithItsRights(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var h Hub
		end := time.Now().Add(5 * Heartbeat / 2)
		l, _ := h.Listen(Filter{}, func() bool { return time.Now().Before(end) })
		defer l.Close()
		if text, err := io.ReadAll(l); string(text) != "{}\n{}\n{}\n" || err != nil {
			t.Errorf("%q, %v", text, err)
		}
	})
}

func TestFilters(t *testing.T) {
	r := Record{Status: 200, Bucket: "photos", User: "app", AccessKey: "KEY", Seconds: Seconds{Total: 1}}
	for f, want := range map[Filter]bool{{}: true, {Errors: true}: false, {Bucket: "photos"}: true, {Bucket: "photo"}: false, {User: "app"}: true,
		{User: "KEY"}: true, {User: "other"}: false, {Slower: time.Second}: true, {Slower: 2 * time.Second}: false, {Bucket: "photos", User: "other"}: false} {
		if f.selects(&r) != want {
			t.Errorf("%+v: want %v", f, want)
		}
	}
	if r.Reason = "broke off"; !(&Filter{Errors: true}).selects(&r) {
		t.Error("a failure after the status 200 is no error")
	}
}

func TestRecordsAreShortAndHideEscapedLinks(t *testing.T) {
	var h Hub
	l, _ := h.Listen(Filter{}, always)
	publish(&h, Record{Path: "/b/k%3FX-Amz-Signature%3Dabc123", User: strings.Repeat("ü", 9000)})
	records, _ := drain(t, &h, l)
	if r := records[0]; r.Path != "/b/k%3FX-Amz-Signature%3D[hidden]" || len(r.User) > 260 {
		t.Errorf("%s, and a user of %d bytes", r.Path, len(r.User))
	}
}
