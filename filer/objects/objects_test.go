package objects_test

import (
	"context"
	"errors"
	"fmt"
	"io"
	"reflect"
	"strings"
	"testing"
	"time"

	"weed/filer"
	"weed/filer/objects"
	"weed/filer/objects/objectstest"
	"weed/filer/store/storetest/memory"
)

var ctx = context.Background()

// fixture is the buckets of one filer, with a bucket "b".
type fixture struct {
	*objects.Buckets
	t     *testing.T
	disk  *objectstest.Disk
	store *memory.Store
}

func start(t *testing.T) *fixture {
	t.Helper()
	x := &fixture{t: t, disk: objectstest.NewDisk(), store: memory.New(filer.StoreOptions())}
	var err error
	if x.Buckets, err = objectstest.Open(x.disk, x.store); err == nil {
		_, err = x.Create(ctx, "b", objects.Bucket{Owner: "me"})
	}
	if err != nil {
		t.Fatal(err)
	}
	return x
}

func (x *fixture) put(key, content string, opts objects.PutOptions) *objects.Object {
	x.t.Helper()
	o, err := x.Put(ctx, "b", &objects.Object{Key: key}, strings.NewReader(content), -1, opts)
	if err != nil {
		x.t.Fatal(err)
	}
	return o
}

// read returns some bytes of an object, -1 for all that are left.
func (x *fixture) read(key string, start, length int64) string {
	x.t.Helper()
	_, body, err := x.Get(ctx, "b", key, func(o *objects.Object) (int64, int64, error) {
		if length < 0 {
			return start, o.Size - start, nil
		}
		return start, length, nil
	})
	if err != nil {
		x.t.Fatal(err)
	}
	text, err := io.ReadAll(body)
	if err := errors.Join(err, body.Close()); err != nil {
		x.t.Fatal(err)
	}
	return string(text)
}

// left settles all, and wants so many blobs to be there.
func (x *fixture) left(blobs int) {
	x.t.Helper()
	objectstest.Settle(x.t, x.disk, x.store)
	if n := x.disk.Len(); n != blobs {
		x.t.Errorf("%d blobs are left, want %d", n, blobs)
	}
}

func refuse(*objects.Object) error { return errRefused }

var errRefused = errors.New("refused")

func TestPut(t *testing.T) {
	x := start(t)
	x.put("k", "first content", objects.PutOptions{})
	o, err := x.Put(ctx, "b", &objects.Object{Key: "k", Headers: map[string]string{"Content-Type": "text/plain"}, Owner: "me"}, strings.NewReader("second"), 6,
		objects.PutOptions{Seal: func(o *objects.Object) error {
			o.Checksums = []objects.Checksum{{Algorithm: "CRC32", Value: fmt.Sprint(o.Size)}}
			return nil
		}})
	if err != nil || o.ETag != "a9f0e61a137d86aa9db53465e0801612" || o.Size != 6 {
		t.Fatalf("%+v, %v", o, err)
	}
	back, err := x.Head(ctx, "b", "k")
	if err != nil || back.Checksums[0].Value != "6" || back.Headers["Content-Type"] != "text/plain" || back.Owner != "me" || back.ETag != o.ETag {
		t.Errorf("%+v, %v", back, err)
	}
	if got := x.read("k", 0, -1) + x.read("k", 3, 2); got != "secondon" {
		t.Errorf("read %q", got)
	}
	for what, opts := range map[string]objects.PutOptions{"check": {Check: refuse}, "seal": {Seal: refuse}} {
		if _, err := x.Put(ctx, "b", &objects.Object{Key: "k"}, strings.NewReader("third"), 5, opts); !errors.Is(err, errRefused) {
			t.Errorf("%s refuses: %v", what, err)
		}
	}
	if _, err := x.Put(ctx, "b", &objects.Object{Key: "k", Metadata: map[string]string{"a": strings.Repeat("x", 1<<17)}}, strings.NewReader("x"), 1, objects.PutOptions{}); !errors.Is(err, objects.ErrTooLarge) {
		t.Errorf("an object with much metadata: %v", err)
	}
	for key, want := range map[string]error{"": objects.ErrKey, strings.Repeat("x", 1025): objects.ErrKey, "none": objects.ErrNoKey} {
		if _, err := x.Head(ctx, "b", key); !errors.Is(err, want) {
			t.Errorf("key of %d bytes: %v", len(key), err)
		}
	}
	if _, err := x.Head(ctx, "c", "k"); !errors.Is(err, objects.ErrNoBucket) {
		t.Errorf("a bucket that is not there: %v", err)
	}
	x.left(2)
	if was, err := x.Delete(ctx, "b", "k", nil); err != nil || was.ETag != o.ETag {
		t.Errorf("deleted %+v, %v", was, err)
	}
	if was, err := x.Delete(ctx, "b", "k", nil); err != nil || was != nil {
		t.Errorf("deleted again %+v, %v", was, err)
	}
	x.left(0)
}

