//go:build integration

package cassandra

import (
	"fmt"
	"regexp"
	"strings"
	"testing"

	"github.com/apache/cassandra-gocql-driver/v2"

	"weed/filer/store"
)

// TestSweepOfLargeFiles removes files whose drops are more than Cassandra takes in one transaction (16 MiB).
func TestSweepOfLargeFiles(t *testing.T) {
	const files, chunks = 10, 20
	cfg := newKeyspace(t)
	s, err := Open(t.Context(), cfg, store.Options{FIDs: func(v []byte) (fids []string, err error) {
		for n := range chunks { // few long ones, which are quick, for the many of a large file
			fids = append(fids, fmt.Sprintf("%s,%d,%s", v, n, strings.Repeat("x", 100_000)))
		}
		return fids, nil
	}})
	if err != nil {
		t.Fatal(err)
	}
	defer s.Close()
	dir := mkdir(t, s, "/d")
	for n := range files {
		put(t, s, store.Path(fmt.Sprintf("/d/%d", n)), 0, fmt.Sprint(n), store.Effects{})
	}
	if err := s.RemoveTree(t.Context(), "/d", dir); err != nil {
		t.Fatal(err)
	}
	if n := sweepAll(t, s, 100); n != files {
		t.Errorf("%d records are swept, want %d", n, files)
	}
	if got := dropped(t, s, 5000); len(got) != files*chunks {
		t.Errorf("%d drops, want %d", len(got), files*chunks)
	}
}

// traced keeps the ID of the last trace.
type traced struct{ id []byte }

func (t *traced) Trace(id []byte) { t.id = id }

// tombstones returns what Cassandra says of a read of all records of the root.
func tombstones(t *testing.T, s *Store) string {
	t.Helper()
	var trace traced
	if err := s.session.Query(s.parts("SELECT "+entryColumns+" FROM PARTS WHERE part = ? AND kind = ?"), []byte(rootPart), kindEntry).
		Trace(&trace).ExecContext(t.Context()); err != nil {
		t.Fatal(err)
	}
	for try := 0; ; try++ { // a trace is written after the answer
		iter := s.session.Query("SELECT activity FROM system_traces.events WHERE session_id = ?", trace.id).
			Consistency(gocql.One).IterContext(t.Context())
		for activity := ""; iter.Scan(&activity); {
			if found := reads.FindString(activity); found != "" {
				_ = iter.Close() // it has been read
				return found
			}
		}
		if err := iter.Close(); err != nil {
			t.Fatal(err)
		}
		if err := pause(t.Context(), try); err != nil {
			t.Fatal(err)
		}
	}
}

var reads = regexp.MustCompile(`\d+ live rows and \d+ tombstone`)

// TestPutLeavesNoTombstones: a listing reads every tombstone, and fails at 100,000 of them.
func TestPutLeavesNoTombstones(t *testing.T) {
	s := open(t, newKeyspace(t))
	mkdir(t, s, "/dir")
	put(t, s, "/empty", 0, "", store.Effects{})
	v := put(t, s, "/file", 0, "1,01", store.Effects{})
	put(t, s, "/file", v, "1,02", store.Effects{})
	v, err := s.Put(t.Context(), "/gone", put(t, s, "/gone", 0, "1,03", store.Effects{}), store.Record{}, store.Effects{})
	if err != nil {
		t.Fatal(err)
	}
	if rec, err := s.Find(t.Context(), "/gone"); err != nil || rec.Version != v || len(rec.Value) > 0 {
		t.Errorf("a value that was replaced by none: %q, %v", rec.Value, err)
	}
	if got, want := tombstones(t, s), "4 live rows and 0 tombstone"; got != want {
		t.Errorf("a listing reads %s cells, want %s cells", got, want)
	}
}
