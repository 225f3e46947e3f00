package objects_test

import (
	"context"
	"errors"
	"fmt"
	"runtime"
	"slices"
	"strings"
	"testing"
	"time"

	"weed/filer/objects"
	"weed/filer/objects/objectstest"
	"weed/filer/store"
	"weed/filer/store/storetest/memory"
	"weed/internal/bucket/lifecycle"
)

func TestVersionsFollowTheModel(t *testing.T) {
	objectstest.Versions(t, memory.New(objectstest.Options()))
}

// yielding lets other clients run between the reads of a change and its commit.
type yielding struct{ store.Store }

type yieldingRows struct {
	rows
	store.Extended
}

type rows = store.Buckets

func (y yielding) Buckets() (store.Buckets, error) {
	b, err := y.Store.Buckets()
	return yieldingRows{b, b.(store.Extended)}, err
}

func (y yieldingRows) Change(ctx context.Context, bucket string, c store.Change) (store.Version, error) {
	runtime.Gosched()
	return y.rows.Change(ctx, bucket, c)
}

func TestVersionsAreLinearizable(t *testing.T) {
	for range 10 {
		s, disk := memory.New(objectstest.Options()), objectstest.NewDisk()
		sound, err1 := objectstest.Open(disk, s)
		lossy, err2 := objectstest.Open(disk, objectstest.Lossy{Store: yielding{s}, OneIn: 60})
		if err := errors.Join(err1, err2); err != nil {
			t.Fatal(err)
		}
		objectstest.VersionClients(t, 4, 80, func(client int) *objects.Buckets {
			if client < 0 {
				return sound
			}
			return lossy
		})
		objectstest.End(t, disk, s, sound, nil)
	}
}

func (x *fixture) configure(change func(*objects.Bucket)) *objects.Bucket {
	x.t.Helper()
	b, err := x.ChangeBucket(ctx, "b", func(b *objects.Bucket) error { change(b); return nil })
	if err != nil {
		x.t.Fatal(err)
	}
	return b
}

func (x *fixture) versions() (list []string) {
	x.t.Helper()
	page, err := x.Versions().List(ctx, "b", objects.VersionOptions{Limit: 1000})
	if err != nil {
		x.t.Fatal(err)
	}
	for _, v := range page.Versions {
		list = append(list, fmt.Sprintf("%s:%d", v.Key, v.Size))
	}
	return list
}

func TestNothingWeakensALock(t *testing.T) {
	x, until := start(t), time.Now().Add(time.Hour)
	compliance := objects.Lock{Mode: objects.Compliance, Until: until}
	if _, err := x.Put(ctx, "b", &objects.Object{Key: "k", Lock: compliance}, strings.NewReader("x"), 1, objects.PutOptions{}); !errors.Is(err, objects.ErrNoLocking) {
		t.Errorf("a lock in a plain bucket: %v", err)
	}
	x.configure(func(b *objects.Bucket) { b.Versioning, b.Locking.Enabled = objects.Enabled, true })
	o := x.put("k", "content", objects.PutOptions{})
	rows, _ := x.store.Buckets()
	saved, _ := rows.Row(ctx, "b", store.Objects, store.Name{Key: "k"})
	all := objects.Overrides{Governance: true, Hold: true}
	setLock := func(lock objects.Lock) error {
		_, err := x.Versions().Change(ctx, "b", "k", o.VersionID, objects.ChangeOptions{Overrides: all}, func(o *objects.Object) error { o.Lock = lock; return nil })
		return err
	}
	if err := setLock(compliance); err != nil {
		t.Fatal(err)
	}
	x.put("k", "newer", objects.PutOptions{})
	_, deletion := x.Versions().Delete(ctx, "b", "k", objects.DeleteOptions{VersionID: o.VersionID, Overrides: all})
	for what, err := range map[string]error{
		"delete":     deletion,
		"remove":     setLock(objects.Lock{}),
		"shorten":    setLock(objects.Lock{Mode: objects.Compliance, Until: until.Add(-time.Millisecond)}),
		"governance": setLock(objects.Lock{Mode: objects.Governance, Until: until.Add(time.Hour)}),
		"load":       x.LoadRow(ctx, "b", store.Objects, &saved),
	} {
		if !errors.Is(err, objects.ErrLocked) {
			t.Errorf("%s: %v", what, err)
		}
	}
	for _, change := range []func(*objects.Bucket){
		func(b *objects.Bucket) { b.Locking.Enabled = false }, func(b *objects.Bucket) { b.Versioning = objects.Suspended },
	} {
		if _, err := x.ChangeBucket(ctx, "b", func(b *objects.Bucket) error { change(b); return nil }); !errors.Is(err, objects.ErrPermanent) {
			t.Errorf("a change of the bucket: %v", err)
		}
	}
	if err := x.LoadBucket(ctx, "b", objects.PlainBucket("me", time.Now())); err != nil {
		t.Fatal(err)
	}
	if b, err := x.Bucket(ctx, "b"); err != nil || !b.Locking.Enabled || b.Versioning != objects.Enabled {
		t.Errorf("after a load of older settings: %+v, %v", b, err)
	}
	if err := errors.Join(x.DeleteAll(ctx, "b", "", func(string) error { return nil }), setLock(objects.Lock{Mode: objects.Compliance, Until: until.Add(time.Hour)})); err != nil {
		t.Error(err)
	}
	if err := x.RemoveBucket(ctx, "b"); !errors.Is(err, objects.ErrBucketNotEmpty) {
		t.Errorf("remove the bucket: %v", err)
	}
	x.left(2 + 2)
}

