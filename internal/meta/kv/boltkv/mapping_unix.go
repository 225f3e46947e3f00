//go:build unix

package boltkv

import (
	"os"

	"golang.org/x/sys/unix"
)

// mapFile maps a file for reading, or returns nil.
func mapFile(f *os.File, length int) []byte {
	b, err := unix.Mmap(int(f.Fd()), 0, length, unix.PROT_READ, unix.MAP_SHARED)
	if err != nil {
		return nil
	}
	_ = unix.Madvise(b, unix.MADV_RANDOM) // only a hint: a look-up needs no read-ahead
	return b
}

func unmap(b []byte) error { return unix.Munmap(b) }
