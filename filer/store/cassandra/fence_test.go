//go:build integration

package cassandra

import (
	"context"
	"testing"
	"time"

	"weed/internal/ops/migrate"
	"weed/internal/ops/migrate/migratetest"
)

func TestMigration(t *testing.T) {
	cfg := newKeyspace(t)
	cfg.Timeout = 20 * time.Second // a fence waits for a quarter of it
	migratetest.Through(t, func(ctx context.Context) migrate.Store {
		s := migratetest.Must(Open(ctx, cfg, migratetest.Options()))
		t.Cleanup(func() { _ = s.Close() })
		return s
	})
}
