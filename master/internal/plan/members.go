package plan

import (
	"cmp"

	"weed/internal/cluster/space"
	"weed/internal/wire"
	"weed/master/internal/place"
	"weed/master/state"
)

// Member is a member of a volume. Its report is zero unless reported is set.
type Member struct {
	Name     state.ServerID
	Reported bool
	wire.VolumeInfo
}

// in reports whether the member's log has the generation of a code.
func (m *Member) in(code *state.Code) bool {
	return m.Reported && m.CompactFloor == code.Floor && m.CompactRevision == code.Revision
}

// after reports whether the member's log was compacted after another member's log.
func (m *Member) after(other *Member) bool {
	return m.CompactFloor > other.CompactFloor || m.CompactFloor == other.CompactFloor && m.CompactRevision > other.CompactRevision
}

// tailBytes returns what was appended since the last compaction.
func (m *Member) tailBytes() uint64 {
	length := max(m.LogLength, m.SizeBytes)
	return length - min(length, uint64(m.CompactFloor))
}

func (m *Member) isDamaged() bool { return m.Causes().Has(wire.ReadOnlyAnyDamage) }

// Members are the members of a volume, the primary first.
type Members []Member

// CopyBytes returns the space that another copy needs. A coded copy has only the index and the tail of the log.
func (ms Members) CopyBytes() int64 { return storedBytes(&ms[0].VolumeInfo) }

func storedBytes(info *wire.VolumeInfo) int64 {
	return int64(info.SizeBytes - min(info.SizeBytes, info.ShardedBytes))
}

func (ms Members) all(is func(*Member) bool) bool {
	return ms.first(func(m *Member) bool { return !is(m) }) == nil
}

func (ms Members) first(is func(*Member) bool) *Member {
	for i := range ms {
		if is(&ms[i]) {
			return &ms[i]
		}
	}
	return nil
}

// alike reports whether all copies are compacted alike.
func (ms Members) alike() bool {
	primary := &ms[0]
	return ms.all(func(m *Member) bool {
		return m.in(&state.Code{Floor: primary.CompactFloor, Revision: primary.CompactRevision})
	})
}

// shardBytes returns the size of a shard of the recorded code.
func (ms Members) shardBytes(code *state.Code) uint64 {
	sharded := uint64(0)
	for i := range ms {
		sharded = max(sharded, ms[i].ShardedBytes)
	}
	return cmp.Or(sharded, ms.sizeBytes()) / uint64(code.Scheme.Data)
}

func (ms Members) sizeBytes() (most uint64) {
	for i := range ms {
		most = max(most, ms[i].SizeBytes)
	}
	return most
}

func (ms Members) liveBytes() (most uint64) {
	for i := range ms {
		m := &ms[i]
		most = max(most, m.SizeBytes-min(m.SizeBytes, m.DeletedByteCount))
	}
	return most
}

func (ms Members) plainBytesOn(s *place.Server) int64 {
	if m := ms.first(func(m *Member) bool { return m.Name == s.Name && m.Code == 0 }); m != nil {
		return int64(m.SizeBytes)
	}
	return 0
}

// copyClaims returns the claims of a compaction that writes each copy again. The next encoding gives that space back.
func (ms Members) copyClaims() space.Claims {
	claims, live := space.Claims{}, int64(ms.liveBytes())
	for i := range ms {
		claims.Add(string(ms[i].Name), space.Claim{Takes: live, Frees: live})
	}
	return claims
}

// plainClaims returns what the members free when they use shards.
func (ms Members) plainClaims() space.Claims {
	claims := space.Claims{}
	for i := range ms {
		if m := &ms[i]; m.Code == 0 {
			claims.Add(string(m.Name), space.Claim{Frees: int64(m.SizeBytes)})
		}
	}
	return claims
}

// gainBytes returns the data whose space the volume's next steps free: the garbage of a coded volume, or else all of it.
func (ms Members) gainBytes() uint64 {
	if ms.first(func(m *Member) bool { return m.Code == 0 }) == nil {
		return ms.sizeBytes() - ms.liveBytes()
	}
	return ms.sizeBytes()
}

func (ms Members) lostEnd() bool { return ms[0].Causes().Has(wire.ReadOnlyLostEnd) }

// hasBrokenSource reports whether new copies have to be read from a disk that is out of service.
func (ms Members) hasBrokenSource() bool { return ms[0].Causes().Has(wire.ReadOnlyDisk) }
