package objects_test

import (
	"crypto/md5"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"testing"
	"time"

	"pgregory.net/rapid"

	"weed/filer/objects"
	"weed/filer/objects/objectstest"
	"weed/filer/store"
	"weed/internal/bucket/sse"
	"weed/internal/meta/format"
	"weed/internal/test/seeded"
	"weed/internal/wire"
)

const imported = "imported"

var lockedSettings = objects.Bucket{Versioning: objects.Enabled, Locking: objects.Locking{Enabled: true, Mode: objects.Compliance, Days: 1}}

func startImport(t *testing.T) *fixture {
	x := startLocked(t, true)
	x.step(objects.ImportCall{Op: objects.ImportConfigure, Settings: lockedSettings}, "")
	return x
}

func (x *fixture) tryStep(call objects.ImportCall, content string) (objects.ImportResult, error) {
	if call.Source == "" {
		call.Source = "old:9000"
	}
	if call.Bucket == "" {
		call.Bucket = imported
	}
	return call.Serve(ctx, x.Buckets, strings.NewReader(content))
}

func (x *fixture) step(call objects.ImportCall, content string) objects.ImportResult {
	x.t.Helper()
	r, err := x.tryStep(call, content)
	if x.must(err); r.Refusal != "" {
		x.t.Fatalf("%s of %s: %s", call.Op, call.Version.VersionID, r.Refusal)
	}
	return r
}

func foreign(id string, generation uint64, content string) objects.Foreign {
	return objects.Foreign{Generation: generation, Object: objects.Object{Key: "k", VersionID: id, Size: int64(len(content)),
		ETag: fmt.Sprintf("%x", md5.Sum([]byte(content))), Modified: time.Unix(1e9, 0)}}
}

func (x *fixture) readVersion(bucket, id string) (*objects.Object, string, error) {
	o, body, err := x.Versions().Get(ctx, bucket, "k", id, func(o *objects.Object) (int64, int64, error) { return 0, o.Size, nil })
	if err != nil {
		return o, "", err
	}
	defer body.Close()
	content, err := io.ReadAll(body)
	return o, string(content), err
}

func (x *fixture) rowsIn(bucket string, set store.Set) []store.Row {
	rows, _ := x.store.Buckets()
	page, err := rows.Rows(ctx, bucket, set, store.PageOptions{Limit: 1000, Bodies: true})
	x.must(err)
	return page.Rows
}

// TestImportedVersionsFollowTheModel puts, moves and removes versions in any order. The ids of another weed name other rows than theirs.
func TestImportedVersionsFollowTheModel(t *testing.T) {
	ids := []string{"null", "8534e7df-10b0-4d5b-935b-fc323aa03ec0", strings.Repeat("long", 100), "WEED000000000000000000000C", "WEED000000000000000000000G"}
	seeded.Check(t, func(r *rapid.T) {
		x, model := startImport(t), map[string]objects.Foreign{}
		for n := range rapid.IntRange(1, 20).Draw(r, "steps") {
			id, content := rapid.SampledFrom(ids).Draw(r, "id"), fmt.Sprint("content ", n)
			f := foreign(id, rapid.Uint64Range(1, 6).Draw(r, "generation"), content)
			old, exists := model[id]
			op := rapid.SampledFrom([]objects.ImportOp{objects.ImportPut, objects.ImportPut, objects.ImportChange, objects.ImportRemove}).Draw(r, "op")
			if f.WriteID = content; op == objects.ImportChange {
				f.WriteID, f.DeleteMarker = old.WriteID, old.DeleteMarker
			} else {
				f.DeleteMarker = rapid.IntRange(0, 3).Draw(r, "marker") == 0
			}
			refused := op == objects.ImportChange && !exists
			for other, at := range model {
				refused = refused || op != objects.ImportRemove && other != id && at.Generation == f.Generation
			}
			result, err := x.tryStep(objects.ImportCall{Op: op, Version: f, MustMatch: true}, content)
			if err != nil || refused != (result.Refusal != "") {
				r.Fatalf("%s: %v, %+v", op, err, result)
			}
			if op == objects.ImportRemove {
				delete(model, id)
			} else if !refused {
				model[id] = f
			}
			x.wantVersions(r, ids, model)
		}
		for id := range model {
			x.step(objects.ImportCall{Op: objects.ImportRemove, Version: foreign(id, 0, "")}, "")
		}
		if objectstest.Settle(t, x.disk, x.store); x.disk.Len() > 0 || len(x.rowsIn(imported, store.Aliases)) > 0 {
			r.Fatalf("%d chunks and the aliases %v are left", x.disk.Len(), x.rowsIn(imported, store.Aliases))
		}
	})
}

