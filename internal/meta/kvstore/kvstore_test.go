package kvstore

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"weed/filer/store"
	"weed/internal/meta/kv"
	"weed/internal/meta/kv/memkv"
	"weed/internal/meta/kv/raw"
)

// The suite of package storetest runs in filer/store/storetest/memory, which is these rules on memkv.

// counting returns a store in which the size of an object is the length of its head.
func counting(e kv.Engine) (*Store, buckets) {
	opts := store.Options{Size: func(head []byte) int64 { return int64(len(head)) }}
	return New(e, opts), buckets{e, &opts}
}

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

func write(t *testing.T, b buckets, bucket, key, head, body string) {
	t.Helper()
	e := store.Edit{Set: store.Objects, Name: store.Name{Key: key}, Head: []byte(head)}
	if body != "" {
		e.Body = []byte(body)
	}
	must(b.Change(t.Context(), bucket, store.Change{Edits: []store.Edit{e}}))
}

func TestUsageFollowsChanges(t *testing.T) {
	ctx, random := t.Context(), rand.New(rand.NewPCG(27, 3))
	_, b := counting(memkv.New())
	must(b.PutBucket(ctx, "b", 0, nil))
	for step := range 1000 {
		var c store.Change
		for _, key := range random.Perm(8)[:2] { // the second edit often fails after the first has been counted
			c.Edits = append(c.Edits, store.Edit{Set: store.Set(1 + random.IntN(2)), Name: store.Name{Key: fmt.Sprint(key)}, Head: make([]byte, random.IntN(50))})
			if e := &c.Edits[len(c.Edits)-1]; random.IntN(2) == 0 {
				e.Was, e.Do = store.Any, store.Action(random.IntN(3))
			}
		}
		_, _ = b.Change(ctx, "b", c)
		var want store.Usage
		for _, row := range must(b.Rows(ctx, "b", store.Objects, store.PageOptions{Limit: 10})).Rows {
			want = store.Usage{Objects: want.Objects + 1, Bytes: want.Bytes + int64(len(row.Head))}
		}
		if got := must(b.Usage(ctx, "b")); got != want {
			t.Fatalf("step %d: %+v, want %+v", step, got, want)
		}
	}
}

func TestUsageIsRightOrUnknown(t *testing.T) {
	ctx, e := t.Context(), memkv.New()
	s, b := counting(e)
	must(b.PutBucket(ctx, "counted", 0, nil))
	must(buckets{e, &store.Options{}}.PutBucket(ctx, "old", 0, nil))
	for _, name := range []string{"counted", "old"} {
		write(t, buckets{e, &store.Options{}}, name, "a", "123", "")
		write(t, b, name, "b", "45", "")
		if got, err := b.Usage(ctx, name); !errors.Is(err, store.ErrNotCounted) {
			t.Errorf("%s after a change that was not counted: %+v, %v", name, got, err)
		}
	}
	if err := s.CountBuckets(ctx); err != nil {
		t.Fatal(err)
	}
	for _, name := range []string{"counted", "old"} {
		if got := must(b.Usage(ctx, name)); got != (store.Usage{Objects: 2, Bytes: 5}) {
			t.Errorf("%s: %+v", name, got)
		}
	}
}

