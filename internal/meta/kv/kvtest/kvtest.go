// Package kvtest is the test suite that every kv.Engine has to pass.
package kvtest

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"sync"
	"testing"

	"weed/filer/store"
	"weed/internal/meta/kv"
)

// Run tests a local engine. open returns an empty one each time.
func Run(t *testing.T, open func(*testing.T) kv.Local) {
	runCommon(t, func(t *testing.T) kv.Engine { return open(t) })
	for name, test := range map[string]func(*testing.T, kv.Local){"snapshot and feed": snapshotAndFeed, "old position": oldPosition, "close": closed} {
		t.Run(name, func(t *testing.T) { test(t, open(t)) })
	}
}

func runCommon(t *testing.T, open func(*testing.T) kv.Engine) {
	t.Run("model", func(t *testing.T) { model(t, open(t)) })
	t.Run("transfers", func(t *testing.T) { transfers(t, open(t)) })
}

var errAbort = errors.New("abort")

// model compares random transactions with a map. One transaction in four fails after its writes.
func model(t *testing.T, e kv.Engine) {
	want, lastID := map[string]string{}, uint64(1)
	for step := range uint64(300) {
		var next map[string]string
		var id uint64
		err := e.Update(t.Context(), kv.Cost{}, func(txn kv.Txn) error {
			random := rand.New(rand.NewPCG(27, step))
			next, id = maps.Clone(want), txn.NextID()
			for range 6 {
				key, value := randomKey(random), "some value"[:random.IntN(4)]
				if delete(next, key); random.IntN(2) == 0 {
					txn.Delete(kv.Drops, key)
					continue
				}
				next[key] = value
				txn.Put(kv.Drops, key, []byte(value))
			}
			if compare(t, txn, next, random); random.IntN(4) == 0 {
				return errAbort
			}
			return nil
		})
		if err == nil && id > lastID {
			want, lastID = next, id
		} else if !errors.Is(err, errAbort) {
			t.Fatalf("step %d: id %d after %d: %v", step, id, lastID, err)
		}
		must(t, e.View(t.Context(), func(r kv.Reader) error {
			compare(t, r, want, rand.New(rand.NewPCG(28, step)))
			return nil
		}))
	}
}

func randomKey(random *rand.Rand) string { return fmt.Sprintf("%08d", random.IntN(40)) }

func compare(t *testing.T, r kv.Reader, want map[string]string, random *rand.Rand) {
	key := randomKey(random)
	value, exists := want[key]
	if got := r.Get(kv.Drops, key); string(got) != value || (got != nil) != exists || r.Get(kv.Tree, key) != nil {
		t.Errorf("key %s is %q, want %q (exists: %v), and nothing in other tables", key, got, value, exists)
	}
	for _, span := range [][2]string{{"", ""}, {key, ""}, {key, randomKey(random)}} {
		var got, rows []string
		for key, value := range r.Scan(kv.Drops, span[0], span[1]) {
			got = append(got, key+"="+string(value))
		}
		for _, key := range slices.Sorted(maps.Keys(want)) {
			if key >= span[0] && (span[1] == "" || key < span[1]) {
				rows = append(rows, key+"="+want[key])
			}
		}
		if !slices.Equal(got, rows) {
			t.Errorf("scan %q: %q, want %q", span, got, rows)
		}
	}
}

const movers, moves = 4, 100

// move lets goroutines move a token from key to key, and count the moves. It returns a function that waits for them.
func move(t *testing.T, e kv.Engine) (wait func()) {
	must(t, e.Update(t.Context(), kv.Cost{}, func(txn kv.Txn) error {
		txn.Put(kv.Tree, "token 0", nil)
		return nil
	}))
	var group sync.WaitGroup
	for range movers {
		group.Go(func() {
			for range moves {
				err := e.Update(t.Context(), kv.Cost{}, func(txn kv.Txn) error {
					n := kv.Counter(txn.Get(kv.Settings, "moves"), 0)
					txn.Delete(kv.Tree, fmt.Sprint("token ", n))
					txn.Put(kv.Tree, fmt.Sprint("token ", n+1), nil)
					txn.Add(kv.Settings, "moves", 1, -2)
					return nil
				})
				if err != nil {
					t.Error(err)
				}
			}
		})
	}
	return group.Wait
}

