package objects_test

import (
	"context"
	"errors"
	"math"
	"testing"
	"time"

	"weed/filer/objects"
	"weed/filer/store"
	"weed/filer/store/storetest/memory"
	"weed/internal/meta/format"
)

// mixedStore is used by servers of which the oldest knows only a certain number.
type mixedStore struct {
	*memory.Store
	oldest format.Number
}

func (s *mixedStore) Outdated(_ context.Context, to format.Number) ([]string, error) {
	if s.oldest < to {
		return []string{"a gateway runs an older release"}, nil
	}
	return nil, nil
}

func TestSlashSettingWaitsForAllServers(t *testing.T) {
	ctx, s := t.Context(), &mixedStore{memory.New(store.Options{}), format.Fields}
	if err := format.RaiseTo(ctx, s, s, format.Fields); err != nil {
		t.Fatal(err)
	}
	b, err := objects.Open(s, noBlobs{}, time.Now)
	if err != nil {
		t.Fatal(err)
	}
	call := objects.ImportCall{Op: objects.ImportConfigure, Source: "minio", Bucket: "imported", Settings: objects.Bucket{DropsSlash: true}}
	if r, err := call.Serve(ctx, b, nil); err != nil || r.DropsSlash {
		t.Errorf("an import beside an older server: %+v, %v", r, err)
	}
	if _, err := b.Create(ctx, "first", objects.Bucket{DropsSlash: true}); !errors.Is(err, format.ErrInUse) {
		t.Errorf("beside an older server: %v", err)
	}
	s.oldest, call.Settings.DropsSlash = format.Known, true
	if r, err := call.Serve(ctx, b, nil); err != nil || !r.DropsSlash {
		t.Errorf("an import after the upgrade: %+v, %v", r, err)
	}
	s.oldest = format.Fields // a member that is down counts as an older one
	if _, err := b.Create(ctx, "second", objects.Bucket{DropsSlash: true}); err != nil {
		t.Errorf("after the first bucket with the setting: %v", err)
	}
}

// tiringRows fail once they have listed a number of pages.
type tiringRows struct {
	plainRows
	store.Extended
	pages int
}

// plainRows lets a struct embed store.Buckets, which has a method of its own name.
type plainRows = store.Buckets

var errTired = errors.New("the store does not respond")

func (r *tiringRows) Rows(ctx context.Context, bucket string, set store.Set, o store.PageOptions) (store.Page, error) {
	if r.pages--; r.pages < 0 {
		return store.Page{}, errTired
	}
	return r.plainRows.Rows(ctx, bucket, set, o)
}

type tiringStore struct {
	*memory.Store
	rows tiringRows
}

func (s *tiringStore) Buckets() (_ store.Buckets, err error) {
	s.rows.plainRows, err = s.Store.Buckets()
	s.rows.Extended, _ = s.rows.plainRows.(store.Extended)
	return &s.rows, err
}

func TestFailedSlashSettingChangesNothing(t *testing.T) {
	const pagesOfOneCheck = 3
	for _, before := range []bool{false, true} {
		ctx, s := t.Context(), &tiringStore{memory.New(store.Options{}), tiringRows{pages: math.MaxInt}}
		if err := format.Raise(ctx, s, s); err != nil {
			t.Fatal(err)
		}
		b, err := objects.Open(s, noBlobs{}, time.Now)
		if err != nil {
			t.Fatal(err)
		}
		if _, err := b.Create(ctx, "bucket", objects.Bucket{DropsSlash: before}); err != nil {
			t.Fatal(err)
		}
		s.rows.pages = pagesOfOneCheck
		if err := objects.SetDropsSlash(ctx, b, "bucket", true); !errors.Is(err, errTired) {
			t.Fatalf("the second check gives %v", err)
		}
		if in, err := b.Bucket(ctx, "bucket"); err != nil || in.DropsSlash != before {
			t.Errorf("the setting was %t, and is now %t: %v", before, in.DropsSlash, err)
		}
	}
}
