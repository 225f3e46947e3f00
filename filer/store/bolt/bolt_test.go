package bolt

import (
	"errors"
	"strings"
	"testing"

	"weed/filer/store"
	"weed/filer/store/storetest"
	"weed/internal/meta/kv/boltkv"
	"weed/internal/meta/kvstore"
)

// A store that an older release has used has no counts. It gets them when it is opened.
func TestBucketsAreCountedAfterAMigration(t *testing.T) {
	ctx, dir, opts := t.Context(), t.TempDir(), storetest.Options()
	opts.Size = func(head []byte) int64 { return int64(len(head)) }
	for objects, key := range []string{"a", "b"} {
		s, err := Open(dir, opts)
		if err != nil {
			t.Fatal(err)
		}
		b, _ := s.Buckets()
		_, _ = b.PutBucket(ctx, "bucket", 0, nil) // the second time it exists
		_, err = b.Change(ctx, "bucket", store.Change{Edits: []store.Edit{{Set: store.Objects, Name: store.Name{Key: key}, Head: []byte("123")}}})
		got, usageErr := b.(store.Counter).Usage(ctx, "bucket")
		if err := errors.Join(err, usageErr, s.Close(), boltkv.Downgrade(ctx, dir, kvstore.ForOlderReleases(store.Options{}))); err != nil {
			t.Fatal(err)
		}
		if n := int64(objects + 1); got != (store.Usage{Objects: n, Bytes: 3 * n}) {
			t.Errorf("with %d objects: %+v", n, got)
		}
	}
}

func TestNoDowngradeWithAnExtendedBucket(t *testing.T) {
	opts, dir := storetest.Options(), t.TempDir()
	opts.Size, opts.IsExtended = func([]byte) int64 { return 0 }, func([]byte) bool { return true }
	s, err := Open(dir, opts)
	if err != nil {
		t.Fatal(err)
	}
	rows, _ := s.Buckets()
	_, err = rows.PutBucket(t.Context(), "b", 0, []byte("versioned"))
	if err := errors.Join(err, s.Close()); err != nil {
		t.Fatal(err)
	}
	if err := boltkv.Downgrade(t.Context(), dir, kvstore.ForOlderReleases(opts)); err == nil || !strings.Contains(err.Error(), "can't open the bucket b") {
		t.Errorf("downgrade: %v", err)
	}
}
