//go:build integration

package cassandra

import (
	"context"
	"strings"
	"testing"

	"github.com/apache/cassandra-gocql-driver/v2"

	"weed/filer/store"
)

// afterStatics runs when a partition's state has been read, before the caller gets the result.
type afterStatics func()

func (do afterStatics) ObserveQuery(_ context.Context, q gocql.ObservedQuery) {
	if strings.HasPrefix(q.Statement, "SELECT DISTINCT state") {
		do()
	}
}

// A removal ends in the background: it marks the directory as dead, and deletes its token. Both may happen between two reads of a sweep.
func TestSweepFindsARemovalThatEndsMeanwhile(t *testing.T) {
	ctx, cfg := t.Context(), newKeyspace(t)
	remover, sweeper := open(t, cfg), open(t, cfg)
	mkdir(t, remover, "/d")
	put(t, remover, "/d/f", 0, "1,03", store.Effects{})
	dir, err := remover.lookup(ctx, rootPart, "d")
	if err == nil {
		err = remover.attempt(rootPart).trash(ctx, dir.child)
	}
	if err != nil {
		t.Fatal(err)
	}
	cluster, err := sweeper.cluster()
	if err != nil {
		t.Fatal(err)
	}
	cluster.QueryObserver = afterStatics(func() {
		if err := remover.kill(ctx, dir.child); err != nil {
			t.Error(err)
		}
	})
	observed, err := cluster.CreateSession()
	if err != nil {
		t.Fatal(err)
	}
	sweeper.session.Close()
	sweeper.session = observed
	if records := sweepAll(t, sweeper, 10); records != 1 {
		t.Errorf("%d records were swept, want 1", records)
	}
}
