package storage

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"weed/internal/blob"
	"weed/internal/disk/vfs"
	"weed/internal/erasure"
	"weed/internal/task/idlock"
)

// Directory is a place for volumes.
type Directory struct {
	Path string
	// MaxVolumes is the number of volumes that it may hold; 0 derives it from the room on the disk.
	MaxVolumes int
}

// LockName is the file that keeps two processes from opening one directory.
const LockName = ".weed.lock"

// Store is the set of volumes in a server's directories.
//
// No lock that all volumes need is held during a call to a disk. So a disk that hangs holds up only its own volumes.
type Store struct {
	cfg  Config
	dirs []*directory

	changing sync.RWMutex                // held for reading while a volume is created, replaced or removed, and for writing by Close
	ids      idlock.Locks[blob.VolumeID] // the same for one volume
	closed   bool                        // guarded by changing

	mu       sync.Mutex                                      // guards unserved, and changes of volumes
	volumes  atomic.Pointer[map[blob.VolumeID]*placedVolume] // replaced, never changed
	unserved []blob.VolumeID

	unopenable     unopenables
	sizeLimitBytes atomic.Int64 // see SetSizeLimit

	spaceMu   sync.Mutex // held by CheckSpace
	choosing  sync.Mutex // held while a slot is reserved or taken
	importing sync.Mutex // held by Import
}

type directory struct {
	Directory
	open     atomic.Pointer[openDirectory] // nil while it is closed
	use      atomic.Int32                  // a DirectoryUse
	arriving int                           // volumes that are being created here; guarded by Store.choosing
	drafts   sync.Map                      // has the id of each Draft here
	keeping  sync.Mutex                    // held while a small file of the directory is replaced
	// roomAt is the number of free bytes at which the disk, which had no room for an append, has room again; 0 if it
	// has.
	roomAt atomic.Uint64
	allowance
}

type placedVolume struct {
	*Volume
	dir int
}

// place takes a volume in, before anyone else knows it.
func (s *Store) place(v *Volume, dir int) *placedVolume {
	v.readOnly.bound(&v.stats.length, &s.sizeLimitBytes, &s.dirs[dir].allowance)
	return &placedVolume{v, dir}
}

// NewStore returns a store whose directories are closed. It touches nothing: see OpenDirectory.
func NewStore(dirs []Directory, cfg Config) *Store {
	s := &Store{cfg: cfg.withDefaults()}
	s.volumes.Store(&map[blob.VolumeID]*placedVolume{})
	for _, d := range dirs {
		s.dirs = append(s.dirs, &directory{Directory: d})
	}
	return s
}

// OpenStore creates missing directories, locks them, and opens every volume in them. Volumes that can't be
// opened are reported to the logger and left alone. A directory that can't be used is an error.
func OpenStore(fsys vfs.FS, dirs []Directory, cfg Config) (*Store, error) {
	o, err := BeginOpen(fsys, dirs, cfg)
	if err != nil {
		return nil, err
	}
	o.Load()
	return o.Store(), nil
}

// Opening is OpenStore in steps, for a caller that lends it several goroutines.
type Opening struct {
	s    *Store
	dirs []*Listing
}

// BeginOpen locks the directories and lists their volumes. Of volumes with the same id, the one in the first directory counts.
func BeginOpen(fsys vfs.FS, dirs []Directory, cfg Config) (*Opening, error) {
	if len(dirs) == 0 {
		return nil, errors.New("no directory for volumes is given")
	}
	o := &Opening{s: NewStore(dirs, cfg)}
	seen := map[blob.VolumeID]string{}
	for i := range dirs {
		l, err := o.s.OpenDirectory(i, fsys, false)
		if err != nil {
			return nil, errors.Join(err, o.s.Close())
		}
		l.skipSeen(seen)
		l.Enter(UseAll)
		o.dirs = append(o.dirs, l)
	}
	return o, nil
}

// Load opens volumes until none is left. It may be called concurrently.
func (o *Opening) Load() {
	for _, l := range o.dirs {
		l.Load()
	}
}

