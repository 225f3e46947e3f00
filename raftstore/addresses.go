package raftstore

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"weed/internal/disk/vfs"
	"weed/internal/meta/badsector"
)

// Files with a list of addresses, one in each line. They are not in the stable store, because earlier releases take an unknown key there for
// damage.
const (
	formerName    = "former"    // the earlier ids of the directory, until ConfirmMove
	forgottenName = "forgotten" // the members of the original, from Detach until the new cluster has a leader
)

// readAddresses returns no address for a file that is missing, or has a bad sector.
func readAddresses(dir, name string) ([]string, error) {
	text, err := os.ReadFile(filepath.Join(dir, name))
	if errors.Is(err, fs.ErrNotExist) || badsector.Is(err) {
		return nil, nil
	}
	return strings.Fields(string(text)), err
}

// writeAddresses also works on a full disk, like the other writes of a start.
func (d *disk) writeAddresses(dir, name string, addresses []string) error {
	return d.reserve.Spend(func() error {
		return vfs.Replace(vfs.OS, filepath.Join(dir, name), 0o640, []byte(strings.Join(addresses, "\n")+"\n"))
	})
}

func removeAddresses(dir, name string) error {
	if err := os.Remove(filepath.Join(dir, name)); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return vfs.OS.SyncDir(dir)
}
