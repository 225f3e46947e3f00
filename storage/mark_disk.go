package storage

import (
	"fmt"
	"path"
	"strings"

	"weed/internal/disk/vfs"
	"weed/storage/record"
)

// MarkDisk gives a directory an identity, and makes it a disk of `weed server -disks`. Only a store with Config.Disk opens it from then
// on, and no earlier release does. An identity without a name gets one when the directory is opened. The caller has locked the directory.
func MarkDisk(fsys vfs.FS, dir string, own Identity) error {
	// The first release reads no identity. But it refuses a directory whose lock it can't open as a file.
	lock := path.Join(dir, LockName)
	var err error
	if lockIn(fsys, dir) == lock {
		if err = ignoreMissing(fsys.Remove(lock)); err == nil {
			err = fsys.MkdirAll(lock, 0o750)
		}
	}
	if err == nil {
		err = fsys.SyncDir(dir)
	}
	if err == nil {
		err = saveIdentity(fsys, dir, own.file(Config{Disk: true}.identityVersion(fsys, dir)))
	}
	if err != nil {
		return fmt.Errorf("mark the directory %s as a disk: %w", dir, record.DiskError(err))
	}
	return nil
}

// lockIn returns the file that locks a directory. After MarkDisk, LockName is a directory with that file in it.
func lockIn(fsys vfs.FS, dir string) string {
	lock := path.Join(dir, LockName)
	if info, err := fsys.Stat(lock); err == nil && info.IsDir() {
		return path.Join(lock, "lock")
	}
	return lock
}

// firstName returns the name of a disk that is first opened at an address. The former server keeps its name, even if it has left that address.
func (own Identity) firstName(address string) string {
	if address != own.Former {
		return address
	}
	return "server-" + strings.ToLower(own.ID[:min(len(own.ID), 12)]) + address[max(0, strings.LastIndexByte(address, ':')):]
}
