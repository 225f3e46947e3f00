package raftstore

import (
	"io/fs"
	"path/filepath"
	"testing"
)

func TestOthersHaveNoAccessToTheState(t *testing.T) {
	all := newNodes(t, 1)
	n := all[0]
	n.dir = filepath.Join(n.dir, "raft")
	all.start()
	all.propose(t, "a")
	if err := n.raft.Snapshot().Error(); err != nil {
		t.Fatal(err)
	}
	n.stop()
	err := filepath.Walk(n.dir, func(name string, info fs.FileInfo, err error) error {
		if err == nil && info.Mode()&0o007 != 0 {
			t.Errorf("%s has the mode %v", name, info.Mode())
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
}
