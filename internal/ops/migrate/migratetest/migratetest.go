// Package migratetest checks that a kind of store works as the target and as the source of a migration.
package migratetest

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"weed/filer/store"
	"weed/internal/meta/fence"
	"weed/internal/meta/kv/memkv"
	"weed/internal/meta/kv/raw"
	"weed/internal/meta/kvstore"
	"weed/internal/ops/migrate"
)

// Options are those of all stores of a test. A value is a list of fids.
func Options() store.Options {
	return store.Options{
		FIDs:       func(value []byte) ([]string, error) { return strings.Fields(string(value)), nil },
		Size:       func(head []byte) int64 { return int64(len(head)) },
		IsExtended: func(value []byte) bool { return string(value) == "versioned" },
	}
}

// Memory returns an empty store.
func Memory() *kvstore.Store { return kvstore.New(memkv.New(), Options()) }

// Migration returns a migration that logs to the test.
func Migration(t *testing.T, from, to migrate.Store) *migrate.Migration {
	return &migrate.Migration{From: migrate.Side{Store: from, Location: "the old place"}, To: migrate.Side{Store: to, Location: "the new place"},
		Say: func(line string) { t.Log(line) }, NewerFeature: newerFeature}
}

// Newer is a value that needs a format after the first.
const Newer = "newer"

func newerFeature(value []byte) string {
	if string(value) == Newer {
		return "a newer feature"
	}
	return ""
}

// Must returns a value whose error would be a fault of the test's setup.
func Must[T any](value T, err error) T {
	check(err)
	return value
}

func check(err error) {
	if err != nil {
		panic(err)
	}
}

// Fill gives a store some of everything. With s3 that includes buckets with so many objects, and a queue with as many events.
func Fill(ctx context.Context, s store.Store, s3 bool, objects int) {
	Must(s.SetSetting(ctx, raw.SettingID, 0, []byte("0123456789abcdef")))
	Must(s.SetSetting(ctx, "conf", 0, []byte("rules:\x00\xff")))
	Must(s.SetSetting(ctx, "paused", 0, nil))
	check(s.AddClaim(ctx, store.Claim{ID: "c", Owner: "o", FID: "9,ff", Count: 11, Until: time.Unix(2_000_000_000, 5)}))
	for _, dir := range []store.Path{"/a", "/a/b", "/empty", "/gone", "/buckets", "/buckets/converting"} {
		Must(s.Put(ctx, dir, 0, store.Record{Dir: true}, store.Effects{}))
	}
	for i, file := range []store.Path{"/f", "/a/\xff ü", "/a/b/f", "/gone/f", "/buckets/converting/f"} {
		Must(s.Put(ctx, file, 0, store.Record{Value: fmt.Appendf(nil, "1,%d", i)}, store.Effects{Uses: []store.Use{{Claim: "c", Index: 2 * i}}}))
	}
	check(s.RemoveTree(ctx, "/gone", Must(s.Find(ctx, "/gone")).Version))
	check(s.AddDrops(ctx, []string{"2,01", "2,02"}))
	if !s3 {
		return
	}
	b := Must(s.Buckets())
	queues := b.(store.Queues)
	check(queues.PutQueue(ctx, "hook", 0, store.QueueConfig{Limit: 5000, Refuses: true, Value: []byte("url")}))
	Must(b.PutBucket(ctx, "converting", store.OverDir, []byte("plain")))
	Must(b.PutBucket(ctx, "photos", 0, []byte("versioned")))
	c := store.Change{Edits: []store.Edit{
		{Set: store.History, Name: store.Name{Key: "k\x00", ID: "\x00\x01"}, Head: []byte("3,01")},
		{Set: store.Aliases, Name: store.Name{Key: "k\x00", ID: "id"}, Head: []byte("3,07")},
		{Set: store.Uploads, Name: store.Name{Key: "film", ID: "u"}, Head: []byte("3,02")},
		{Set: store.Parts, Name: store.Name{Key: "u", ID: "\x00\x01"}, Head: []byte("3,03"), Body: []byte("3,04 3,05")},
		{Set: store.Parts, Name: store.Name{Key: "aborted", ID: "\x00\x01"}, Head: []byte("3,06")},
	}, Detach: []store.Run{{Upload: "aborted"}}}
	for i := range objects {
		c.Edits = append(c.Edits, store.Edit{Set: store.Objects, Name: store.Name{Key: fmt.Sprint("o", i)}, Head: fmt.Appendf(nil, "4,%d", i), Body: []byte("small")})
		c.Events = append(c.Events, store.Event{Queue: "hook", Value: fmt.Appendf(nil, "event:%d", i)})
	}
	Must(b.Change(ctx, "photos", c))
	check(queues.Delivered(ctx, "hook", []uint64{Must(queues.Events(ctx, "hook", 1))[0].ID}))
}

