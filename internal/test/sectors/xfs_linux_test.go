package sectors

import (
	"sync"
	"syscall"
	"testing"

	"weed/client"
	"weed/internal/disk"
	"weed/internal/disk/vfs"
)

func TestMediumErrorIsAFailureOfTheDisk(t *testing.T) {
	if state := disk.StateOf(syscall.ENODATA); state != disk.Failed {
		t.Errorf("the disk is %s", state)
	}
}

func TestBadSectorsHealOnXFS(t *testing.T) {
	t.Parallel()
	for name, sector := range map[string]vfs.BadSector{"ENODATA": {WriteErrno: syscall.ENODATA}, "blocks of 16 KiB": {BlockBytes: 16 << 10}} {
		t.Run(name, func(t *testing.T) {
			c, s := newCluster(t, 2)
			places := []struct {
				extension string
				logBytes  int64
				share     float64
			}{{".dat", 50_000, 1}, {".dat", 60_000, 1}, {".dat", 14 * vfs.PageBytes, 1}, {".dat", 60_000, 0.5}, {".idx", 9000, 1}, {".crc", 9000, 1}}
			sizeOf := func(name string) int64 {
				info, err := s[0].disk.Stat(name)
				must(t, err)
				return info.Size()
			}
			ids := c.fill(2*len(places), "001", []write{{1, content(1, 800)}})
			for i, id := range ids {
				first := sizeOf(baseOf(id) + ".dat")
				overhead := first - 8 - 800 // of a record
				c.write(id, write{2, content(2, int(places[i/2].logBytes-first-overhead))})
			}
			c.awaitMembers(s...)
			for i, id := range ids {
				name := baseOf(id) + places[i/2].extension
				must(t, s[i%2].disk.Spoil(name, int64(places[i/2].share*float64(sizeOf(name)-1)), sector))
			}
			var writes sync.WaitGroup
			for _, id := range ids { // each may wait for a repair
				writes.Go(func() { _, _ = c.client.Upload(t.Context(), fidOf(id, 99), &client.Blob{Data: content(99, 100)}) })
			}
			writes.Wait()
			for _, id := range ids {
				c.write(id, write{99, content(99, 100)})
			}
			c.awaitScrubbed(s...)
			c.awaitWhole()
		})
	}
}