func TestRepair(t *testing.T) {
	ctx, e := t.Context(), memkv.New()
	s, b := counting(e)
	dir := must(s.Put(ctx, "/lost", 0, store.Record{Dir: true}, store.Effects{}))
	removed := must(s.Put(ctx, "/removed", 0, store.Record{Dir: true}, store.Effects{}))
	for _, path := range []store.Path{"/lost/a", "/removed/b"} {
		must(s.Put(ctx, path, 0, store.Record{Value: []byte("f")}, store.Effects{}))
	}
	lost, gone := must(b.PutBucket(ctx, "lost", 0, nil)), must(b.PutBucket(ctx, "gone", 0, nil))
	must(b.PutBucket(ctx, "kept", 0, nil))
	must(b.Change(ctx, "gone", store.Change{Edits: []store.Edit{{Set: store.Parts, Name: store.Name{Key: "upload"}}}}))
	write(t, b, "kept", "torn", "12", "body")
	write(t, b, "kept", "whole", "345", "body")
	write(t, b, "lost", "object", "6789", "")
	must(b.Change(ctx, "lost", store.Change{Edits: []store.Edit{{Set: store.History, Name: store.Name{Key: "object", ID: "1"}}}}))
	err := errors.Join(s.RemoveTree(ctx, "/removed", removed), b.RemoveBucket(ctx, "gone", gone), change(ctx, e, kv.Cost{}, func(t txn) error {
		body, _ := t.first(kv.Bodies, "", "")
		t.Delete(kv.Bodies, body)
		t.Delete(kv.Tree, nodeKey(rootID, "lost"))
		t.Delete(kv.Buckets, "lost")
		return nil
	}))
	if err != nil {
		t.Fatal(err)
	}

	path, bucket := fmt.Sprint("/lost+found/", dir), fmt.Sprint("lost-found-", lost)
	want := []string{"A directory is lost. Its entries are in " + path + ".",
		"The name and the settings of a bucket are lost. Its objects are in the bucket " + bucket + ".",
		`The content of "torn" in the bucket kept is lost. The key was removed.`}
	if notes := must(s.Repair(ctx, Placeholders{Versioned: []byte("versioned")})); !slices.Equal(notes, want) {
		t.Errorf("notes %q, want %q", notes, want)
	}
	if got := must(b.Bucket(ctx, bucket)).Value; string(got) != "versioned" {
		t.Errorf("the bucket with a history is %q", got)
	}
	must(s.Find(ctx, store.Path(path+"/a")))
	for name, bytes := range map[string]int64{bucket: 4, "kept": 3} {
		if got := must(b.Usage(ctx, name)); got != (store.Usage{Objects: 1, Bytes: bytes}) {
			t.Errorf("bucket %s has %+v", name, got)
		}
	}
	if notes := must(s.Repair(ctx, Placeholders{})); notes != nil {
		t.Errorf("a second repair: %q", notes)
	}
}

// These rules are the model that package storetest compares other stores with, so that suite can't notice when one of them is missing.
func TestOutdatedChangesRemoveNothing(t *testing.T) {
	ctx, none := t.Context(), store.Effects{}
	s, b := counting(memkv.New())
	replaced := func(path store.Path, dir bool) store.Version {
		old := must(s.Put(ctx, path, 0, store.Record{Dir: dir}, none))
		must(s.Put(ctx, path, old, store.Record{Dir: dir, Value: []byte("newer")}, none))
		return old
	}
	file, dir, settings := replaced("/file", false), replaced("/dir", true), must(b.PutBucket(ctx, "b", 0, nil))
	must(b.PutBucket(ctx, "b", settings, nil))
	wantConflict := func(what string, err error) {
		t.Helper()
		if !errors.Is(err, store.ErrConflict) {
			t.Errorf("%s: %v", what, err)
		}
	}
	wantConflict("a file", s.Remove(ctx, "/file", file, none))
	wantConflict("a tree", s.RemoveTree(ctx, "/dir", dir))
	wantConflict("a bucket", b.RemoveBucket(ctx, "b", settings))
	_, err := s.Rename(ctx, "/file", file, "/moved", 0, []byte("older"), none)
	wantConflict("a rename", err)
	for _, path := range []store.Path{"/file", "/dir"} {
		if got, err := s.Find(ctx, path); string(got.Value) != "newer" {
			t.Errorf("%s: %q, %v", path, got.Value, err)
		}
	}

	edit := func(e store.Edit) store.Version {
		return must(b.Change(ctx, "b", store.Change{Edits: []store.Edit{e}}))
	}
	edit(store.Edit{Set: store.History, Name: store.Name{Key: "k", ID: "1"}})
	_, err = b.Change(ctx, "b", store.Change{Absent: []string{"k"}})
	wantConflict("a first version of a key with a history", err)

	mark := store.Edit{Set: store.Marks, Name: store.Name{Key: "k"}, Do: store.Mark, Head: make([]byte, store.MarkBytes)}
	sent := edit(mark)
	edit(mark)
	mark.Do, mark.Was = store.Unmark, sent
	edit(mark)
	if _, err := b.Row(ctx, "b", mark.Set, mark.Name); err != nil {
		t.Errorf("the mark of a change that was not sent: %v", err)
	}
}

func TestRestoreLoadsOnlyIntoAnUnusedStoreOrItsOwnPart(t *testing.T) {
	load := func(s *Store, point string) error {
		_, err := s.Raw(t.Context(), raw.Request{Op: raw.Load, Name: point, Settings: map[string]string{"keys": point}})
		return err
	}
	used, _ := counting(memkv.New())
	must(used.SetSetting(t.Context(), "keys", 0, []byte("first")))
	begun, _ := counting(memkv.New())
	must(0, load(begun, "first"))
	for _, s := range []*Store{used, begun} {
		err := load(s, "second")
		if keys, _, _ := s.Setting(t.Context(), "keys"); !errors.Is(err, store.ErrConflict) || string(keys) != "first" {
			t.Errorf("the store has the keys %q: %v", keys, err)
		}
	}
}