// Dump describes all that filers can see in a store. It first sweeps the store.
func Dump(ctx context.Context, s migrate.Store) string {
	for more := true; more; {
		more = Must(s.Sweep(ctx, 1000)).More
	}
	var lines []string
	note := func(format string, args ...any) { lines = append(lines, fmt.Sprintf(format, args...)) }
	all := store.ListOptions{Limit: store.MaxListLimit}
	for dirs := []string{""}; len(dirs) > 0; dirs = dirs[1:] {
		for _, r := range Must(s.List(ctx, store.Path(max(dirs[0], "/")), all)) {
			if note("entry %q %v %q", dirs[0]+"/"+r.Name, r.Dir, r.Value); r.Dir {
				dirs = append(dirs, dirs[0]+"/"+r.Name)
			}
		}
	}
	for _, d := range Must(s.Drops(ctx, "", store.MaxListLimit)) {
		note("drop %s", d.FID)
	}
	l := Must(s.Ledger(ctx))
	for name := range maps.Keys(l.Settings) {
		value, _, err := s.Setting(ctx, name)
		note("setting %s %q %v", name, value, err)
	}
	for _, r := range l.Reservations {
		note("claim %s %s %s %d %d %v", r.ID, r.Owner, r.FID, r.Count, r.Until.UnixNano(), r.Used)
	}
	if b, err := s.Buckets(); err == nil {
		dumpS3(ctx, b, note)
	}
	slices.Sort(lines)
	return strings.Join(lines, "\n")
}

func dumpS3(ctx context.Context, b store.Buckets, note func(string, ...any)) {
	for _, r := range Must(b.Buckets(ctx, store.ListOptions{Limit: store.MaxListLimit})) {
		if note("bucket %s %q", r.Name, r.Value); Options().IsExtended(r.Value) {
			note("held %s %v", r.Name, Must(b.(store.Extended).Held(ctx, r.Name)))
		}
		for set := store.Objects; set <= store.LastSet; set++ {
			for _, row := range Must(b.Rows(ctx, r.Name, set, store.PageOptions{Limit: store.MaxListLimit, Bodies: true})).Rows {
				note("row %s %d %q %q %q", r.Name, set, row.Name, row.Head, row.Body)
			}
		}
	}
	for _, q := range Must(b.(store.Queues).Queues(ctx)) {
		note("queue %s %v %d %d %d", q.Name, q.QueueConfig, q.Waiting, q.Delivered, q.Dropped)
		for _, e := range Must(b.(store.Queues).Events(ctx, q.Name, store.MaxListLimit)) {
			note("event %s %d %q", q.Name, e.ID, e.Value)
		}
	}
}

// Equal fails if a store's dump is not the wanted one.
func Equal(t *testing.T, s migrate.Store, want string) {
	t.Helper()
	got, wanted := strings.Split(Dump(t.Context(), s), "\n"), strings.Split(want, "\n")
	for i := range max(len(got), len(wanted)) {
		if i >= len(got) || i >= len(wanted) || got[i] != wanted[i] {
			t.Fatalf("the store has\n%q\nin place of\n%q", got[i:min(i+3, len(got))], wanted[i:min(i+3, len(wanted))])
		}
	}
}

var errKilled = errors.New("killed")

// killed is a store of a run that dies when it has set a fence of a phase.
type killed struct {
	migrate.Store
	fence.Queues
	at fence.Phase
}

func (k killed) SetFence(ctx context.Context, was, next fence.Fence) error {
	if next.Phase == fence.None {
		return errKilled
	}
	if err := k.Store.SetFence(ctx, was, next); err != nil || next.Phase != k.at {
		return err
	}
	return errKilled
}

