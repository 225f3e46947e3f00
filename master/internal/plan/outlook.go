package plan

import (
	"cmp"
	"slices"
	"time"

	"weed/internal/cluster/space"
	"weed/internal/wire"
	"weed/master/internal/place"
)

// Wait is what the log of a volume waits for, if that is more than the next reports.
type Wait uint8

// The kinds of wait.
const (
	ForTurn        Wait = iota + 1 // other volumes are being compacted or encoded
	ForSpace                       // other volumes have to free the space for its shards
	ForMemberSpace                 // a member has no space for a compaction
	ForOperator                    // no scheme fits
)

// IsQueued reports whether the volume only waits for other volumes.
func (w Wait) IsQueued() bool { return w == ForTurn || w == ForSpace }

// Outlook is the result of a decision.
type Outlook struct {
	Steps   []Step // each is safe now; the most urgent of each lane comes first
	Backlog []Backlog
	// Unfinished says that the unit is not as it should be, even if nothing can be done now. So its memory is still needed.
	Unfinished bool
	Margin     int            // shards or columns that may still be lost; negative if too many are lost
	Missing    int            // recorded shards or columns that are not known to be intact on a server that is up
	Trouble    wire.Diagnosis // what is the matter with those, and what helps
	Urgency    Urgency

	// The copies.
	TransferWaits                        string
	RepairStuck, ChangeStuck, LeaveStuck error
	DelayedSince                         time.Time // if a missing copy waits for the repair delay
	// OnFullDisk says that this copy is on a full disk, and Starved that it is left alone for now.
	OnFullDisk, Starved bool

	// The log and its shards.
	Waits    string // why something that is wanted is not done
	Wait     Wait
	Frees    space.Claims // what the members free when shards replace their plain copies
	Encodes  bool         // it is on its way to shards, or its shards are being moved
	Expanded bool         // it has had shards, and has plain copies again
	frees    bool
	stuck    bool   // one of those shards has to be rebuilt, and no server can take it
	noPlace  string // why no server can take a shard
	Unsure   bool   // the decision has lacked a list of shards

	// Owed is the space that the lost shards or columns need on the disks that have replaced their holders.
	Owed space.Claims

	// A set.
	Leftovers   []wire.Leftover
	Stage       Stage
	Unchecked   bool // a column has not been reported to this leader, or has not been compared since it came back
	FirstColumn int  // the first position that is no ordinary volume, whose id names the set in reports
	Moves       bool // Memory.Move is still possible
}

func (o *Outlook) add(s Step) { o.Steps = append(o.Steps, s) }

// reserveFor keeps the space for a lost piece on the server in the place of its holder. That server may be the only one that can take
// the piece, and its disk looks empty for as long as the repair takes.
func (o *Outlook) reserveFor(holder *place.Server, servers []*place.Server, bytes int64) {
	if holder.Presence < place.Unknown && !holder.IsEmptied() {
		return
	}
	if i := slices.IndexFunc(servers, func(s *place.Server) bool { return s.Presence >= place.Unknown && s.IsInPlaceOf(holder) }); i >= 0 {
		if o.Owed == nil {
			o.Owed = space.Claims{}
		}
		o.Owed.Add(string(servers[i].Name), space.Claim{Owed: bytes})
	}
}

// IsAtRest reports whether the unit needs no attention until something changes.
func (o *Outlook) IsAtRest() bool {
	return len(o.Steps)+len(o.Backlog)+len(o.Frees)+len(o.Owed)+len(o.Leftovers) == 0 && !o.Unfinished && !o.Unchecked && !o.Unsure &&
		!o.Expanded && o.Waits == "" && o.Trouble.Reason == ""
}

// Left returns what is left of a kind of work. It is zero if that is nothing.
func (o *Outlook) Left(kind wire.WorkKind) (sum Backlog) {
	for _, b := range o.Backlog {
		if b.Kind == kind {
			sum = Backlog{Kind: kind, Bytes: sum.Bytes + b.Bytes, Stuck: cmp.Or(b.Stuck, sum.Stuck)}
		}
	}
	return sum
}

// NoteFailing reports the work of a step that keeps failing as stuck. An obstacle that the decision has found says more, and wins.
func (o *Outlook) NoteFailing(s *Step, why string) {
	switch lane := s.Action.Lane(); {
	case lane == OfShards && len(o.Backlog) > 0:
		o.Backlog[0].Stuck = cmp.Or(o.Backlog[0].Stuck, why)
	case lane == OfColumns && s.Work != wire.WorkBalance && s.Action != DiscardColumn:
		o.Backlog = slices.Insert(o.Backlog, 0, Backlog{Kind: cmp.Or(s.Work, wire.WorkRepair), Stuck: why})
	}
}

// Urgency orders the units that compete for capacity, turns and space.
type Urgency struct {
	lacks     bool   // a piece is missing
	margin    int    // the disks that may still be lost then
	begun     bool   // it is a set or a sealed volume. These go first, so that few units are half done
	gainBytes uint64 // that it frees, in a store that is nearly full
}

// Compare puts the more urgent unit first.
func (u Urgency) Compare(other Urgency) int {
	return cmp.Or(place.FirstIf(u.lacks, other.lacks), cmp.Compare(u.margin, other.margin), place.FirstIf(u.begun, other.begun),
		cmp.Compare(other.gainBytes, u.gainBytes))
}
