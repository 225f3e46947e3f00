package vfs

import (
	"os"
	"path/filepath"
	"testing"

	"golang.org/x/sys/unix"
)

// A crash after allocate must find the file as long as it was: zeros would count as a torn record.
func TestAllocateKeepsTheSize(t *testing.T) {
	f, err := os.Create(filepath.Join(t.TempDir(), "f"))
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	fd := int(f.Fd())
	allocate(fd, 0, allocateFromBytes)
	var file unix.Stat_t
	var system unix.Statfs_t
	if unix.Fstat(fd, &file) != nil || unix.Fstatfs(fd, &system) != nil {
		t.Fatal("the file can't be looked at")
	}
	if allocated := file.Blocks*512 >= allocateFromBytes; file.Size != 0 || allocated != (system.Type == unix.EXT4_SUPER_MAGIC) {
		t.Errorf("%d bytes in %d blocks on a file system of type %#x", file.Size, file.Blocks, system.Type)
	}
}
