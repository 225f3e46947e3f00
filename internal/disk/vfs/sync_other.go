//go:build !linux

package vfs

import "os"

// Sync must not call fsync, which leaves the bytes in the drive's cache on macOS. Package os uses F_FULLFSYNC there.
func (f *osFile) Sync() error { return f.File.Sync() }

// openDirect returns nil: direct writes are used on Linux only.
func openDirect(string) *os.File { return nil }

// uncache does nothing: not all systems take such advice.
func uncache(int, int64, int64) error { return nil }

// allocate does nothing: it is for ext4.
func allocate(int, int64, int64) {}

func stopReadAhead(int) error { return nil }
