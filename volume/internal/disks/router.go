package disks

import (
	"io"
	"io/fs"
	"path"

	"weed/internal/disk"
	"weed/internal/disk/vfs"
)

// router sends each call to the file system of its directory.
type router struct {
	m *Manager
	// own is the file system of the directory ownPath, even after that directory was opened again. So what is left of a former
	// opening stays fenced. It is nil in a router for all directories.
	own     *disk.FS
	ownPath string
}

// bayOf returns the bay of a directory or of a file in it, nil for any other path.
func (r router) bayOf(name string) (found *bay) {
	name = path.Clean(name)
	for i := range r.m.bays {
		switch s := r.m.bays[i].Load(); s.path {
		case name:
			return s
		case path.Dir(name):
			found = s
		}
	}
	return found
}

func (r router) of(name string) vfs.FS {
	switch s := r.bayOf(name); {
	case s == nil:
		return r.m.raw
	case s.path == r.ownPath:
		return r.own
	default:
		return s.fs.Load()
	}
}

// Stat takes another directory that can't be read for empty. A view looks for SeaweedFS's shards everywhere, and a broken disk must not
// keep the volumes of other disks from opening.
func (r router) Stat(name string) (fs.FileInfo, error) {
	s := r.bayOf(name)
	if s == nil || r.own == nil || s.path == r.ownPath {
		return r.of(name).Stat(name)
	}
	if state := s.watch.Status().State; state != disk.Failed && state != disk.Missing && !s.remembered().Forgotten {
		if info, err := s.fs.Load().Stat(name); err == nil {
			return info, nil
		}
	}
	return nil, &fs.PathError{Op: "stat", Path: name, Err: fs.ErrNotExist}
}

func (r router) OpenFile(name string, flag int, perm fs.FileMode) (vfs.File, error) {
	return r.of(name).OpenFile(name, flag, perm)
}

func (r router) ReadDir(name string) ([]fs.DirEntry, error)   { return r.of(name).ReadDir(name) }
func (r router) Rename(oldName, newName string) error         { return r.of(oldName).Rename(oldName, newName) }
func (r router) Remove(name string) error                     { return r.of(name).Remove(name) }
func (r router) MkdirAll(name string, perm fs.FileMode) error { return r.of(name).MkdirAll(name, perm) }
func (r router) SyncDir(name string) error                    { return r.of(name).SyncDir(name) }
func (r router) Lock(name string) (io.Closer, error)          { return r.of(name).Lock(name) }
func (r router) Usage(name string) (vfs.Usage, error)         { return r.of(name).Usage(name) }
