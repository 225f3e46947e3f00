//go:build integration

package redis

import (
	"context"
	"strings"
	"testing"

	"weed/internal/ops/migrate"
	"weed/internal/ops/migrate/migratetest"
	"weed/internal/test/redistest"
)

func TestMigration(t *testing.T) {
	cfg := Config{Addr: redistest.Start(t).Addr()}
	var s *Store
	migratetest.Through(t, func(ctx context.Context) migrate.Store {
		opened := migratetest.Must(Open(ctx, cfg, migratetest.Options()))
		t.Cleanup(func() { _ = opened.Close() })
		s = opened
		return opened
	})
	// The scripts of older releases begin with one of these commands.
	for _, command := range []string{"HGET h:1 f", "ZRANGEBYLEX n:1 - +", "HGET s3:buckets photos", "ZRANGEBYLEX s3:names - +", "HGET settings conf", "HVALS claims",
		"ZRANGE drops 0 1", "INCR dropseq", "SRANDMEMBER removed", "LINDEX s3:removed 0"} {
		words := strings.Fields(command)
		args := []any{s.prefix + words[1]}
		for _, word := range words[2:] {
			args = append(args, word)
		}
		if _, err := s.do(t.Context(), words[0], args...); err == nil {
			t.Errorf("%s works behind the fence", command)
		}
	}
}
