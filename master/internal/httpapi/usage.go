package httpapi

import (
	"math"
	"slices"

	"weed/internal/blob"
	"weed/internal/cluster/space"
	"weed/internal/wire"
	"weed/master/internal/node"
	"weed/master/internal/place"
	"weed/master/internal/plan"
	"weed/master/state"
	"weed/topology"
)

// usage sums up what the servers and the collections hold.
type usage struct {
	*wire.Overview
	servers     map[state.ServerID]*wire.ServerOverview
	losses      int
	vacuums     space.Vacuums
	recoding    map[state.ServerID]bool // the holders of coded volumes that are due for a vacuum
	garbage     map[directory]uint64    // in copies and columns
	chosen      map[directory]uint64    // the part of it whose vacuums are running or queued
	vacuumBytes uint64                  // the size of the volumes that are due for a vacuum
}

type directory struct {
	server  state.ServerID
	ordinal int
}

// expectedOn returns the bytes that vacuums are freeing on one disk. While writers are paced, vacuums go on as long as there is garbage.
// Shards count only where the server has no other disk.
func (u *usage) expectedOn(at directory, paced bool) uint64 {
	if !paced {
		return u.chosen[at]
	}
	if s := u.of(at.server); len(s.Disks) == 1 {
		return s.GarbageBytes
	}
	return u.garbage[at]
}

// addUsage adds the volume servers that are up, and all figures that need a pass over the volumes.
func (h statusRoutes) addUsage(o *wire.Overview) (vacuumBytes uint64) {
	t := h.Term
	u := usage{Overview: o, servers: map[state.ServerID]*wire.ServerOverview{}, losses: t.Machine.Survive().Losses, vacuums: h.Redundancy.Freeing.Vacuums(),
		recoding: map[state.ServerID]bool{}, garbage: map[directory]uint64{}, chosen: map[directory]uint64{}}
	var names []state.ServerID
	t.Tree.WalkServers(func(s topology.ServerStatus) {
		_, shardBytes := h.Redundancy.ShardsOn(state.ServerID(s.Name))
		o.Servers = append(o.Servers, wire.ServerOverview{Role: wire.RoleVolume, Address: s.URL, DataCenter: s.DataCenter, Rack: s.Rack, FreeSlots: s.Free,
			Machine: s.Machine, Disks: s.Disks, Draining: t.Tree.Draining(s.Name), Usage: wire.Usage{Bytes: uint64(shardBytes)}})
		names = append(names, state.ServerID(s.Name))
	})
	for i, name := range names {
		u.servers[name] = &o.Servers[i]
	}
	counted := map[uint32]bool{} // of the volumes with copies that the planner does not count
	others := slices.Compact(slices.Sorted(slices.Values(append(t.Tree.StrayIDs(1, math.MaxUint32), t.Records.Pending()...))))
	var scheme state.Scheme
	o.Survival, o.Space, scheme = h.Redundancy.Census(func(f *plan.Facts) {
		if _, isOther := slices.BinarySearch(others, f.ID); u.addPieces(f) && isOther {
			counted[uint32(f.ID)] = true
		}
	}, u.addSet)
	o.DataShards, o.ParityShards = scheme.Data, scheme.Parity
	t.Tree.WalkSome(others, func(s topology.ServerStatus) {
		for i := range s.Volumes {
			info, name := &s.Volumes[i], state.ServerID(s.Name)
			if v, ok := t.Machine.Volume(blob.VolumeID(info.ID)); !ok || !node.Served(v) || !slices.Contains(v.Members, name) {
				u.addCopy(name, *info, v, !counted[info.ID])
				counted[info.ID] = true
			}
		}
	})
	for name, s := range u.servers {
		s.Disks = h.Health.Growth.Forecast(string(name), s.Disks, s.GarbageBytes, t.Now())
		for i := range s.Disks {
			d := &s.Disks[i]
			paced := u.vacuums.Freeing[string(name)] || u.recoding[name] && h.Redundancy.Freeing.Pace() > 0
			d.Freeing = d.ShortBytes > 0 && d.ShortBytes < u.expectedOn(directory{name, i}, paced)
		}
	}
	return u.vacuumBytes
}

// addPieces adds the members of a volume, and the garbage in its shards. It returns false if no member is there.
func (u *usage) addPieces(f *plan.Facts) (counted bool) {
	share := 0.0
	for i := range f.Members {
		m := &f.Members[i]
		if s := f.Server(m.Name); m.Reported || s.Up && s.Presence < place.Unknown { // a new leader assumes that copy
			m.Collection = f.Volume.Collection
			u.addCopy(m.Name, m.VolumeInfo, f.Volume, !counted)
			if counted = true; m.Code != 0 {
				share = garbageShare(&m.VolumeInfo)
			}
		}
	}
	for i := 0; i < len(f.Shards) && share > 0; i++ {
		u.recoding[f.Shards[i].On] = u.recoding[f.Shards[i].On] || u.vacuums.Chosen[f.ID]
		garbage := uint64(share * float64(f.Shards[i].Bytes))
		if u.of(f.Shards[i].On).GarbageBytes += garbage; share >= u.GarbageThreshold {
			u.DueBytes += garbage
		}
	}
	return counted
}

// of returns the sums of a server. A server that has only just joined is left out.
func (u *usage) of(server state.ServerID) *wire.ServerOverview {
	if sum := u.servers[server]; sum != nil {
		return sum
	}
	return new(wire.ServerOverview)
}

func garbageShare(info *wire.VolumeInfo) float64 {
	return float64(info.DeletedByteCount) / float64(max(info.SizeBytes, 1))
}

// addCopy adds a copy to its server, and the first copy of a volume to its collection. v may be nil.
func (u *usage) addCopy(server state.ServerID, info wire.VolumeInfo, v *state.Volume, first bool) {
	share := garbageShare(&info)
	if first {
		sum := u.Collections[info.Collection]
		sum.Add(&info)
		if u.Collections[info.Collection] = sum; v != nil && u.vacuums.Due(v.ID, string(v.Primary), share, u.GarbageThreshold) {
			u.vacuumBytes += info.SizeBytes
		}
		if v != nil && v.Wanted().Copies() == 1 {
			u.OneCopy.Add(&info)
		}
		if v != nil && info.FileCount > 0 && survivesLess(v, u.losses) && !slices.Contains(u.Weaker, v.Collection) && len(u.Weaker) < maxWeaker {
			u.Weaker = append(u.Weaker, v.Collection)
		}
	}
	if info.Code != 0 { // most of the log and of its garbage is in shards
		info.SizeBytes -= min(info.SizeBytes, info.ShardedBytes)
		info.DeletedByteCount = uint64(share * float64(info.SizeBytes))
	}
	u.garbage[directory{server, info.Disk}] += info.DeletedByteCount
	// A coded volume may wait for space itself.
	if id := blob.VolumeID(info.ID); u.vacuums.Chosen[id] && !u.vacuums.Retried[id] && !v.Coding().Sealed {
		u.chosen[directory{server, info.Disk}] += info.DeletedByteCount
	}
	if u.of(server).Add(&info); share >= u.GarbageThreshold {
		u.DueBytes += info.DeletedByteCount
	}
}
