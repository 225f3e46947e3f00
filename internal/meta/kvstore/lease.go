package kvstore

import (
	"context"
	"fmt"
	"time"

	"weed/filer/store"
	"weed/internal/meta/fence"
	"weed/internal/meta/kv"
	"weed/internal/meta/kv/raw"
)

// A lease is a setting with two counters: the first pending deletion that it holds back, and its end in Unix nanoseconds.
//
// A lease lapses by the deletion of its row, not by a clock. So a wrong clock can make a backup fail, but can't make it incomplete.
const holdPrefix = "\x00backup"

// longestLease is far more than a backup asks for. A later end comes from a clock that was ahead, and would hold all deletions back for years.
const longestLease = 24 * time.Hour

func (s *Store) changeLease(ctx context.Context, r raw.Request) error {
	if err := checkKey("lease", r.Name); err != nil {
		return err
	}
	// A new lease is a barrier, because it holds a pending deletion by its id. A change that commits later must not have a lower one.
	return change(ctx, s.engine, kv.Cost{Bytes: rowBytes, Barrier: r.Op == raw.TakeLease}, func(t txn) error {
		if r.Op == raw.TakeLease && t.isLoading() { // a point of half a store would pass for complete
			return fmt.Errorf("%w: %w", store.ErrConflict, fence.ErrRestoring)
		}
		key := holdPrefix + r.Name
		first := kv.Counter(t.Get(kv.Settings, key), 0)
		switch {
		case r.Op == raw.EndLease:
			t.Delete(kv.Settings, key)
			return nil
		case first == 0 && r.Op == raw.RenewLease:
			return fmt.Errorf("%w: the lease of the backup has lapsed", store.ErrConflict)
		case first == 0:
			first = int64(t.NextID())
		}
		t.Put(kv.Settings, key, kv.Sum(nil, []int64{first, time.Now().Add(r.For).UnixNano()}))
		return nil
	})
}

// leases returns the first pending deletion that a lease holds back, or 0, and the keys of the leases whose time is over.
func (r reader) leases() (first int64, over []string) {
	for key, value := range r.within(kv.Settings, holdPrefix, "") {
		if left := time.Until(time.Unix(0, kv.Counter(value, 1))); left < 0 || left > longestLease {
			over = append(over, key)
		} else if own := kv.Counter(value, 0); first == 0 || own < first {
			first = own
		}
	}
	return first, over
}

func (s *Store) held(ctx context.Context) (r raw.Response, err error) {
	var over []string
	first, err := view(ctx, s.engine, func(r reader) (first int64, _ error) {
		first, over = r.leases()
		return first, nil
	})
	if err == nil && len(over) > 0 {
		first, err = update(ctx, s.engine, kv.Cost{Bytes: rowBytes}, func(t txn) (int64, error) {
			first, over := t.leases()
			for _, key := range over {
				t.Delete(kv.Settings, key)
			}
			return first, nil
		})
	}
	if first != 0 {
		r.Held = dropID(uint64(first))
	}
	return r, err
}
