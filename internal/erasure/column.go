package erasure

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"math"
	"slices"

	"weed/internal/blob"
)

// Column is the identity of a volume that holds one fragment of each stripe of a set. It never changes in one log.
type Column struct {
	Set   uint64        `json:"set,string"`
	Epoch uint64        `json:"epoch"`
	First blob.VolumeID `json:"first"`
	Scheme
	Replication uint8 `json:"replication"`
}

// ColumnState is what a column stores beside its log.
type ColumnState struct {
	Column
	Phase   uint8      `json:"phase"` // a wire.ColumnPhase, or 0 if the phase was lost
	Skipped []blob.Key `json:"skipped,omitempty"`
	// Later counts the keys at the end of Skipped that comparisons have added. The column has lacked the other keys since its rebuild,
	// so the column that it replaced may have them. 0.7.0 leaves the count at 0, which is the cautious value.
	Later int `json:"later,omitempty"`
	// Unsure says that Skipped may lack keys, because they were too many or the list was lost.
	Unsure bool `json:"unsure,omitempty"`
	// Reopened is the epoch in which the column has last been reopened or renewed, or 0. The identity keeps the epoch in which the log was created.
	Reopened uint64 `json:"reopened,omitempty"`
	// Twin says that the log is to become a copy of an ordinary volume. So its superblock has no identity.
	Twin bool `json:"twin,omitempty"`
}

// maxSkipped keeps a stored ColumnState below 1 MiB.
const maxSkipped = 32 << 10

// UnseenKey stands among the skipped keys for the stripes that all sources of a rebuild may have lost. No stripe has this key.
const UnseenKey blob.Key = math.MaxUint64

// SkipInRebuild notes the keys that a rebuild could not get.
func (s *ColumnState) SkipInRebuild(keys []blob.Key) {
	s.Skipped, s.Later, s.Unsure = slices.Clone(keys[:min(len(keys), maxSkipped)]), 0, len(keys) > maxSkipped
}

// SkipInComparison notes the keys that the column still lacks. all says that the list is complete, even if the last list was not.
func (s *ColumnState) SkipInComparison(keys []blob.Key, all bool) {
	wasUnsure, sinceRebuild := s.Unsure, map[blob.Key]bool{}
	for _, key := range s.Skipped[:len(s.Skipped)-len(s.LaterKeys())] {
		sinceRebuild[key] = true
	}
	var early, later []blob.Key
	for _, key := range keys {
		if wasUnsure || sinceRebuild[key] || sinceRebuild[UnseenKey] {
			early = append(early, key)
		} else {
			later = append(later, key)
		}
	}
	s.SkipInRebuild(slices.Concat(early, later))
	s.Later, s.Unsure = max(len(s.Skipped)-len(early), 0), s.Unsure || wasUnsure && !all
}

// LaterKeys returns the keys that Later counts, or none if that count is damaged.
func (s *ColumnState) LaterKeys() []blob.Key {
	if s.Later < 0 || s.Later > len(s.Skipped) {
		return nil
	}
	return s.Skipped[len(s.Skipped)-s.Later:]
}

// ColumnBytes is the length of a Column in the extra part of a superblock. storage/FORMAT.md has the layout.
const ColumnBytes = 40

const columnMagic = "weedcol\x01"

// ErrNoColumn says that the extra part of a superblock is another program's.
var ErrNoColumn = errors.New("the volume is no column")

// CheckFor returns an error unless a volume can be this column.
func (c Column) CheckFor(id blob.VolumeID) error {
	if c.Check() != nil || c.Set == 0 || c.Epoch == 0 || c.First == 0 || id < c.First || id-c.First >= blob.VolumeID(c.Shards()) ||
		c.First+blob.VolumeID(c.Shards()-1) < c.First {
		return fmt.Errorf("%w column: volume %d can't be in the set %d of %s from volume %d, in epoch %d", blob.ErrMalformed, id, c.Set, c.Scheme, c.First, c.Epoch)
	}
	return nil
}

// Bytes returns the extra part of the column's superblock.
func (c Column) Bytes() []byte {
	b := binary.BigEndian.AppendUint64([]byte(columnMagic), c.Set)
	b = binary.BigEndian.AppendUint64(b, c.Epoch)
	b = binary.BigEndian.AppendUint32(b, uint32(c.First))
	b = append(b, byte(c.Data), byte(c.Parity), c.Replication, 0, 0, 0, 0, 0)
	return binary.BigEndian.AppendUint32(b, crc32.Checksum(b, castagnoli))
}

// ParseColumn reads what Bytes has written. Errors: ErrNoColumn, ErrDamaged.
func ParseColumn(b []byte) (Column, error) {
	if len(b) != ColumnBytes || !bytes.HasPrefix(b, []byte(columnMagic)) {
		return Column{}, ErrNoColumn
	}
	c := Column{Set: binary.BigEndian.Uint64(b[8:]), Epoch: binary.BigEndian.Uint64(b[16:]), First: blob.VolumeID(binary.BigEndian.Uint32(b[24:])),
		Scheme: Scheme{Data: int(b[28]), Parity: int(b[29])}, Replication: b[30]}
	if !bytes.Equal(c.Bytes(), b) {
		return Column{}, fmt.Errorf("the identity of a column is %w", ErrDamaged)
	}
	return c, nil
}
