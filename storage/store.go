package storage

import (
	"errors"
	"fmt"
	"io"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"

	"weed/internal/blob"
	"weed/internal/vfs"
)

// Directory is a place for volumes.
type Directory struct {
	Path string
	// MaxVolumes is the number of volumes that it may hold; 0 derives it from the room on the disk.
	MaxVolumes int
}

// lockName is the file that keeps two processes from opening one directory.
const lockName = ".weed.lock"

// Store is the set of volumes in a server's directories.
type Store struct {
	fs   vfs.FS
	cfg  Config
	dirs []*directory

	unserved []blob.VolumeID

	mu      sync.Mutex // guards changes of the set of volumes
	closed  bool
	volumes atomic.Pointer[map[blob.VolumeID]*placedVolume] // replaced, never changed

	sizeLimitBytes atomic.Int64 // see SetSizeLimit

	compacting sync.Mutex // held by Compact

	spaceMu sync.Mutex // held by CheckSpace
}

type directory struct {
	Directory
	lock io.Closer
	// roomAt is the number of free bytes at which the disk, which had no room for an append, has room again; 0 if it
	// has.
	roomAt atomic.Uint64
	// spareBytes is what blobs may take of the disk: see causes.
	spareBytes atomic.Int64
}

type placedVolume struct {
	*Volume
	dir int
}

// place takes a volume in, before anyone else knows it.
func (s *Store) place(v *Volume, dir int) *placedVolume {
	v.readOnly.bound(&v.stats.length, &s.sizeLimitBytes, &s.dirs[dir].spareBytes)
	return &placedVolume{v, dir}
}

// OpenStore creates missing directories, locks them, and opens every volume in them. Volumes that can't be
// opened are reported to the logger and left alone. A directory that can't be used is an error.
func OpenStore(fsys vfs.FS, dirs []Directory, cfg Config) (*Store, error) {
	s := &Store{fs: fsys, cfg: cfg.withDefaults()}
	s.volumes.Store(&map[blob.VolumeID]*placedVolume{})
	err := s.openDirectories(dirs)
	var found []foundVolume
	var files []string
	if err == nil {
		found, files, err = s.findVolumes()
	}
	if err != nil {
		return nil, errors.Join(err, s.unlock())
	}
	s.loadSizeLimit()
	s.openVolumes(found)
	s.findUnserved(files)
	s.CheckSpace() // before the first put
	return s, nil
}

// Volume finds an open volume. It takes no lock.
func (s *Store) Volume(id blob.VolumeID) (*Volume, bool) {
	p, ok := (*s.volumes.Load())[id]
	if !ok {
		return nil, false
	}
	return p.Volume, true
}

// PlacedStatus is a volume's status and the ordinal of its directory.
type PlacedStatus struct {
	VolumeStatus
	Directory int
}

// Volumes returns the status of every volume in the order of their ids.
func (s *Store) Volumes() []PlacedStatus {
	volumes := *s.volumes.Load()
	all := make([]PlacedStatus, 0, len(volumes))
	for _, p := range volumes {
		all = append(all, PlacedStatus{p.Status(), p.dir})
	}
	slices.SortFunc(all, func(a, b PlacedStatus) int { return int(int64(a.ID) - int64(b.ID)) })
	return all
}

// Create makes a new, empty volume in the directory with the most free slots among those with room. Errors:
// ErrVolumeExists, ErrNoSlot, ErrNoSpace, ErrClosed, or the disk's.
func (s *Store) Create(id blob.VolumeID, collection string, placement blob.Placement, ttl blob.TTL) (*Volume, error) {
	return s.CreateCopy(id, collection, placement, ttl, 0, 0)
}

// CreateCopy is Create for a volume that is to get the log of another copy, which was compacted so often and has so many
// bytes.
func (s *Store) CreateCopy(id blob.VolumeID, collection string, placement blob.Placement, ttl blob.TTL, revision uint16, bytes uint64) (*Volume, error) {
	if err := blob.CheckCollection(collection); err != nil {
		return nil, err
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.closed {
		return nil, ErrClosed
	}
	if _, ok := s.Volume(id); ok {
		return nil, fmt.Errorf("volume %d: %w", id, ErrVolumeExists)
	}
	i, err := s.roomiest(bytes)
	if err != nil {
		return nil, err
	}
	super := Superblock{Version: CurrentVersion, Placement: placement, TTL: ttl, Revision: revision}
	v, err := createVolume(s.fs, s.dirs[i].Path, id, collection, super, s.cfg)
	if err != nil {
		return nil, err
	}
	s.replace(func(m map[blob.VolumeID]*placedVolume) { m[id] = s.place(v, i) })
	return v, nil
}

// Delete closes a volume and removes its files. collection must be the volume's: an order meant for
// another volume of that id does nothing but fail with ErrNoVolume.
func (s *Store) Delete(id blob.VolumeID, collection string) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	v, ok := s.Volume(id)
	if !ok || v.collection != collection {
		return fmt.Errorf("volume %d of collection %q: %w", id, collection, ErrNoVolume)
	}
	s.replace(func(m map[blob.VolumeID]*placedVolume) { delete(m, id) })
	return v.remove()
}

// replace publishes a changed copy of the set. s.mu is held.
func (s *Store) replace(change func(map[blob.VolumeID]*placedVolume)) {
	old := *s.volumes.Load()
	next := make(map[blob.VolumeID]*placedVolume, len(old)+1)
	for id, p := range old {
		next[id] = p
	}
	change(next)
	s.volumes.Store(&next)
}

// SyncEvery returns how often the policy wants volumes to be synced besides: 0 for never.
func (s *Store) SyncEvery() time.Duration {
	if s.cfg.Sync != SyncInterval {
		return 0
	}
	return s.cfg.SyncInterval
}

// Close closes every volume and releases the directories. It is idempotent.
func (s *Store) Close() error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.closed {
		return nil
	}
	s.closed = true
	var mu sync.Mutex // guards errs
	var errs []error
	var group errgroup.Group
	group.SetLimit(16)
	for _, p := range *s.volumes.Load() {
		group.Go(func() error {
			if err := p.Close(); err != nil {
				mu.Lock()
				defer mu.Unlock()
				errs = append(errs, fmt.Errorf("close volume %d: %w", p.id, err))
			}
			return nil
		})
	}
	_ = group.Wait()    // its functions return no errors
	s.compacting.Lock() // until one that was under way has removed its files
	defer s.compacting.Unlock()
	errs = append(errs, s.unlock())
	return errors.Join(errs...)
}

func (s *Store) unlock() error {
	var errs []error
	for _, d := range s.dirs {
		errs = append(errs, d.lock.Close())
	}
	return errors.Join(errs...)
}