// due returns what rules find after some days.
func (x *fixture) due(rules []lifecycle.Rule, days int) (*objects.Expiry, []objects.Removal) {
	x.t.Helper()
	config := &lifecycle.Config{Rules: rules}
	expiry := x.Expiry(x.configure(func(b *objects.Bucket) { b.Lifecycle = config.Encode() }), config.Schedule(lifecycle.Day))
	var due []objects.Removal
	for position, more := "", true; more; more = position != "" {
		var err error
		if position, err = expiry.Scan(ctx, position, time.Now().AddDate(0, 0, days), func(r objects.Removal) error { due = append(due, r); return nil }); err != nil {
			x.t.Fatal(err)
		}
	}
	return expiry, due
}

func TestExpiryRemovesOnlyWhatItHasJudged(t *testing.T) {
	x := start(t)
	x.configure(func(b *objects.Bucket) { b.Versioning = objects.Enabled })
	for _, key := range []string{"overwritten", "promoted", "same"} {
		x.put(key, "1", objects.PutOptions{})
	}
	top := x.put("promoted", "22", objects.PutOptions{})
	x.put("marker", "1", objects.PutOptions{})
	_, err := x.Delete(ctx, "b", "marker", nil)
	above := x.put("marker", "22", objects.PutOptions{})
	expiry, due := x.due([]lifecycle.Rule{{Enabled: true, Days: 1, NoncurrentDays: 1}}, 3)
	due = slices.DeleteFunc(due, func(r objects.Removal) bool { return r.Key == "marker" && r.Size == 1 }) // a rule with a filter would keep it
	x.put("overwritten", "333", objects.PutOptions{})
	for _, o := range []*objects.Object{top, above} {
		_, failure := x.Versions().Delete(ctx, "b", o.Key, objects.DeleteOptions{VersionID: o.VersionID})
		err = errors.Join(err, failure)
	}
	done, failure := expiry.Remove(ctx, due)
	if err = errors.Join(err, failure); err != nil || len(due) != 6 || len(done) != 1 || done[0].Key != "same" {
		t.Errorf("of %+v it has removed %+v, %v", due, done, err)
	}
	if got := fmt.Sprint(x.versions()); got != "[marker:0 marker:1 overwritten:3 overwritten:1 promoted:1 same:0 same:1]" {
		t.Error(got)
	}
	x.configure(func(b *objects.Bucket) { b.Lifecycle = "" })
	if _, err := expiry.Remove(ctx, due); !errors.Is(err, objects.ErrRulesChanged) {
		t.Errorf("after the rules were deleted: %v", err)
	}
}

func TestLoadPutsVersionsInOrder(t *testing.T) {
	from, to := start(t), start(t)
	from.put("k", "1", objects.PutOptions{})
	for _, x := range []*fixture{from, to} {
		x.configure(func(b *objects.Bucket) { b.Versioning = objects.Enabled })
	}
	from.put("k", "22", objects.PutOptions{})
	_, err := from.Delete(ctx, "b", "k", nil)
	from.put("k", "333", objects.PutOptions{})
	page, failure := from.Versions().Rows(ctx, "b", store.PageOptions{Limit: 10, Bodies: true})
	err = errors.Join(err, failure)
	for _, i := range []int{2, 1, 3, 0, 2, 0} {
		err = errors.Join(err, to.LoadRow(ctx, "b", store.Objects, &page.Rows[i]))
	}
	if o, failure := to.Head(ctx, "b", "k"); errors.Join(err, failure) != nil || o.Size != 3 || !slices.Equal(to.versions(), from.versions()) {
		t.Errorf("%v, want %v: %v, %v", to.versions(), from.versions(), err, failure)
	}
}
