package migrate_test

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"strings"
	"sync"
	"testing"

	"weed/filer/store"
	"weed/filer/store/bolt"
	"weed/internal/meta/capability"
	"weed/internal/meta/fence"
	"weed/internal/meta/kv"
	"weed/internal/meta/kv/boltkv"
	"weed/internal/meta/kv/memkv"
	"weed/internal/meta/kvstore"
	"weed/internal/ops/migrate"
	mt "weed/internal/ops/migrate/migratetest"
)

func TestThroughTheEmbeddedStore(t *testing.T) {
	dir := t.TempDir()
	s := mt.Must(bolt.Open(dir, mt.Options()))
	mt.Through(t, func(context.Context) migrate.Store { return s })
	if err := s.Close(); err != nil {
		t.Fatal(err)
	}
	if err := boltkv.Downgrade(t.Context(), dir, kvstore.ForOlderReleases(store.Options{})); !errors.Is(err, fence.ErrFenced) {
		t.Errorf("a downgrade, after which older releases would ignore the fence: %v", err)
	}
	s = mt.Must(bolt.Open(dir, mt.Options()))
	defer s.Close()
	mt.RefusesWrites(t, s)
}

var errDead = errors.New("the process is dead")

// life counts the transactions that a process has left.
type life struct {
	mu   sync.Mutex
	left int
}

// mortal is an engine of a process that dies after some transactions, before it hears of the last one's success.
type mortal struct {
	kv.Engine
	*life
}

func (m mortal) Update(ctx context.Context, cost kv.Cost, write func(kv.Txn) error) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.left--; m.left < 0 {
		return errDead
	}
	if err := m.Engine.Update(ctx, cost, write); err != nil || m.left > 0 {
		return err
	}
	return errDead
}

// pair is a full source and an empty target.
type pair struct {
	engines  [2]kv.Engine
	from, to *kvstore.Store
}

func newPair(t *testing.T) *pair {
	p := &pair{engines: [2]kv.Engine{memkv.New(), memkv.New()}}
	p.from, p.to = kvstore.New(p.engines[0], mt.Options()), kvstore.New(p.engines[1], mt.Options())
	mt.Fill(t.Context(), p.from, true, 3)
	return p
}

func (p *pair) dyingAfter(t *testing.T, transactions int) *migrate.Migration {
	l := &life{left: transactions}
	m := mt.Migration(t, kvstore.New(mortal{p.engines[0], l}, mt.Options()), kvstore.New(mortal{p.engines[1], l}, mt.Options()))
	m.Say = func(string) {}
	return m
}

const immortal = 1 << 30

func phase(t *testing.T, s migrate.Store) fence.Phase { return mt.Must(s.Fence(t.Context())).Phase }

func TestKillAfterEveryTransaction(t *testing.T) {
	for _, giveUp := range []bool{false, true} {
		for n, finished := 1, false; !finished; n++ {
			p := newPair(t)
			want := mt.Dump(t.Context(), newPair(t).from)
			finished = p.dyingAfter(t, n).Run(migrate.NewContext(t.Context())) == nil
			opened := phase(t, p.from) == fence.Moved && phase(t, p.to) == fence.None
			if phase(t, p.from) == fence.None {
				if phase(t, p.to) == fence.None {
					mt.Equal(t, p.to, "")
				} else {
					mt.RefusesWrites(t, p.to)
				}
				mt.Must(p.from.Rename(t.Context(), "/a", mt.Must(p.from.Find(t.Context(), "/a")).Version, "/z", 0, nil, store.Effects{}))
				want = mt.Dump(t.Context(), p.from)
			}
			if giveUp && !opened {
				// The abort dies, too, a little later each time.
				for k := 1; phase(t, p.to) != fence.None; k++ {
					if err := p.dyingAfter(t, k).Abort(migrate.NewContext(t.Context())); err != nil && !errors.Is(err, errDead) {
						t.Fatalf("after %d transactions: %v", n, err)
					}
				}
				mt.Equal(t, p.from, want)
				mt.Equal(t, p.to, "")
			}
			if err := p.dyingAfter(t, immortal).Run(migrate.NewContext(t.Context())); err != nil {
				t.Fatalf("after %d transactions: %v", n, err)
			}
			mt.Equal(t, p.to, want)
			mt.RefusesWrites(t, p.from)
		}
	}
}

