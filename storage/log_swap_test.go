package storage

import (
	"bytes"
	"errors"
	"testing"

	"weed/internal/disk/vfs"
)

func TestSuccessorOfATruncatedLogIsRefused(t *testing.T) {
	disk := vfs.NewMem()
	_, v := twoDirectories(t, disk)
	next, err := v.Log().NewSuccessor(1)
	must(t, err)
	next.Floor(Origin{Revision: 1, Floor: v.LogLength(), Skipped: v.LogLength() - SuperblockSize})
	must(t, v.Log().Truncate(SuperblockSize))
	commitBlobs(t, v, 3, 4)
	if err := v.Log().Swap(next); !errors.Is(err, ErrCompacting) {
		t.Error(err)
	}
	must(t, next.Close())
	wantBlobsAfterRestart(t, disk, testDir, 3, 4)
}

// A full disk may leave the decision of the last compaction in `.meta`.
func TestOldDecisionInstallsNoUnfinishedSuccessor(t *testing.T) {
	disk := vfs.NewMem()
	_, v := twoDirectories(t, disk)
	decide := func(m *meta) bool {
		m.Compacted = new(uint16(0))
		return true
	}
	must(t, v.changeMeta(decide))
	_, err := v.Log().NewSuccessor(0)
	must(t, err)
	wantBlobsAfterRestart(t, disk, testDir, 1, 2)

	_, err = v.Log().NewSuccessor(1)
	must(t, errors.Join(err, v.changeMeta(decide)))
	after := disk.Image(vfs.LoseNothing, nil)
	closeStore(t, openTestStore(t, after, Config{}))
	if !bytes.Equal(readTestFile(t, after, testBase+".dat"), readTestFile(t, disk, testBase+".dat")) {
		t.Error("a successor of another revision has replaced the log")
	}
}