// wantVersions compares a bucket with a model, in which WriteID holds the content.
func (x *fixture) wantVersions(r *rapid.T, ids []string, model map[string]objects.Foreign) {
	var want []string
	for _, id := range ids {
		f, exists := model[id]
		_, content, err := x.readVersion(imported, id)
		switch {
		case !exists && errors.Is(err, objects.ErrNoVersion):
			continue
		case f.DeleteMarker && errors.Is(err, objects.ErrDeleteMarker), exists && !f.DeleteMarker && err == nil && content == f.WriteID:
			want = append(want, id)
		default:
			r.Fatalf("version %s: %q, %v, want %+v", id, content, err, f)
		}
	}
	slices.SortFunc(want, func(a, b string) int { return int(model[b].Generation) - int(model[a].Generation) })
	for _, marker := range []func(*objects.Object) string{(*objects.Object).Marker, (*objects.Object).Version} {
		var got []string
		for opts, more := (objects.VersionOptions{Limit: 1}), len(want) > 0; more; {
			page, err := x.Versions().List(ctx, imported, opts)
			x.must(err)
			v := &page.Versions[0]
			got, opts.AfterKey, opts.AfterVersion, more = append(got, v.Version()), v.Key, marker(&v.Object), page.More
		}
		if !slices.Equal(got, want) {
			r.Fatalf("the versions are %q, want %q", got, want)
		}
	}
	current, _, err := x.readVersion(imported, "")
	if hidden := len(want) == 0 || model[want[0]].DeleteMarker; hidden != errors.Is(err, objects.ErrNoKey) || !hidden && current.Version() != want[0] {
		r.Fatalf("the current object is %+v, %v, of %q", current, err, want)
	}
}

func TestImportedBucketOpensOnce(t *testing.T) {
	x := startImport(t)
	x.step(objects.ImportCall{Op: objects.ImportPut, Version: foreign("v1", 1, "one")}, "one")
	for name, write := range map[string]func() error{
		"put": func() error {
			_, err := x.Put(ctx, imported, &objects.Object{Key: "k"}, strings.NewReader(""), 0, objects.PutOptions{})
			return err
		},
		"begin":    func() error { _, err := x.Begin(ctx, imported, &objects.Object{Key: "k"}); return err },
		"abort":    func() error { return x.Abort(ctx, imported, "k", "any") },
		"delete":   func() error { _, err := x.Delete(ctx, imported, "k", nil); return err },
		"settings": func() error { return x.Quotas().Set(ctx, imported, store.Usage{Bytes: 1}) },
		"remove":   func() error { return x.RemoveBucket(ctx, imported) },
	} {
		if err := write(); !errors.Is(err, objects.ErrReadOnly) {
			t.Errorf("%s during the import: %v", name, err)
		}
	}
	for _, call := range []objects.ImportCall{{Source: "other:9000"}, {Bucket: "b"}} {
		for _, call.Op = range []objects.ImportOp{objects.ImportConfigure, objects.ImportOpen, objects.ImportPut, objects.ImportChange, objects.ImportRemove} {
			call.Version = foreign("v1", 1, "")
			if _, err := x.tryStep(call, ""); !errors.Is(err, objects.ErrNotImporting) {
				t.Errorf("%+v: %v", call, err)
			}
		}
	}

	x.step(objects.ImportCall{Op: objects.ImportOpen, Settings: lockedSettings}, "")
	if _, err := x.tryStep(objects.ImportCall{Op: objects.ImportRemove, Version: foreign("v1", 1, "")}, ""); !errors.Is(err, objects.ErrNotImporting) {
		t.Errorf("an import after the end: %v", err)
	}
	put, err := x.Put(ctx, imported, &objects.Object{Key: "k"}, strings.NewReader(""), 0, objects.PutOptions{})
	if x.must(err); put.Lock.Mode != objects.Compliance {
		t.Errorf("a new version has the lock %+v", put.Lock)
	}
	done, err := x.Versions().Delete(ctx, imported, "k", objects.DeleteOptions{VersionID: "v1"})
	if err != nil || done.Found == nil || len(x.rowsIn(imported, store.Aliases)) > 0 {
		t.Errorf("the default retention has locked an imported version, or its alias stays: %v", err)
	}
	if _, _, err := x.readVersion("b", "v1"); !errors.Is(err, objects.ErrVersionID) {
		t.Errorf("a foreign id in another bucket: %v", err)
	}
}

