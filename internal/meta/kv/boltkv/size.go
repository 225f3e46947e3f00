package boltkv

import (
	"os"
	"path/filepath"
	"syscall"
)

// DiskBytes returns the disk space that the store in a directory takes, with its logs and the log of its group. The store may be running.
// Errors: os.ErrNotExist, or those of the disk.
func DiskBytes(dir string) (uint64, error) {
	sum, err := allocatedBytes(filepath.Join(dir, FileName))
	if err != nil {
		return 0, err
	}
	names := []string{logName(0), logName(1)}
	group, _ := os.ReadDir(filepath.Join(dir, GroupDir)) // a single store has no such directory
	for _, f := range group {
		if filepath.Ext(f.Name()) != filepath.Ext(reserveName) {
			names = append(names, filepath.Join(GroupDir, f.Name()))
		}
	}
	for _, name := range names {
		bytes, _ := allocatedBytes(filepath.Join(dir, name)) // the group may just have deleted the file
		sum += bytes
	}
	return sum, nil
}

// allocatedBytes leaves out the hole that bbolt keeps at the end of its file.
func allocatedBytes(path string) (uint64, error) {
	info, err := os.Stat(path)
	if err != nil {
		return 0, err
	}
	if stat, ok := info.Sys().(*syscall.Stat_t); ok {
		return uint64(min(info.Size(), stat.Blocks*512)), nil
	}
	return uint64(info.Size()), nil
}
