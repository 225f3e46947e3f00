package node

import (
	"cmp"
	"context"
	"slices"

	"weed/internal/blob"
	"weed/master/internal/async"
	"weed/master/internal/shared"
	"weed/master/state"
)

// maxRemovedSets bounds the known sets that have no record any more.
const maxRemovedSets = 1 << 16

// KnownSets has the random ids of the sets that the masters have seen in use. The records keep only the volume ids of a removed set, and
// masters that were set back give those out again. So only the random id proves that a column belongs to the set that was removed.
//
// Each master reads the ids from its own records, and gets the earlier ids from the leader. A missing id only leaves some columns to the operator.
type KnownSets struct {
	*shared.Table[uint64, knownSet]
	node *Node
}

type knownSet struct {
	ID    uint64        `json:"id"`
	First blob.VolumeID `json:"first"`
}

func newKnownSets(n *Node) KnownSets {
	return KnownSets{node: n, Table: shared.NewTable(n.Shared, shared.Kind[uint64, knownSet]{
		File: "sets.json", Encode: shared.EncodeJSON[knownSet], Decode: shared.DecodeJSON[knownSet], PerPage: 8192, OneWay: true,
		Key:   func(s knownSet) uint64 { return s.ID },
		Merge: func(own, _ knownSet) (knownSet, bool) { return own, false },
		// A cluster that is recovered from this master would give the volume ids of such a set out again.
		IsEarly: func(s knownSet) bool { return s.First > n.Machine.LastVolumeID() },
		Surplus: func(all []knownSet) []knownSet {
			view := n.Machine.View()
			removed := slices.DeleteFunc(all, func(s knownSet) bool { return view.SetOf(s.First) != nil })
			slices.SortFunc(removed, func(a, b knownSet) int { return cmp.Compare(a.First, b.First) })
			return removed[:max(len(removed)-maxRemovedSets, 0)]
		},
	})}
}

// Has reports whether a set is known.
func (k *KnownSets) Has(id uint64) bool {
	_, found := k.Get(id)
	return found
}

// Note makes a set known, unless it is being created. Such a set is removed because it seems unused, and fragments would refute that.
func (k *KnownSets) Note(s *state.Set) {
	if s.State != state.Creating {
		k.Put(knownSet{s.ID, s.First})
	}
}

// Follow notes the recorded sets in each heartbeat interval, and once more when ctx ends.
func (k *KnownSets) Follow(ctx context.Context) {
	for tick, more := async.NewTicker(k.node.Clock, k.node.Cfg.Pulse), true; ; more = tick.Next(ctx) {
		for s := range k.node.Machine.View().Sets() {
			k.Note(s)
		}
		if _ = k.Save(); !more { // it has logged the failure
			return
		}
	}
}
