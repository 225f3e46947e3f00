//go:build integration

package pgkv

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"

	"weed/filer/store"
	"weed/internal/meta/confirm"
	"weed/internal/meta/kv"
	"weed/internal/test/pgtest"
)

// trackedRead returns the context of a request that has read a row.
func trackedRead(t *testing.T, e *Engine) context.Context {
	t.Helper()
	ctx := confirm.Track(t.Context())
	must(t, e.View(ctx, func(r kv.Reader) error {
		r.Get(kv.Tree, "key")
		return nil
	}))
	return ctx
}

func TestNothingSucceedsWithoutTheSynchronousStandby(t *testing.T) {
	t.Parallel()
	primary := pgtest.Start(t, "fsync=off")
	primary.Query("postgres", "CREATE USER plain PASSWORD 'plain'; CREATE SCHEMA plain AUTHORIZATION plain")
	standby := primary.Standby(true)
	e := open(t, "postgres://plain:plain@"+primary.Addr()+","+standby.Addr()+"/postgres")
	update := func(cost kv.Cost, write func(kv.Txn)) func() error {
		return func() error {
			return e.Update(t.Context(), cost, func(txn kv.Txn) error {
				write(txn)
				return nil
			})
		}
	}
	requests := map[string]func() error{
		"a write":                         func() error { return put(t, e, "key", nil) },
		"an update without changes":       update(kv.Cost{}, func(kv.Txn) {}),
		"a batch without changes":         update(kv.Cost{Plan: func(kv.Reader) {}}, func(kv.Txn) {}),
		"the deletion of a row that left": update(kv.Cost{}, func(txn kv.Txn) { txn.Delete(kv.Tree, "missing") }),
		"a read":                          func() error { return confirm.Wait(trackedRead(t, e)) },
	}
	standby.Kill()
	for _, function := range []string{"pg_cancel_backend", "pg_terminate_backend"} {
		stop := primary.InterruptWaits(function)
		for name, request := range requests {
			if err := request(); !errors.Is(err, store.ErrUnavailable) {
				t.Errorf("%s after %s: %v", name, function, err)
			}
		}
		stop()
	}
	if keys := keysOf(t, e); len(keys) != 1 {
		t.Fatalf("the interrupted write is not visible: %q", keys)
	}

	standby.Restart()
	for name, request := range requests {
		if err := request(); err != nil {
			t.Errorf("%s with the standby: %v", name, err)
		}
	}
	committed := trackedRead(t, e)
	must(t, e.Update(committed, kv.Cost{}, func(kv.Txn) error { return nil }))
	before := e.Stats().Updates
	if err := confirm.Wait(committed); err != nil || e.Stats().Updates != before {
		t.Errorf("a request that has committed needs another commit: %v", err)
	}

	// A commit on the new primary says nothing about what the old primary has shown.
	standby.Kill()
	stop := primary.InterruptWaits("pg_cancel_backend")
	if err := put(t, e, "lost", nil); err == nil {
		t.Error("a write has succeeded without the standby")
	}
	stale := trackedRead(t, e)
	stop()
	primary.Kill()
	standby.Restart()
	standby.Promote()
	standby.Standby(true)
	if err := confirm.Wait(stale); !strings.Contains(fmt.Sprint(err), "has failed over") {
		t.Errorf("a read from before the failover: %v", err)
	}
	must(t, confirm.Wait(trackedRead(t, e)))
	if timeline, err := e.Timeline(t.Context()); timeline != 2 || err != nil {
		t.Errorf("timeline %d, %v", timeline, err)
	}
}

// PostgreSQL stands in for the other databases: a function in the search path takes the place of its own version.
func TestUnsupportedDatabases(t *testing.T) {
	t.Parallel()
	server := pgtest.Start(t, "fsync=off")
	for name, version := range map[string]string{
		"CockroachDB": "CockroachDB CCL v24.1.0 (x86_64-pc-linux-gnu, built 2024/05/15 21:28:29, go1.22.2)",
		"YugabyteDB":  "PostgreSQL 15.2-YB-2.25.0.0-b0 on x86_64-pc-linux-gnu, compiled by clang version 17.0.6, 64-bit",
	} {
		database := server.NewDatabase()
		server.Query(database, "CREATE FUNCTION public.version() RETURNS text LANGUAGE sql AS $$SELECT '"+version+"'$$")
		url := server.URL(database) + "&search_path=public,pg_catalog"
		cfg, err := ParseConfig(url, "")
		must(t, err)
		if _, err := Open(t.Context(), cfg); !strings.Contains(fmt.Sprint(err), name+" is not supported") {
			t.Errorf("a new store on %s: %v", name, err)
		}
		var tables int
		if server.Query(database, "SELECT count(*) FROM pg_tables WHERE schemaname = 'public'", &tables); tables != 0 {
			t.Errorf("the refusal has left %d tables", tables)
		}

		must(t, put(t, open(t, server.URL(database)), "key", nil))
		existing := open(t, url)
		risks, err := existing.Risks(t.Context())
		if len(keysOf(t, existing)) != 1 || !strings.Contains(fmt.Sprint(risks), name+" is not supported") {
			t.Errorf("an existing store on %s: %q, %v", name, risks, err)
		}
	}
}
