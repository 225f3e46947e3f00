package plan

import (
	"slices"

	"weed/internal/blob"
	"weed/internal/cluster/space"
	"weed/master/state"
)

// free returns the free space of a server beside the jobs of other volumes.
func (f *Facts) free(s *Server) space.Free { return s.Free.With(f.Others.On(string(s.Name))) }

// freeAfter is free for the volume's next code, which replaces its plain copies and its shards.
func (f *Facts) freeAfter(s *Server) space.Free {
	return f.free(s).With(space.Claim{Frees: f.plainBytesOn(s) + f.shardBytesOn(s)})
}

func (f *Facts) plainBytesOn(s *Server) int64 {
	if m := f.first(func(m *Member) bool { return m.Name == s.Name && m.Code == 0 }); m != nil {
		return int64(m.SizeBytes)
	}
	return 0
}

func (f *Facts) shardBytesOn(s *Server) (bytes int64) {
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
// always fits, or a full disk could never be vacuumed.
func (f *Facts) keepsShard(s *Server, bytes int64) bool {
	return bytes+f.marginOn(s) <= f.freeAfter(s).Final() || bytes <= f.shardBytesOn(s)
}

// marginOn returns what new shards leave on a disk that is much smaller than the others, until the whole store is nearly full. Its
// reserve still grows when it gets a volume or an index. Without a margin, it would then be reported as full for most of the store's life.
func (f *Facts) marginOn(s *Server) int64 {
	if f.Tight || 2*s.Free.Volume > f.VolumeBytes {
		return 0
	}
	return 5 * s.Free.Volume / 2
}

// mayKeepShard is keepsShard if the running jobs fail, or have been counted twice. With borrows, the reserve counts too.
func (f *Facts) mayKeepShard(s *Server, bytes int64, borrows bool) bool {
	r := f.freeAfter(s).With(space.Claim{Takes: -f.Others.On(string(s.Name)).Takes})
	return bytes+f.marginOn(s) <= r.Final() || bytes <= f.shardBytesOn(s) || borrows && r.Passes(bytes-r.Frees)
}

// buildsShard reports whether a server has the space to build a shard of the next code, beside all that it still holds then.
func (f *Facts) buildsShard(s *Server, bytes int64, borrows bool) bool {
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
func (f *Facts) takesShard(code *state.Code, number int, s *Server) bool {
	r, bytes := f.free(s), int64(f.shardBytes(code))
	switch {
	case slices.ContainsFunc(f.Shards, func(there Shard) bool { return there.On == s.Name && there.Code == code.ID && !there.Damaged }):
		return true // it has been built already
	case f.condition(code, number) == intact:
		return r.Takes(bytes)
	case s.Name == code.Holders[number]: // a new disk in the place of the old one is then as full as that disk was
		return r.Takes(bytes) || r.Passes(bytes)
	}
	return r.Lends(bytes)
}

// lacksCopy returns a member that has no space for a compacted copy, or nil.
func (f *Facts) lacksCopy() *Member {
	return f.first(func(m *Member) bool { return !f.free(f.Server(m.Name)).Passes(int64(f.liveBytes())) })
}

// copyClaims returns the claims of a compaction that writes each copy again. The next encoding gives that space back.
func (f *Facts) copyClaims() space.Claims {
	claims, live := space.Claims{}, int64(f.liveBytes())
	for i := range f.Members {
		claims.Add(string(f.Members[i].Name), space.Claim{Takes: live, Frees: live})
	}
	return claims
}

// shardClaims returns the claims of the building of a code.
func (f *Facts) shardClaims(code *state.Code) space.Claims {
	claims := space.Claims{}
	for _, holder := range code.Holders {
		claims.Add(string(holder), space.Claim{Takes: f.nextShardBytes(code.Scheme)})
	}
	return claims
}

// plainClaims returns what the members free when they use shards.
func (f *Facts) plainClaims() space.Claims {
	claims := space.Claims{}
	for i := range f.Members {
		if m := &f.Members[i]; m.Code == 0 {
			claims.Add(string(m.Name), space.Claim{Frees: int64(m.SizeBytes)})
		}
	}
	return claims
}

// layoutOf returns how the shards of a scheme may be placed for a replication.
func (c *Cluster) layoutOf(scheme state.Scheme, p blob.Placement) space.Layout {
	l := space.Layout{Pieces: scheme.Shards(), Data: scheme.Data, PerMachine: scheme.Shards()}
	if losses := c.Machines.Survived(p); losses > 0 {
		l.PerMachine = scheme.Parity / losses
	}
	return l
}

// pool returns some figure of the servers that take data, these servers, and the number of their machines.
func (c *Cluster) pool(free func(*Server) int64) (p space.Pool, servers []*Server, machines int) {
	numbers := map[machine]int{}
	for _, s := range c.Servers {
		if s.Presence < Unknown || s.Draining {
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
func (f *Facts) gainBytes() uint64 {
	if f.first(func(m *Member) bool { return m.Code == 0 }) == nil {
		return f.sizeBytes() - f.liveBytes()
	}
	return f.sizeBytes()
}
