//go:build integration

package migrate_test

import (
	"fmt"
	"strings"
	"sync"
	"testing"

	"weed/filer/store"
	"weed/filer/store/bolt"
	"weed/filer/store/redis"
	"weed/internal/meta/kv/pgkv"
	"weed/internal/meta/pgstore"
	"weed/internal/ops/migrate"
	mt "weed/internal/ops/migrate/migratetest"
	"weed/internal/test/pgtest"
	"weed/internal/test/redistest"
	"weed/internal/test/seeded"
)

// BenchmarkMove measures the figures of docs/reference/move-metadata.md. Run it with -benchtime=1x -v.
func BenchmarkMove(b *testing.B) {
	ctx := b.Context()
	stores := []migrate.Side{
		{Location: "embedded", Store: mt.Must(bolt.Open(b.TempDir(), mt.Options()))},
		{Location: "PostgreSQL", Store: mt.Must(pgstore.Open(ctx, mt.Must(pgkv.ParseConfig(pgtest.Start(b).URL("postgres"), "")), mt.Options()))},
		{Location: "Redis", Store: mt.Must(redis.Open(ctx, redis.Config{Addr: redistest.Start(b).Addr()}, mt.Options()))},
		{Location: "embedded", Store: mt.Must(bolt.Open(b.TempDir(), mt.Options()))},
	}
	first, value := stores[0], []byte(strings.Repeat("x", 150))
	mt.Fill(ctx, first, true, 1)
	for range 1000 {
		var c store.Change
		for range 1000 {
			c.Edits = append(c.Edits, store.Edit{Set: store.Objects, Name: store.Name{Key: fmt.Sprintf("%032x", seeded.Rand.Uint64())}, Head: value})
		}
		mt.Must(mt.Must(first.Buckets()).Change(ctx, "photos", c))
	}
	var writers sync.WaitGroup
	for dir := range 100 {
		writers.Go(func() {
			mt.Must(first.Put(ctx, store.Path(fmt.Sprint("/", dir)), 0, store.Record{Dir: true}, store.Effects{}))
			for file := range 500 {
				mt.Must(first.Put(ctx, store.Path(fmt.Sprint("/", dir, "/", file)), 0, store.Record{Value: value}, store.Effects{}))
			}
		})
	}
	writers.Wait()
	for i, to := range stores[1:] {
		b.Run(stores[i].Location+" to "+to.Location, func(b *testing.B) {
			m := migrate.Migration{From: stores[i], To: to, Say: func(line string) { b.Log(line) }}
			if err := m.Run(migrate.NewContext(ctx)); err != nil {
				b.Fatal(err)
			}
		})
	}
	for _, s := range stores {
		if err := s.Close(); err != nil {
			b.Error(err)
		}
	}
}
