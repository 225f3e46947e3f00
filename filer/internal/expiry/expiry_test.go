package expiry

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"weed/filer/objects"
	"weed/filer/objects/objectstest"
	"weed/filer/store"
	"weed/filer/store/storetest/memory"
	"weed/internal/bucket/lifecycle"
	"weed/internal/meta/capability"
	"weed/internal/meta/format"
	"weed/internal/meta/paused"
	"weed/internal/security/audit"
)

type fixture struct {
	t       *testing.T
	store   store.Store
	disk    *objectstest.Disk
	buckets *objects.Buckets
	ahead   time.Duration // of the workers' clock
	tick    time.Duration // that passes with each look at the clock
}

func begin(t *testing.T, in objects.Bucket, rules ...lifecycle.Rule) *fixture {
	x := &fixture{t: t, store: memory.New(objectstest.Options()), disk: objectstest.NewDisk()}
	var err error
	x.buckets, err = objectstest.Open(x.disk, x.store)
	x.must(err)
	in.Lifecycle = (&lifecycle.Config{Rules: rules}).Encode()
	_, err = x.buckets.Create(t.Context(), "b", in)
	x.must(err)
	return x
}

func (x *fixture) must(err error) {
	x.t.Helper()
	if err != nil {
		x.t.Fatal(err)
	}
}

func (x *fixture) now() time.Time {
	x.ahead += x.tick
	return time.Now().Add(x.ahead)
}

func (x *fixture) worker(name string) *Worker {
	return &Worker{Store: x.store, Buckets: x.buckets, Name: name, Day: lifecycle.Day, Log: slog.New(slog.DiscardHandler), Now: x.now,
		Metrics: NewMetrics(prometheus.NewRegistry(), x.now)}
}

// round runs a round, and wants so many versions to be left.
func (x *fixture) round(w *Worker, left int) {
	x.t.Helper()
	_, err := w.Round(context.Background())
	x.must(err)
	page, err := x.buckets.Versions().Rows(context.Background(), "b", store.PageOptions{Limit: store.MaxListLimit})
	if x.must(err); len(page.Rows) != left {
		x.t.Fatalf("%d versions are left, want %d", len(page.Rows), left)
	}
}

func TestVersionsExpireStepByStep(t *testing.T) {
	x := begin(t, objects.Bucket{Versioning: objects.Enabled, Locking: objects.Locking{Enabled: true}},
		lifecycle.Rule{ID: "all", Enabled: true, Days: 10, NoncurrentDays: 100, UploadDays: 10})
	ctx, w, file := t.Context(), x.worker("one"), filepath.Join(t.TempDir(), "audit")
	var err error
	w.Audit, err = audit.Open(file, w.Log)
	x.must(err)
	defer func() { x.must(w.Audit.Close()) }()
	for _, o := range []objects.Object{{Key: "k"}, {Key: "k"}, {Key: "held", Lock: objects.Lock{Hold: true}}} {
		_, err := x.buckets.Put(ctx, "b", &o, bytes.NewReader(make([]byte, 30)), -1, objects.PutOptions{}) // too many chunks for the head
		x.must(err)
	}
	upload, err := x.buckets.Begin(ctx, "b", &objects.Object{Key: "open"})
	x.must(err)
	_, err = x.buckets.PutPart(ctx, "b", "open", upload, 1, bytes.NewReader([]byte("part")), -1, nil)
	x.must(err)
	for _, step := range []struct{ day, left int }{{9, 3}, {12, 5}, {99, 5}, {102, 3}, {103, 2}, {1000, 2}} {
		x.ahead = time.Duration(step.day) * lifecycle.Day
		x.round(w, step.left)
	}
	if objectstest.Settle(t, x.disk, x.store); x.disk.Len() != 8 {
		t.Errorf("%d chunks are left, want those of the held version", x.disk.Len())
	}
	text, err := os.ReadFile(file)
	if x.must(err); bytes.Count(text, []byte(`rule \"all\" removed`)) != 6 || !bytes.Contains(text, []byte("removed upload "+upload+" of open")) {
		t.Errorf("the audit log:\n%s", text)
	}
}

func (x *fixture) upgrade() {
	x.t.Helper()
	x.must(format.Raise(x.t.Context(), x.store, capability.Of(x.store).Census))
}

