package storage

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"path"
	"slices"
	"strings"
	"sync/atomic"

	"weed/internal/blob"
	"weed/internal/disk/reserve"
	"weed/internal/disk/vfs"
)

// DirectoryUse says what a store may do in a directory that is open.
type DirectoryUse int32

// The uses.
const (
	UseAll      DirectoryUse = iota
	UseExisting              // the directory gets no new volume, and offers no free space
	UseReads                 // nothing is written to it
)

// openDirectory is a directory while it is open. A directory that is opened again gets a new value, with its own file system.
type openDirectory struct {
	fs   *reservedFS
	lock io.Closer // nil if it was opened for reading
}

// writable returns the file system of a directory, or nil if nothing may be written there.
func (d *directory) writable() *reservedFS {
	if open := d.open.Load(); open != nil && DirectoryUse(d.use.Load()) != UseReads {
		return open.fs
	}
	return nil
}

// SetUse changes the use of the directory with this ordinal.
func (s *Store) SetUse(dir int, use DirectoryUse) { s.dirs[dir].use.Store(int32(use)) }

// IsEmpty reports whether a directory has no volume, and none is being created there.
func (s *Store) IsEmpty(dir int) bool {
	s.choosing.Lock()
	defer s.choosing.Unlock()
	for _, p := range *s.volumes.Load() {
		if p.dir == dir {
			return false
		}
	}
	return s.dirs[dir].arriving == 0
}

// CloseDirectory unlocks a directory. Its volumes must have been withdrawn.
func (s *Store) CloseDirectory(dir int) error {
	if open := s.dirs[dir].open.Swap(nil); open != nil && open.lock != nil {
		return open.lock.Close()
	}
	return nil
}

// Listing is a directory that is being opened. Only Enter, Admit and NoteUnserved change the store, and they never wait for the disk.
type Listing struct {
	s       *Store
	dir     int
	open    *openDirectory
	files   []string // all that are there
	found   []Files
	taken   atomic.Int64 // of found
	volumes []*Volume    // in the order of found; nil for those that can't be opened

	sizeLimitBytes int64 // that the directory remembers
}

// OpenDirectory creates, locks and lists the directory with this ordinal. With readOnly it only lists the directory.
func (s *Store) OpenDirectory(dir int, fsys vfs.FS, readOnly bool) (*Listing, error) {
	name := s.dirs[dir].Path
	l := &Listing{s: s, dir: dir, open: &openDirectory{}}
	if !readOnly {
		if err := MakeDirectory(fsys, name); err != nil {
			return nil, fmt.Errorf("directory %s can't be created: %w", name, err)
		}
		lock, err := fsys.Lock(lockIn(fsys, name))
		if errors.Is(err, vfs.ErrLocked) {
			return nil, fmt.Errorf("directory %s is in use by another process: stop it or choose another directory: %w", name, err)
		}
		if err != nil {
			return nil, fmt.Errorf("directory %s can't be written: %w", name, err)
		}
		l.open.lock = lock
	}
	l.open.fs = &reservedFS{fsys, reserve.New(fsys, path.Join(name, reserveFileName), reserveFileBytes)}
	if err := l.list(name); err != nil {
		return nil, errors.Join(err, l.Abort())
	}
	l.loadSizeLimit()
	return l, nil
}

// list finds the volumes. Of those with the same id the first by name counts.
func (l *Listing) list(dir string) error {
	if err := l.settleSwaps(dir); err != nil {
		return err
	}
	entries, err := l.open.fs.ReadDir(dir)
	if err != nil {
		return fmt.Errorf("directory %s can't be listed: %w", dir, err)
	}
	for _, entry := range entries {
		name := path.Join(dir, entry.Name())
		l.dropDraft(name)
		l.files = append(l.files, name)
		base, ok := strings.CutSuffix(entry.Name(), ".dat")
		if !ok || entry.IsDir() {
			continue
		}
		collection, id, err := blob.ParseVolumeFileName(base)
		if err != nil {
			l.s.cfg.Logger.Warn("file does not belong to a volume and is ignored", "file", name)
			continue
		}
		l.found = append(l.found, Files{l.open.fs, dir, collection, id})
	}
	l.skipSeen(map[blob.VolumeID]string{})
	return nil
}

