package storetest

import (
	"context"
	"errors"
	"fmt"
	"reflect"
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"weed/filer/store"
	"weed/filer/store/storetest/memory"
	"weed/internal/test/seeded"
)

var background = context.Background()

// bucketKinds are the failures that buckets have besides those of the tree.
var bucketKinds = []error{store.ErrNoBucket, store.ErrBucketNotEmpty, store.ErrNotFound, store.ErrConflict, store.ErrClaimLost}

func bucketKind(err error) error {
	for _, kind := range bucketKinds {
		if errors.Is(err, kind) {
			return kind
		}
	}
	return err
}

// Keys that are hard to keep in order or to cut: with NUL, 1 and 255, the beginning of each other, and long.
var (
	pieces     = rapid.SampledFrom([]string{"a", "b", "/", "//", "a/", "\x00", "\x01", "\xff", "ü", strings.Repeat("x", 300)})
	keys       = rapid.Map(rapid.SliceOfN(pieces, 1, 3), func(s []string) string { return strings.Join(s, "") })
	ids        = rapid.SampledFrom([]string{"", "\x00", "\x00\x01", "1", "12", "2", "\xff"})
	delimiters = rapid.SampledFrom([]string{"", "/", "/", "a/", "\x00", "\xff", "x"})
)

// twins are the store under test and the one in memory, of which the same is asked.
type twins struct {
	tested, memory store.Buckets
	stores         [2]store.Store
	bucket         string
	uses           int // of the claim's fids
}

// both does something with both stores, which have to answer the same.
func both[R any](t *rapid.T, x *twins, what string, do func(store.Buckets) (R, error)) {
	got, err := do(x.tested)
	want, wantErr := do(x.memory)
	if bucketKind(err) != bucketKind(wantErr) || !reflect.DeepEqual(got, want) {
		t.Fatalf("%s: %+v, %v\nwant %+v, %v", what, got, err, want, wantErr)
	}
}

// version returns that of a row, 0 if there is none: the two stores have different ones.
func (x *twins) version(b store.Buckets, set store.Set, name store.Name) store.Version {
	row, _ := b.Row(background, x.bucket, set, name)
	return row.Version
}

// edit draws what happens to one row.
func (x *twins) edit(t *rapid.T, set store.Set, name store.Name) func(store.Buckets) store.Edit {
	e := store.Edit{Set: set, Name: name, Do: rapid.SampledFrom([]store.Action{store.Write, store.Write, store.Remove, store.Touch}).Draw(t, "action")}
	x.uses++
	if e.Do == store.Write {
		e.Head = fmt.Appendf(nil, "h%d", x.uses)
		if rapid.Bool().Draw(t, "body") {
			e.Body = fmt.Appendf(nil, "b%d c%d", x.uses, x.uses)
		}
	}
	kind := rapid.SampledFrom([]string{"right", "right", "right", "any", "stale", "none"}).Draw(t, "condition")
	return func(b store.Buckets) store.Edit {
		e := e
		switch kind {
		case "any":
			e.Was = store.Any
		case "stale":
			e.Was = 1 << 40
		case "right":
			e.Was = x.version(b, set, name)
		}
		if e.Do != store.Write && e.Was == 0 { // there is nothing to remove or to touch
			e.Was = store.Any
		}
		return e
	}
}

// change draws a change of up to three rows, with chunks that go and come.
func (x *twins) change(t *rapid.T) {
	sets := rapid.SampledFrom([]store.Set{store.Objects, store.Objects, store.History, store.Uploads, store.Parts})
	var edits []func(store.Buckets) store.Edit
	seen := map[string]bool{}
	for range rapid.IntRange(1, 3).Draw(t, "edits") {
		set, name := sets.Draw(t, "set"), store.Name{Key: keys.Draw(t, "key"), ID: ids.Draw(t, "id")}
		if at := fmt.Sprint(set, name.Text()); !seen[at] {
			seen[at] = true
			edits = append(edits, x.edit(t, set, name))
		}
	}
	effects := store.Effects{Drops: []string{fmt.Sprint("d", x.uses)}}
	if rapid.Bool().Draw(t, "use") {
		effects.Uses = []store.Use{{Claim: x.bucket, Index: rapid.IntRange(0, 60).Draw(t, "fid")}}
	}
	both(t, x, "change", func(b store.Buckets) (bool, error) {
		c := store.Change{Effects: effects}
		for _, edit := range edits {
			c.Edits = append(c.Edits, edit(b))
		}
		version, err := b.Change(background, x.bucket, c)
		return version != 0, err
	})
}

