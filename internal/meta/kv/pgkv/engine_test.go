//go:build integration

package pgkv

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"testing"

	"golang.org/x/sync/errgroup"

	"weed/filer/store"
	"weed/internal/meta/kv"
	"weed/internal/meta/kv/kvtest"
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

func TestOnOneServer(t *testing.T) {
	t.Parallel()
	server := pgtest.Start(t, "fsync=off")
	for name, test := range map[string]func(*testing.T, *pgtest.Server, string){
		"schema": schema, "limits": limits, "neighbours": neighbours, "batch": failureInBatch, "lapsed feed": lapsedFeed, "readers": readers,
	} {
		t.Run(name, func(t *testing.T) { test(t, server, server.NewDatabase()) })
	}
}

func put(t *testing.T, e *Engine, key string, value []byte) error {
	return e.Update(t.Context(), kv.Cost{}, func(txn kv.Txn) error {
		txn.Put(kv.Tree, key, value)
		return nil
	})
}

func keysOf(t *testing.T, e *Engine) (keys []string) {
	t.Helper()
	must(t, e.View(t.Context(), func(r kv.Reader) error {
		for key := range r.Scan(kv.Tree, "", "") {
			keys = append(keys, key)
		}
		return nil
	}))
	return keys
}

func schema(t *testing.T, server *pgtest.Server, database string) {
	cfg, err := ParseConfig(server.URL(database), "")
	must(t, err)
	var group errgroup.Group
	for range 6 {
		group.Go(func() error {
			e, err := Open(t.Context(), cfg)
			if err != nil {
				return err
			}
			return e.Close()
		})
	}
	must(t, group.Wait())

	// A later release changes the tables during an update.
	running, upgrade := open(t, server.URL(database)), sync.OnceFunc(func() { server.Query(database, "UPDATE weed_control SET version = 4") })
	update := running.Update(t.Context(), kv.Cost{}, func(txn kv.Txn) error {
		upgrade()
		txn.Put(kv.Tree, "key", nil)
		return nil
	})
	_, start := Open(t.Context(), cfg)
	for _, err := range []error{update, start, running.View(t.Context(), func(kv.Reader) error { return nil })} {
		if !strings.Contains(fmt.Sprint(err), "version 4, and this release knows only versions 1 to 3") {
			t.Error(err)
		}
	}
	var rows int
	if server.Query(database, "SELECT count(*) FROM weed_tree", &rows); rows != 0 {
		t.Error("an outdated process has written")
	}
}

func limits(t *testing.T, server *pgtest.Server, database string) {
	e, noise := open(t, server.URL(database)), make([]byte, store.MaxValueBytes)
	_, _ = rand.NewChaCha8([32]byte{}).Read(noise) // PostgreSQL can't compress it
	longest := string(noise[:maxKeyBytes])
	must(t, put(t, e, longest, noise))
	if err := put(t, e, longest+"x", nil); !strings.Contains(fmt.Sprint(err), "takes at most 2600") || errors.Is(err, store.ErrUnavailable) {
		t.Errorf("a key that is too long: %v", err)
	}
	must(t, e.Update(t.Context(), kv.Cost{}, func(txn kv.Txn) error {
		for i := range maxReads + 1 {
			txn.Put(kv.Drops, fmt.Sprint(txn.NextID()), []byte{byte(i)})
		}
		return nil
	}))
	var rows, large int
	must(t, e.Update(t.Context(), kv.Cost{Plan: func(r kv.Reader) { r.Get(kv.Tree, longest) }}, func(txn kv.Txn) error {
		if rows, large = 0, 0; bytes.Equal(txn.Get(kv.Tree, longest), noise) {
			large++
		}
		txn.Put(kv.Claims, "counted", nil)
		return kv.Visit(t.Context(), txn, func(w kv.Write) error {
			if rows++; w.Table == kv.Tree && bytes.Equal(w.Value, noise) { // the race detector makes each comparison expensive
				large++
			}
			return nil
		})
	}))
	if rows != maxReads+3 || large != 2 {
		t.Errorf("%d rows, and the large value was read %d times", rows, large)
	}
}

// neighbours interleaves two updates that read one row, peek at one counter, add to it, and create keys next to each other.
func neighbours(t *testing.T, server *pgtest.Server, database string) {
	a, b := open(t, server.URL(database)), open(t, server.URL(database))
	write := func(e *Engine, key string, meanwhile func()) {
		must(t, e.Update(t.Context(), kv.Cost{}, func(txn kv.Txn) error {
			txn.Get(kv.Buckets, "bucket")
			txn.Get(kv.Rows, key)
			txn.(kv.Peeker).Peek(kv.Settings, "count")
			meanwhile()
			txn.Put(kv.Rows, key, nil)
			txn.Add(kv.Settings, "count", 1)
			return nil
		}))
	}
	write(a, "bucket01 1", func() {})
	write(a, "bucket01 2", sync.OnceFunc(func() { write(b, "bucket01 3", func() {}) }))
	if n := a.Stats().Repeats + b.Stats().Repeats; n != 0 {
		t.Errorf("%d repeats", n)
	}
	write(a, "bucket01 4", sync.OnceFunc(func() { write(b, "bucket01 4", func() {}) }))
	if n := a.Stats().Repeats; n != 1 {
		t.Errorf("%d repeats after a write of the same key", n)
	}
}

