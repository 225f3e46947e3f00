package storetest

import (
	"errors"
	"reflect"
	"testing"

	"weed/filer/store"
)

// places makes sure that a bucket and the tree never have the same place, and has files of a directory become objects of the
// bucket over it, with their chunks.
func places(t *testing.T, s store.Store) {
	b, err := s.Buckets()
	if err != nil {
		t.Fatal(err)
	}
	put := func(path store.Path, was store.Version, dir bool, value string) (store.Version, error) {
		return s.Put(background, path, was, store.Record{Dir: dir, Value: []byte(value)}, store.Effects{})
	}
	over := func(bucket string, was store.Version) error {
		_, err := b.PutBucket(background, bucket, was, nil)
		return err
	}
	want := func(what string, err, kind error) {
		t.Helper()
		if !errors.Is(err, kind) {
			t.Errorf("%s: %v, want %v", what, err, kind)
		}
	}
	want("a bucket before there is a tree", over("b", 0), nil)
	_, err = put("/buckets", 0, true, "")
	want("the directory of buckets", err, nil)
	_, err = put("/buckets/b", 0, true, "")
	want("a directory where a bucket is", err, store.ErrInBucket)
	_, err = put("/buckets/b/x/y", 0, false, "")
	want("a file in a bucket", err, store.ErrInBucket)
	_, err = put("/buckets/dir", 0, true, "")
	want("a directory beside it", err, nil)
	one, err := put("/buckets/dir/one", 0, false, "c1")
	want("a file", err, nil)
	two, err := put("/buckets/dir/two", 0, false, "c2")
	want("another one", err, nil)
	_, err = s.Rename(background, "/buckets/dir/one", one, "/buckets/b/one", 0, nil, store.Effects{})
	want("a file that is moved into a bucket", err, store.ErrInBucket)

	want("a bucket where a directory is", over("dir", 0), store.ErrInTree)
	want("a bucket over nothing", over("none", store.OverDir), store.ErrNotDirectory)
	want("a bucket over a directory", over("dir", store.OverDir), nil)
	want("the same again", over("dir", store.OverDir), store.ErrConflict)
	_, err = put("/buckets/dir/one", one, false, "c3")
	want("a file below it", err, store.ErrInBucket)

	object := func(key string) store.Edit {
		return store.Edit{Set: store.Objects, Name: store.Name{Key: key}, Body: []byte("c-" + key)}
	}
	take := func(c store.Change) error {
		_, err := b.Change(background, "dir", c)
		return err
	}
	stale := store.Change{Edits: []store.Edit{object("one"), object("two")}, Takes: []store.TreeFile{{Path: "/buckets/dir/one", Was: one}, {Path: "/buckets/dir/two", Was: one}}}
	want("files of which one has changed", take(stale), store.ErrConflict)
	stale.Takes[1].Was = two
	want("files", take(stale), nil)
	want("the same files again", take(store.Change{Takes: stale.Takes}), store.ErrConflict)
	if _, err := s.Find(background, "/buckets/dir/one"); !errors.Is(err, store.ErrNotFound) {
		t.Errorf("a file that was taken: %v", err)
	}
	if row, err := b.Row(background, "dir", store.Objects, store.Name{Key: "two"}); err != nil || string(row.Body) != "c-two" {
		t.Errorf("an object that was a file: %+v, %v", row, err)
	}
	rec, err := s.Find(background, "/buckets/dir")
	want("the directory", err, nil)
	want("its removal", s.RemoveTree(background, "/buckets/dir", rec.Version), nil)
	sweep(t, s)
	if drops := Dropped(t, s); !reflect.DeepEqual(drops, map[string]int{}) {
		t.Errorf("drops %v, of chunks that objects refer to", drops)
	}
}
