package storage

import (
	"fmt"

	"weed/internal/blob"
	"weed/internal/disk/vfs"
	"weed/storage/record"
)

// Placement returns how many copies the volume is to have, and where.
func (v *Volume) Placement() blob.Placement {
	if p := v.placement.Load(); p != nil {
		return *p
	}
	return v.superblock.Placement
}

// SetPlacement writes another placement into the superblock, durably. That is one byte, which no checksum covers, so a crash
// leaves the old placement or the new one. After an error the call may be repeated.
func (l *Log) SetPlacement(p blob.Placement) error {
	v := l.v
	if p == v.Placement() {
		return nil
	}
	if err := v.CheckOrdinary(); err != nil {
		return err
	}
	if err := v.Unwritable(); err != nil {
		return err
	}
	err := writePlacement(v.dat(), p)
	if err == nil {
		l.dirty.Store(true)
		err = l.Sync()
	}
	if err != nil {
		return fmt.Errorf("set the replication of volume %d: %w", v.id, record.DiskError(err))
	}
	v.placement.Store(&p)
	_ = v.keepSuperblock() // else the next start does it
	return nil
}

// takePlacement gives the new log the placement that was set since the volume was opened, also during the compaction.
func (s *Successor) takePlacement() error {
	if p := s.v.placement.Load(); p != nil {
		return writePlacement(s.idx.Dat, *p)
	}
	return nil
}

func writePlacement(dat vfs.File, p blob.Placement) error {
	_, err := dat.WriteAt([]byte{p.Byte()}, record.PlacementOffset)
	return err
}
