package objects_test

import (
	"context"
	"errors"
	"strings"
	"sync"
	"testing"
	"time"

	"weed/filer/codec"
	"weed/filer/objects"
	"weed/filer/objects/objectstest"
	"weed/filer/store"
	"weed/internal/bucket/lifecycle"
	"weed/internal/wire"
)

func (x *fixture) setVersioning(to objects.Versioning) {
	x.configure(func(b *objects.Bucket) { b.Versioning = to })
}

// wantStored reads an object after all pending deletions.
func (x *fixture) wantStored(key, content string) {
	x.t.Helper()
	objectstest.Settle(x.t, x.disk, x.store)
	if got := x.read(key, 0, -1); got != content {
		x.t.Errorf("%s has %q, want %q", key, got, content)
	}
}

// upload begins an upload with one part.
func (x *fixture) upload(key, content string) (id string, refs []objects.PartRef) {
	x.t.Helper()
	id, err := x.Begin(ctx, "b", &objects.Object{Key: key})
	x.must(err)
	return id, []objects.PartRef{{Number: 1, ETag: x.part(key, id, 1, content).ETag}}
}

func TestCompletionThatIsOvertakenByItsRetryKeepsTheParts(t *testing.T) {
	x := start(t)
	id, refs := x.upload("k", "the part")
	retry := sync.OnceValue(func() error {
		_, err := x.Complete(ctx, "b", "k", id, refs, objects.CompleteOptions{})
		return err
	})
	_, err := x.Complete(ctx, "b", "k", id, refs, objects.CompleteOptions{Check: refuse, Seal: func(*objects.Object, []objects.Part) error { return retry() }})
	x.must(err)
	x.wantStored("k", "the part")
}

func TestRewindYieldsToChangesAfterItsPlan(t *testing.T) {
	for want, meanwhile := range map[string]func(*fixture){
		"written meanwhile": func(x *fixture) { x.put("k", "written meanwhile", objects.PutOptions{}) },
		"the null version":  func(x *fixture) { x.setVersioning(objects.Suspended) }, // a delete marker would now replace that version
	} {
		x := start(t)
		x.setVersioning(objects.Suspended)
		x.put("k", "the null version", objects.PutOptions{})
		x.setVersioning(objects.Enabled)
		_, _, err := x.Versions().Rewind(ctx, "b", objects.RewindOptions{To: time.Now().Add(-time.Hour), May: func(*objects.Rewound) error {
			meanwhile(x)
			return nil
		}})
		if !errors.Is(err, objects.ErrNotVersioned) {
			x.must(err)
		}
		x.wantStored("k", want)
	}
}

func TestLifecycleSparesKeptAndLockedVersionsAndYoungUploads(t *testing.T) {
	x := start(t)
	x.configure(func(b *objects.Bucket) { b.Versioning, b.Locking.Enabled = objects.Enabled, true })
	_, err := x.Put(ctx, "b", &objects.Object{Key: "k", Lock: objects.Lock{Hold: true}}, strings.NewReader("held"), -1, objects.PutOptions{})
	x.must(err)
	x.put("k", "kept, because a marker is no version", objects.PutOptions{})
	_, err = x.Delete(ctx, "b", "k", nil)
	x.must(err)
	x.put("k", "current", objects.PutOptions{})
	x.upload("open", "part")
	if _, due := x.due([]lifecycle.Rule{{Enabled: true, NoncurrentDays: 1, KeepNoncurrent: 1, UploadDays: 10}}, 5); len(due) > 0 {
		t.Errorf("due: %+v", due)
	}
}

// The rule was about to hide the object behind a marker. Now the marker would replace the object.
func TestLifecycleStopsWhenVersioningIsSuspended(t *testing.T) {
	x := start(t)
	x.put("k", "the null version", objects.PutOptions{})
	x.setVersioning(objects.Enabled)
	expiry, due := x.due([]lifecycle.Rule{{Enabled: true, Days: 1}}, 5)
	x.setVersioning(objects.Suspended)
	if _, err := expiry.Remove(ctx, due); !errors.Is(err, objects.ErrRulesChanged) {
		t.Error(err)
	}
	x.wantStored("k", "the null version")
}

// unprotected stands for masters that can't record which volumes hold locked versions.
type unprotected struct{ objects.Blobs }

func (unprotected) Protect(context.Context, *objects.Bucket, []codec.Chunk) error { return errRefused }

func TestNoLockIsPromisedUnlessItsVolumesAreProtected(t *testing.T) {
	x := start(t)
	x.configure(func(b *objects.Bucket) { b.Versioning, b.Locking.Enabled = objects.Enabled, true })
	x.put("k", "content", objects.PutOptions{})
	other, err := objects.Open(x.store, unprotected{}, time.Now)
	x.must(err)
	if _, err := other.Change(ctx, "b", "k", func(o *objects.Object) error { o.Lock.Hold = true; return nil }); !errors.Is(err, errRefused) {
		t.Errorf("a legal hold: %v", err)
	}
}

func TestUploadThatIsNewOrGetsAPartIsNotIdle(t *testing.T) {
	x := start(t)
	first, err := x.Begin(ctx, "b", &objects.Object{Key: "a"})
	x.must(err)
	second, _ := x.upload("b", "part")
	x.must(x.AbortIdle(ctx, time.Now().Add(-time.Hour), func(string, *objects.OpenUpload) {}))
	_, err = x.Upload(ctx, "b", "a", first)
	x.must(err)

	// The second upload gets a part after it was listed.
	x.must(x.AbortIdle(ctx, time.Now().Add(time.Hour), func(string, *objects.OpenUpload) { x.part("b", second, 2, "more") }))
	if parts, _, err := x.Parts(ctx, "b", second, 0, 10); len(parts) != 2 {
		t.Errorf("%d parts are left: %v", len(parts), err)
	}
}

func TestRestoredObjectReplacesAnotherOnlyIfAsked(t *testing.T) {
	for _, want := range []string{"newer", "saved"} {
		x := start(t)
		x.put("k", "saved", objects.PutOptions{})
		saved := &x.rowsIn("b", store.Objects)[0]
		x.put("k", "newer", objects.PutOptions{})
		item := &wire.RestoreItem{Bucket: "b", Key: "k", Value: saved.Head, Body: saved.Body, Latest: true, Overwrite: want == "saved"}
		_, err := objects.NewRestorer(x.Buckets).Version(ctx, item, strings.NewReader("saved"))
		x.must(err)
		x.wantStored("k", want)
	}
}

func TestLoadedPartDestroysNoContentThatMayBeLocked(t *testing.T) {
	x := start(t)
	x.configure(func(b *objects.Bucket) { b.Versioning, b.Locking.Enabled = objects.Enabled, true })
	id, refs := x.upload("k", "first try")
	outdated := &x.rowsIn("b", store.Parts)[0]
	refs[0].ETag = x.part("k", id, 1, "the part").ETag
	_, err := x.Complete(ctx, "b", "k", id, refs, objects.CompleteOptions{})
	x.must(err)
	x.must(x.LoadRow(ctx, "b", store.Parts, &x.rowsIn("b", store.Parts)[0]))
	if err := x.LoadRow(ctx, "b", store.Parts, outdated); !errors.Is(err, objects.ErrLocked) {
		t.Errorf("another content: %v", err)
	}
	x.wantStored("k", "the part")
}
