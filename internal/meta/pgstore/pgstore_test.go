//go:build integration

package pgstore

import (
	"flag"
	"fmt"
	"testing"

	"weed/filer/store"
	"weed/filer/store/storetest"
	"weed/internal/meta/kv/pgkv"
	"weed/internal/test/pgtest"
)

// TestMain runs fewer random scripts than the stores in memory do, because each step takes round trips. -rapid.checks overrides that.
func TestMain(m *testing.M) {
	if err := flag.Set("rapid.checks", "15"); err != nil {
		panic(err)
	}
	m.Run()
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func open(t *testing.T, url string, opts store.Options) *Store {
	t.Helper()
	cfg, err := pgkv.ParseConfig(url, "")
	must(t, err)
	s, err := Open(t.Context(), cfg, opts)
	must(t, err)
	t.Cleanup(func() { must(t, s.Close()) })
	return s
}

// TestStore runs the suite of all stores. Each store has a schema of its own in one database.
func TestStore(t *testing.T) {
	t.Parallel()
	server, schemas := pgtest.Start(t, "fsync=off"), 0
	newURL := func() string {
		schemas++
		server.Query("postgres", fmt.Sprint("CREATE SCHEMA s", schemas))
		return fmt.Sprint(server.URL("postgres"), "&search_path=s", schemas)
	}
	one := func(t *testing.T) store.Store { return open(t, newURL(), storetest.Options()) }
	t.Run("tree", func(t *testing.T) { storetest.RunSteps(t, 300, one) })
	t.Run("buckets", func(t *testing.T) { storetest.RunBuckets(t, one) })

	pooler := server.Pooler()
	two := func(t *testing.T) (a, b store.Store) {
		database := server.NewDatabase()
		return open(t, server.URL(database), storetest.Options()), open(t, pgtest.URL(pooler, database), storetest.Options())
	}
	t.Run("shared tree", func(t *testing.T) { storetest.RunShared(t, 150, two) })
	t.Run("shared buckets", func(t *testing.T) { storetest.RunSharedBuckets(t, 150, two) })
}
