package erasure

import (
	"slices"

	"weed/internal/blob"
	"weed/internal/cluster/space"
	"weed/master/state"
)

// free returns the free space of a server beside the jobs of other volumes.
func (f *facts) free(s *server) space.Free { return s.free.With(f.others.On(string(s.name))) }

// freeAfter is free for the volume's next code, which replaces its plain copies and its shards.
func (f *facts) freeAfter(s *server) space.Free {
	return f.free(s).With(space.Claim{Frees: f.plainBytesOn(s) + f.shardBytesOn(s)})
}

func (f *facts) plainBytesOn(s *server) int64 {
	if m := f.first(func(m *member) bool { return m.name == s.name && m.Code == 0 }); m != nil {
		return int64(m.SizeBytes)
	}
	return 0
}

func (f *facts) shardBytesOn(s *server) (bytes int64) {
	for _, listed := range f.shards {
		if listed.on == s.name {
			bytes += listed.Bytes
		}
	}
	return bytes
}

// isExpanded reports whether the volume has lost its shards in a compaction, and waits as copies for the next shards.
func (f *facts) isExpanded() bool {
	code := f.volume.Coding().Code
	return code.ID == 0 && code.Scheme.Data != 0
}

// keepsShard reports whether a server has the space for a shard of the next code in the end. A shard that replaces a larger shard
// always fits, or a full disk could never be vacuumed.
func (f *facts) keepsShard(s *server, bytes int64) bool {
	return bytes+f.marginOn(s) <= f.freeAfter(s).Final() || bytes <= f.shardBytesOn(s)
}

// marginOn returns what new shards leave on a disk that is much smaller than the others, until the whole store is nearly full. Its
// reserve still grows when it gets a volume or an index. Without a margin, it would then be reported as full for most of the store's life.
func (f *facts) marginOn(s *server) int64 {
	if f.tight || 2*s.free.Volume > f.volumeBytes {
		return 0
	}
	return 5 * s.free.Volume / 2
}

// mayKeepShard is keepsShard if the running jobs fail, or have been counted twice. With borrows, the reserve counts too.
func (f *facts) mayKeepShard(s *server, bytes int64, borrows bool) bool {
	r := f.freeAfter(s).With(space.Claim{Takes: -f.others.On(string(s.name)).Takes})
	return bytes+f.marginOn(s) <= r.Final() || bytes <= f.shardBytesOn(s) || borrows && r.Passes(bytes-r.Frees)
}

// buildsShard reports whether a server has the space to build a shard of the next code, beside all that it still holds then.
func (f *facts) buildsShard(s *server, bytes int64, borrows bool) bool {
	r := f.free(s)
	if f.volume.Coding().Code.ID != 0 { // the members get plain copies first, and then the old shards are deleted
		if bytes -= f.shardBytesOn(s); f.isMember(s.name) && f.plainBytesOn(s) == 0 {
			bytes += int64(f.liveBytes())
		}
		return r.Passes(bytes)
	}
	// A member gives the space back when it drops its copy.
	return r.Lends(bytes) || (borrows || f.isMember(s.name)) && r.Passes(bytes)
}

// takesShard reports whether a server has the space for a shard of the recorded code.
func (f *facts) takesShard(code *state.Code, number int, s *server) bool {
	r, bytes := f.free(s), int64(f.shardBytes(code))
	switch {
	case slices.ContainsFunc(f.shards, func(there shard) bool { return there.on == s.name && there.Code == code.ID && !there.Damaged }):
		return true // it has been built already
	case f.condition(code, number) == intact:
		return r.Takes(bytes)
	case s.name == code.Holders[number]: // a new disk in the place of the old one is then as full as that disk was
		return r.Takes(bytes) || r.Passes(bytes)
	}
	return r.Lends(bytes)
}

// lacksCopy returns a member that has no space for a compacted copy, or nil.
func (f *facts) lacksCopy() *member {
	return f.first(func(m *member) bool { return !f.free(f.server(m.name)).Passes(int64(f.liveBytes())) })
}

// copyClaims returns the claims of a compaction that writes each copy again. The next encoding gives that space back.
func (f *facts) copyClaims() space.Claims {
	claims, live := space.Claims{}, int64(f.liveBytes())
	for i := range f.members {
		claims.Add(string(f.members[i].name), space.Claim{Takes: live, Frees: live})
	}
	return claims
}

// shardClaims returns the claims of the building of a code.
func (f *facts) shardClaims(code *state.Code) space.Claims {
	claims := space.Claims{}
	for _, holder := range code.Holders {
		claims.Add(string(holder), space.Claim{Takes: f.nextShardBytes(code.Scheme)})
	}
	return claims
}

// plainClaims returns what the members free when they use shards.
func (f *facts) plainClaims() space.Claims {
	claims := space.Claims{}
	for i := range f.members {
		if m := &f.members[i]; m.Code == 0 {
			claims.Add(string(m.name), space.Claim{Frees: int64(m.SizeBytes)})
		}
	}
	return claims
}

// layoutOf returns how the shards of a scheme may be placed for a replication.
func (c *cluster) layoutOf(scheme state.Scheme, p blob.Placement) space.Layout {
	l := space.Layout{Pieces: scheme.Shards(), Data: scheme.Data, PerMachine: scheme.Shards()}
	if losses := c.machines.Survived(p); losses > 0 {
		l.PerMachine = scheme.Parity / losses
	}
	return l
}

// pool returns some figure of the servers that take data, these servers, and the number of their machines.
func (c *cluster) pool(free func(*server) int64) (p space.Pool, servers []*server, machines int) {
	numbers := map[machine]int{}
	for _, s := range c.servers {
		if s.presence < unknown || s.draining {
			continue
		}
		if _, known := numbers[s.machineOf()]; !known {
			numbers[s.machineOf()] = len(numbers)
		}
		p.Add(numbers[s.machineOf()], free(s))
		servers = append(servers, s)
	}
	return p, servers, len(numbers)
}

// gainBytes returns the data whose space the volume's next steps free: the garbage of a coded volume, or else all of it.
func (f *facts) gainBytes() uint64 {
	if f.first(func(m *member) bool { return m.Code == 0 }) == nil {
		return f.sizeBytes() - f.liveBytes()
	}
	return f.sizeBytes()
}