func TestDeletedBucketLeavesNoRow(t *testing.T) {
	x := begin(t, objects.Bucket{}, lifecycle.Rule{Enabled: true, Days: 1})
	x.upgrade()
	x.round(x.worker("one"), 0)
	rows, err := x.store.Buckets()
	x.must(err)
	notes := func() int {
		page, err := rows.Rows(t.Context(), "b", store.Notes, store.PageOptions{Limit: 10})
		x.must(err)
		return len(page.Rows)
	}
	if notes() != 1 {
		t.Error("the pass has not kept its progress in the bucket")
	}
	x.must(x.buckets.RemoveBucket(t.Context(), "b"))
	objectstest.Settle(t, x.disk, x.store)
	_, err = x.buckets.Create(t.Context(), "b", objects.Bucket{})
	x.must(err)
	_, version, err := x.store.Setting(t.Context(), settingPrefix+"b")
	if x.must(err); version != 0 || notes() != 0 {
		t.Errorf("a setting of version %d and %d notes are left", version, notes())
	}
}

func TestAnotherServerGoesOnAfterTheLease(t *testing.T) {
	t.Run("with a setting", func(t *testing.T) { goOnAfterTheLease(t, func(*fixture) {}) })
	t.Run("with a note", func(t *testing.T) { goOnAfterTheLease(t, (*fixture).upgrade) })
}

func goOnAfterTheLease(t *testing.T, prepare func(*fixture)) {
	x := begin(t, objects.Bucket{}, lifecycle.Rule{Enabled: true, Days: 1})
	prepare(x)
	for i := range 2500 {
		_, err := x.buckets.Put(t.Context(), "b", &objects.Object{Key: fmt.Sprint(i)}, http.NoBody, 0, objects.PutOptions{})
		x.must(err)
	}
	first, second := x.worker("first"), x.worker("second")
	x.ahead, x.tick = 3*lifecycle.Day, 15*time.Second // a round has time for one step
	x.round(first, 1500)
	x.tick = 0
	x.round(second, 1500)
	_, err := x.buckets.Put(t.Context(), "b", &objects.Object{Key: "0"}, http.NoBody, 0, objects.PutOptions{}) // where the pass has been already
	x.must(err)
	x.ahead += first.lease()
	x.round(second, 1)
	x.ahead += lifecycle.Day
	if lag := x.now().Sub(second.Metrics.oldest); lag < lifecycle.Day {
		t.Errorf("a day after the pass, the lag is %v", lag)
	}
	x.round(first, 0)
	if lag := x.now().Sub(first.Metrics.oldest); lag >= time.Hour {
		t.Errorf("after the next pass, the lag is %v", lag)
	}
}

func TestPausedStoreRemovesNothing(t *testing.T) {
	x := begin(t, objects.Bucket{}, lifecycle.Rule{ID: "all", Enabled: true, Days: 1})
	_, err := x.buckets.Put(t.Context(), "b", &objects.Object{Key: "k"}, http.NoBody, 0, objects.PutOptions{})
	x.must(err)
	version, err := x.store.SetSetting(t.Context(), paused.Setting, 0, []byte("restored"))
	x.must(err)
	var log bytes.Buffer
	w := x.worker("one")
	w.Log, x.ahead = slog.New(slog.NewTextHandler(&log, nil)), 3*lifecycle.Day
	x.round(w, 1)
	x.round(w, 1)
	_, err = x.store.SetSetting(t.Context(), paused.Setting, version, nil)
	x.must(err)
	if x.round(w, 0); bytes.Count(log.Bytes(), []byte("reason=restored")) != 1 || !bytes.Contains(log.Bytes(), []byte("resumed")) {
		t.Errorf("the log has %s", &log)
	}
}

// pausing is a store whose switch is off at the first look, and then has a reason or an error.
type pausing struct {
	store.Store
	reason string
	err    error
	looks  int
}

func (p *pausing) Setting(ctx context.Context, name string) ([]byte, store.Version, error) {
	if name == paused.Setting {
		if p.looks++; p.looks > 1 {
			return []byte(p.reason), 0, p.err
		}
	}
	return p.Store.Setting(ctx, name)
}

func TestRoundStopsWhenTheStoreMayBePaused(t *testing.T) {
	for _, p := range []*pausing{{reason: "restored"}, {err: store.ErrUnavailable}} {
		x := begin(t, objects.Bucket{}, lifecycle.Rule{Enabled: true, Days: 1})
		_, err := x.buckets.Put(t.Context(), "b", &objects.Object{Key: "k"}, http.NoBody, 0, objects.PutOptions{})
		x.must(err)
		w := x.worker("one")
		p.Store, w.Store, x.ahead = x.store, p, 3*lifecycle.Day
		if _, err := w.Round(t.Context()); !errors.Is(err, p.err) {
			t.Error(err)
		}
		_, err = x.buckets.Head(t.Context(), "b", "k")
		x.must(err)
	}
}
