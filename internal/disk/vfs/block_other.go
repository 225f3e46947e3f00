//go:build !linux

package vfs

import "golang.org/x/sys/unix"

// statfsUnit returns the unit in which statfs counts.
func statfsUnit(st *unix.Statfs_t) uint64 { return uint64(st.Bsize) }
