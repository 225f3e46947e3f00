package wire

import (
	"errors"
	"fmt"

	"google.golang.org/protobuf/encoding/protowire"
)

// A report of everything that a server holds is long, and reading it as JSON is most of what it costs a master. Packed, each copy
// is a message of protocol buffers behind its length:
//
//	field 1 Id, 2 Size, … of type varint in the order of numbersOf; those that are 0 are left out
//	fields 32 Collection, 33 Ttl, 34 ReadOnlyReason of type bytes
//	field 40: ReadOnly + 2*InSync
//
// A reader skips numbers that it does not know, so fields can be added. None is ever given another meaning.

const (
	packedCollection protowire.Number = 32 + iota
	packedTTL
	packedReason
)

const packedFlags protowire.Number = 40

// errPacked is the kind of every complaint about packed copies.
var errPacked = errors.New("malformed list of packed volumes")

// MaxPacked bounds the copies of a packed list, so that few bytes can't take much memory.
const MaxPacked = 1 << 18

// maxPackedNumber is that of the last field of numbersOf.
const maxPackedNumber = 31

// numbersOf lists what is a number in a copy. Field n of a message is at n-1.
func numbersOf(v *VolumeInfo) [maxPackedNumber]uint64 {
	p, c := &v.ReplicaPlacement, &v.Column
	return [...]uint64{
		uint64(v.ID), v.SizeBytes, uint64(v.Version), v.FileCount, v.DeleteCount, v.DeletedByteCount, uint64(v.ModifiedAtSecond),
		uint64(v.CompactRevision), uint64(v.CompactFloor), v.LogLength, v.MaxKey, uint64(v.Disk), v.CopyEpoch, v.WholeIn,
		uint64(p.SameRackCount), uint64(p.DiffRackCount), uint64(p.DiffDataCenterCount), v.Code, v.ShardedBytes, v.Holders,
		uint64(v.ReadOnlyCauses), c.Set, c.Epoch, uint64(c.First), uint64(c.Data), uint64(c.Parity), uint64(c.Replication), uint64(c.Phase),
		uint64(v.Gaps.Lacking), uint64(v.Gaps.Skipped), uint64(v.Gaps.SkippedSum),
	}
}

// setNumbers is the inverse of numbersOf.
func (v *VolumeInfo) setNumbers(n *[maxPackedNumber]uint64) {
	v.ID, v.SizeBytes, v.Version, v.FileCount, v.DeleteCount = uint32(n[0]), n[1], int(n[2]), n[3], n[4]
	v.DeletedByteCount, v.ModifiedAtSecond, v.CompactRevision, v.CompactFloor = n[5], int64(n[6]), uint16(n[7]), int64(n[8])
	v.LogLength, v.MaxKey, v.Disk, v.CopyEpoch, v.WholeIn = n[9], n[10], int(n[11]), n[12], n[13]
	v.ReplicaPlacement = ReplicaPlacement{SameRackCount: int(n[14]), DiffRackCount: int(n[15]), DiffDataCenterCount: int(n[16])}
	v.Code, v.ShardedBytes, v.Holders, v.ReadOnlyCauses = n[17], n[18], n[19], ReadOnlyCauses(n[20])
	v.Column = Column{Set: n[21], Epoch: n[22], First: uint32(n[23]), Data: uint8(n[24]), Parity: uint8(n[25]), Replication: uint8(n[26]), Phase: ColumnPhase(n[27])}
	v.Gaps = ColumnGaps{Lacking: uint32(n[28]), Skipped: uint32(n[29]), SkippedSum: uint32(n[30])}
}

// PackVolumes appends copies to b in the packed form.
func PackVolumes(b []byte, volumes []VolumeInfo) []byte {
	var one []byte
	for i := range volumes {
		one = volumes[i].pack(one[:0])
		b = protowire.AppendBytes(b, one)
	}
	return b
}

func (v *VolumeInfo) pack(b []byte) []byte {
	for i, n := range numbersOf(v) {
		if n != 0 {
			b = protowire.AppendVarint(protowire.AppendTag(b, protowire.Number(i+1), protowire.VarintType), n)
		}
	}
	for _, text := range []struct {
		number protowire.Number
		value  string
	}{{packedCollection, v.Collection}, {packedTTL, v.TTL}, {packedReason, v.ReadOnlyReason}} {
		if text.value != "" {
			b = protowire.AppendString(protowire.AppendTag(b, text.number, protowire.BytesType), text.value)
		}
	}
	if flags := protowire.EncodeBool(v.ReadOnly) | protowire.EncodeBool(v.InSync)<<1; flags != 0 {
		b = protowire.AppendVarint(protowire.AppendTag(b, packedFlags, protowire.VarintType), flags)
	}
	return b
}

// UnpackVolumes reads what PackVolumes wrote.
func UnpackVolumes(b []byte) ([]VolumeInfo, error) {
	count := 0
	for rest := b; len(rest) > 0; count++ {
		_, n := protowire.ConsumeBytes(rest)
		if n < 0 {
			return nil, fmt.Errorf("%w: %w", errPacked, protowire.ParseError(n))
		}
		if count == MaxPacked {
			return nil, fmt.Errorf("%w: more than %d", errPacked, MaxPacked)
		}
		rest = rest[n:]
	}
	volumes := make([]VolumeInfo, count)
	texts := map[string]string{} // few are different, so they share their memory
	for i := range volumes {
		one, n := protowire.ConsumeBytes(b)
		b = b[n:]
		if err := volumes[i].unpack(one, texts); err != nil {
			return nil, err
		}
	}
	return volumes, nil
}

func (v *VolumeInfo) unpack(b []byte, texts map[string]string) error {
	var numbers [maxPackedNumber]uint64
	for len(b) > 0 {
		number, kind, n := protowire.ConsumeTag(b)
		if n < 0 {
			return fmt.Errorf("%w: %w", errPacked, protowire.ParseError(n))
		}
		b = b[n:]
		var value uint64
		var text []byte
		switch kind {
		case protowire.VarintType:
			value, n = protowire.ConsumeVarint(b)
		case protowire.BytesType:
			text, n = protowire.ConsumeBytes(b)
		default:
			n = protowire.ConsumeFieldValue(number, kind, b)
		}
		if n < 0 {
			return fmt.Errorf("%w: %w", errPacked, protowire.ParseError(n))
		}
		b = b[n:]
		switch {
		case kind == protowire.VarintType && number <= maxPackedNumber:
			numbers[number-1] = value
		case kind == protowire.VarintType && number == packedFlags:
			v.ReadOnly, v.InSync = value&1 != 0, value&2 != 0
		case kind == protowire.BytesType:
			v.setText(number, text, texts)
		}
	}
	v.setNumbers(&numbers)
	return nil
}

func (v *VolumeInfo) setText(number protowire.Number, text []byte, texts map[string]string) {
	shared, known := texts[string(text)]
	if !known {
		shared = string(text)
		texts[shared] = shared
	}
	switch number {
	case packedCollection:
		v.Collection = shared
	case packedTTL:
		v.TTL = shared
	case packedReason:
		v.ReadOnlyReason = shared
	}
}
