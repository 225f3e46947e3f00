//go:build !linux

package vfs

// FindPinned finds no pages, because only Linux has a Puncher.
func FindPinned(File) (Pinned, error) { return Pinned{}, nil }

// DetachPinned works only on Linux.
func DetachPinned(File, int64) error { return nil }
