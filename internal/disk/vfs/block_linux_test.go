package vfs

import (
	"testing"

	"golang.org/x/sys/unix"
)

func TestUsageInDockerDesktop(t *testing.T) {
	got := usageOf(&unix.Statfs_t{Bsize: 1 << 20, Frsize: 4096, Blocks: 200 << 8, Bfree: 60 << 8, Bavail: 50 << 8})
	if want := (Usage{TotalBytes: 200 << 20, FreeBytes: 50 << 20, WithheldBytes: 10 << 20}); got != want {
		t.Errorf("got %+v, want %+v", got, want)
	}
}