// transfers checks that updates are serializable, and that a view sees one moment in all tables.
func transfers(t *testing.T, e kv.Engine) {
	defer move(t, e)()
	for n := int64(0); n < movers*moves && !t.Failed(); {
		must(t, e.View(t.Context(), func(r kv.Reader) error {
			var tokens []string
			for key := range r.Scan(kv.Tree, "", "") {
				tokens = append(tokens, key)
			}
			counters := r.Get(kv.Settings, "moves")
			if n = kv.Counter(counters, 0); !slices.Equal(tokens, []string{fmt.Sprint("token ", n)}) || kv.Counter(counters, 1) != -2*n {
				t.Errorf("after %d moves: %q, counters %x", n, tokens, counters)
			}
			return nil
		}))
	}
}

// replica is a copy of an engine's rows.
type replica map[string]string

func (r replica) apply(w kv.Write) error {
	key := w.Table.String() + "/" + w.Key
	if delete(r, key); w.Value != nil {
		r[key] = string(w.Value)
	}
	return nil
}

// snapshotAndFeed takes a snapshot while updates go on. With the commits after it, the snapshot equals the engine.
func snapshotAndFeed(t *testing.T, e kv.Local) {
	wait := move(t, e)
	copied, want := replica{}, replica{}
	at, err := e.Snapshot(t.Context(), func(w kv.Write) error {
		wait() // a slow reader holds no update up
		return copied.apply(w)
	})
	must(t, err)
	end, err := e.Snapshot(t.Context(), want.apply)
	must(t, err)
	for at.Position < end.Position {
		commits, err := e.Changes(t.Context(), at.Position)
		must(t, err)
		for _, c := range commits {
			if c.Position != at.Position+1 {
				t.Fatalf("commit %d follows %d", c.Position, at.Position)
			}
			for _, w := range c.Writes {
				must(t, copied.apply(w))
			}
			at = c.Point
		}
	}
	if _, ok := want[fmt.Sprint("tree/token ", movers*moves)]; !ok || !maps.Equal(copied, want) || at != end {
		t.Errorf("the replica is %q at %v, want %q at %v", copied, at, want, end)
	}

	next := make(chan []kv.Commit)
	go func() {
		commits, _ := e.Changes(t.Context(), end.Position)
		next <- commits
	}()
	put(t, e, 1)
	if commits := <-next; len(commits) != 1 || len(commits[0].Writes) != 1 || commits[0].Writes[0].Key != "key" {
		t.Errorf("a reader that waited got %v", commits)
	}
}

func put(t *testing.T, e kv.Engine, bytes int) {
	t.Helper()
	must(t, e.Update(t.Context(), kv.Cost{Bytes: bytes, Grows: true}, func(txn kv.Txn) error {
		txn.Put(kv.Bodies, "key", make([]byte, bytes))
		return nil
	}))
}

// oldPosition checks that the feed is bounded, and fails instead of leaving commits out.
func oldPosition(t *testing.T, e kv.Local) {
	for range 3 {
		put(t, e, 3<<20)
	}
	for _, after := range []uint64{0, 4} {
		if commits, err := e.Changes(t.Context(), after); !errors.Is(err, kv.ErrPosition) {
			t.Errorf("after position %d: %d commits, %v", after, len(commits), err)
		}
	}
}

func closed(t *testing.T, e kv.Local) {
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	if _, err := e.Changes(ctx, 0); !errors.Is(err, context.Canceled) {
		t.Errorf("waiting with a context that has ended: %v", err)
	}
	must(t, errors.Join(e.Close(), e.Close()))
	_, snapshot := e.Snapshot(t.Context(), replica{}.apply)
	_, changes := e.Changes(t.Context(), 0)
	view := e.View(t.Context(), func(kv.Reader) error { return nil })
	for i, err := range []error{snapshot, changes, view, e.Update(t.Context(), kv.Cost{}, func(kv.Txn) error { return nil })} {
		if !errors.Is(err, store.ErrClosed) {
			t.Errorf("call %d after Close: %v", i, err)
		}
	}
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
