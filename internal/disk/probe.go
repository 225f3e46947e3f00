package disk

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path"
	"syscall"

	"weed/internal/disk/vfs"
)

// ProbeName is the file that a probe writes. It holds no data.
const ProbeName = ".weed.probe"

// Depth is how far a probe goes.
type Depth uint8

// The depths.
const (
	// Shallow opens a file and writes zero bytes, which needs no work of the disk. A file system that is unmounted, read-only or
	// shut down refuses that, and a frozen file system blocks it.
	Shallow Depth = iota
	// Deep also writes, syncs and reads one block. On a spinning disk that costs up to three flushes.
	Deep
)

// Probe returns a function for Config.Probe, which tests dir.
//
// marker names a file that dir is known to hold. Without that file the probe fails with ErrMissing and writes nothing,
// because dir may be a bare mount point.
func Probe(fsys vfs.FS, dir, marker string) func(Depth) error {
	return func(depth Depth) error {
		_, err := fsys.Stat(path.Join(dir, marker))
		if errors.Is(err, fs.ErrNotExist) || errors.Is(err, syscall.ENOTDIR) {
			return fmt.Errorf("%w: there is no %s", ErrMissing, path.Join(dir, marker))
		}
		if err != nil {
			return err
		}
		f, err := fsys.OpenFile(path.Join(dir, ProbeName), os.O_RDWR|os.O_CREATE, 0o640)
		if err != nil {
			return err
		}
		defer f.Close()
		if depth == Shallow {
			_, err := f.WriteAt(nil, 0)
			return err
		}
		// The block is overwritten in place, so the sync does not wait for the file system's journal.
		block := make([]byte, vfs.HoleBytes)
		if _, err := f.WriteAt(block, 0); err != nil {
			return err
		}
		if err := f.Sync(); err != nil {
			return err
		}
		if cached, ok := f.(vfs.Uncacher); ok {
			_ = cached.Uncache(0, int64(len(block))) // only advice
		}
		_, err = f.ReadAt(block, 0)
		return err
	}
}

// ProbeState is StateOf for an error that concerns a whole directory, such as a probe's. Here every error counts,
// unless the process itself lacks something.
func ProbeState(err error) State {
	switch state := StateOf(err); {
	case err == nil, errors.Is(err, syscall.EMFILE), errors.Is(err, syscall.ENFILE), errors.Is(err, syscall.ENOMEM):
		return OK
	case state != OK:
		return state
	case errors.Is(err, fs.ErrPermission):
		return ReadOnly
	}
	return Failed
}

// With less than fullBytes, or less than one part in fullShare of a small disk, the reserves of a master or a filer can't be refilled.
const fullBytes, fullShare = 8 << 20, 16

// CheckSpace returns ENOSPC if the disk of a master's or a filer's directory is full. A probe overwrites its block, and so does not notice that.
func CheckSpace(fsys vfs.FS, dir string) (vfs.Usage, error) {
	u, err := fsys.Usage(dir)
	if err == nil && u.FreeBytes < min(fullBytes, u.TotalBytes/fullShare) {
		return u, syscall.ENOSPC
	}
	return u, nil
}

// OthersCanRead reports whether a directory has the modes that releases up to 0.5.0 gave it under the umask 022. A look at every file
// would cost too much for a probe. So marker and the probe's file stand for all files, because they are as old as the store.
func OthersCanRead(dir, marker string) bool {
	allows := func(name string, mode fs.FileMode) bool {
		info, err := os.Stat(path.Join(dir, name))
		return err == nil && info.Mode()&mode != 0
	}
	return allows(".", 0o001) && (allows(marker, 0o004) || allows(ProbeName, 0o004))
}