func failureInBatch(t *testing.T, server *pgtest.Server, database string) {
	e, refused := open(t, server.URL(database)), errors.New("refused")
	batch := []*update{
		{write: func(txn kv.Txn) error { txn.Put(kv.Tree, "a", nil); return nil }},
		{write: func(txn kv.Txn) error { txn.Delete(kv.Tree, "a"); txn.Put(kv.Tree, "b", nil); return refused }},
		{write: func(txn kv.Txn) error { txn.Put(kv.Tree, "c", nil); return nil }},
	}
	must(t, e.run(t.Context(), batch))
	if keys := keysOf(t, e); !slices.Equal(keys, []string{"a", "c"}) || !errors.Is(batch[1].err, refused) || cmp.Or(batch[0].err, batch[2].err) != nil {
		t.Errorf("keys %q, errors %v, %v, %v", keys, batch[0].err, batch[1].err, batch[2].err)
	}
}

// lapsedFeed checks that a reader which was away for too long gets an error, and not a feed with a hole.
func lapsedFeed(t *testing.T, server *pgtest.Server, database string) {
	e := open(t, server.URL(database))
	at, err := e.Locate(t.Context())
	must(t, err)
	must(t, put(t, e, "listed", nil))
	server.Query(database, "UPDATE weed_control SET followed_until = now()")
	must(t, e.tidy(t.Context()))
	must(t, put(t, e, "not listed", nil))
	var lists int
	if server.Query(database, "SELECT count(*) FROM weed_changed", &lists); lists != 0 {
		t.Errorf("%d lists of keys without a reader", lists)
	}
	if c, err := e.Next(t.Context(), at.Position); !errors.Is(err, kv.ErrPosition) {
		t.Errorf("%v, %v", c, err)
	}
}

func readers(t *testing.T, server *pgtest.Server, database string) {
	other := open(t, server.URL(database))
	NewReaders(other).ShareReads(func(fids []string) []string { return fids[1:] })
	server.Query(database, "INSERT INTO weed_processes VALUES (1, now() - interval '11 seconds')") // it has died
	asker := NewReaders(open(t, server.URL(database)))
	for _, want := range [][]string{{"3,02"}, nil} {
		if held, err := asker.BeingRead(t.Context(), []string{"3,01", "3,02"}); err != nil || !slices.Equal(held, want) {
			t.Errorf("held %q, %v, want %q", held, err, want)
		}
		must(t, other.Close())
	}
}

// A tool for change data capture publishes all tables, maybe after an earlier release has created them.
func TestWithAPublication(t *testing.T) {
	t.Parallel()
	server := pgtest.Start(t, "fsync=off")
	database := server.NewDatabase()
	old := open(t, server.URL(database))
	server.Query(database, "ALTER TABLE weed_changed REPLICA IDENTITY DEFAULT")
	server.Query(database, "CREATE PUBLICATION everything FOR ALL TABLES")
	server.Query(database, "INSERT INTO weed_changed VALUES ('', '{}')")
	if err := old.tidy(t.Context()); err == nil {
		t.Error("the publication has no effect")
	}
	must(t, open(t, server.URL(database)).tidy(t.Context()))
	var left int
	if server.Query(database, "SELECT count(*) FROM weed_changed", &left); left != 0 {
		t.Errorf("%d rows are left", left)
	}
}

func TestWarnings(t *testing.T) {
	t.Parallel()
	server := pgtest.Start(t)
	server.Query("postgres", "CREATE USER plain PASSWORD 'plain'; CREATE SCHEMA plain AUTHORIZATION plain")
	e := open(t, "postgres://plain:plain@"+server.Addr()+"/postgres")
	if warnings, err := e.Risks(t.Context()); warnings != nil || err != nil {
		t.Errorf("a sound server: %q, %v", warnings, err)
	}
	server.Query("postgres", "ALTER TABLE plain.weed_drops SET UNLOGGED")
	server.Kill()
	want := []string{"fsync=off", "full_page_writes=off", "synchronous_commit=off", "autovacuum=off"}
	server.Restart(want...)
	standby := server.Standby(false)
	warnings, err := e.Risks(t.Context()) // on a connection that the restart has broken
	must(t, err)
	got := strings.Join(warnings, "\n")
	for _, text := range append(want, "asynchronous standbys", "unlogged") {
		if !strings.Contains(got, text) {
			t.Errorf("no warning of %s in:\n%s", text, got)
		}
	}
	cfg, err := ParseConfig(standby.URL("postgres"), "")
	must(t, err)
	if _, err := Open(t.Context(), cfg); !strings.Contains(fmt.Sprint(err), "read only") {
		t.Errorf("opening a standby: %v", err)
	}
}