// detach gives up some parts of an upload, and sweeps them away.
func (x *twins) detach(t *rapid.T) {
	run := store.Run{Upload: keys.Draw(t, "upload"), From: ids.Draw(t, "from"), To: ids.Draw(t, "to")}
	both(t, x, "detach", func(b store.Buckets) (bool, error) {
		_, err := b.Change(background, x.bucket, store.Change{Detach: []store.Run{run}})
		return true, err
	})
	x.sweep(t)
}

func (x *twins) sweep(t *rapid.T) {
	for _, s := range x.stores {
		for more := true; more; {
			swept, err := s.Sweep(background, 2)
			if err != nil {
				t.Fatal(err)
			}
			more = swept.More
		}
	}
}

// list reads a set page by page.
func (x *twins) list(t *rapid.T) {
	set := rapid.SampledFrom([]store.Set{store.Objects, store.History, store.Parts}).Draw(t, "set")
	opts := store.PageOptions{Delimiter: delimiters.Draw(t, "delimiter"), Limit: rapid.IntRange(1, 5).Draw(t, "limit"), Bodies: rapid.Bool().Draw(t, "bodies")}
	if rapid.Bool().Draw(t, "prefix") {
		opts.Prefix = keys.Draw(t, "prefix")
	}
	if rapid.Bool().Draw(t, "from") {
		opts.From = store.Name{Key: keys.Draw(t, "from"), ID: ids.Draw(t, "from")}
	}
	for more := true; more; {
		both(t, x, fmt.Sprintf("list %+v", opts), func(b store.Buckets) (store.Page, error) {
			page, err := b.Rows(background, x.bucket, set, opts)
			for i := range page.Rows {
				page.Rows[i].Version = 0
			}
			if b == x.memory {
				opts.From, more = page.Next, page.More
			}
			return page, err
		})
	}
}

// row reads one row.
func (x *twins) row(t *rapid.T) {
	name := store.Name{Key: keys.Draw(t, "key"), ID: ids.Draw(t, "id")}
	both(t, x, "row", func(b store.Buckets) (store.Row, error) {
		row, err := b.Row(background, x.bucket, store.Objects, name)
		row.Version = 0
		return row, err
	})
}

// bucketOps makes, changes, lists and removes the bucket.
func (x *twins) bucketOps(t *rapid.T) {
	value := keys.Draw(t, "value")
	stale := rapid.IntRange(0, 5).Draw(t, "stale") == 0
	remove := rapid.Bool().Draw(t, "remove")
	both(t, x, "bucket", func(b store.Buckets) (names []string, err error) {
		rec, err := b.Bucket(background, x.bucket)
		if err != nil && !errors.Is(err, store.ErrNoBucket) {
			return nil, err
		}
		was := rec.Version
		if stale {
			was++
		}
		if remove {
			err = b.RemoveBucket(background, x.bucket, was)
		} else {
			_, err = b.PutBucket(background, x.bucket, was, []byte(value))
		}
		list, bad := b.Buckets(background, store.ListOptions{Prefix: x.bucket, Limit: 3})
		for _, r := range list {
			names = append(names, r.Name+string(r.Value))
		}
		return names, errors.Join(err, bad)
	})
	x.sweep(t)
}

// buckets does the same at random with a store's buckets and with those in memory: both answer the same, and let go of the
// same chunks.
func buckets(t *testing.T, s store.Store) {
	tested, err := s.Buckets()
	if err != nil {
		t.Fatal(err)
	}
	m := memory.New(Options())
	twin, _ := m.Buckets()
	round := 0
	seeded.Check(t, func(t *rapid.T) {
		round++
		x := &twins{tested: tested, memory: twin, stores: [2]store.Store{s, m}, bucket: fmt.Sprintf("b%d", round)}
		for _, b := range []store.Buckets{tested, twin} {
			if _, err := b.PutBucket(background, x.bucket, 0, nil); err != nil {
				t.Fatal(err)
			}
		}
		for _, s := range x.stores {
			_, err := takeDrops(s) // of a round that has failed
			if err = errors.Join(err, s.AddClaim(background, store.Claim{ID: x.bucket, FID: "1,01", Count: 50})); err != nil {
				t.Fatal(err)
			}
		}
		t.Repeat(map[string]func(*rapid.T){"change": x.change, "change again": x.change, "detach": x.detach, "list": x.list, "list again": x.list,
			"row": x.row, "bucket": x.bucketOps})
		x.end(t)
	})
}

