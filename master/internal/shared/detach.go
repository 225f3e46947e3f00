package shared

import (
	"errors"
	"fmt"
	"io/fs"
	"os"

	"weed/internal/cluster/clusterid"
	"weed/internal/disk/vfs"
)

// Detach rewrites the files of a stopped master's tables for the cluster that its copied records are about to become. It can be repeated.
func (all *Tables) Detach(to clusterid.ID) error {
	for name, t := range all.byName {
		if err := t.detach(to); err != nil {
			return fmt.Errorf("%s: %w", name, err)
		}
	}
	return nil
}

func (t *Table[K, E]) detach(to clusterid.ID) error {
	file, err := os.ReadFile(t.path())
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	} else if err != nil {
		return err
	}
	if t.kind.NotCopied {
		return errors.Join(os.Remove(t.path()), vfs.OS.SyncDir(t.all.host.Dir))
	}
	cluster, entries, err := t.kind.Decode(file)
	if err != nil || !t.isOwn(cluster, t.all.host.Cluster()) { // no start would use the file
		return nil
	}
	if file, err = t.kind.Encode(to.String(), entries); err != nil {
		return err
	}
	return vfs.Replace(vfs.OS, t.path(), 0o600, file)
}