// skipSeen leaves the volumes untouched whose ids were seen, and adds the others to seen.
func (l *Listing) skipSeen(seen map[blob.VolumeID]string) {
	l.found = slices.DeleteFunc(l.found, func(f Files) bool {
		first, twice := seen[f.ID]
		if twice {
			l.s.cfg.Logger.Error("volume is here twice: only the first is served", "volume", f.ID, "served", first, "ignored", f.Base()+".dat")
		} else {
			seen[f.ID] = f.Base() + ".dat"
		}
		return twice
	})
	l.volumes = make([]*Volume, len(l.found))
}

// Load opens volumes until none is left. It may be called concurrently.
func (l *Listing) Load() {
	for i := l.taken.Add(1) - 1; i < int64(len(l.found)); i = l.taken.Add(1) - 1 {
		var err error
		if l.volumes[i], err = l.found[i].Open(l.s.cfg); err != nil {
			l.s.cfg.Logger.Error("volume can't be opened and is left alone", "volume", l.found[i].ID, "error", err)
		}
		l.s.unopenable.note(l.found[i], err)
	}
}

// Volumes returns the volumes that Load has opened.
func (l *Listing) Volumes() []*Volume {
	return slices.DeleteFunc(slices.Clone(l.volumes), func(v *Volume) bool { return v == nil })
}

// Enter makes the directory an open directory of the store.
func (l *Listing) Enter(use DirectoryUse) {
	l.s.sizeLimitBytes.CompareAndSwap(0, l.sizeLimitBytes)
	l.s.SetUse(l.dir, use)
	l.s.dirs[l.dir].open.Store(l.open)
}

// Admit adds volumes of the listing to the store. The store must have no volume with one of their ids.
func (l *Listing) Admit(volumes []*Volume) {
	l.s.replace(func(m map[blob.VolumeID]*placedVolume) {
		for _, v := range volumes {
			m[v.id] = l.s.place(v, l.dir)
		}
	})
}

// Abort closes the volumes and unlocks the directory, in place of Enter.
func (l *Listing) Abort() (err error) {
	for _, v := range l.Volumes() {
		err = errors.Join(err, v.Close())
	}
	if l.open.lock != nil {
		err = errors.Join(err, l.open.lock.Close())
	}
	return err
}

// MakeDirectory makes a directory and those above it durably: what is in it can't outlive its name.
func MakeDirectory(fsys vfs.FS, name string) error {
	parents := []string{path.Dir(name)} // always: the one who made it may have had no time to sync
	made := false
	for at := name; ; at = path.Dir(at) {
		if _, err := fsys.Stat(at); !errors.Is(err, fs.ErrNotExist) {
			break
		}
		made = true
		parents = append(parents, path.Dir(at))
	}
	if err := fsys.MkdirAll(name, 0o750); err != nil {
		return err
	}
	for _, parent := range slices.Compact(parents) {
		if err := fsys.SyncDir(parent); err != nil && (made || !errors.Is(err, fs.ErrPermission)) {
			return err
		}
	}
	return nil
}

// settleSwaps completes what is left of swaps of volumes' files in a directory. What a backup has left that did not come
// so far may be gone on with, and stays.
func (l *Listing) settleSwaps(dir string) error {
	entries, err := l.open.fs.ReadDir(dir)
	if err != nil {
		return fmt.Errorf("directory %s can't be listed: %w", dir, err)
	}
	for _, entry := range entries {
		base, ok := strings.CutSuffix(entry.Name(), swapExtension)
		collection, id, err := blob.ParseVolumeFileName(base)
		if !ok || err != nil {
			continue
		}
		if err := (Files{l.open.fs, dir, collection, id}).FinishSwap(); err != nil {
			l.s.cfg.Logger.Error("the leftover files of a backup can't be cleaned up", "file", path.Join(dir, entry.Name()), "error", err)
		}
	}
	return nil
}

// LockDirectory locks a directory that is there.
func LockDirectory(fsys vfs.FS, dir string) (io.Closer, error) {
	if info, err := fsys.Stat(dir); err != nil {
		return nil, fmt.Errorf("directory %s can't be read: %w", dir, err)
	} else if !info.IsDir() {
		return nil, fmt.Errorf("%s is not a directory", dir)
	}
	lock, err := fsys.Lock(lockIn(fsys, dir))
	if errors.Is(err, vfs.ErrLocked) {
		return nil, fmt.Errorf("directory %s: %w", dir, ErrInUse)
	}
	if err != nil {
		return nil, fmt.Errorf("directory %s can't be locked: %w", dir, err)
	}
	return lock, nil
}