// Killed returns s for a run that dies when it has set a fence of this phase, or is about to lift a fence.
func Killed(s migrate.Store, at fence.Phase) migrate.Store {
	queues, _ := s.(fence.Queues)
	return killed{s, queues, at}
}

// Through moves a full store into an empty store of some kind, and out of it again. Each move is killed and resumed. open returns a new
// handle of that one store, as another process would have.
func Through(t *testing.T, open func(context.Context) migrate.Store) {
	ctx := t.Context()
	filer, first, last := open(ctx), Memory(), Memory()
	_, noBuckets := filer.Buckets()
	Fill(ctx, first, noBuckets == nil, 1100)
	twin := Memory() // a dump sweeps, and the migration is to do that
	Fill(ctx, twin, noBuckets == nil, 1100)
	want := Dump(ctx, twin)
	run := func(wantErr error, do func(context.Context, migrate.Store) error) {
		t.Helper()
		ctx := migrate.NewContext(ctx)
		if err := do(ctx, open(ctx)); !errors.Is(err, wantErr) {
			t.Fatalf("got %v, want %v", err, wantErr)
		}
	}
	refuses := func(text string) {
		t.Helper()
		_, readErr := filer.Find(ctx, "/f")
		if err := filer.Ping(ctx); !errors.Is(err, fence.ErrFenced) || !strings.Contains(err.Error(), text) || !errors.Is(readErr, store.ErrUnavailable) {
			t.Fatalf("a filer gets %v and %v, want %q", err, readErr, text)
		}
		RefusesWrites(t, filer)
	}

	run(errKilled, func(ctx context.Context, s migrate.Store) error { return Migration(t, first, Killed(s, "")).Run(ctx) })
	refuses("filling it from the old place")
	run(nil, func(ctx context.Context, s migrate.Store) error { return Migration(t, first, s).Abort(ctx) })
	Equal(t, filer, "")
	Equal(t, first, want)
	run(nil, func(ctx context.Context, s migrate.Store) error { return Migration(t, first, s).Run(ctx) })
	Equal(t, filer, want)
	if _, err := filer.Put(ctx, "/new", 0, store.Record{}, store.Effects{Uses: []store.Use{{Claim: "c", Index: 8}}}); !errors.Is(err, store.ErrClaimLost) {
		t.Fatalf("a used fid can be used again: %v", err)
	}
	Must(filer.Put(ctx, "/new", 0, store.Record{}, store.Effects{Uses: []store.Use{{Claim: "c", Index: 9}}}))
	if noBuckets == nil {
		newEventComesLast(t, Must(filer.Buckets()))
	}
	want = Dump(ctx, filer)

	run(errKilled, func(ctx context.Context, s migrate.Store) error {
		return Migration(t, Killed(s, fence.Paused), last).Run(ctx)
	})
	RefusesWrites(t, filer)
	run(nil, func(ctx context.Context, s migrate.Store) error { return Migration(t, s, last).Run(ctx) })
	refuses("has moved to the new place")
	Equal(t, last, want)
}

func newEventComesLast(t *testing.T, b store.Buckets) {
	Must(b.Change(t.Context(), "photos", store.Change{Events: []store.Event{{Queue: "hook", Value: []byte("new")}}}))
	if events := Must(b.(store.Queues).Events(t.Context(), "hook", store.MaxListLimit)); string(events[len(events)-1].Value) != "new" {
		t.Fatal("a new event has a lower id than an event of the old store")
	}
}

// RefusesWrites fails if a filer can change the store.
func RefusesWrites(t *testing.T, s store.Store) {
	t.Helper()
	ctx := t.Context()
	_, put := s.Put(ctx, "/late", 0, store.Record{}, store.Effects{})
	_, set := s.SetSetting(ctx, "late", 0, nil)
	errs := []error{put, set, s.AddDrops(ctx, []string{"1,0"}), s.ReleaseClaim(ctx, "c", 11), s.AddClaim(ctx, store.Claim{ID: "late", FID: "1,0", Count: 1})}
	if b, err := s.Buckets(); err == nil {
		_, err := b.PutBucket(ctx, "late", 0, nil)
		errs = append(errs, err, b.(store.Queues).RemoveQueue(ctx, "hook"))
	}
	for i, err := range errs {
		if !errors.Is(err, store.ErrUnavailable) {
			t.Fatalf("write %d to a fenced store: %v", i, err)
		}
	}
}
