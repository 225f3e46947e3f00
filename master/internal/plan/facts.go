package plan

import (
	"slices"
	"time"

	"weed/internal/blob"
	"weed/internal/cluster/space"
	"weed/internal/wire"
	"weed/master/state"
	"weed/topology"
)

// Shard is a shard file on a server.
type Shard struct {
	On state.ServerID
	wire.Shard
}

// Facts is all that a decision on one unit depends on.
type Facts struct {
	*Cluster
	ID      blob.VolumeID
	Volume  *state.Volume // nil if there is no record
	Removed bool          // there was a record
	Members
	Shards  []Shard          // on servers that are up
	Orphans []topology.Stray // on servers that have reported
	Formers []string         // the servers that still have a column with its id, while its set dissolves
	// Older says that its last copy is older than an earlier copy. Deserted says that no member has a copy, or is expected back with one.
	Older, Deserted bool
	LackingSince    time.Time // if it has too few members
	Memory          Memory
	Others          space.Others // what the jobs of other volumes have reserved

	// Impatient says that volumes have waited for space although no encoding runs that could free some.
	Impatient bool
	Turn      bool   // another volume may be compacted or encoded now
	MayExpand bool   // few enough volumes wait as copies for their next encoding
	Alone     bool   // no other volume waits so, unless no scheme fits it
	NewCode   uint64 // a random id, which is odd: see provisional
}

// current reports whether a member has all that is committed in the epoch on record.
func (f *Facts) current(m *Member) bool {
	return m.Reported && m.InSync && m.CopyEpoch == f.Volume.Epoch
}

// settled reports whether the group is complete and in sync, and no server is about to join it. Only then do the members' reports show
// all copies that count.
func (f *Facts) settled() bool {
	return !f.copying() && len(f.Members) >= f.Volume.Copies() && f.all(f.current)
}

func (f *Facts) copying() bool { return f.Memory.Transfer.IsOpen() }

func (f *Facts) lacksMember() bool { return len(f.Members) < f.Volume.Copies() }

// isOlder reports whether the last member of a volume with several copies lacks committed records. Further copies would hide that loss.
func (f *Facts) isOlder() bool { return f.Older && f.Volume.Copies() > 1 }

func (f *Facts) isMember(name state.ServerID) bool { return slices.Contains(f.Volume.Members, name) }

// nextShardBytes returns the most that a shard of the next code takes. A plain copy may be encoded with its garbage.
func (f *Facts) nextShardBytes(s state.Scheme) int64 {
	if f.Volume.Coding().Code.ID != 0 {
		return int64(f.liveBytes()) / int64(s.Data)
	}
	return int64(f.sizeBytes()) / int64(s.Data)
}

// A Volume is nearly empty if it is below both of these shares. They are inverses.
const (
	shareOfFullSize = 8 // of the size at which a volume is full
	shareOfWritten  = 4 // of all that was ever written to it
)

// nearlyEmpty reports whether a volume has lost most of its blobs, and is small now. It is better used for new blobs than kept in shards.
// Otherwise each generation of data would leave such volumes behind. A volume that has always been small is encoded when it is quiet.
func (f *Facts) nearlyEmpty() bool {
	if f.Volume.Coding().Wish.Encodes() {
		return false
	}
	live := f.liveBytes()
	return f.all(func(m *Member) bool {
		return m.Reported && int64(live) <= f.Server(m.Name).Free.Volume/shareOfFullSize && live <= m.LogLength/shareOfWritten
	})
}
