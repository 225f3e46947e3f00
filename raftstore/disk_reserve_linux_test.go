//go:build integration

package raftstore

import (
	"errors"
	"os"
	"path/filepath"
	"syscall"
	"testing"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"

	testneed "weed/internal/test/need"
)

// TestStartsOnFullDisk: commands have filled the disk, and several starts still store their term and their first entry.
func TestStartsOnFullDisk(t *testing.T) {
	dir := t.TempDir()
	testneed.Root(t, "mount a small disk", syscall.Mount("tmpfs", dir, "tmpfs", 0, "size=16m"))
	t.Cleanup(func() { _ = syscall.Unmount(dir, syscall.MNT_DETACH) })
	index := uint64(0)
	for start := range uint64(6) {
		d, err := openDisk(dir, new(journal), hclog.NewNullLogger())
		if err != nil {
			t.Fatal(start, err)
		}
		index++
		err = errors.Join(d.stable.SetUint64([]byte("CurrentTerm"), start), d.stable.(*summedBolt).StoreLog(&raft.Log{Index: index, Type: raft.LogNoop, Data: make([]byte, 1000)}))
		if err != nil {
			t.Fatal(start, err)
		}
		if start == 1 { // it has a new address
			if err := d.writeAddresses(dir, formerName, []string{"before:1"}); err != nil {
				t.Fatal(err)
			}
		}
		if start == 0 {
			_ = os.WriteFile(filepath.Join(dir, "filler"), make([]byte, 16<<20), 0o600) // as much as fits
		}
		for ; err == nil; index++ {
			err = d.stable.(*summedBolt).StoreLog(&raft.Log{Index: index + 1, Type: raft.LogCommand, Data: make([]byte, 1000)})
		}
		if index--; !errors.Is(err, syscall.ENOSPC) {
			t.Fatal(start, err)
		}
		if err := d.close(); err != nil {
			t.Fatal(err)
		}
	}
}
