package pgkv

import (
	"testing"

	"weed/internal/kv"
	"weed/internal/kv/kvtest"
	"weed/internal/test/pgtest"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func open(t *testing.T, url string) *Engine {
	t.Helper()
	cfg, err := ParseConfig(url, "")
	must(t, err)
	e, err := Open(t.Context(), cfg)
	must(t, err)
	t.Cleanup(func() { must(t, e.Close()) })
	return e
}

// TestEngine has one engine behind pgbouncer, and the other on the server itself.
func TestEngine(t *testing.T) {
	t.Parallel()
	server := pgtest.Start(t, "fsync=off")
	pooler := server.Pooler()
	kvtest.RunShared(t, func(t *testing.T) (a, b kv.Shared) {
		database := server.NewDatabase()
		return open(t, pgtest.URL(pooler, database)), open(t, server.URL(database))
	})
}
