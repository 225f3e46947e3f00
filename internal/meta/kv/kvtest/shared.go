package kvtest

import (
	"errors"
	"fmt"
	"maps"
	"sync"
	"sync/atomic"
	"testing"

	"weed/filer/store"
	"weed/internal/meta/kv"
)

// RunShared tests a shared engine. open returns two engines on the same empty tables each time.
func RunShared(t *testing.T, open func(*testing.T) (a, b kv.Shared)) {
	runCommon(t, func(t *testing.T) kv.Engine {
		a, _ := open(t)
		return a
	})
	for name, test := range map[string]func(t *testing.T, a, b kv.Shared){
		"write skew": writeSkew, "counters": counters, "barrier": barrier, "skipped ids": skippedIDs, "feed": sharedFeed, "close": sharedClosed,
	} {
		t.Run(name, func(t *testing.T) {
			a, b := open(t)
			test(t, a, b)
		})
	}
}

// together runs a function in four goroutines, two for each engine.
func together(a, b kv.Shared, work func(e kv.Shared, worker int)) {
	var group sync.WaitGroup
	for worker, e := range []kv.Shared{a, b, a, b} {
		group.Go(func() { work(e, worker) })
	}
	group.Wait()
}

// writeSkew lets each worker take a seat of its own if it finds all seats free. It looks by key, by a scan of one directory, or by a
// scan of the table.
func writeSkew(t *testing.T, a, b kv.Shared) {
	for round := range 60 {
		room := fmt.Sprintf("%08d", round)
		var seated atomic.Int32
		together(a, b, func(e kv.Shared, worker int) {
			err := e.Update(t.Context(), kv.Cost{}, func(txn kv.Txn) error {
				for seat := 0; round%3 == 0 && seat < 4; seat++ {
					if txn.Get(kv.Tree, fmt.Sprint(room, seat)) != nil {
						return errAbort
					}
				}
				for range txn.Scan(kv.Tree, room, []string{room, store.Behind(room), ""}[round%3]) {
					return errAbort
				}
				txn.Put(kv.Tree, fmt.Sprint(room, worker), nil)
				return nil
			})
			if err == nil {
				seated.Add(1)
			} else if !errors.Is(err, errAbort) {
				t.Error(err)
			}
		})
		if seated.Load() != 1 {
			t.Fatalf("round %d has %d winners", round, seated.Load())
		}
	}
}

// counters adds to one row blindly, and to another row up to a limit.
func counters(t *testing.T, a, b kv.Shared) {
	const steps, limit = 30, 70
	together(a, b, func(e kv.Shared, _ int) {
		for range steps {
			err := e.Update(t.Context(), kv.Cost{Plan: func(kv.Reader) {}}, func(txn kv.Txn) error {
				if txn.Add(kv.Settings, "blind", 1, -1); kv.Counter(txn.Get(kv.Settings, "limited"), 0) < limit {
					txn.Add(kv.Settings, "limited", 1)
				}
				return nil
			})
			if err != nil {
				t.Error(err)
			}
		}
	})
	expect := func(want replica) {
		t.Helper()
		if got := rowsOf(t, b); !maps.Equal(got, want) {
			t.Errorf("rows %q, want %q", got, want)
		}
	}
	row := func(counters ...int64) string { return string(kv.Sum(nil, counters)) }
	expect(replica{"settings/blind": row(4*steps, -4*steps), "settings/limited": row(limit)})
	must(t, a.Update(t.Context(), kv.Cost{}, func(txn kv.Txn) error {
		txn.Put(kv.Settings, "blind", []byte(row(5)))
		txn.Delete(kv.Settings, "limited")
		txn.Add(kv.Settings, "limited", 2)
		return nil
	}))
	expect(replica{"settings/blind": row(5), "settings/limited": row(2)})
}

func rowsOf(t *testing.T, e kv.Engine) replica {
	rows := replica{}
	must(t, e.View(t.Context(), func(r kv.Reader) error { return kv.Visit(t.Context(), r, rows.apply) }))
	return rows
}

// overtaken returns the id that a transaction commits with, after another transaction has committed in the middle of its first run.
func overtaken(t *testing.T, a, b kv.Shared, cost kv.Cost, other func(kv.Txn)) (id uint64) {
	var once sync.Once
	must(t, a.Update(t.Context(), kv.Cost{}, func(txn kv.Txn) error {
		id = txn.NextID()
		once.Do(func() {
			must(t, b.Update(t.Context(), cost, func(txn kv.Txn) error {
				other(txn)
				txn.Put(kv.Claims, "other", nil)
				return nil
			}))
		})
		txn.Put(kv.Drops, "slow", nil)
		return nil
	}))
	return id
}

func barrier(t *testing.T, a, b kv.Shared) {
	var first uint64
	if id := overtaken(t, a, b, kv.Cost{Barrier: true}, func(txn kv.Txn) { first = txn.NextID() }); id <= first {
		t.Errorf("id %d was committed after a barrier with id %d", id, first)
	}
}

func skippedIDs(t *testing.T, a, b kv.Shared) {
	const last = 1 << 40
	var own uint64
	if id := overtaken(t, a, b, kv.Cost{}, func(txn kv.Txn) { txn.SkipIDs(last); own = txn.NextID() }); own <= last || id <= own {
		t.Errorf("ids %d and %d follow %d", own, id, last)
	}
}

// sharedFeed follows the commits through both engines in turn, while updates go on. Every position is a state that the store had.
func sharedFeed(t *testing.T, a, b kv.Shared) {
	at, err := a.Locate(t.Context())
	must(t, err)
	start, copied, wait := at, replica{}, move(t, a)
	defer wait()
	for n := int64(0); n < movers*moves; a, b = b, a {
		c, err := b.Next(t.Context(), at.Position)
		must(t, err)
		for _, w := range c.Writes {
			must(t, copied.apply(w))
		}
		n, at = kv.Counter([]byte(copied["settings/moves"]), 0), c.Point
		if _, ok := copied[fmt.Sprint("tree/token ", n)]; n > 0 && (!ok || len(copied) != 2) {
			t.Fatalf("position %d has the rows %q", at.Position, copied)
		}
	}
	if want := rowsOf(t, a); !maps.Equal(copied, want) || at.LastID <= start.LastID {
		t.Errorf("the replica is %q at %v, want %q", copied, at, want)
	}
	for _, after := range []uint64{start.Position - 1, at.Position + 1} {
		if _, err := a.Next(t.Context(), after); !errors.Is(err, kv.ErrPosition) {
			t.Errorf("after position %d: %v", after, err)
		}
	}
}

func sharedClosed(t *testing.T, a, _ kv.Shared) {
	must(t, errors.Join(a.Close(), a.Close()))
	nothing := func(kv.Txn) error { return nil }
	_, locate := a.Locate(t.Context())
	for i, err := range []error{locate, a.View(t.Context(), func(kv.Reader) error { return nil }), a.Update(t.Context(), kv.Cost{}, nothing),
		a.Update(t.Context(), kv.Cost{Plan: func(kv.Reader) {}}, nothing)} {
		if !errors.Is(err, store.ErrClosed) {
			t.Errorf("call %d after Close: %v", i, err)
		}
	}
}