// churn changes a store at random, as filers would. It ignores refusals.
func churn(ctx context.Context, s store.Store, r *rand.Rand) {
	b := mt.Must(s.Buckets())
	name := func() string { return string(rune('a' + r.IntN(3))) }
	path := func() store.Path {
		return store.Path([]string{"/", "/a/", "/buckets/", "/buckets/a/"}[r.IntN(4)] + name())
	}
	at, bucket, value := path(), name(), fmt.Appendf(nil, "7,%x", r.Uint32())
	old, _ := s.Find(ctx, at)
	in, _ := b.Bucket(ctx, bucket)
	switch r.IntN(8) {
	case 0, 1:
		_, _ = s.Put(ctx, at, old.Version, store.Record{Dir: r.IntN(2) == 0, Value: value}, store.Effects{})
	case 2:
		_, _ = s.Rename(ctx, at, old.Version, path(), 0, nil, store.Effects{})
	case 3:
		_ = errors.Join(s.Remove(ctx, at, old.Version, store.Effects{}), s.RemoveTree(ctx, at, old.Version))
	case 4:
		_, _ = b.PutBucket(ctx, bucket, []store.Version{in.Version, store.OverDir}[r.IntN(2)], value)
	case 5:
		_ = b.RemoveBucket(ctx, bucket, in.Version)
	default:
		e := store.Edit{Set: store.Set(1 + r.IntN(4)), Name: store.Name{Key: "k"}, Head: value}
		if row, err := b.Row(ctx, bucket, e.Set, e.Name); err == nil {
			e.Was, e.Do = row.Version, store.Action(r.IntN(2))
		}
		_, _ = b.Change(ctx, bucket, store.Change{Edits: []store.Edit{e}, Events: []store.Event{{Queue: "hook", Value: value}}})
	}
}

// busy is an engine in which filers change something before each read of the migration.
type busy struct {
	kv.Engine
	change func()
}

func (b busy) View(ctx context.Context, read func(kv.Reader) error) error {
	b.change()
	return b.Engine.View(ctx, read)
}

func TestSourceChangesDuringTheCopy(t *testing.T) {
	for seed := range uint64(40) {
		p, r := newPair(t), rand.New(rand.NewPCG(seed, 0))
		var mu sync.Mutex
		source := kvstore.New(busy{p.engines[0], func() {
			mu.Lock()
			defer mu.Unlock()
			for range 20 {
				churn(t.Context(), p.from, r)
			}
		}}, mt.Options())
		m, ctx := mt.Migration(t, source, p.to), migrate.NewContext(t.Context())
		m.Say = func(string) {}
		if err := m.Run(ctx); err != nil {
			t.Fatalf("seed %d: %v", seed, err)
		}
		mt.Equal(t, p.to, mt.Dump(ctx, p.from))
	}
}

// Pages of the two sides end at different keys when many rows have gone or come.
func TestManyRowsChangeBetweenRuns(t *testing.T) {
	p, ctx := newPair(t), t.Context()
	b := mt.Must(p.from.Buckets())
	change := func(from, to int, was store.Version, do store.Action) {
		var c store.Change
		for i := from; i < to; i++ {
			c.Edits = append(c.Edits, store.Edit{Set: store.Objects, Name: store.Name{Key: fmt.Sprintf("%05d", i)}, Was: was, Do: do, Head: []byte("1,1")})
		}
		mt.Must(b.Change(ctx, "photos", c))
	}
	change(0, 3000, 0, store.Write)
	if err := mt.Migration(t, mt.Killed(p.from, fence.Paused), p.to).Run(migrate.NewContext(ctx)); err == nil {
		t.Fatal("the run was not killed")
	}
	// The next run has only its last pass.
	behind := fence.WithToken(ctx, mt.Must(p.from.Fence(ctx)).Token)
	ctx = behind
	change(10, 2500, store.Any, store.Remove)
	change(3000, 5000, 0, store.Write)
	want := mt.Dump(behind, p.from)
	if err := mt.Migration(t, p.from, p.to).Run(migrate.NewContext(t.Context())); err != nil {
		t.Fatal(err)
	}
	mt.Equal(t, p.to, want)
	if _, err := p.to.Put(behind, "/late", 0, store.Record{}, store.Effects{}); !errors.Is(err, fence.ErrFenced) {
		t.Errorf("the earlier run writes to the open target: %v", err)
	}
}

// forgetful is a target that acknowledges files without keeping their values.
type forgetful struct{ *kvstore.Store }

func (f forgetful) Put(ctx context.Context, path store.Path, was store.Version, r store.Record, e store.Effects) (store.Version, error) {
	return f.Store.Put(ctx, path, was, store.Record{Dir: r.Dir}, e)
}

