//go:build integration

package pgstore

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"testing"

	"weed/filer/store"
	"weed/internal/meta/fence"
	"weed/internal/ops/migrate"
	mt "weed/internal/ops/migrate/migratetest"
	"weed/internal/test/pgtest"
)

func TestMigration(t *testing.T) {
	t.Parallel()
	server := pgtest.Start(t, "fsync=off")
	url := server.URL(server.NewDatabase())
	mt.Through(t, func(context.Context) migrate.Store { return open(t, url, mt.Options()) })

	// Each write of another process commits before the fence, or is refused.
	url, ctx := server.URL(server.NewDatabase()), t.Context()
	tool, filers := open(t, url, mt.Options()), []*Store{open(t, url, mt.Options()), open(t, url, mt.Options())}
	paused := fence.Fence{Phase: fence.Paused, Token: "1"}
	for round := range 10 {
		dir := store.Path(fmt.Sprint("/", round))
		mt.Must(tool.Put(ctx, dir, 0, store.Record{Dir: true}, store.Effects{}))
		count := func() int { return len(mt.Must(tool.List(ctx, dir, store.ListOptions{Limit: store.MaxListLimit}))) }
		var begun, writers sync.WaitGroup
		for w := range 8 {
			begun.Add(1)
			writers.Go(func() {
				for i, err := 0, error(nil); err == nil; i++ {
					if _, err = filers[w%2].Put(ctx, store.Path(fmt.Sprint(dir, "/", w, "-", i)), 0, store.Record{}, store.Effects{}); i == 0 {
						begun.Done()
					}
					if err != nil && !errors.Is(err, fence.ErrFenced) {
						t.Error(err)
					}
				}
			})
		}
		begun.Wait()
		must(t, tool.SetFence(ctx, fence.Fence{}, paused))
		atFence := count()
		if writers.Wait(); count() != atFence {
			t.Fatalf("%d files at the fence, and %d later", atFence, count())
		}
		must(t, tool.SetFence(ctx, paused, fence.Fence{}))
	}
}

func TestTheFenceCostsNoRoundTrip(t *testing.T) {
	t.Parallel()
	ctx, s := t.Context(), open(t, pgtest.Start(t, "fsync=off").URL("postgres"), mt.Options())
	b, name := mt.Must(s.Buckets()), store.Name{Key: "k"}
	mt.Must(b.PutBucket(ctx, "b", 0, nil))
	mt.Must(b.Bucket(ctx, "b"))
	for what, do := range map[string]func(){
		"a change": func() {
			mt.Must(b.Change(ctx, "b", store.Change{Edits: []store.Edit{{Set: store.Objects, Name: name}}}))
		},
		"a row":    func() { _, _ = b.Row(ctx, "b", store.Objects, name) },
		"a bucket": func() { mt.Must(b.Bucket(ctx, "b")) },
	} {
		before := s.Engine.Stats().RoundTrips
		if do(); s.Engine.Stats().RoundTrips-before != 2 {
			t.Errorf("%s takes %d round trips, want 2", what, s.Engine.Stats().RoundTrips-before)
		}
	}
}