func TestChange(t *testing.T) {
	x := start(t)
	x.put("k", "content", objects.PutOptions{WriteID: "w"})
	_, err := x.Change(ctx, "b", "k", func(o *objects.Object) error {
		o.Key, o.Size, o.Tags = "other", 1, map[string]string{"a": "b"}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	if o, err := x.Head(ctx, "b", "k"); err != nil || o.Tags["a"] != "b" || o.Size != 7 || o.WriteID != "w" {
		t.Errorf("%+v, %v", o, err)
	}
	if _, err := x.Change(ctx, "b", "k", refuse); !errors.Is(err, errRefused) {
		t.Error(err)
	}
	if _, err := x.Change(ctx, "b", "none", refuse); !errors.Is(err, objects.ErrNoKey) {
		t.Error(err)
	}
	if got := x.read("k", 0, -1); got != "content" {
		t.Errorf("read %q", got)
	}
	x.left(2)
}

func TestBucket(t *testing.T) {
	x := start(t)
	if b, err := x.Create(ctx, "b", objects.Bucket{Owner: "you"}); !errors.Is(err, objects.ErrBucketExists) || b.Owner != "me" {
		t.Errorf("%+v, %v", b, err)
	}
	if _, err := x.ChangeBucket(ctx, "b", func(b *objects.Bucket) error { b.Settings = map[string]string{"cors": "x"}; return nil }); err != nil {
		t.Error(err)
	}
	if list, err := x.Buckets.Buckets(ctx, "", "", 10); err != nil || len(list) != 1 || list[0].Settings["cors"] != "x" || list[0].Name != "b" {
		t.Errorf("%+v, %v", list, err)
	}
	x.put("k", "content", objects.PutOptions{})
	upload, err := x.Begin(ctx, "b", &objects.Object{Key: "film"})
	if err != nil {
		t.Fatal(err)
	}
	x.part("film", upload, 1, "left")
	if err := x.RemoveBucket(ctx, "b"); !errors.Is(err, objects.ErrBucketNotEmpty) {
		t.Errorf("a bucket with an object: %v", err)
	}
	if _, err := x.Delete(ctx, "b", "k", nil); err != nil {
		t.Error(err)
	}
	if err := x.RemoveBucket(ctx, "b"); err != nil {
		t.Errorf("a bucket with an upload: %v", err)
	}
	if _, err := x.Bucket(ctx, "b"); !errors.Is(err, objects.ErrNoBucket) {
		t.Error(err)
	}
	x.left(0)
}

func (x *fixture) part(key, upload string, number int, content string) *objects.Part {
	x.t.Helper()
	p, err := x.PutPart(ctx, "b", key, upload, number, strings.NewReader(content), -1, nil)
	if err != nil {
		x.t.Fatal(err)
	}
	return p
}

func TestMultipart(t *testing.T) {
	x := start(t)
	x.put("film", "what was there before", objects.PutOptions{})
	upload, err := x.Begin(ctx, "b", &objects.Object{Key: "film", Metadata: map[string]string{"a": "b"}})
	if err != nil {
		t.Fatal(err)
	}
	var refs []objects.PartRef
	var want string
	for number := 100; number > 0; number-- {
		content := fmt.Sprintf("part %d;", number)
		x.part("film", upload, number, "replaced")
		ref := objects.PartRef{Number: number, ETag: x.part("film", upload, number, content).ETag}
		if number%7 > 0 { // the others are not used
			refs, want = append([]objects.PartRef{ref}, refs...), content+want
		}
	}
	for _, c := range []struct {
		refs []objects.PartRef
		want error
	}{
		{nil, objects.ErrPart}, {[]objects.PartRef{refs[1], refs[0]}, objects.ErrPartOrder}, {[]objects.PartRef{refs[0], refs[0]}, objects.ErrPartOrder},
		{[]objects.PartRef{{Number: 1, ETag: "x"}}, objects.ErrPart}, {[]objects.PartRef{refs[0], {Number: 101, ETag: refs[0].ETag}}, objects.ErrPart},
	} {
		if _, err := x.Complete(ctx, "b", "film", upload, c.refs, objects.CompleteOptions{}); !errors.Is(err, c.want) {
			t.Errorf("%+v: %v, want %v", c.refs, err, c.want)
		}
	}
	if _, err := x.Complete(ctx, "b", "film", upload, refs, objects.CompleteOptions{Check: refuse}); !errors.Is(err, errRefused) {
		t.Error(err)
	}
	seal := func(o *objects.Object, parts []objects.Part) error {
		o.Tags = map[string]string{"parts": fmt.Sprint(len(parts))}
		return nil
	}
	for range 2 {
		o, err := x.Complete(ctx, "b", "film", upload, refs, objects.CompleteOptions{Seal: seal})
		if err != nil || o.Size != int64(len(want)) || o.Parts != len(refs) || o.Tags["parts"] != fmt.Sprint(len(refs)) || o.Metadata["a"] != "b" ||
			!strings.HasSuffix(o.ETag, fmt.Sprint("-", len(refs))) {
			t.Fatalf("%+v, %v", o, err)
		}
	}
	if _, err := x.PutPart(ctx, "b", "film", upload, 1, strings.NewReader("late"), 4, nil); !errors.Is(err, objects.ErrNoUpload) {
		t.Errorf("a part that comes late: %v", err)
	}
	if err := x.Abort(ctx, "b", "film", upload); !errors.Is(err, objects.ErrNoUpload) {
		t.Errorf("an upload that was completed is aborted: %v", err)
	}
	x.readParts("film", want)
	if _, err := x.Delete(ctx, "b", "film", nil); err != nil {
		t.Error(err)
	}
	x.left(0)
}

func TestReadOfManyPartsOutlivesItsObject(t *testing.T) {
	x := start(t)
	upload, err := x.Begin(ctx, "b", &objects.Object{Key: "film"})
	if err != nil {
		t.Fatal(err)
	}
	var refs []objects.PartRef
	var want string
	for number := 1; number <= objects.MaxParts; number += 9 { // more than one page of rows
		content := fmt.Sprintf("part %d;", number)
		refs, want = append(refs, objects.PartRef{Number: number, ETag: x.part("film", upload, number, content).ETag}), want+content
	}
	if _, err := x.Complete(ctx, "b", "film", upload, refs, objects.CompleteOptions{}); err != nil {
		t.Fatal(err)
	}
	o, download, err := x.Get(ctx, "b", "film", func(o *objects.Object) (int64, int64, error) { return 0, o.Size, nil })
	if err != nil {
		t.Fatal(err)
	}
	stored, err := x.Versions().Stored(ctx, "b", o)
	if err != nil {
		t.Fatal(err)
	}
	x.put("film", "another film", objects.PutOptions{})
	objectstest.Settle(t, x.disk, x.store)
	for _, body := range []io.ReadCloser{download, stored} {
		if got, err := io.ReadAll(body); errors.Join(err, body.Close()) != nil || string(got) != want {
			t.Errorf("%d of %d bytes, %v", len(got), len(want), err)
		}
	}
	if _, err := x.Versions().Stored(ctx, "b", o); !errors.Is(err, objects.ErrGone) {
		t.Errorf("a read that begins too late: %v", err)
	}
}

// readParts reads an object whose parts have more than six bytes each: as a whole, in ranges, and part by part.
func (x *fixture) readParts(key, want string) {
	x.t.Helper()
	objectstest.Settle(x.t, x.disk, x.store)
	for start := 0; start <= len(want); start += 5 {
		for _, length := range []int{0, 1, 9, len(want) - start} {
			length = min(length, len(want)-start)
			if got := x.read(key, int64(start), int64(length)); got != want[start:start+length] {
				x.t.Fatalf("%d bytes from %d on are %q, want %q", length, start, got, want[start:start+length])
			}
		}
	}
	o, err := x.Head(ctx, "b", key)
	if err != nil {
		x.t.Fatal(err)
	}
	end := int64(0)
	for n := 1; n <= o.Parts; n++ {
		start, length, ok := o.PartAt(n)
		parts, err := x.PartsOf(ctx, "b", o, n-1, 1)
		if !ok || start != end || err != nil || len(parts) != 1 || parts[0].Number != n || parts[0].Size != length {
			x.t.Fatalf("part %d: from %d on, %v; %+v, %v", n, start, ok, parts, err)
		}
		end += length
	}
	all, err := x.PartsOf(ctx, "b", o, 0, 1000)
	if _, _, ok := o.PartAt(o.Parts + 1); ok || end != o.Size || err != nil || len(all) != o.Parts {
		x.t.Errorf("the parts end at %d, and there are %d, %v", end, len(all), err)
	}
}

func TestList(t *testing.T) {
	x := start(t)
	for _, key := range []string{"a", "b/1", "b/2", "c", "d/1"} {
		x.put(key, "", objects.PutOptions{})
	}
	list := func(opts objects.ListOptions) (got []string, next string) {
		page, err := x.List(ctx, "b", opts)
		if err != nil {
			t.Fatal(err)
		}
		for _, o := range page.Objects {
			got = append(got, o.Key)
		}
		return append(got, page.Prefixes...), page.Next
	}
	opts, all := objects.ListOptions{Delimiter: "/", Limit: 1}, []string(nil)
	for {
		got, next := list(opts)
		if all = append(all, got...); next == "" {
			break
		}
		opts.From = next
	}
	if want := []string{"a", "b/", "c", "d/"}; !reflect.DeepEqual(all, want) {
		t.Errorf("pages of one: %q, want %q", all, want)
	}
	for marker, want := range map[string][]string{"a": {"c", "b/", "d/"}, "b/": {"c", "d/"}, "b/1": {"c", "d/"}, "b": {"c", "b/", "d/"}, "d/": nil, "x": nil} {
		if got, _ := list(objects.ListOptions{Delimiter: "/", Limit: 10, From: objects.After(marker, "", "/")}); !reflect.DeepEqual(got, want) {
			t.Errorf("after %q: %q, want %q", marker, got, want)
		}
	}
}

// TestListBrief leaves out what listings of S3 don't show, and nothing else.
func TestListBrief(t *testing.T) {
	x := start(t)
	_, err := x.Put(ctx, "b", &objects.Object{Key: "k", Owner: "me", StorageClass: "GLACIER_IR", Headers: map[string]string{"Content-Type": "text/plain"},
		Metadata: map[string]string{"a": "b"}, Checksums: []objects.Checksum{{Algorithm: "CRC32", Value: "NhCmhg=="}}}, strings.NewReader("text"), 4, objects.PutOptions{})
	if err != nil {
		t.Fatal(err)
	}
	all, err1 := x.List(ctx, "b", objects.ListOptions{Limit: 1})
	brief, err2 := x.List(ctx, "b", objects.ListOptions{Limit: 1, Brief: true})
	if err := errors.Join(err1, err2); err != nil {
		t.Fatal(err)
	}
	o, got := all.Objects[0], brief.Objects[0]
	if got.Headers != nil || got.Metadata != nil {
		t.Errorf("headers %v, metadata %v", got.Headers, got.Metadata)
	}
	if got.Key != "k" || got.ETag == "" || got.ETag != o.ETag || got.Size != 4 || !got.Modified.Equal(o.Modified) || got.Owner != "me" ||
		got.StorageClass != "GLACIER_IR" || !reflect.DeepEqual(got.Checksums, o.Checksums) || len(got.Checksums) != 1 {
		t.Errorf("%+v, want %+v", got, o)
	}
}

func TestUploads(t *testing.T) {
	x := start(t)
	var want []string
	for _, key := range []string{"a", "a", "b/1", "b/2", "c"} {
		upload, err := x.Begin(ctx, "b", &objects.Object{Key: key})
		if err != nil {
			t.Fatal(err)
		}
		want = append(want, key+" "+upload)
	}
	opts, got := objects.UploadOptions{Limit: 1}, []string(nil)
	for more := true; more; {
		page, err := x.Uploads(ctx, "b", opts)
		if err != nil || len(page.Uploads) != 1 {
			t.Fatal(page, err)
		}
		last := page.Uploads[0]
		got, more = append(got, last.Key+" "+last.ID), page.More
		opts.AfterKey, opts.AfterUpload = last.Key, last.ID
	}
	if !reflect.DeepEqual(got, want) {
		t.Errorf("uploads %q, want %q", got, want)
	}
	page, err := x.Uploads(ctx, "b", objects.UploadOptions{Delimiter: "/", AfterKey: "a", Limit: 10})
	if err != nil || len(page.Uploads) != 1 || !reflect.DeepEqual(page.Prefixes, []string{"b/"}) {
		t.Errorf("%+v, %v", page, err)
	}
}

// TestAbortIdle aborts uploads that were forgotten, and leaves those to which parts come.
func TestAbortIdle(t *testing.T) {
	x := start(t)
	var uploads []string
	for range 2 {
		upload, err := x.Begin(ctx, "b", &objects.Object{Key: "film"})
		if err != nil {
			t.Fatal(err)
		}
		uploads = append(uploads, upload)
	}
	x.part("film", uploads[0], 1, "old")
	latest := x.part("film", uploads[1], 1, "new")
	for _, c := range []struct {
		before time.Time
		want   []string
	}{{latest.Modified.Add(-time.Hour), nil}, {latest.Modified, uploads[:1]}, {latest.Modified.Add(time.Hour), uploads[1:]}} {
		var got []string
		err := x.AbortIdle(ctx, c.before, func(bucket string, u *objects.OpenUpload) { got = append(got, u.ID) })
		if err != nil || !reflect.DeepEqual(got, c.want) {
			t.Errorf("aborted %q, %v, want %q", got, err, c.want)
		}
	}
	x.left(0)
}

// TestRepeatedWrite: who asks again after a lost answer is not told that his own write is in the way.
func TestRepeatedWrite(t *testing.T) {
	x := start(t)
	none := func(now *objects.Object) error {
		if now != nil {
			return errRefused
		}
		return nil
	}
	first := x.put("k", "content", objects.PutOptions{Check: none, WriteID: "w"})
	if again := x.put("k", "content", objects.PutOptions{Check: none, WriteID: "w"}); again.ETag != first.ETag || !again.Modified.Equal(first.Modified) {
		t.Errorf("%+v, want %+v", again, first)
	}
	for _, id := range []string{"", "other"} {
		_, err := x.Put(ctx, "b", &objects.Object{Key: "k"}, strings.NewReader("content"), -1, objects.PutOptions{Check: none, WriteID: id})
		if !errors.Is(err, errRefused) {
			t.Errorf("write %q: %v", id, err)
		}
	}
	x.left(2)
}

// TestHistory judges what clients of two filers see, one of which loses answers.
func TestHistory(t *testing.T) {
	x := start(t)
	lossy, err := objectstest.Open(x.disk, objectstest.Lossy{Store: x.store, OneIn: 10})
	if err != nil {
		t.Fatal(err)
	}
	last := objectstest.Clients(t, 4, 60, func(client int) *objects.Buckets {
		if client%2 == 0 {
			return x.Buckets
		}
		return lossy
	})
	objectstest.End(t, x.disk, x.store, x.Buckets, last)
}
