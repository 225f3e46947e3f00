package filer

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"slices"
	"strings"
	"testing"
	"time"

	"weed/client"
	"weed/filer/internal/fakecluster"
	"weed/filer/objects"
	"weed/internal/http/httpx"
	"weed/internal/wire"
)

// bucketOf returns the buckets of a filer, with a bucket "b" that has two objects and an open upload: seven chunks.
func bucketOf(t *testing.T, x *fixture) *objects.Buckets {
	t.Helper()
	ctx := t.Context()
	b, err := x.filer.Buckets()
	if err != nil {
		t.Fatal(err)
	}
	_, err1 := b.Create(ctx, "b", objects.Bucket{})
	_, err2 := b.Put(ctx, "b", &objects.Object{Key: "../a//\xff"}, strings.NewReader("small"), 5, objects.PutOptions{})
	upload, err3 := b.Begin(ctx, "b", &objects.Object{Key: "large"})
	first, err4 := b.PutPart(ctx, "b", "large", upload, 1, strings.NewReader(random(3<<20+1)), -1, nil)
	last, err5 := b.PutPart(ctx, "b", "large", upload, 2, strings.NewReader("end"), 3, nil)
	if err := errors.Join(err1, err2, err3, err4, err5); err != nil {
		t.Fatal(err)
	}
	_, err1 = b.Complete(ctx, "b", "large", upload, []objects.PartRef{{Number: 1, ETag: first.ETag}, {Number: 2, ETag: last.ETag}}, objects.CompleteOptions{})
	upload, err2 = b.Begin(ctx, "b", &objects.Object{Key: "open"})
	_, err3 = b.PutPart(ctx, "b", "open", upload, 1, strings.NewReader("part"), 4, nil)
	if err := errors.Join(err1, err2, err3); err != nil {
		t.Fatal(err)
	}
	return b
}

func readObject(t *testing.T, b *objects.Buckets, key string, start int64) string {
	t.Helper()
	_, body, err := b.Get(t.Context(), "b", key, func(o *objects.Object) (int64, int64, error) { return start, o.Size - start, nil })
	if err != nil {
		t.Fatal(err)
	}
	var text strings.Builder
	_, err = io.Copy(&text, body)
	if err := errors.Join(err, body.Close()); err != nil {
		t.Fatal(err)
	}
	return text.String()
}

