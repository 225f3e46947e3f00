package filer

import (
	"errors"
	"strings"
	"testing"

	"weed/filer/internal/fakecluster"
	"weed/filer/internal/tree"
	"weed/filer/objects"
	"weed/filer/store"
	"weed/internal/wire"
)

func (x *fixture) wantContent(path, content string) {
	x.t.Helper()
	if got := x.want(200, "GET", path, "", key("admin")...); got.body != content {
		x.t.Errorf("%s has %q, want %q", path, got.body, content)
	}
}

func TestRenameDestroysNoFileByAccident(t *testing.T) {
	x := start(t)
	x.want(201, "PUT", "/file", "precious")
	x.want(201, "PUT", "/dir/other", "other")
	x.want(204, "POST", "/file?mv.from=/file", "")
	if err := x.parts.Files.Rename(t.Context(), "/dir", "/file", nil); !errors.Is(err, store.ErrIsDirectory) {
		t.Errorf("a directory in the place of a file: %v", err)
	}
	if doomed, err := x.store.Drops(t.Context(), "", 1); len(doomed) > 0 || err != nil {
		t.Errorf("%v is about to be deleted: %v", doomed, err)
	}
	x.wantContent("/file", "precious")
}

// The reserved directory has the unfinished uploads of all users.
func TestReservedDirectoryIsNotRemoved(t *testing.T) {
	x := start(t)
	if err := x.parts.Files.Load(t.Context(), "/.weed/upload", &tree.Entry{}); err != nil {
		t.Fatal(err)
	}
	refusal := x.parts.Files.Remove(t.Context(), "/.weed", true, nil)
	if _, err := x.store.Find(t.Context(), "/.weed/upload"); err != nil || !errors.Is(refusal, tree.ErrReserved) {
		t.Errorf("the removal: %v; the upload: %v", refusal, err)
	}
}

func TestRestoredFileReplacesAnotherOnlyIfAskedAndWhole(t *testing.T) {
	x := start(t)
	x.want(201, "PUT", "/file", "saved")
	saved, _, err := x.parts.Files.Find(t.Context(), "/file")
	if err != nil {
		t.Fatal(err)
	}
	x.want(201, "PUT", "/file", "newer")
	for _, c := range []struct {
		overwrite  bool
		sent, want string
	}{{false, "saved", "newer"}, {true, "sav", "newer"}, {true, "saved", "saved"}} {
		q := &tree.Write{Path: "/file", ChunkBytes: 1 << 20}
		outcome, err := x.parts.Files.Restore(t.Context(), q, saved, &wire.RestoreItem{Overwrite: c.overwrite}, strings.NewReader(c.sent))
		if got := x.want(200, "GET", "/file", ""); got.body != c.want {
			t.Fatalf("%+v: the file has %q, after %q, %v", c, got.body, outcome, err)
		}
	}
}

// allButOneKey denies every operation on one object.
type allButOneKey struct{ testKeys }

func (allButOneKey) May(_ string, _ *objects.Bucket, _, key string) (bool, error) {
	return key != "dir/protected", nil
}

func TestRecursiveDeleteNeedsTheRightForEachObject(t *testing.T) {
	x := startWith(t, fakecluster.New(t, 1), newStore(t), func(d *Deps) { d.Keys = allButOneKey{} })
	b, err := x.filer.Buckets()
	if err == nil {
		_, err = b.Create(t.Context(), "b", objects.Bucket{})
	}
	if err == nil {
		_, err = b.Put(t.Context(), "b", &objects.Object{Key: "dir/protected"}, strings.NewReader("x"), 1, objects.PutOptions{})
	}
	if err != nil {
		t.Fatal(err)
	}
	x.want(403, "DELETE", "/buckets/b/dir/?recursive=true", "", key("reader")...)
	if _, err := b.Head(t.Context(), "b", "dir/protected"); err != nil {
		t.Error(err)
	}
}
