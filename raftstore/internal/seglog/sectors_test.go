package seglog

import (
	"errors"
	"strings"
	"syscall"
	"testing"

	"github.com/hashicorp/raft"

	"weed/internal/disk/vfs"
)

func TestBadSectors(t *testing.T) {
	// The last of the four entries begins in page 3, and ends in page 4.
	const pageBytes, segmentBytes, entries = 4 << 10, 32 << 10, 4
	for _, c := range []struct {
		name                   string
		page                   int64
		damaged, failsAnAppend bool
	}{
		{"the start", 0, true, false},
		{"the middle", 2, true, false},
		{"the header of the last entry", 3, true, false},
		{"the end of the last entry", 4, true, true},
		{"the zeros after the end", 5, false, false},
	} {
		t.Run(c.name, func(t *testing.T) {
			disk := newDisk(t)
			l, err := Open(disk, "/log", segmentBytes)
			for i := uint64(1); i <= entries && err == nil; i++ {
				err = l.StoreLog(&raft.Log{Index: i, Data: []byte(strings.Repeat("x", 4500))})
			}
			if err != nil {
				t.Fatal(err)
			}
			name, reader, writer := l.last().file.Name(), open(t, disk), open(t, disk)
			if err := disk.Spoil(name, c.page*pageBytes, vfs.BadSector{}); err != nil {
				t.Fatal(err)
			}
			check := func(what string, err error, damaged bool) {
				t.Helper()
				if damaged != (err != nil) || damaged && (!errors.Is(err, ErrDamaged) || !strings.Contains(err.Error(), name)) {
					t.Errorf("%s: %v", what, err)
				}
			}
			changes := disk.OpCount()
			started, err := Open(disk, "/log", segmentBytes)
			if check("a start", err, c.damaged); err == nil && len(readAll(t, started)) != entries || err != nil && disk.OpCount() != changes {
				t.Error("a start has changed the log")
			}
			for i := range uint64(entries) {
				_ = reader.GetLog(i+1, new(raft.Log))
			}
			check("reads", reader.Damage(), c.damaged)
			if err := writer.StoreLog(&raft.Log{Index: entries + 1}); errors.Is(err, syscall.EIO) {
				t.Errorf("an append blames the whole disk: %v", err)
			}
			check("an append", writer.Damage(), c.failsAnAppend)
		})
	}
}
