package plan

import (
	"slices"

	"weed/internal/cluster/space"
	"weed/master/internal/place"
	"weed/master/state"
)

// free returns the free space of a server beside the jobs of other volumes.
func (f *Facts) free(s *place.Server) space.Free { return s.Free.With(f.Others.On(string(s.Name))) }

// freeAfter is free for the volume's next code, which replaces its plain copies and its shards.
func (f *Facts) freeAfter(s *place.Server) space.Free {
	return f.free(s).With(space.Claim{Frees: f.replacedBytesOn(s)})
}

func (f *Facts) replacedBytesOn(s *place.Server) int64 { return f.plainBytesOn(s) + f.shardBytesOn(s) }

func (f *Facts) shardBytesOn(s *place.Server) (bytes int64) {
	for _, listed := range f.Shards {
		if listed.On == s.Name {
			bytes += listed.Bytes
		}
	}
	return bytes
}

// isExpanded reports whether the volume has lost its shards in a compaction, and waits as copies for the next shards.
func (f *Facts) isExpanded() bool {
	code := f.Volume.Coding().Code
	return code.ID == 0 && code.Scheme.Data != 0
}

// keepsShard reports whether a server has the space for a shard of the next code in the end. A shard that replaces a larger shard
// or a plain copy always fits, or a full disk could never be vacuumed.
func (f *Facts) keepsShard(s *place.Server, bytes int64) bool {
	return bytes+f.marginOn(s) <= f.freeAfter(s).Final() || bytes <= f.replacedBytesOn(s)
}

// marginOn returns what new shards leave on a disk that is much smaller than the others, until the whole store is nearly full. Its
// reserve still grows when it gets a volume or an index. Without a margin, it would then be reported as full for most of the store's life.
func (f *Facts) marginOn(s *place.Server) int64 {
	if f.Tight || 2*s.Free.Volume > f.VolumeBytes {
		return 0
	}
	return 5 * s.Free.Volume / 2
}

// mayKeepShard is keepsShard if the running jobs fail, or have been counted twice. With borrows, the reserve counts too.
func (f *Facts) mayKeepShard(s *place.Server, bytes int64, borrows bool) bool {
	r := f.freeAfter(s).With(space.Claim{Takes: -f.Others.On(string(s.Name)).Takes})
	return bytes+f.marginOn(s) <= r.Final() || bytes <= f.replacedBytesOn(s) || borrows && r.Passes(bytes-r.Frees) && f.sparesRepair(s, bytes)
}

// sparesRepair reports whether the lost pieces that wait for a server still fit there, if so many bytes stay in its reserve.
func (f *Facts) sparesRepair(s *place.Server, bytes int64) bool {
	owed := f.Others.On(string(s.Name)).Owed
	return owed == 0 || f.free(s).Passes(bytes+owed)
}

// buildsShard reports whether a server has the space to build a shard of the next code, beside all that it still holds then.
func (f *Facts) buildsShard(s *place.Server, bytes int64, borrows bool) bool {
	r := f.free(s)
	if f.Volume.Coding().Code.ID != 0 { // the members get plain copies first, and then the old shards are deleted
		if bytes -= f.shardBytesOn(s); f.isMember(s.Name) && f.plainBytesOn(s) == 0 {
			bytes += int64(f.liveBytes())
		}
		return r.Passes(bytes)
	}
	// A member gives the space back when it drops its copy.
	return r.Lends(bytes) || (borrows || f.isMember(s.Name)) && r.Passes(bytes)
}

// takesShard reports whether a server has the space for a shard of the recorded code.
func (f *Facts) takesShard(code *state.Code, number int, s *place.Server) bool {
	r, bytes := f.free(s), int64(f.shardBytes(code))
	switch {
	case slices.ContainsFunc(f.Shards, func(there Shard) bool { return there.On == s.Name && there.Code == code.ID && !there.Damaged }):
		return true // it has been built already
	case f.condition(code, number) == intact:
		return r.Takes(bytes)
	case s.IsInPlaceOf(f.Server(code.Holders[number])): // a new disk in the place of the old one is then as full as that disk was
		return r.Takes(bytes) || r.Passes(bytes)
	}
	return r.Lends(bytes)
}

// lacksCopy returns a member that has no space for a compacted copy, or nil.
func (f *Facts) lacksCopy() *Member {
	return f.first(func(m *Member) bool { return !f.free(f.Server(m.Name)).Passes(int64(f.liveBytes())) })
}

// shardClaims returns the claims of the building of a code.
func (f *Facts) shardClaims(code *state.Code) space.Claims {
	claims := space.Claims{}
	for _, holder := range code.Holders {
		claims.Add(string(holder), space.Claim{Takes: f.nextShardBytes(code.Scheme)})
	}
	return claims
}
