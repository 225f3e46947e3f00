package vfs

import (
	"io/fs"
	"os"
	"path/filepath"

	"golang.org/x/sys/unix"
)

// DenyOthers does what chmod -R o= does. It is for new files whose modes a library has chosen. Some file systems have no modes, and a
// store must work there too, so failures are ignored.
func DenyOthers(root string) {
	_ = filepath.Walk(root, func(name string, info fs.FileInfo, err error) error {
		if err == nil && info.Mode()&fs.ModeSymlink == 0 {
			_ = os.Chmod(name, info.Mode()&^0o007)
		}
		return nil
	})
}

// HasFixedModes reports whether a new private file beside a file is open to all users. So it is on NTFS and SMB, whose mount gives all files
// one mode. It reports false if no file can be created there.
func HasFixedModes(name string) bool {
	name, err := filepath.EvalSymlinks(name)
	if err != nil {
		return false
	}
	probe, err := os.CreateTemp(filepath.Dir(name), ".weed.mode-*") // with the mode 600
	if err != nil {
		return false
	}
	defer func() { _, _ = probe.Close(), os.Remove(probe.Name()) }() // it is empty
	var file, fresh unix.Stat_t
	// A container may mount a single file from another file system.
	return unix.Stat(name, &file) == nil && unix.Stat(probe.Name(), &fresh) == nil && file.Dev == fresh.Dev && fresh.Mode&0o006 != 0
}
