package sites

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"testing"
	"testing/synctest"
	"time"

	"weed/filer/objects"
	"weed/filer/store"
	"weed/internal/bucket/sse"
	"weed/internal/task/pause"
	"weed/internal/test/thin"
	"weed/internal/wire"
)

// current is what a client without version ids sees of a bucket.
func (n *node) current(bucket string) map[string]string {
	seen := map[string]string{}
	for after, more := (objects.VersionOptions{Limit: 1000}), true; more; {
		page := must(n.all.Versions().List(ctx, bucket, after))
		for _, v := range page.Versions {
			if after.AfterKey, after.AfterVersion = v.Key, v.Marker(); v.Latest && !v.DeleteMarker {
				o, content := n.content(bucket, v.Key, "")
				seen[v.Key] = fmt.Sprint(content, o.Tags)
			}
		}
		more = page.More
	}
	return seen
}

// stored returns the times of the versions that a bucket has, or has set aside.
func (n *node) stored(name string) map[int64]bool {
	times := map[int64]bool{}
	for _, v := range must(n.all.Versions().List(ctx, name, objects.VersionOptions{Limit: 1000})).Versions {
		times[v.Modified.UnixNano()] = true
	}
	for k, err := range must(n.bucket(name)).Aside(ctx, "", store.Name{}) {
		if must(0, err); k.Kind == objects.KeptVersion {
			times[k.Modified.UnixNano()] = true
		}
	}
	return times
}

// later moves the clock of a bubble on, and returns a time between all that was before and all that follows.
func later() time.Time {
	pause.For(ctx, time.Second)
	defer pause.For(ctx, time.Second)
	return time.Now()
}

func (n *node) purge(key string) {
	for _, v := range n.versions() {
		if v.Key == key {
			must(n.all.Versions().Delete(ctx, photos, key, objects.DeleteOptions{VersionID: v.Version()}))
		}
	}
}

// wantRestore restores a time, and checks the outcome against what clients saw then.
func (n *node) wantRestore(to string, at time.Time, want map[string]string) {
	n.t.Helper()
	before, had, expected := n.current(to), n.stored(to), wire.SiteRestored{}
	for key := range before {
		if _, stays := want[key]; !stays {
			expected.Deleted++
		}
	}
	for key, shown := range want {
		if before[key] != shown {
			expected.Objects++
		}
	}
	order := wire.SiteOrder{Do: wire.SitePreviewRestore, Bucket: photos, To: to, Since: at}
	if would := n.order(order).Restored; would.Objects != expected.Objects || would.Deleted != expected.Deleted || !maps.Equal(n.current(to), before) {
		n.t.Fatalf("the dry run counts %+v from %v to %v, and leaves %v", would, before, want, n.current(to))
	}
	order.Do = wire.SiteRestore
	if n.order(order); !maps.Equal(n.current(to), want) {
		n.t.Fatalf("%s has %v, want %v", to, n.current(to), want)
	}
	if again := n.order(order).Restored; again.Objects+again.Deleted > 0 {
		n.t.Fatalf("a second restore changes %+v", again)
	}
	has := n.stored(to)
	if maps.DeleteFunc(had, func(at int64, _ bool) bool { return has[at] }); len(had) > 0 {
		n.t.Fatalf("the restore has deleted %d versions of %s permanently", len(had), to)
	}
	later()
}

func TestRestoreAfterAnAttack(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a, b := mirrored(t, objects.Bucket{Versioning: objects.Enabled})
		step := func(key, content string) *objects.Object {
			defer a.work()
			later()
			return must(a.put(key, content, objects.Object{}))
		}
		outdated := step("expired", "outdated")
		for _, key := range []string{"purged", "overwritten", "deleted", "expired"} {
			step(key, "good")
		}
		must(a.all.Delete(ctx, photos, "deleted", nil))
		a.work()
		at, want := later(), a.current(photos)

		for _, key := range []string{"purged", "overwritten", "ransom note"} {
			step(key, "evil")
		}
		a.purge("purged")
		a.purge("deleted")
		must(a.all.Versions().Delete(ctx, photos, "expired", objects.DeleteOptions{VersionID: outdated.VersionID}))
		a.work()
		must(b.all.Create(ctx, "recovered", objects.Bucket{}))
		b.wantRestore("recovered", at, want)
		b.order(wire.SiteOrder{Do: wire.SitePromote, Bucket: photos, Force: true})
		b.wantRestore(photos, at, want)

		_, err := b.Do(ctx, &wire.SiteOrder{Do: wire.SiteRestore, Bucket: photos, Since: at.AddDate(0, 0, -31)})
		wantError(t, err, "for 30 days")
	})
}

func TestRestoreReportsAVersionThatNeverArrived(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a, b := mirrored(t, objects.Bucket{Versioning: objects.Enabled})
		later()
		good := must(a.put("old", "good", objects.Object{}))
		at := later()
		must(a.put("old", "evil", objects.Object{}))
		must(a.all.Versions().Delete(ctx, photos, "old", objects.DeleteOptions{VersionID: good.VersionID}))
		a.work()
		must(b.all.Create(ctx, "recovered", objects.Bucket{}))
		done, err := b.Do(ctx, &wire.SiteOrder{Do: wire.SiteRestore, Bucket: photos, To: "recovered", Since: at})
		if wantError(t, err, "1 were not"); done.Restored.Gone != 1 || len(b.current("recovered")) > 0 {
			t.Errorf("got %+v and %v", done.Restored, b.current("recovered"))
		}
	})
}