// TestBuckets keeps objects next to files, with chunks that programs of before leave alone.
func TestBuckets(t *testing.T) {
	x := start(t)
	x.want(201, "PUT", "/file", "x")
	b := bucketOf(t, x)
	x.settled(8)
	if got := readObject(t, b, "../a//\xff", 1); got != "mall" {
		t.Errorf("read %q", got)
	}
	if got := readObject(t, b, "large", 3<<20-1); len(got) != 5 || got[2:] != "end" {
		t.Errorf("read %q", got)
	}
	m, err := x.parts.Chunks.Marks(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	marked := map[string]int{}
	x.cluster.Each(func(v *fakecluster.VolumeServer) {
		for _, one := range v.Blobs {
			marked[one.Pairs.Get("Seaweed-Filer")]++
		}
	})
	if marked[m.Namespace] != 1 || marked[m.Namespace+"-s3"] != 7 {
		t.Errorf("chunks by namespace: %v", marked)
	}
	for _, key := range []string{"../a//\xff", "large"} {
		if _, err := b.Delete(t.Context(), "b", key, nil); err != nil {
			t.Error(err)
		}
	}
	x.settled(2)
	if err := b.RemoveBucket(t.Context(), "b"); err != nil {
		t.Error(err)
	}
	x.settled(1)
}

// TestObjectIsRead keeps chunks while an object is read that is deleted meanwhile.
func TestObjectIsRead(t *testing.T) {
	x := start(t)
	b := bucketOf(t, x)
	_, body, err := b.Get(t.Context(), "b", "large", func(o *objects.Object) (int64, int64, error) { return 0, o.Size, nil })
	if err != nil {
		t.Fatal(err)
	}
	if _, err := b.Delete(t.Context(), "b", "large", nil); err != nil {
		t.Fatal(err)
	}
	waitFor(t, "its parts are swept", func() error {
		drops, err := x.store.Drops(t.Context(), "", 10)
		if err == nil && len(drops) == 0 {
			err = errors.New("there are no drops")
		}
		return err
	})
	text, err := io.ReadAll(body)
	if err := errors.Join(err, body.Close()); err != nil || len(text) != 3<<20+4 {
		t.Errorf("%d bytes, %v", len(text), err)
	}
	x.settled(2)
}

// relayed is a client's connection that takes bodies as httpx does.
type relayed struct{ *net.TCPConn }

func (r relayed) ReadFrom(src io.Reader) (sent int64, err error) {
	for err == nil {
		var n int64
		n, err = src.(httpx.Relay).RelayTo(r.TCPConn, 300<<10)
		sent += n
	}
	if err == io.EOF {
		err = nil
	}
	return sent, err
}

// TestObjectIsRelayed sends an object of several chunks and parts past the memory of the process.
func TestObjectIsRelayed(t *testing.T) {
	x := start(t)
	b := bucketOf(t, x)
	want := readObject(t, b, "large", 1)
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer ln.Close()
	to, err := net.Dial("tcp", ln.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	from, err := ln.Accept()
	if err != nil {
		t.Fatal(err)
	}
	defer from.Close()
	_, body, err := b.Get(t.Context(), "b", "large", func(o *objects.Object) (int64, int64, error) { return 1, o.Size - 1, nil })
	if err != nil {
		t.Fatal(err)
	}
	sent := make(chan error, 1)
	go func() {
		n, err := io.Copy(relayed{to.(*net.TCPConn)}, body)
		if err == nil && n != int64(len(want)) {
			err = fmt.Errorf("%d bytes were sent", n)
		}
		sent <- errors.Join(err, body.Close(), to.Close())
	}()
	got, err := io.ReadAll(from)
	if err := errors.Join(err, <-sent); err != nil || string(got) != want {
		t.Errorf("%d of %d bytes came, or others: %v", len(got), len(want), err)
	}
}

// TestVerifyBuckets finds leaks and losses of buckets, and takes nothing for leaked that a row refers to.
func TestVerifyBuckets(t *testing.T) {
	x := start(t)
	x.want(201, "PUT", "/file", "x")
	b := bucketOf(t, x)
	x.clock.pass(time.Hour)
	x.settled(8)
	x.parts.Chunks.CloseClaims() // all that is left is what records refer to
	waitFor(t, "claims are released", func() error {
		list, err := x.store.Claims(context.Background())
		if len(list) > 0 {
			err = errors.New("some are left")
		}
		return err
	})
	r, _ := x.verify("fix=true&graceSeconds=0")
	if r.Leaks+r.Failures+r.Dangling > 0 || r.Files != 3 || r.Chunks != 8 {
		t.Errorf("%+v", r)
	}
	x.settled(8)
	if got := readObject(t, b, "large", 3<<20+1); got != "end" {
		t.Errorf("read %q", got)
	}
	leak := x.plant("1,ff0000000001", time.Now().Add(-time.Hour))
	x.cluster.Each(func(v *fakecluster.VolumeServer) {
		if one, ok := v.Blobs[leak]; ok {
			one.Pairs.Set("Seaweed-Filer", one.Pairs.Get("Seaweed-Filer")+"-s3")
		}
		for fid, one := range v.Blobs {
			if string(one.Data) == "small" {
				delete(v.Blobs, fid)
			}
		}
	})
	r, events := x.verify("fix=true&moveDangling=true&graceSeconds=60")
	if r.Leaks != 1 || r.Queued != 1 || r.Dangling != 1 || r.Failures > 0 {
		t.Errorf("%+v", r)
	}
	if !slices.ContainsFunc(events, func(e wire.VerifyEvent) bool {
		return e.Dangling != nil && strings.HasPrefix(e.Dangling.Path, "s3://b/../a//")
	}) {
		t.Error("the object that has lost its chunk is not told")
	}
	x.settled(7)
}

func TestVerifyNamesKeysOfParts(t *testing.T) {
	x := start(t)
	bucketOf(t, x)
	x.cluster.Each(func(v *fakecluster.VolumeServer) {
		for fid, one := range v.Blobs {
			if text := string(one.Data); text == "end" || text == "part" {
				delete(v.Blobs, fid)
			}
		}
	})
	r, events := x.verify("")
	var paths []string
	for _, e := range events {
		if e.Dangling != nil {
			paths = append(paths, e.Dangling.Path)
		}
	}
	slices.Sort(paths)
	if r.Dangling != 2 || !strings.HasPrefix(strings.Join(paths, "; "), "s3://b/large (part 2); s3://b/open (part 1 of the unfinished upload ") {
		t.Errorf("%d are dangling: %q", r.Dangling, paths)
	}
	x.cluster.Each(func(v *fakecluster.VolumeServer) { clear(v.Blobs) })
	r, events = x.verify("")
	parts, keys := 0, map[string]bool{}
	for _, e := range events {
		if e.Dangling != nil {
			key, _, _ := strings.Cut(e.Dangling.Path, " (part")
			parts, keys[key] = parts+1, true
		}
	}
	if int(r.Dangling) != len(keys) || parts <= len(keys) {
		t.Errorf("%d are counted, for %d lines about %v", r.Dangling, parts, keys)
	}
}

// TestSaveBuckets puts buckets into another store as they were saved, with the same chunks. What that has had under the same
// names goes.
func TestSaveBuckets(t *testing.T) {
	x := start(t)
	x.want(201, "PUT", "/file", "x")
	b := bucketOf(t, x)
	saved := x.want(200, "GET", "/.weed/entries", "", key("admin")...).body
	y := startOn(t, x.cluster, newStore(t))
	bucketOf(t, y)
	for range 2 {
		got := y.want(200, "POST", "/.weed/entries", saved, key("admin")...)
		if got.body != `{"files":7,"directories":2,"failed":0}` {
			t.Errorf("loaded: %s", got.body)
		}
	}
	y.settled(9) // the part of its own upload is left
	loaded, err := y.filer.Buckets()
	if err != nil {
		t.Fatal(err)
	}
	if got := readObject(t, loaded, "large", 0); got != readObject(t, b, "large", 0) {
		t.Errorf("%d bytes of an object are others", len(got))
	}
	for _, bad := range []string{`{"S3Bucket":"b","Set":"objects","Key":"k","Head":"AAAA"}`, `{"S3Bucket":"b","Set":"x","Key":"k"}`, `{"S3Bucket":"b"}`,
		`{"S3Bucket":"c","Set":"objects","Key":"k","Head":"gQAAAAAAAAAAAAAAAAAAAAIA"}`, `{"S3Bucket":1}`} {
		if got := x.want(200, "POST", "/.weed/entries", bad, key("admin")...); !strings.Contains(got.body, `"failed":1`) {
			t.Errorf("%s: %s", bad, got.body)
		}
	}
}

// TestBucketRules: rules by path say where objects go, as for files.
func TestBucketRules(t *testing.T) {
	x := start(t)
	b := bucketOf(t, x)
	x.want(200, "POST", "/.weed/conf", `{"version":0,"rules":[{"prefix":"/buckets/b/cold/","collection":"nowhere"}]}`)
	if _, err := b.Put(t.Context(), "b", &objects.Object{Key: "cold/a"}, strings.NewReader("x"), 1, objects.PutOptions{}); !errors.Is(err, client.ErrNoFreeVolumes) {
		t.Errorf("an object for a collection without volumes: %v", err)
	}
	if _, err := b.Put(t.Context(), "b", &objects.Object{Key: "warm"}, strings.NewReader("x"), 1, objects.PutOptions{}); err != nil {
		t.Error(err)
	}
}

// TestForgottenUploads: uploads to which no part comes are aborted, and what a filer that died was uploading is deleted.
func TestForgottenUploads(t *testing.T) {
	x := start(t, func(c *Config) { c.ExpireEvery, c.UploadTime = 20*time.Millisecond, 7*24*time.Hour })
	b := bucketOf(t, x)
	x.settled(7)
	x.clock.pass(8 * 24 * time.Hour)
	x.settled(6)
	up, err := x.parts.Buckets.Blobs().Upload(t.Context(), "b", "lost", strings.NewReader("lost"), 4)
	if err != nil {
		t.Fatal(err)
	}
	startOn(t, x.cluster, x.store).settled(6)
	up.Settle(errors.New("nobody knows"))
	if got := readObject(t, b, "large", 3<<20+1); got != "end" {
		t.Errorf("read %q", got)
	}
}
