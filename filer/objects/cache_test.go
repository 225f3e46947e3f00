package objects_test

import (
	"context"
	"errors"
	"testing"
	"time"

	"weed/filer/objects"
	"weed/filer/store"
	"weed/filer/store/storetest/memory"
)

type noBlobs struct{ objects.Blobs }

func (noBlobs) Show(context.Context) error { return nil }
func (noBlobs) Collect(bool)               {}

// owner stands for parsed settings.
type owner string

func (owner) Bytes() int64 { return 1 }

func TestParsedSettings(t *testing.T) {
	rows, err := memory.New(store.Options{FIDs: objects.FIDs}).Buckets()
	if err != nil {
		t.Fatal(err)
	}
	ctx, now, parses, whileParsing := t.Context(), time.Now(), 0, func() {}
	clock := func() time.Time { return now }
	here, elsewhere := objects.New(rows, noBlobs{}, clock), objects.New(rows, noBlobs{}, clock)
	parsed := objects.NewParsed(here, clock, func(b *objects.Bucket) (owner, error) {
		parses++
		whileParsing()
		return owner(b.Owner), nil
	})
	give := func(through *objects.Buckets, to string) {
		t.Helper()
		if _, err := through.ChangeBucket(ctx, "b", func(b *objects.Bucket) error { b.Owner = to; return nil }); err != nil {
			t.Fatal(err)
		}
	}
	read := func(want owner) {
		t.Helper()
		if got, err := parsed.Read(ctx, "b"); got != want || err != nil {
			t.Fatalf("read %q, %v, want %q", got, err, want)
		}
	}
	recent := func(when string, want owner) {
		t.Helper()
		if got, _ := parsed.Recent("b"); got != want {
			t.Errorf("%s: the recent settings are %q, want %q", when, got, want)
		}
	}
	if _, err := here.Create(ctx, "b", objects.Bucket{Owner: "al"}); err != nil {
		t.Fatal(err)
	}
	read("al")
	if read("al"); parses != 1 {
		t.Errorf("one record was parsed %d times", parses)
	}
	give(elsewhere, "bo")
	recent("just after a change elsewhere", "al")
	now = now.Add(time.Second)
	recent("a second later", "")

	whileParsing = func() { give(here, "cy") }
	read("bo")
	recent("after a change that has overtaken a read", "")
	whileParsing = func() {}
	read("cy")
	give(here, "di")
	recent("after a change here", "")

	read("di")
	if err := here.RemoveBucket(ctx, "b"); err != nil {
		t.Fatal(err)
	}
	recent("after the removal", "")
	if _, err := parsed.Read(ctx, "b"); !errors.Is(err, objects.ErrNoBucket) {
		t.Errorf("a removed bucket: %v", err)
	}
}
