package storetest

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"testing"

	"weed/filer/store"
	"weed/internal/test/seeded"
)

// RunSharedBuckets tests what the S3 buckets of a store promise to several filers, as RunShared does for its tree.
func RunSharedBuckets(t *testing.T, steps int, open func(t *testing.T) (a, b store.Store)) {
	a, b := open(t)
	seed := seeded.Seed()
	racers := make([]bucketRacer, 4)
	var group sync.WaitGroup
	for i := range racers {
		c := &racers[i]
		*c = bucketRacer{racer: racer{s: []store.Store{a, b}[i%2], r: rand.New(rand.NewPCG(seed, uint64(i))),
			claim: store.Claim{ID: fmt.Sprintf("claim%d", i), Owner: "o", FID: fmt.Sprintf("%d,01", i+1), Count: min(steps, store.MaxClaimFIDs)}}}
		c.buckets, _ = c.s.Buckets()
		if err := c.s.AddClaim(background, c.claim); err != nil {
			t.Fatal(err)
		}
		group.Go(func() {
			for range c.claim.Count {
				if err := c.once(); err != nil && !slices.Contains(bucketKinds, bucketKind(err)) {
					t.Errorf("seed %d: %v", seed, err)
				}
			}
		})
	}
	group.Wait()
	refs := map[string]int{}
	for _, c := range racers {
		if err := b.ReleaseClaim(background, c.claim.ID, c.claim.Count); err != nil {
			t.Error(err)
		}
	}
	sweep(t, a)
	for _, name := range []string{"b0", "b1"} {
		countRows(t, racers[0].buckets, name, refs)
	}
	drops := Dropped(t, b)
	for _, c := range racers {
		for i := range c.claim.Count {
			if fid := c.fid(i); refs[fid]+drops[fid] != 1 {
				t.Errorf("seed %d: %d rows refer to %s, and it was dropped %d times", seed, refs[fid], fid, drops[fid])
			}
		}
	}
	for _, name := range []string{"b0", "b1"} {
		if err := emptyBucket(racers[1].buckets, name); err != nil {
			t.Error(err)
		}
	}
	sweep(t, b)
	Dropped(t, b)
}

// countRows counts the rows of a bucket that refer to a chunk.
func countRows(t *testing.T, b store.Buckets, bucket string, refs map[string]int) {
	t.Helper()
	for set := store.Objects; set <= store.Parts; set++ {
		opts := store.PageOptions{Limit: 3, Bodies: true}
		for more := true; more; {
			page, err := b.Rows(background, bucket, set, opts)
			if errors.Is(err, store.ErrNoBucket) {
				return
			}
			if err != nil {
				t.Fatal(err)
			}
			for _, row := range page.Rows {
				for _, fid := range strings.Fields(string(row.Head) + " " + string(row.Body)) {
					refs[fid]++
				}
			}
			opts.From, more = page.Next, page.More
		}
	}
}

// bucketRacer is a client that changes the same few objects and uploads as others.
type bucketRacer struct {
	racer
	buckets store.Buckets
	uploads int
}