// Store ends the opening, after every Load has returned.
func (o *Opening) Store() *Store {
	for _, l := range o.dirs {
		l.Admit(l.Volumes())
	}
	for _, l := range o.dirs {
		l.NoteUnserved()
	}
	o.s.CheckSpace() // before the first put
	return o.s
}

// lock begins a change of one volume.
func (s *Store) lock(id blob.VolumeID) (unlock func()) {
	s.changing.RLock()
	unlockID := s.ids.Lock(id)
	return func() {
		unlockID()
		s.changing.RUnlock()
	}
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
	return s.create(id, collection, Superblock{Version: CurrentVersion, Placement: placement, TTL: ttl, Revision: revision}, nil, bytes, false)
}

// CreateInReserve is CreateCopy for a repair, which may use the space that a disk keeps for compactions.
func (s *Store) CreateInReserve(id blob.VolumeID, collection string, placement blob.Placement, ttl blob.TTL, revision uint16, bytes uint64) (*Volume, error) {
	return s.create(id, collection, Superblock{Version: CurrentVersion, Placement: placement, TTL: ttl, Revision: revision}, nil, bytes, true)
}

func (s *Store) create(id blob.VolumeID, collection string, super Superblock, column *erasure.ColumnState, bytes uint64, inReserve bool) (*Volume, error) {
	if err := blob.CheckCollection(collection); err != nil {
		return nil, err
	}
	defer s.lock(id)()
	if s.closed {
		return nil, ErrClosed
	}
	if _, ok := s.Volume(id); ok {
		return nil, fmt.Errorf("volume %d: %w", id, ErrVolumeExists)
	}
	if bytes > 0 { // another copy has the volume
		if err := s.unopenable.makeWay(id, s.cfg.Logger); err != nil {
			return nil, fmt.Errorf("volume %d: %w", id, err)
		}
	}
	var tried []int
	var failed error
	for { // a disk may have failed since it was probed, and the next disk may work
		i, fsys, err := s.reserveSlot(bytes, tried)
		if err != nil && inReserve {
			i, fsys, err = s.borrowSlot(bytes, tried, err)
		}
		if err != nil {
			return nil, cmp.Or(failed, err)
		}
		var v *Volume
		if column != nil {
			err = s.dirs[i].holdColumns(fsys)
		}
		if err == nil {
			v, err = Files{fsys, s.dirs[i].Path, collection, id}.create(headOf(super, column), meta{Column: column}, s.cfg)
		}
		s.arrive(v, i)
		if err == nil || errors.Is(err, ErrVolumeExists) {
			return v, err
		}
		tried, failed = append(tried, i), err
	}
}

// Delete closes a volume whose writer has ended, and removes its files. collection must be the volume's: an order meant for
// another volume of that id does nothing but fail with ErrNoVolume.
func (s *Store) Delete(id blob.VolumeID, collection string) error {
	defer s.lock(id)()
	v, ok := s.Volume(id)
	if !ok || v.collection != collection {
		return fmt.Errorf("volume %d of collection %q: %w", id, collection, ErrNoVolume)
	}
	s.Withdraw(v)
	return v.remove()
}

// Withdraw takes a volume out of the store, and leaves it open. It never waits for a disk.
func (s *Store) Withdraw(v *Volume) {
	s.replace(func(m map[blob.VolumeID]*placedVolume) {
		if p := m[v.id]; p != nil && p.Volume == v {
			delete(m, v.id)
		}
	})
}

// replace publishes a changed copy of the set.
func (s *Store) replace(change func(map[blob.VolumeID]*placedVolume)) {
	s.mu.Lock()
	defer s.mu.Unlock()
	next := maps.Clone(*s.volumes.Load())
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

// Close closes every volume and releases the directories; their writers have ended before. It is idempotent.
func (s *Store) Close() error {
	s.changing.Lock()
	defer s.changing.Unlock()
	if s.closed {
		return nil
	}
	s.closed = true
	var errs error
	for _, p := range *s.volumes.Load() {
		if err := p.Close(); err != nil {
			errs = errors.Join(errs, fmt.Errorf("close volume %d: %w", p.id, err))
		}
	}
	for i := range s.dirs {
		errs = errors.Join(errs, s.CloseDirectory(i))
	}
	return errs
}
