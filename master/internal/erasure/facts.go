package erasure

import (
	"cmp"
	"slices"
	"time"

	"weed/internal/blob"
	"weed/internal/cluster/space"
	"weed/internal/wire"
	"weed/master/state"
	"weed/topology"
)

// presence says whether a server can be used.
type presence uint8

const (
	gone    presence = iota // down for longer than the repair delay, or unknown
	away                    // down, but expected back
	unknown                 // up, but the leader lacks its current list of shards
	ready
)

// server is what decisions need to know of a volume server.
type server struct {
	name             state.ServerID
	address          string
	dataCenter, rack string
	machine          string // within the rack; "" for a machine of its own
	presence         presence
	codes            bool // it can hold shards
	outdated         bool // it lacks wire.Shards.Feeds
	draining         bool
	freeSlot         bool
	free             space.Free  // without the claims of jobs: see facts.free
	disks            []wire.Disk // as it has last reported them
}

// cluster is all servers and settings, as they are in one round.
type cluster struct {
	servers []*server // in the order of their names
	byName  map[state.ServerID]*server
	disks   int // that work
	turns   int // see mostTurns
	// machines is nil unless a server names its machine. growing says that such a server has just joined, so more may follow.
	machines *topology.Machines
	growing  bool
	// depleted says that a server or a disk is missing, and has not been drained. A scheme that fits now may be worse than the cluster allows.
	depleted bool
	// promises says that the cluster is to survive losses, and wide allows widestScheme.
	promises, wide bool
	// tight says that the space for new copies is nearly used up. Encodings then get half of each busy disk, instead of an eighth.
	// refusing says that none is left.
	tight, refusing bool
	intake          int64 // the bytes of new blobs that fit as copies
	volumeBytes     int64 // the mean size at which a volume is full

	now, termBegan   time.Time
	flag             state.Policy
	policies         map[string]state.Policy
	after            time.Duration
	sizeLimitBytes   uint64
	garbageThreshold float64
}

// server never returns nil. An unknown server is gone, and has a data center of its own.
func (c *cluster) server(name state.ServerID) *server {
	if s := c.byName[name]; s != nil {
		return s
	}
	return &server{name: name, address: string(name), dataCenter: string(name), free: space.Free{Volume: int64(c.sizeLimitBytes)}}
}

// policyOf returns the policy in force for a volume. recorded is false if it comes from the flag, which may differ between masters.
func (c *cluster) policyOf(v *state.Volume) (p state.Policy, recorded bool) {
	if wish := v.Coding().Wish; wish.Mode != state.Inherit {
		return wish, true
	}
	if p, ok := c.policies[v.Collection]; ok {
		return p, true
	}
	return c.flag, false
}

// shard is a shard file on a server.
type shard struct {
	on state.ServerID
	wire.Shard
}

// member is a member of a volume. Its report is zero unless reported is set.
type member struct {
	name     state.ServerID
	reported bool
	wire.VolumeInfo
}

// in reports whether the member's log has the generation of a code.
func (m *member) in(code *state.Code) bool {
	return m.reported && m.CompactFloor == code.Floor && m.CompactRevision == code.Revision
}

// after reports whether the member's log was compacted after another member's log.
func (m *member) after(other *member) bool {
	return m.CompactFloor > other.CompactFloor || m.CompactFloor == other.CompactFloor && m.CompactRevision > other.CompactRevision
}

// tailBytes returns what was appended since the last compaction.
func (m *member) tailBytes() uint64 {
	length := max(m.LogLength, m.SizeBytes)
	return length - min(length, uint64(m.CompactFloor))
}

// facts is all that a decision on one volume depends on.
type facts struct {
	*cluster
	id      blob.VolumeID
	volume  *state.Volume // nil if there is no record
	removed bool          // there was a record
	members []member      // the primary first
	shards  []shard       // on servers that are up
	copying bool          // a replication job is open
	memory  memory
	others  space.Others // what the jobs of other volumes have reserved

	// impatient says that volumes have waited for space although no encoding runs that could free some.
	impatient bool
	turn      bool   // another volume may be compacted or encoded now
	mayExpand bool   // few enough volumes wait as copies for their next encoding
	alone     bool   // no other volume waits so
	newCode   uint64 // a random id, which is odd: see provisional
}

// current reports whether a member has all that is committed in the epoch on record.
func (f *facts) current(m *member) bool {
	return m.reported && m.InSync && m.CopyEpoch == f.volume.Epoch
}

// settled reports whether the group is complete and in sync, and no server is about to join it. Only then do the members' reports show
// all copies that count.
func (f *facts) settled() bool {
	return !f.copying && len(f.members) >= f.volume.Copies() && f.all(f.current)
}

func (f *facts) all(is func(*member) bool) bool {
	return f.first(func(m *member) bool { return !is(m) }) == nil
}

func (f *facts) first(is func(*member) bool) *member {
	for i := range f.members {
		if is(&f.members[i]) {
			return &f.members[i]
		}
	}
	return nil
}

// alike reports whether all copies are compacted alike.
func (f *facts) alike() bool {
	primary := &f.members[0]
	return f.all(func(m *member) bool {
		return m.in(&state.Code{Floor: primary.CompactFloor, Revision: primary.CompactRevision})
	})
}

func (f *facts) isMember(name state.ServerID) bool { return slices.Contains(f.volume.Members, name) }

// shardBytes returns the size of a shard of the recorded code.
func (f *facts) shardBytes(code *state.Code) uint64 {
	sharded := uint64(0)
	for i := range f.members {
		sharded = max(sharded, f.members[i].ShardedBytes)
	}
	return cmp.Or(sharded, f.sizeBytes()) / uint64(code.Scheme.Data)
}

// nextShardBytes returns the most that a shard of the next code takes. A plain copy may be encoded with its garbage.
func (f *facts) nextShardBytes(s state.Scheme) int64 {
	if f.volume.Coding().Code.ID != 0 {
		return int64(f.liveBytes()) / int64(s.Data)
	}
	return int64(f.sizeBytes()) / int64(s.Data)
}

func (f *facts) sizeBytes() (most uint64) {
	for i := range f.members {
		most = max(most, f.members[i].SizeBytes)
	}
	return most
}

func (f *facts) liveBytes() (most uint64) {
	for i := range f.members {
		m := &f.members[i]
		most = max(most, m.SizeBytes-min(m.SizeBytes, m.DeletedByteCount))
	}
	return most
}

// A volume is nearly empty if it is below both of these shares. They are inverses.
const (
	shareOfFullSize = 8 // of the size at which a volume is full
	shareOfWritten  = 4 // of all that was ever written to it
)

// nearlyEmpty reports whether a volume has lost most of its blobs, and is small now. It is better used for new blobs than kept in shards.
// Otherwise each generation of data would leave such volumes behind. A volume that has always been small is encoded when it is quiet.
func (f *facts) nearlyEmpty() bool {
	if f.volume.Coding().Wish.Encodes() {
		return false
	}
	live := f.liveBytes()
	return f.all(func(m *member) bool {
		return m.reported && int64(live) <= f.server(m.name).free.Volume/shareOfFullSize && live <= m.LogLength/shareOfWritten
	})
}