func TestRestoreOfSelectedCopiesDeletesNothing(t *testing.T) {
	a, b := mirrored(t, objects.Bucket{})
	newer := must(a.put("old", "newer", objects.Object{}))
	a.work()
	b.order(wire.SiteOrder{Do: wire.SitePromote, Bucket: photos, Force: true})
	id := b.order(wire.SiteOrder{Do: wire.SiteAside, Bucket: photos}).Aside[0].ID
	b.order(wire.SiteOrder{Do: wire.SiteRestore, Bucket: photos, ID: id, Since: time.Now().Add(-time.Hour)})
	if _, content := b.content(photos, "old", ""); content != "from before the link" || !b.stored(photos)[newer.Modified.UnixNano()] {
		t.Errorf("the key has %q, and %d are set aside", content, len(b.aside()))
	}
}

// The keys of one step come from the bucket and from what is set aside, in any mixture.
func TestRestoreOfManyKeys(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a, b := mirrored(t, objects.Bucket{})
		drain := func() {
			for a.work(); a.link().LagKeys > 0; {
				a.work()
			}
		}
		const keys = 3300
		for i := range keys {
			must(a.put(fmt.Sprintf("%04d", i), "", objects.Object{}))
		}
		drain()
		at := later()
		for i := range keys {
			if i%3 > 0 {
				must(a.all.Delete(ctx, photos, fmt.Sprintf("%04d", i), nil))
			}
		}
		drain()
		must(b.all.Create(ctx, "recovered", objects.Bucket{}))
		if would := b.order(wire.SiteOrder{Do: wire.SitePreviewRestore, Bucket: photos, To: "recovered", Since: at}).Restored; would.Objects != keys+1 {
			t.Errorf("got %+v", would)
		}
	})
}

// changeAtRandom is any change that a client or an attacker can make.
func changeAtRandom(random *rand.Rand, n *node, content string, keepsVersions bool) {
	key, some, o := fmt.Sprint("k", random.IntN(3)), n.versions(), objects.Object{}
	if random.IntN(4) == 0 {
		o.Encryption.Mode = sse.S3
	}
	switch what := random.IntN(14); {
	case what < 5:
		must(n.put(key, content, o))
	case what < 6:
		must(0, n.putParts(key, content, o))
	case what < 8:
		must(n.all.Delete(ctx, photos, key, nil))
	case keepsVersions:
	case what < 10 && len(some) > 0:
		v := some[random.IntN(len(some))]
		must(n.all.Versions().Delete(ctx, photos, v.Key, objects.DeleteOptions{VersionID: v.Version()}))
	case what < 11:
		n.purge(key)
	case what < 13: // the key may be missing
		_, _ = n.all.Change(ctx, photos, key, func(o *objects.Object) error { o.Tags = map[string]string{"tag": content}; return nil })
	case random.IntN(2) == 0:
		must(0, objects.SetVersioning(ctx, n.all, photos, []objects.Versioning{objects.Enabled, objects.Suspended}[random.IntN(2)], false))
	}
}

// The model is what clients saw after each change. A restore has to bring each such state back, and so has a rewind if no version was deleted.
func TestRestoreAndRewindFollowTheModel(t *testing.T) {
	for seed := range uint64(thin.Of(18)) {
		synctest.Test(t, func(t *testing.T) {
			t.Log("seed", seed)
			random, keepsVersions := rand.New(rand.NewPCG(seed, 57)), seed%3 == 2
			a, b := mirrored(t, objects.Bucket{Versioning: []objects.Versioning{objects.Unversioned, objects.Enabled, objects.Enabled}[seed%3]})
			var times []time.Time
			var states []map[string]string
			for i := range 30 {
				times, states = append(times, later()), append(states, a.current(photos))
				changeAtRandom(random, a, fmt.Sprint("content ", i), keepsVersions)
				must(0, a.senders[0].review()) // which sends the settings
				a.senders[0].send(1)
			}
			later()
			must(b.all.Create(ctx, "recovered", objects.Bucket{}))
			for _, i := range random.Perm(len(times))[:10] {
				b.wantRestore("recovered", times[i], states[i])
			}
			b.order(wire.SiteOrder{Do: wire.SitePromote, Bucket: photos, Force: true})
			for _, i := range random.Perm(len(times))[:10] {
				if b.wantRestore(photos, times[i], states[i]); !keepsVersions {
					continue
				}
				if _, _, err := a.all.Versions().Rewind(ctx, photos, objects.RewindOptions{To: times[i]}); err != nil || !maps.Equal(a.current(photos), states[i]) {
					t.Fatalf("the rewind gives %v and %v, want %v", err, a.current(photos), states[i])
				}
			}
			settle(t, b) // which deletes every chunk that nothing refers to
			b.wantRestore("recovered", times[len(times)-1], states[len(times)-1])
		})
	}
}

func TestDryRunPromisesNoContentThatIsGone(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a, b := mirrored(t, objects.Bucket{})
		must(0, a.putParts("film", "in two parts", objects.Object{}))
		a.work()
		before := later()
		a.purge("film")
		a.work()
		b.disk.LoseVolumes()
		must(b.all.Create(ctx, "recovered", objects.Bucket{}))
		got := b.order(wire.SiteOrder{Do: wire.SitePreviewRestore, Bucket: photos, To: "recovered", Since: before, Prefix: "film"}).Restored
		if got.Objects != 0 || got.Failed != 1 {
			t.Errorf("%+v", got)
		}
	})
}
