package storage

import (
	"errors"
	"fmt"
	"slices"
	"sync"

	"weed/internal/blob"
)

// Import takes in a volume of so many bytes, whose files write creates. Errors: those of Create and of write.
func (s *Store) Import(id blob.VolumeID, collection string, bytes uint64, write func(Files) error) (*Volume, error) {
	if err := blob.CheckCollection(collection); err != nil {
		return nil, err
	}
	s.importing.Lock()
	defer s.importing.Unlock()
	if _, ok := s.Volume(id); ok || slices.Contains(s.Unserved(), id) {
		return nil, fmt.Errorf("volume %d: %w", id, ErrVolumeExists)
	}
	dir, fsys, err := s.reserveSlot(bytes, nil)
	if err != nil {
		return nil, err
	}
	var v *Volume
	arrive := sync.OnceFunc(func() { s.arrive(v, dir) })
	defer arrive()
	// The files get their names under the lock, so that they replace no volume that was created meanwhile.
	f := Files{fsys, s.dirs[dir].Path, collection, id}
	if err = f.Partial().Remove(); err == nil {
		err = write(f.Partial())
	}
	defer s.lock(id)()
	if _, ok := s.Volume(id); ok {
		err = fmt.Errorf("volume %d: %w", id, ErrVolumeExists)
	} else if s.closed {
		err = ErrClosed
	}
	if err != nil {
		return nil, errors.Join(err, f.Partial().Remove())
	}
	if err := f.Swap(); err != nil {
		return nil, err
	}
	v, err = f.Open(s.cfg)
	if err == nil && v.ColumnState() != nil {
		_ = s.dirs[dir].holdColumns(fsys) // after a failure, the version of `.meta` still protects the column
	}
	arrive() // under the lock of the id
	return v, err
}
