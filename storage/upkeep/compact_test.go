package upkeep

import (
	"bytes"
	"sync"
	"syscall"
	"testing"

	"weed/internal/disk/vfs"
)

func TestCompactionStopsAtWhatItCannotTrust(t *testing.T) {
	for name, strike := range map[string]func(*copyOnDisk) CompactOptions{
		"a live record has another key": func(c *copyOnDisk) CompactOptions {
			at, _ := c.OffsetOf(5)
			flip(".dat", at+5, 1)(c)
			return CompactOptions{}
		},
		"a write during the compaction is damaged": func(c *copyOnDisk) CompactOptions {
			write := sync.OnceFunc(func() {
				at := c.SizeBytes()
				c.put(201, dataOf(201))
				flip(".dat", at+22, 1)(c)
			})
			return CompactOptions{Pace: func(int) error { write(); return nil }}
		},
		"the index file can't be read": func(c *copyOnDisk) CompactOptions {
			c.disk.SetFault(func(op vfs.Op) error {
				if op.Is("7.idx", vfs.OpRead) {
					return syscall.ENOMEM
				}
				return nil
			})
			return CompactOptions{}
		},
	} {
		t.Run(name, func(t *testing.T) {
			c := filled(t)
			options := strike(c)
			before := c.file(".dat")
			if _, err := c.Compact(options); err == nil || !bytes.HasPrefix(c.file(".dat"), before) {
				t.Errorf("the log was replaced: %v", err)
			}
			c.want(200, dataOf(200))
		})
	}
}
