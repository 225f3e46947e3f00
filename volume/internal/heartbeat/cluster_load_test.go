package heartbeat

import (
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"testing"

	"weed/internal/cluster/clusterid"
	"weed/internal/disk/roster"
	"weed/internal/disk/vfs"
	"weed/replica"
	"weed/storage"
	"weed/volume/internal/core"
)

// A server that took a failed read for "no cluster" would follow any master, and overwrite the file.
func TestClusterFileIsReadAgainAfterAFailure(t *testing.T) {
	dir, id := t.TempDir(), clusterid.New()
	store, err := storage.OpenStore(vfs.OS, []storage.Directory{{Path: dir}}, storage.Config{})
	if err != nil {
		t.Fatal(err)
	}
	set := replica.NewSet(store, replica.Config{})
	t.Cleanup(func() { _ = set.Close() })
	m := &membership{node: &core.Node{Store: set, Log: slog.New(slog.DiscardHandler)}, pin: new(clusterid.Pin)}
	file := filepath.Join(dir, roster.ClusterName)
	if err := os.Symlink(roster.ClusterName, file); err != nil { // a loop, which can't be opened
		t.Fatal(err)
	}
	m.cluster()

	content := fmt.Appendf(nil, `{"version": 1, "cluster": %q}`, id)
	if err := errors.Join(os.Remove(file), os.WriteFile(file, content, 0o600)); err != nil {
		t.Fatal(err)
	}
	m.recall(0) // as each heartbeat does
	if got := m.cluster(); got != id || m.pin.Line() != id.Line() {
		t.Errorf("the server belongs to %v, want %v", got, id)
	}
}
