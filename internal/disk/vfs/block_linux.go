package vfs

import (
	"cmp"

	"golang.org/x/sys/unix"
)

// statfsUnit returns the unit in which statfs counts. On Linux, Bsize is only the best size of a transfer: 1 MiB in Docker Desktop.
func statfsUnit(st *unix.Statfs_t) uint64 { return uint64(cmp.Or(st.Frsize, st.Bsize)) }
