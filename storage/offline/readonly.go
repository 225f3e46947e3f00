package offline

import (
	"errors"
	"io"
	"io/fs"
	"os"
	"path"
	"syscall"

	"weed/internal/disk/vfs"
	"weed/storage"
)

// Inspect opens a volume as a server does, but changes nothing on the disk: a torn tail is not cut, the index file not
// completed, and nothing can be put. It takes no lock.
func Inspect(f storage.Files, cfg storage.Config) (*storage.Volume, error) {
	f.FS = readOnlyFS{f.FS}
	return f.Open(cfg)
}

// readOnlyFS lets nothing change: files open for reading only, and an index file that is not there is empty.
type readOnlyFS struct{ vfs.FS }

func (f readOnlyFS) OpenFile(name string, flag int, perm fs.FileMode) (vfs.File, error) {
	if flag == os.O_RDONLY {
		file, err := f.FS.OpenFile(name, flag, perm)
		if errors.Is(err, fs.ErrNotExist) && path.Ext(name) == ".idx" {
			return emptyFile(name), nil
		}
		return file, err
	}
	if _, err := f.Stat(name); err != nil && path.Ext(name) != ".idx" {
		return nil, err
	}
	return nil, &fs.PathError{Op: "open", Path: name, Err: syscall.EROFS}
}

func (readOnlyFS) Rename(oldName, _ string) error { return readOnlyError("rename", oldName) }
func (readOnlyFS) Remove(name string) error       { return readOnlyError("remove", name) }
func (readOnlyFS) SyncDir(string) error           { return nil }
func (readOnlyFS) MkdirAll(name string, _ fs.FileMode) error {
	return readOnlyError("mkdir", name)
}

func readOnlyError(op, name string) error {
	return &fs.PathError{Op: op, Path: name, Err: syscall.EROFS}
}

// emptyFile is a file of that name without content.
type emptyFile string

func (emptyFile) ReadAt([]byte, int64) (int, error) { return 0, io.EOF }
func (e emptyFile) WriteAt([]byte, int64) (int, error) {
	return 0, readOnlyError("write", string(e))
}
func (e emptyFile) Truncate(int64) error { return readOnlyError("truncate", string(e)) }
func (emptyFile) Close() error           { return nil }
func (emptyFile) Sync() error            { return nil }
func (emptyFile) Size() (int64, error)   { return 0, nil }
func (e emptyFile) Name() string         { return string(e) }
