package node

import (
	"os"
	"path/filepath"
	"testing"

	"weed/internal/meta/kv/boltkv"
)

func TestMetadataOutgrowsTheMemory(t *testing.T) {
	m := &ownMetadata{dir: t.TempDir(), copies: 3}
	if err := os.WriteFile(filepath.Join(m.dir, boltkv.FileName), make([]byte, 1000), 0o600); err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct {
		memory      int64
		spins, want bool
	}{{2999, true, true}, {3000, true, false}, {2999, false, false}, {0, true, false}} {
		if got := m.outgrown(c.memory, func(string) bool { return c.spins }); (got != nil) != c.want {
			t.Errorf("%+v: %+v", c, got)
		}
	}
}
