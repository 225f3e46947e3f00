package filer

import (
	"errors"
	"strings"
	"testing"

	"weed/client"
	"weed/filer/objects"
)

// withRecords is withBucket where small objects lie in their records.
func withRecords(t *testing.T) (*fixture, *objects.Buckets, func(status int, method, path, body string, header ...string) reply) {
	t.Helper()
	s := newStore(t)
	s.roomy = true
	x, b, ask := withBucketIn(t, s)
	x.parts.Rules.Defaults.MastersReplication = "000"
	return x, b, ask
}

// TestSmallObjects keeps contents of up to 4 KiB in their records. They are written, read, copied, saved and deleted as all others.
func TestSmallObjects(t *testing.T) {
	x, b, ask := withRecords(t)
	short, long := "0123456789", random(maxRecordBytes)
	putObject(t, b, "b", "short", short)
	putObject(t, b, "b", "long", long)
	ask(201, "PUT", "/buckets/b/file", "by the filer")
	x.settled(0)
	putObject(t, b, "b", "longer", long+"x")
	x.settled(1)

	for key, want := range map[string]string{"short": short, "long": long, "longer": long + "x", "file": "by the filer"} {
		if got := readObject(t, b, key, 0); got != want {
			t.Errorf("%s: read %.40q", key, got)
		}
		if got := readObject(t, b, key, 7); got != want[7:] {
			t.Errorf("%s from byte 7 on: read %.40q", key, got)
		}
		whole, part := ask(200, "GET", "/buckets/b/"+key, "").body, ask(206, "GET", "/buckets/b/"+key, "", "Range", "bytes=3-5").body
		if whole != want || part != want[3:6] {
			t.Errorf("%s: got %.40q, and of a part %q", key, whole, part)
		}
	}

	upload, err1 := b.Begin(t.Context(), "b", &objects.Object{Key: "parts"})
	var refs []objects.PartRef
	for i, content := range []string{"one,", long + "x", ",three"} {
		part, err := b.PutPart(t.Context(), "b", "parts", upload, i+1, strings.NewReader(content), -1, nil)
		if err != nil {
			t.Fatal(err)
		}
		refs = append(refs, objects.PartRef{Number: part.Number, ETag: part.ETag})
	}
	_, err2 := b.Complete(t.Context(), "b", "parts", upload, refs, objects.CompleteOptions{})
	if err := errors.Join(err1, err2); err != nil {
		t.Fatal(err)
	}
	if got, want := readObject(t, b, "parts", 2), "e,"+long+"x,three"; got != want {
		t.Errorf("an object of small and large parts: read %d bytes, %.10q", len(got), got)
	}
	x.settled(2)

	if r, _ := x.verify("fix=true&graceSeconds=0"); r.Leaks+r.Failures+r.Dangling > 0 || r.Files != 5 || r.Chunks != 2 {
		t.Errorf("%+v", r)
	}

	// A store that keeps none takes them as they are.
	saved := x.want(200, "GET", "/.weed/entries", "", key("admin")...).body
	y := startOn(t, x.cluster, newStore(t))
	y.want(200, "POST", "/.weed/entries", saved, key("admin")...)
	loaded, err := y.filer.Buckets()
	if err != nil {
		t.Fatal(err)
	}
	if got := readObject(t, loaded, "long", 0); got != long {
		t.Errorf("loaded: read %.40q", got)
	}

	// Each takes the other's place.
	putObject(t, b, "b", "longer", "small")
	putObject(t, b, "b", "short", long+long)
	x.settled(2)
	if got := readObject(t, b, "longer", 0) + readObject(t, b, "short", 0); got != "small"+long+long {
		t.Errorf("read %.40q", got)
	}
	if err := b.DeleteAll(t.Context(), "b", "", func(string) error { return nil }); err != nil {
		t.Fatal(err)
	}
	x.settled(0)
}

// TestSmallObjectsInVolumes: contents are blobs where more copies are wanted or may be, where a rule names their volumes, and where
// the store has no room for them.
func TestSmallObjectsInVolumes(t *testing.T) {
	x, b, _ := withRecords(t)
	blobs := 0
	inVolume := func(what string) {
		t.Helper()
		putObject(t, b, "b", what, "x")
		blobs++
		x.settled(blobs)
	}
	x.store.roomy = false
	putObject(t, b, "b", "no longer than a reference", random(32))
	x.settled(blobs)
	putObject(t, b, "b", "no room", random(33))
	blobs++
	x.settled(blobs)
	x.store.roomy = true
	x.parts.Rules.Defaults.MastersReplication = ""
	inVolume("unknown copies")
	x.parts.Rules.Defaults.MastersReplication = "001"
	inVolume("two copies")
	x.parts.Rules.Defaults.Replication = "000"
	putObject(t, b, "b", "one copy", "x")
	x.settled(blobs)
	x.want(200, "POST", "/.weed/conf", `{"version":0,"rules":[{"prefix":"/buckets/b/cold/","collection":"nowhere"}]}`)
	if _, err := b.Put(t.Context(), "b", &objects.Object{Key: "cold/a"}, strings.NewReader("x"), 1, objects.PutOptions{}); !errors.Is(err, client.ErrNoFreeVolumes) {
		t.Errorf("an object for a collection without volumes: %v", err)
	}
}

func TestLoadSkipsBlankLines(t *testing.T) {
	x := start(t)
	x.want(201, "PUT", "/a", "content")
	saved := x.want(200, "GET", "/.weed/entries", "").body
	if got := x.want(200, "POST", "/.weed/entries", "  \n"+saved+" \t\r\n").body; !strings.Contains(got, `"failed":0`) {
		t.Error(got)
	}
}
