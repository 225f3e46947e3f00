//go:build integration

package redis

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"weed/filer/store"
	"weed/filer/store/storetest"
	"weed/internal/test/redistest"
)

// TestFull: at maxmemory changes that need room fail as a whole, and removals work and make room.
func TestFull(t *testing.T) {
	ctx := t.Context()
	st := open(t, redistest.Start(t, "--maxmemory", "8mb"), "")
	dir, err := st.Put(ctx, "/d", 0, store.Record{Dir: true}, store.Effects{})
	if err != nil {
		t.Fatal(err)
	}
	rows, err := st.Buckets()
	if err != nil {
		t.Fatal(err)
	}
	bucket, err := rows.PutBucket(ctx, "b", 0, []byte("bucket"))
	if err != nil {
		t.Fatal(err)
	}
	value := []byte(strings.Repeat("x", 100<<10))
	var versions []store.Version
	for len(versions) < 200 {
		v, err := st.Put(ctx, store.Path(fmt.Sprintf("/d/%d", len(versions))), 0, store.Record{Value: value}, store.Effects{Drops: []string{"of a put"}})
		if errors.Is(err, store.ErrFull) {
			break
		}
		if err != nil {
			t.Fatal(err)
		}
		versions = append(versions, v)
	}
	if drops := storetest.Dropped(t, st); drops["of a put"] != len(versions) {
		t.Errorf("%d drops of %d puts", drops["of a put"], len(versions))
	}
	if err := st.Remove(ctx, "/d/0", versions[0], store.Effects{Drops: []string{"chunk"}}); err != nil {
		t.Fatalf("a removal at maxmemory: %v", err)
	}
	if err := st.RemoveTree(ctx, "/d", dir); err != nil {
		t.Fatalf("the removal of a directory at maxmemory: %v", err)
	}
	if err := rows.RemoveBucket(ctx, "b", bucket); err != nil {
		t.Errorf("the removal of a bucket at maxmemory: %v", err)
	}
	for more := true; more; {
		done, err := st.Sweep(ctx, 100)
		if err != nil {
			t.Fatal(err)
		}
		more = done.More
	}
	drops, err := st.Drops(ctx, "", 1000) // with the values for fids
	if err == nil {
		err = st.Dropped(ctx, drops)
	}
	if err != nil {
		t.Fatal(err)
	}
	if _, err := st.Put(ctx, "/after", 0, store.Record{Value: value}, store.Effects{}); err != nil {
		t.Errorf("there is room again: %v", err)
	}
}

// TestEvicted: records that Redis has thrown away are an error that says so.
func TestEvicted(t *testing.T) {
	ctx := t.Context()
	st := open(t, redistest.Start(t), "")
	dir, err := st.Put(ctx, "/d", 0, store.Record{Dir: true}, store.Effects{})
	if err == nil {
		_, err = st.Put(ctx, "/d/f", 0, store.Record{Value: []byte("x")}, store.Effects{})
	}
	if err == nil {
		_, err = st.do(ctx, "DEL", fmt.Sprintf("%sh:%d", st.prefix, dir))
	}
	if err != nil {
		t.Fatal(err)
	}
	if _, err := st.List(ctx, "/d", store.ListOptions{Limit: 10}); err == nil || !strings.Contains(err.Error(), "maxmemory-policy") {
		t.Errorf("a listing: %v", err)
	}
	if _, err := st.Find(ctx, "/d/f"); !errors.Is(err, store.ErrNotFound) {
		t.Errorf("a record: %v", err)
	}
	if err := st.RemoveTree(ctx, "/d", dir); err != nil {
		t.Fatal(err)
	}
	if _, err := st.Sweep(ctx, 10); err == nil || !strings.Contains(err.Error(), "damaged") {
		t.Errorf("a sweep: %v", err)
	}
}