// end removes all that is left, and compares what was let go of.
func (x *twins) end(t *rapid.T) {
	x.sweep(t)
	var drops [2]map[string]int
	for _, s := range x.stores {
		b, _ := s.Buckets()
		err := emptyBucket(b, x.bucket)
		if err == nil {
			err = s.ReleaseClaim(background, x.bucket, 50)
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	x.sweep(t)
	for i, s := range x.stores {
		var err error
		if drops[i], err = takeDrops(s); err != nil {
			t.Fatal(err)
		}
	}
	if !reflect.DeepEqual(drops[0], drops[1]) {
		t.Fatalf("drops %v, want %v", drops[0], drops[1])
	}
}

// emptyBucket removes a bucket with all that is in it. The chunks of its rows become drops.
func emptyBucket(b store.Buckets, name string) error {
	rec, err := b.Bucket(background, name)
	if errors.Is(err, store.ErrNoBucket) {
		return nil
	}
	for _, set := range []store.Set{store.Objects, store.History} {
		for more := true; more && err == nil; {
			var page store.Page
			if page, err = b.Rows(background, name, set, store.PageOptions{Limit: 100, Bodies: true}); err != nil {
				break
			}
			var c store.Change
			for _, row := range page.Rows {
				c.Edits = append(c.Edits, store.Edit{Set: set, Name: row.Name, Was: row.Version, Do: store.Remove})
				c.Drops = append(c.Drops, strings.Fields(string(row.Head)+" "+string(row.Body))...)
			}
			_, err = b.Change(background, name, c)
			more = page.More
		}
	}
	if err != nil {
		return err
	}
	return b.RemoveBucket(background, name, rec.Version)
}

// RunBuckets tests the S3 buckets of stores, as Run tests their trees.
func RunBuckets(t *testing.T, open func(t *testing.T) store.Store) {
	t.Run("listings", func(t *testing.T) { listings(t, open(t)) })
	t.Run("many", func(t *testing.T) { many(t, open(t)) })
	t.Run("parts", func(t *testing.T) { parts(t, open(t)) })
	t.Run("places", func(t *testing.T) { places(t, open(t)) })
	t.Run("queues", func(t *testing.T) { queues(t, open(t)) })
	t.Run("model", func(t *testing.T) { buckets(t, open(t)) })
}

// listings reads objects whose keys no directories could hold, with answers that are known.
func listings(t *testing.T, s store.Store) {
	b, err := s.Buckets()
	if err != nil {
		t.Fatal(err)
	}
	if _, err := b.PutBucket(background, "b", 0, nil); err != nil {
		t.Fatal(err)
	}
	var c store.Change
	for _, key := range []string{"a", "a/", "a/b", "a//b", "/a", "./a", "a/../b", "foo+1/x", "foo/x", "foo/y", "foo"} {
		c.Edits = append(c.Edits, store.Edit{Set: store.Objects, Name: store.Name{Key: key}, Head: []byte(key), Body: []byte("body")})
	}
	if _, err := b.Change(background, "b", c); err != nil {
		t.Fatal(err)
	}
	all := "./a /a a a/ a/../b a//b a/b foo foo+1/x foo/x foo/y"
	for _, test := range []struct {
		prefix, delimiter, from string
		rows, prefixes          string
	}{
		{"", "", "", all, ""},
		{"", "/", "", "a foo", "./ / a/ foo+1/ foo/"},
		{"a/", "/", "", "a/ a/b", "a/../ a//"},
		{"", "", "a//", "a//b a/b foo foo+1/x foo/x foo/y", ""},
		{"", "/", "foo/xx", "", "foo/"},
		{"foo", "o", "", "foo foo+1/x foo/x foo/y", ""},
		{"f", "o", "", "", "fo"},
		{"x", "/", "", "", ""},
	} {
		for limit := 1; limit < 13; limit++ {
			var rows, prefixes []string
			opts := store.PageOptions{Prefix: test.prefix, Delimiter: test.delimiter, From: store.Name{Key: test.from}, Limit: limit}
			for more := true; more; {
				page, err := b.Rows(background, "b", store.Objects, opts)
				if err != nil {
					t.Fatal(err)
				}
				for _, row := range page.Rows {
					if rows = append(rows, row.Key); string(row.Head) != row.Key || row.Body != nil {
						t.Errorf("row %+v", row)
					}
				}
				prefixes = append(prefixes, page.Prefixes...)
				if n := len(page.Rows) + len(page.Prefixes); n > limit || page.More && n < limit {
					t.Errorf("%+v: a page of %d", opts, n)
				}
				opts.From, more = page.Next, page.More
			}
			if got := strings.Join(rows, " "); got != test.rows {
				t.Errorf("%+v, pages of %d: rows %q", test, limit, got)
			}
			if got := strings.Join(prefixes, " "); got != test.prefixes {
				t.Errorf("%+v, pages of %d: common prefixes %q", test, limit, got)
			}
		}
	}
}

// many reads a bucket of 3,000 objects, of which every third is gone, in pages of many sizes.
func many(t *testing.T, s store.Store) {
	b, err := s.Buckets()
	if err != nil {
		t.Fatal(err)
	}
	if _, err := b.PutBucket(background, "b", 0, nil); err != nil {
		t.Fatal(err)
	}
	var want []string
	for from := 0; from < 3000; from += 100 {
		var made, gone store.Change
		for i := from; i < from+100; i++ {
			e := store.Edit{Set: store.Objects, Name: store.Name{Key: fmt.Sprintf("%02d/%04d", i/1000, i)}, Head: []byte("head")}
			if made.Edits = append(made.Edits, e); i%3 == 0 {
				e.Was, e.Do = store.Any, store.Remove
				gone.Edits = append(gone.Edits, e)
			} else {
				want = append(want, e.Name.Key)
			}
		}
		for _, c := range []store.Change{made, gone} {
			if _, err := b.Change(background, "b", c); err != nil {
				t.Fatal(err)
			}
		}
	}
	for _, limit := range []int{15, 16, 17, 700, 1000, store.MaxListLimit} {
		opts := store.PageOptions{Limit: limit}
		var got []string
		for more := true; more; {
			page, err := b.Rows(background, "b", store.Objects, opts)
			if err != nil {
				t.Fatal(err)
			}
			for _, row := range page.Rows {
				got = append(got, row.Key)
			}
			opts.From, more = page.Next, page.More
		}
		if !slices.Equal(got, want) {
			t.Errorf("pages of %d: %d keys, want %d", limit, len(got), len(want))
		}
	}
}

// parts makes an object of an upload as the filer does it: parts touch their upload, what is not used of them is detached
// with the change that closes it, and the rest when the object goes.
func parts(t *testing.T, s store.Store) {
	b, err := s.Buckets()
	if err != nil {
		t.Fatal(err)
	}
	change := func(c store.Change) (store.Version, error) { return b.Change(background, "b", c) }
	upload, object := store.Name{Key: "film", ID: "u"}, store.Name{Key: "film"}
	part := func(number int) error {
		_, err := change(store.Change{Edits: []store.Edit{
			{Set: store.Uploads, Name: upload, Was: store.Any, Do: store.Touch},
			{Set: store.Parts, Name: store.Name{Key: "u", ID: fmt.Sprint(number)}, Body: fmt.Appendf(nil, "p%d", number)}}})
		return err
	}
	_, err = b.PutBucket(background, "b", 0, nil)
	begun, err2 := change(store.Change{Edits: []store.Edit{{Set: store.Uploads, Name: upload, Head: []byte("")}}})
	if err := errors.Join(err, err2, part(1), part(2), part(3), part(4)); err != nil {
		t.Fatal(err)
	}
	complete := func(was store.Version) (store.Version, error) {
		return change(store.Change{Edits: []store.Edit{{Set: store.Objects, Name: object}, {Set: store.Uploads, Name: upload, Was: was, Do: store.Remove}},
			Detach: []store.Run{{Upload: "u", From: "1", To: "2"}, {Upload: "u", From: "4"}}})
	}
	if _, err := complete(begun); !errors.Is(err, store.ErrConflict) {
		t.Errorf("parts came after the upload was read: %v", err)
	}
	now, err := b.Row(background, "b", store.Uploads, upload)
	if err != nil {
		t.Fatal(err)
	}
	version, err := complete(now.Version)
	if err != nil {
		t.Fatal(err)
	}
	if err := part(5); !errors.Is(err, store.ErrNotFound) {
		t.Errorf("a part after the upload was closed: %v", err)
	}
	sweep(t, s)
	if got := Dropped(t, s); !reflect.DeepEqual(got, map[string]int{"p1": 1, "p4": 1}) {
		t.Errorf("drops %v", got)
	}
	page, err := b.Rows(background, "b", store.Parts, store.PageOptions{Prefix: "u", Limit: 10, Bodies: true})
	if err != nil || len(page.Rows) != 2 || string(page.Rows[0].Body) != "p2" || string(page.Rows[1].Body) != "p3" {
		t.Errorf("parts %+v, %v", page, err)
	}
	if _, err := change(store.Change{Edits: []store.Edit{{Set: store.Objects, Name: object, Was: version, Do: store.Remove}},
		Detach: []store.Run{{Upload: "u"}}}); err != nil {
		t.Error(err)
	}
	sweep(t, s)
	if got := Dropped(t, s); !reflect.DeepEqual(got, map[string]int{"p2": 1, "p3": 1}) {
		t.Errorf("drops %v", got)
	}
}
