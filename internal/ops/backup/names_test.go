package backup

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"sync"
	"testing"
	"time"

	"weed/filer/store"
	"weed/internal/meta/kv"
	"weed/internal/meta/kv/memkv"
	"weed/internal/meta/kv/raw"
	"weed/internal/meta/kvstore"
	"weed/internal/ops/backup/repo"
	"weed/internal/ops/backup/target"
)

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// busyStore changes rows before and behind a scan, after each page.
type busyStore struct {
	*kvstore.Store
	engine *memkv.Engine
	random *rand.Rand
	mu     sync.Mutex
	rows   map[string]string
	busy   int // rows that change after a page
}

func (s *busyStore) Raw(ctx context.Context, r raw.Request) (raw.Response, error) {
	response, err := s.Store.Raw(ctx, r)
	if r.Op == raw.ReadRows && s.busy > 0 {
		err = errors.Join(err, s.change(ctx, s.busy))
	}
	return response, err
}

func (s *busyStore) change(ctx context.Context, n int) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.engine.Update(ctx, kv.Cost{}, func(t kv.Txn) error {
		for range n {
			key := fmt.Sprint(s.random.IntN(4000))
			if s.random.IntN(4) == 0 {
				t.Delete(kv.Bodies, key)
				delete(s.rows, key)
				continue
			}
			value := make([]byte, s.random.IntN(3)*1000)
			for i := range value {
				value[i] = byte(s.random.Uint32())
			}
			t.Put(kv.Bodies, key, value)
			s.rows[key] = string(value)
		}
		return nil
	})
}

func TestScanEndsWithOneState(t *testing.T) {
	ctx, r := t.Context(), &repo.Repo{Target: target.Dir(t.TempDir())}
	s := &busyStore{engine: memkv.New(), random: rand.New(rand.NewPCG(3, 4)), rows: map[string]string{}}
	s.Store = kvstore.New(s.engine, store.Options{})
	check(t, s.change(ctx, 8000))
	var names repo.Names
	for round := range 12 {
		if s.busy = 20; round == 11 {
			s.busy = 0
		} else {
			check(t, s.change(ctx, 20))
		}
		run, err := r.Begin(ctx, "000102030405060708090a0b0c0d0e0f", true)
		check(t, err)
		j := &job{Options: &Options{}, repo: r, run: run}
		check(t, errors.Join((&namesScan{job: j, store: s, names: &names, meter: j.Begin("", -1)}).run(ctx), run.Publish(ctx)))
		rows, err := r.ReadLayers(ctx, names.Layers)
		check(t, err)
		got := map[string]string{}
		for rows.NextLive() {
			got[rows.Row.Key] = string(rows.Row.Value)
		}
		if check(t, rows.Err); !maps.Equal(got, s.rows) {
			t.Fatalf("round %d: the layers have %d rows, the store %d, or other ones", round, len(got), len(s.rows))
		}
		if added := run.Draft.Added; round > 0 && added > 1<<20 || round == 0 && added < 2<<20 {
			t.Errorf("round %d has sent %d bytes", round, added)
		}
	}
}

// A lease holds the later deletions back. It lapses only when somebody acts on its end, and can't be renewed then.
func TestLease(t *testing.T) {
	ctx, s := t.Context(), kvstore.New(memkv.New(), store.Options{})
	do := func(op raw.Op, lasts time.Duration) (string, error) {
		r, err := s.Raw(ctx, raw.Request{Op: op, Name: "run", For: lasts})
		return r.Held, err
	}
	check(t, s.AddDrops(ctx, []string{"1,01aaaaaaaa"}))
	_, err := do(raw.TakeLease, -time.Hour)
	check(t, errors.Join(err, s.AddDrops(ctx, []string{"1,02aaaaaaaa"})))
	_, err = do(raw.RenewLease, time.Hour)
	check(t, err)
	drops, _ := s.Drops(ctx, "", 2)
	if held, err := do(raw.AskHeld, 0); held <= drops[0].ID || held > drops[1].ID {
		t.Errorf("held from %q, of %v: %v", held, drops, err)
	}
	_, err = do(raw.RenewLease, -time.Hour)
	if held, failure := do(raw.AskHeld, 0); held != "" || errors.Join(err, failure) != nil {
		t.Errorf("held from %q after the end: %v, %v", held, err, failure)
	}
	if _, err := do(raw.RenewLease, time.Hour); !errors.Is(err, store.ErrConflict) {
		t.Errorf("a lapsed lease is renewed: %v", err)
	}
	_, err = do(raw.TakeLease, 10*365*24*time.Hour)
	if held, failure := do(raw.AskHeld, 0); held != "" || errors.Join(err, failure) != nil {
		t.Errorf("held from %q by a clock that was ahead: %v, %v", held, err, failure)
	}
}
