package storage

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"slices"

	"weed/internal/blob"
	"weed/internal/disk/vfs"
	"weed/internal/erasure"
	"weed/storage/record"
)

// A column is a volume with one fragment of each stripe of a set. Its identity is both in `.meta` and in its superblock, so that the loss
// of either does not turn it into an ordinary volume, whose parity nothing refers to.

// ErrColumn refuses what would change a column behind the back of its set.
var ErrColumn = errors.New("the volume is a column of erasure-coded stripes, which only the cluster's own servers change")

// ColumnState returns nil for an ordinary volume. The caller must not change the result.
func (v *Volume) ColumnState() *erasure.ColumnState { return v.column.Load() }

// CheckOrdinary returns ErrColumn for a column.
func (v *Volume) CheckOrdinary() error {
	if v.ColumnState() != nil {
		return fmt.Errorf("volume %d: %w", v.id, ErrColumn)
	}
	return nil
}

// ChangeColumn stores another state of a column, durably, if change reports that it has changed something.
func (v *Volume) ChangeColumn(change func(*erasure.ColumnState) bool) error {
	return v.changeMeta(func(m *meta) bool {
		if m.Column == nil { // a twin was released meanwhile
			return false
		}
		m.Column = new(*m.Column)
		return change(m.Column)
	})
}

// Release turns a twin into an ordinary copy that has kept something, as by Save. One file changes, so a crash leaves the one or the other.
func (l *Log) Release(kept json.RawMessage) error {
	if c := l.v.ColumnState(); c == nil || !c.Twin || l.v.Origin() != (Origin{}) {
		return fmt.Errorf("volume %d is no twin, or was compacted", l.v.id)
	}
	return l.v.changeMeta(func(m *meta) bool {
		m.Column, m.Replication, m.Elsewhere = nil, kept, true
		return true
	})
}

// SetSkipped stores the keys that a column lacks and must remember. all says that the list is complete, even if the last list was not.
func (v *Volume) SetSkipped(keys []blob.Key, all bool) error {
	return v.ChangeColumn(func(s *erasure.ColumnState) bool {
		before := *s
		s.SkipInComparison(keys, all)
		return s.Unsure != before.Unsure || s.Later != before.Later || !slices.Equal(s.Skipped, before.Skipped)
	})
}

// CreateColumn is Create for a column.
func (s *Store) CreateColumn(id blob.VolumeID, collection string, state erasure.ColumnState) (*Volume, error) {
	if err := state.CheckFor(id); err != nil {
		return nil, err
	}
	return s.create(id, collection, columnSuperblock, &state, 0, false)
}

var columnSuperblock = Superblock{Version: CurrentVersion, ExtraLength: erasure.ColumnBytes}

// headOf returns a superblock, with the extra part of a column unless that is nil.
func headOf(super Superblock, column *erasure.ColumnState) []byte {
	if column == nil || column.Twin {
		return super.AppendBinary(nil)
	}
	return append(super.AppendBinary(nil), column.Bytes()...)
}

// readColumn reads the identity in a log. Errors: those of erasure.ParseColumn, or the disk's.
func readColumn(dat vfs.File, super Superblock) (erasure.Column, error) {
	if super.ExtraLength != erasure.ColumnBytes {
		return erasure.Column{}, erasure.ErrNoColumn
	}
	extra := make([]byte, erasure.ColumnBytes)
	if err := record.ReadFull(dat, extra, SuperblockSize); err != nil {
		return erasure.Column{}, err
	}
	return erasure.ParseColumn(extra)
}

// findColumn completes what `.meta` says, which may be nil, by the identity in the log.
func (r *recovery) findColumn(m *meta) (*meta, error) {
	v := r.v
	inLog, err := readColumn(v.dat(), v.superblock)
	switch known := m != nil && m.Column != nil; {
	case known && m.Column.Twin && v.superblock.ExtraLength == 0:
	case known && err != nil:
		v.superblock.ExtraLength, r.wrongSuperblock = erasure.ColumnBytes, true
	case errors.Is(err, erasure.ErrNoColumn):
		return m, nil
	case errors.Is(err, erasure.ErrDamaged):
		return nil, &CorruptError{Path: v.dat().Name(), Offset: SuperblockSize, Reason: err.Error()}
	case err != nil:
		return nil, err
	case !known || m.Column.Column != inLog: // only the identity in the log has a checksum
		m = cmp.Or(m, new(meta))
		m.Column, m.Superblock = &erasure.ColumnState{Column: inLog, Unsure: true}, nil // without the spare, the file is written again
	}
	if err := m.Column.CheckFor(v.id); err != nil {
		return nil, &CorruptError{Path: v.dat().Name(), Offset: SuperblockSize, Reason: err.Error()}
	}
	v.column.Store(m.Column)
	return m, nil
}

// checkColumn compares the identity in the log with the one in memory.
func (s *Snapshot) checkColumn(own erasure.Column) error {
	super, err := record.ReadSuperblock(s.Dat)
	if err != nil {
		return err
	}
	inLog, err := readColumn(s.Dat, super)
	if errors.Is(err, erasure.ErrNoColumn) || errors.Is(err, erasure.ErrDamaged) || err == nil && inLog != own {
		return &CorruptError{Path: s.Dat.Name(), Offset: WholeCopy, Reason: "the identity of the column is damaged"}
	}
	return err
}

// ForColumn passes on what the writer of a column has decided about a change. A column takes no other changes.
// A repair replaces whatever has its key, and needs no more of a full volume than a delete does.
func (c *Change) ForColumn(refusal error, isRepair bool) {
	c.forColumn, c.refusal, c.isRepair = true, refusal, isRepair
}

var errOtherFragment = fmt.Errorf("%w, or with other bytes: a fragment is never overwritten", ErrCookie)

// admitToColumn is the part of admit that only columns have.
func (l *Log) admitToColumn(c *Change) error {
	switch {
	case !c.forColumn:
		return l.v.CheckOrdinary()
	case c.refusal != nil || c.Delete || c.isRepair:
		return c.refusal
	}
	// A put may be repeated, but a key never gets other bytes. So all fragments under one key belong to one stripe.
	same := func(old *Needle) bool {
		return old.Checksum == c.Needle.Checksum && bytes.Equal(old.Pairs, c.Needle.Pairs)
	}
	if before := l.inBatch[c.Needle.Key]; before != nil {
		if c.Mate = !same(before.Needle); c.Mate {
			return errOtherFragment
		}
		return nil
	}
	if _, taken := l.v.SizeOf(c.Needle.Key); !taken {
		return nil
	}
	old, err := l.v.Stat(c.Needle.Key, c.Needle.Cookie)
	if errors.Is(err, ErrNotFound) || err == nil && !same(&old.Needle) {
		return errOtherFragment
	}
	return err
}

// admitFragment is admitAgainstDisk for a column.
func (l *Log) admitFragment(c *Change) error {
	if c.isRepair {
		return nil
	}
	err := l.admitAgainstDisk(c)
	if c.Delete && (errors.Is(err, ErrCorrupt) || vfs.IsUnreadable(err)) {
		// Only the cluster's own servers delete here, so a cookie that can't be read protects nothing.
		c.rec.EncodeDelete(l.v.superblock.Version, &Needle{Key: c.Needle.Key, Cookie: LostCookie}, 0)
		return nil
	}
	return err
}