func TestImportNeedsARaisedStore(t *testing.T) {
	x := startLocked(t, false)
	if _, err := x.tryStep(objects.ImportCall{Op: objects.ImportConfigure}, ""); !errors.Is(err, format.ErrOld) {
		t.Errorf("got %v", err)
	}
	if r := x.step(objects.ImportCall{Op: objects.ImportDescribe}, ""); r.Bucket != nil {
		t.Errorf("got %+v", r)
	}
}

func TestImportWeakensAllLocksButCompliance(t *testing.T) {
	x, later := startImport(t), time.Now().Add(time.Hour)
	for i, c := range []struct {
		lock  objects.Lock
		stays bool
	}{{objects.Lock{Hold: true}, false}, {objects.Lock{Mode: objects.Governance, Until: later}, false},
		{objects.Lock{Mode: objects.Compliance, Until: time.Unix(1e9, 0)}, false}, {objects.Lock{Mode: objects.Compliance, Until: later}, true}} {
		for _, op := range []objects.ImportOp{objects.ImportChange, objects.ImportRemove} {
			free := foreign(fmt.Sprint("v", i), uint64(i+1), "one")
			locked := free
			locked.Lock = c.lock
			if r, _ := x.tryStep(objects.ImportCall{Op: objects.ImportPut, Version: locked}, "one"); r.Refusal != "" && !c.stays {
				t.Fatal(r.Refusal)
			}
			if r, err := x.tryStep(objects.ImportCall{Op: op, Version: free}, ""); err != nil || (r.Refusal != "") != c.stays {
				t.Errorf("%s of a version with %+v: %+v, %v", op, c.lock, r, err)
			}
		}
	}
}

// inParts returns a version of the content "aaabb", in the parts 1 and 3.
func inParts(encryption sse.Choice) objects.Foreign {
	f, a, b := foreign("v1", 1, "aaabb"), md5.Sum([]byte("aaa")), md5.Sum([]byte("bb"))
	f.ETag, f.Encryption = fmt.Sprintf("%x-2", md5.Sum(append(a[:], b[:]...))), encryption
	f.Checksums = []objects.Checksum{{Algorithm: "CRC32", Value: "whole-2", Composite: true}}
	f.Layout = []objects.Part{{Number: 1, Object: objects.Object{Size: 3}},
		{Number: 3, Object: objects.Object{Size: 2, Checksums: []objects.Checksum{{Algorithm: "CRC32", Value: "second"}}}}}
	return f
}

