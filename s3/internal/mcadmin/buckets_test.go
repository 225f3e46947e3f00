package mcadmin

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	"weed/filer/objects"
	"weed/filer/store"
	"weed/filer/store/storetest/memory"
)

// uncounted is a store that keeps no counts, like Redis. Each bucket has the same number of objects.
type uncounted struct {
	storeOfBuckets
	objects int
	page    []store.Row
}

type storeOfBuckets = store.Buckets

func (s uncounted) Rows(_ context.Context, _ string, _ store.Set, opts store.PageOptions) (store.Page, error) {
	var from int
	fmt.Sscan(opts.From.Key, &from)
	to := min(from+len(s.page), s.objects)
	return store.Page{Rows: s.page[:to-from], More: to < s.objects, Next: store.Name{Key: fmt.Sprint(to)}}, nil
}

func TestInfoCountsAllObjectsOrNamesItsLimit(t *testing.T) {
	rows, _ := memory.New(store.Options{}).Buckets()
	for _, name := range []string{"one", "two"} {
		if _, err := rows.PutBucket(t.Context(), name, 0, objects.PlainBucket("me", time.Now())); err != nil {
			t.Fatal(err)
		}
	}
	for each, want := range map[int]string{1001: `"objects":{"count":2002}`, 500_001: "more than 1000000"} {
		buckets := objects.New(uncounted{rows, each, make([]store.Row, 1000)}, nil, time.Now)
		response, err := showServer(&request{Call: &Call{}, Service: &Service{buckets: buckets}, ctx: t.Context()})
		if got := fmt.Sprint(string(response.Body), err); !strings.Contains(got, want) {
			t.Errorf("%d objects in each bucket: %s, want %s", each, got, want)
		}
	}
}