// once does something at random in one of two buckets.
func (c *bucketRacer) once() error {
	bucket := fmt.Sprintf("b%d", c.r.IntN(2))
	object := store.Name{Key: fmt.Sprint("k", c.r.IntN(3))}
	row, err := c.buckets.Row(background, bucket, store.Objects, object)
	if err != nil && !errors.Is(err, store.ErrNotFound) && !errors.Is(err, store.ErrNoBucket) {
		return err
	}
	edit := store.Edit{Set: store.Objects, Name: object, Was: row.Version}
	var change store.Change
	change.Drops = strings.Fields(string(row.Head))
	if len(row.Body) > 0 { // it is made of an upload
		change.Detach = []store.Run{{Upload: string(row.Body[1:])}}
	}
	switch n := c.r.IntN(12); {
	case n < 4:
		use := c.next
		c.next++
		edit.Head, change.Uses = []byte(c.fid(use)), []store.Use{{Claim: c.claim.ID, Index: use}}
	case n < 6 && row.Version != 0:
		edit.Do = store.Remove
	case n < 8:
		return c.multipart(bucket, edit, change)
	case n == 8:
		rec, err := c.buckets.Bucket(background, bucket)
		if err != nil && !errors.Is(err, store.ErrNoBucket) {
			return err
		}
		_, err = c.buckets.PutBucket(background, bucket, rec.Version, nil)
		return err
	case n == 9:
		rec, err := c.buckets.Bucket(background, bucket)
		if err != nil {
			return err
		}
		return c.buckets.RemoveBucket(background, bucket, rec.Version)
	case n == 10:
		_, err := c.s.Sweep(background, 3)
		return err
	default:
		_, err := c.buckets.Rows(background, bucket, store.Objects, store.PageOptions{Limit: 2, Delimiter: "k"})
		return err
	}
	change.Edits = []store.Edit{edit}
	_, err = c.buckets.Change(background, bucket, change)
	return err
}

// multipart begins an upload, puts two parts, and makes an object of it, or gives it up, or leaves it open.
func (c *bucketRacer) multipart(bucket string, edit store.Edit, change store.Change) error {
	c.uploads++
	id := fmt.Sprintf("%s.%d", c.claim.ID, c.uploads)
	open := store.Edit{Set: store.Uploads, Name: store.Name{Key: edit.Name.Key, ID: id}}
	version, err := c.buckets.Change(background, bucket, store.Change{Edits: []store.Edit{open}})
	for part := 0; part < 2 && err == nil; part++ {
		use := c.next
		c.next++
		touch := open
		touch.Was, touch.Do = store.Any, store.Touch
		version, err = c.buckets.Change(background, bucket, store.Change{Effects: store.Effects{Uses: []store.Use{{Claim: c.claim.ID, Index: use}}},
			Edits: []store.Edit{touch, {Set: store.Parts, Name: store.Name{Key: id, ID: fmt.Sprint(part)}, Head: []byte(c.fid(use))}}})
	}
	if err != nil {
		return err
	}
	open.Was, open.Do = version, store.Remove
	switch c.r.IntN(3) {
	case 0:
		edit.Body = []byte("=" + id)
		change.Edits = []store.Edit{edit, open}
	case 1:
		change = store.Change{Edits: []store.Edit{open}, Detach: []store.Run{{Upload: id}}}
	default:
		return nil
	}
	_, err = c.buckets.Change(background, bucket, change)
	return err
}

// BenchmarkRows reads a page of 1,000 rows from an empty store's bucket of 1,000,000, and one of the 100 common prefixes of
// 10,000 keys each.
func BenchmarkRows(b *testing.B, s store.Store) {
	at, err := s.Buckets()
	if err != nil {
		b.Fatal(err)
	}
	if _, err := at.PutBucket(background, "b", 0, nil); err != nil {
		b.Fatal(err)
	}
	head := make([]byte, 150)
	for p := range 100 {
		for from := 0; from < 10_000; from += 1000 {
			var c store.Change
			for i := range 1000 {
				c.Edits = append(c.Edits, store.Edit{Set: store.Objects, Name: store.Name{Key: fmt.Sprintf("p%02d/%06d", p, from+i)}, Head: head})
			}
			if _, err := at.Change(background, "b", c); err != nil {
				b.Fatal(err)
			}
		}
	}
	for name, opts := range map[string]store.PageOptions{
		"keys":     {Limit: 1000, From: store.Name{Key: "p50/"}},
		"prefixes": {Limit: 1000, Delimiter: "/"},
	} {
		b.Run(name, func(b *testing.B) {
			for b.Loop() {
				page, err := at.Rows(background, "b", store.Objects, opts)
				if err != nil || len(page.Rows)+len(page.Prefixes) < 100 {
					b.Fatal(len(page.Rows), len(page.Prefixes), err)
				}
			}
		})
	}
}