func (x *fixture) wantParts(bucket string, f *objects.Foreign) {
	x.t.Helper()
	o, content, err := x.readVersion(bucket, "v1")
	x.must(err)
	parts, err := x.PartsOf(ctx, bucket, o, 0, 10)
	x.must(err)
	if content != "aaabb" || o.ETag != f.ETag || !o.Modified.Equal(f.Modified) || !slices.Equal(o.Checksums, f.Checksums) || o.Encryption != f.Encryption ||
		len(parts) != 2 || parts[1].Size != 2 || !slices.Equal(parts[1].Checksums, f.Layout[1].Checksums) || len(x.rowsIn(bucket, store.Uploads)) > 0 {
		x.t.Errorf("in %s: %q, %+v, in the parts %+v", bucket, content, o, parts)
	}
}

func TestPartsAndForeignIDsSurviveARestoreAndALoad(t *testing.T) {
	for _, encryption := range []sse.Choice{{}, sse.NamedKey("arn:aws:kms:from-minio", false)} {
		x, f := startImport(t), inParts(encryption)
		if r := x.step(objects.ImportCall{Op: objects.ImportPut, Version: f, MustMatch: true}, "aaabb"); !r.Matches {
			t.Error("the ETag of the parts does not match")
		}
		x.wantParts(imported, &f)

		x.must(x.Versions().EachSaved(ctx, imported, "", func(v *objects.Saved) error {
			o, err := x.Head(ctx, imported, "k")
			x.must(err)
			stored, err := x.Versions().Stored(ctx, imported, o)
			x.must(err)
			_, err = objects.NewRestorer(x.Buckets).Version(ctx, &wire.RestoreItem{Bucket: "b", Key: "k", Value: v.Row.Head, Body: v.Row.Body, Parts: v.Parts, Latest: true}, stored)
			return err
		}))
		x.wantParts("b", &f)

		rows, _ := x.store.Buckets()
		alias, row := x.rowsIn(imported, store.Aliases)[0], x.rowsIn(imported, store.Objects)[0]
		x.must(x.Versions().CheckAlias(ctx, imported, &row))
		_, err := rows.Change(ctx, imported, store.Change{Edits: []store.Edit{{Set: store.Aliases, Name: alias.Name, Was: alias.Version, Do: store.Remove}}})
		if x.must(err); x.Versions().CheckAlias(ctx, imported, &row) == nil {
			t.Error("a lost alias is not reported")
		}
		if has, err := x.Versions().Has(ctx, imported, store.Objects, &row); !has || err != nil {
			t.Errorf("a load would refuse the version's own row: %v", err)
		}
		x.must(x.LoadRow(ctx, imported, store.Objects, &row))
		x.wantParts(imported, &f)
	}
}

func TestImportWritesNoRowForAWrongContent(t *testing.T) {
	x := startImport(t)
	for _, f := range []objects.Foreign{foreign("v1", 1, "aaabb"), inParts(sse.Choice{})} {
		put := objects.ImportCall{Op: objects.ImportPut, Version: f, MustMatch: true}
		if r, err := x.tryStep(put, "aaabX"); err != nil || !strings.Contains(r.Refusal, "does not match its ETag") {
			t.Errorf("a changed byte: %+v, %v", r, err)
		}
		put.MustMatch = false
		if _, err := x.tryStep(put, "aaab"); !errors.Is(err, io.ErrUnexpectedEOF) {
			t.Errorf("a short content: %v", err)
		}
	}
	objectstest.Settle(t, x.disk, x.store)
	for set := store.Objects; set <= store.LastSet; set++ {
		if left := x.rowsIn(imported, set); len(left) > 0 || x.disk.Len() > 0 {
			t.Errorf("%d chunks are left, and in set %d: %v", x.disk.Len(), set, left)
		}
	}
}

func TestImportRefusesNamesThatNoStoreCanRemember(t *testing.T) {
	long := strings.Repeat("x", 40_000)
	for _, call := range []objects.ImportCall{{Source: long}, {Source: "http://old", Bucket: long}} {
		call.Op = objects.ImportFinish
		if result, err := call.Serve(t.Context(), nil, nil); err != nil || !strings.Contains(result.Refusal, "too long") {
			t.Errorf("%+v, %v", result, err)
		}
	}
}
