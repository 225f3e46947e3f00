package erasure

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"

	"weed/internal/blob"
)

// Column is the identity of a volume that holds one fragment of each stripe of a set. It never changes: a rebuild writes another log.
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
	Phase   uint8      `json:"phase"`             // a wire.ColumnPhase, or 0 if the phase was lost
	Skipped []blob.Key `json:"skipped,omitempty"` // in ascending order
	// Unsure says that Skipped may lack keys, because they were too many or the list was lost.
	Unsure bool `json:"unsure,omitempty"`
	// Reopened is the epoch in which the column has last been opened again, or 0. The identity keeps the epoch in which the log was created.
	Reopened uint64 `json:"reopened,omitempty"`
	// Twin says that the log is to become a copy of an ordinary volume. So its superblock has no identity.
	Twin bool `json:"twin,omitempty"`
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
