package migrate_test

import (
	"strings"
	"testing"

	"weed/filer/store/bolt"
	"weed/internal/meta/format"
	"weed/internal/meta/kv/boltkv"
	"weed/internal/ops/migrate"
	mt "weed/internal/ops/migrate/migratetest"
)

func TestRaisedFormatMovesWithTheRows(t *testing.T) {
	ctx, p, dir := t.Context(), newPair(t), t.TempDir()
	mt.Must(p.from.SetSetting(ctx, format.Setting, 0, []byte("2")))
	// Like Redis and Cassandra, the bare rules have no format.Census.
	if err := mt.Migration(t, p.from, p.to).Run(migrate.NewContext(ctx)); err == nil || !strings.Contains(err.Error(), "keeps the format of weed 0.3.0") {
		t.Errorf("to a frozen store: %v", err)
	}
	to := mt.Must(bolt.Open(dir, mt.Options()))
	if err := mt.Migration(t, p.from, to).Run(migrate.NewContext(ctx)); err != nil {
		t.Error(err)
	}
	if err := to.Close(); err != nil {
		t.Fatal(err)
	}
	engine := mt.Must(boltkv.Open(dir, nil))
	defer engine.Close()
	if !engine.Raised() {
		t.Error("older releases can open the target")
	}
}
