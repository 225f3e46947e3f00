package vfs

import (
	"io/fs"
	"os"
	"path/filepath"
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