func TestADifferenceKeepsTheSourceInUse(t *testing.T) {
	p := newPair(t)
	err := mt.Migration(t, p.from, forgetful{p.to}).Run(migrate.NewContext(t.Context()))
	if err == nil || !strings.Contains(err.Error(), `the stores differ after the copy, at "f" of the directory "/"`) {
		t.Errorf("got %v", err)
	}
	if from, to := phase(t, p.from), phase(t, p.to); from != fence.None || to != fence.Filling {
		t.Errorf("the source is %q and the target %q", from, to)
	}
}

type treeOnly struct{ *kvstore.Store }

func (treeOnly) Buckets() (store.Buckets, error) { return nil, store.ErrNoBuckets }

func TestRefusalsChangeNothing(t *testing.T) {
	ctx := t.Context()
	moved, paused, other := newPair(t), newPair(t), mt.Memory()
	if err := mt.Migration(t, moved.from, moved.to).Run(migrate.NewContext(ctx)); err != nil {
		t.Fatal(err)
	}
	_ = mt.Migration(t, mt.Killed(paused.from, fence.Paused), paused.to).Run(migrate.NewContext(ctx))
	mt.Must(other.Put(ctx, "/mine", 0, store.Record{}, store.Effects{}))
	for _, c := range []struct {
		from, to migrate.Store
		abort    bool
		want     string
	}{
		{newPair(t).from, other, false, `is not empty: it has the entry "/mine"`},
		{newPair(t).from, treeOnly{mt.Memory()}, false, "can't store S3 buckets or event targets, and the source has the bucket converting"},
		{moved.to, moved.to, false, "is the source itself"},
		{mt.Memory(), mt.Memory(), false, "no filer has used"},
		{moved.from, mt.Memory(), false, "its metadata has moved to the new place"},
		{moved.to, moved.from, false, "holds old metadata"},
		{paused.from, mt.Memory(), false, "its metadata is moving to the new place"},
		{paused.to, mt.Memory(), false, "is incomplete"},
		{other, paused.to, false, "is not empty"},
		{moved.from, moved.to, true, "may have taken writes"},
		{moved.from, mt.Memory(), true, "may have taken writes"},
		{paused.from, mt.Memory(), true, "has no copy of it"},
		{other, paused.to, true, "no unfinished migration"},
	} {
		before := [2]fence.Fence{mt.Must(c.from.Fence(ctx)), mt.Must(c.to.Fence(ctx))}
		do := mt.Migration(t, c.from, c.to).Run
		if c.abort {
			do = mt.Migration(t, c.from, c.to).Abort
		}
		if err := do(migrate.NewContext(ctx)); err == nil || !strings.Contains(err.Error(), c.want) {
			t.Errorf("got %v, want %q", err, c.want)
		}
		if before != [2]fence.Fence{mt.Must(c.from.Fence(ctx)), mt.Must(c.to.Fence(ctx))} {
			t.Errorf("%s: a fence has changed", c.want)
		}
	}
	if _, err := paused.from.Find(ctx, "/f"); err != nil {
		t.Errorf("a paused source serves no read: %v", err)
	}
	if err := mt.Migration(t, paused.from, nil).Abort(migrate.NewContext(ctx)); err != nil || phase(t, paused.from) != fence.None {
		t.Errorf("an abort without the target: %v", err)
	}
}

// raced is a target that a filer writes to just before the migration fences it.
type raced struct {
	*kvstore.Store
	write func()
}

func (r raced) SetFence(ctx context.Context, was, next fence.Fence) error {
	r.write()
	return r.Store.SetFence(ctx, was, next)
}

// A migration removes from its target all that the source lacks.
func TestTargetThatIsNotEmptyKeepsItsContent(t *testing.T) {
	ctx := t.Context()
	for want, write := range map[string]func(*kvstore.Store){
		`the setting "mine"`: func(s *kvstore.Store) { mt.Must(s.SetSetting(ctx, "mine", 0, []byte("x"))) },
		"the event target mine": func(s *kvstore.Store) {
			mt.Must(0, capability.OfBuckets(mt.Must(s.Buckets())).Queues.PutQueue(ctx, "mine", 0, store.QueueConfig{}))
		},
	} {
		p := newPair(t)
		// The second run finds the content still there, and does not interrupt the target's filers with a fence.
		for _, atFence := range []func(){sync.OnceFunc(func() { write(p.to) }), func() { t.Error("a store in use is fenced") }} {
			if err := mt.Migration(t, p.from, raced{p.to, atFence}).Run(migrate.NewContext(ctx)); err == nil || !strings.Contains(err.Error(), want) {
				t.Errorf("got %v, want %q", err, want)
			}
		}
	}
}
