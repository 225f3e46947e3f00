package migrate_test

import (
	"strings"
	"testing"

	"weed/filer/store"
	"weed/filer/store/bolt"
	"weed/internal/meta/fence"
	"weed/internal/meta/format"
	"weed/internal/meta/kv/boltkv"
	"weed/internal/ops/migrate"
	mt "weed/internal/ops/migrate/migratetest"
)

// The target is a new store, as the first start of a server leaves it.
func TestTargetGetsTheFormatOfTheSource(t *testing.T) {
	for _, raised := range []bool{false, true} {
		ctx, p, dir := t.Context(), newPair(t), t.TempDir()
		to := mt.Must(bolt.Open(dir, mt.Options()))
		if raised {
			mt.Must(p.from.SetSetting(ctx, format.Setting, 0, []byte("2")))
		} else if err := format.Begin(ctx, to, to); err != nil {
			t.Fatal(err)
		}
		if err := mt.Migration(t, p.from, to).Run(migrate.NewContext(ctx)); err != nil {
			t.Error(err)
		}
		if err := to.Close(); err != nil {
			t.Fatal(err)
		}
		engine := mt.Must(boltkv.Open(dir, nil))
		if engine.Raised() != raised {
			t.Errorf("the source is raised: %v, and the target locks older releases out: %v", raised, engine.Raised())
		}
		if err := engine.Close(); err != nil {
			t.Fatal(err)
		}
	}
}

// Like Redis and Cassandra, the bare rules of a pair have no format.Census.
func TestRaisedStoreMovesToAFrozenOneUnlessItUsesANewerFeature(t *testing.T) {
	ctx := t.Context()
	raisedPair := func() *pair {
		p := newPair(t)
		mt.Must(p.from.SetSetting(ctx, format.Setting, 0, []byte("2")))
		return p
	}
	p := raisedPair()
	if err := mt.Migration(t, p.from, p.to).Run(migrate.NewContext(ctx)); err != nil {
		t.Fatal(err)
	}
	mt.Equal(t, p.to, mt.Dump(ctx, newPair(t).from))

	for named, use := range map[string]func(store.Store){
		"the bucket site has a newer feature": func(s store.Store) { mt.Must(mt.Must(s.Buckets()).PutBucket(ctx, "site", 0, []byte(mt.Newer))) },
		`the key "held" in the bucket photos has a newer feature`: func(s store.Store) {
			edit := store.Edit{Set: store.History, Name: store.Name{Key: "held", ID: "1"}, Do: store.Write, Head: []byte(mt.Newer)}
			mt.Must(mt.Must(s.Buckets()).Change(ctx, "photos", store.Change{Edits: []store.Edit{edit}}))
		},
		"a link with the site b": func(s store.Store) { mt.Must(s.SetSetting(ctx, "sites", 0, []byte(`{"sites":[{"name":"b"}]}`))) },
	} {
		for _, duringTheCopy := range []bool{false, true} {
			p := raisedPair()
			m := mt.Migration(t, p.from, p.to)
			if duringTheCopy {
				m.Say = func(line string) {
					if strings.HasPrefix(line, "Fencing the source") {
						use(p.from)
					}
				}
			} else {
				use(p.from)
			}
			if err := m.Run(migrate.NewContext(ctx)); err == nil || !strings.Contains(err.Error(), named) {
				t.Errorf("got %v, want %s", err, named)
			}
			if phase(t, p.from) != fence.None || !duringTheCopy && phase(t, p.to) != fence.None {
				t.Errorf("%s: the refusal leaves the fences %q and %q", named, phase(t, p.from), phase(t, p.to))
			}
		}
	}
}
