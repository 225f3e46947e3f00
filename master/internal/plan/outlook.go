package plan

import (
	"math"
	"time"

	"weed/internal/cluster/space"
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
	Steps   []Step // each is safe now; the most urgent of each group comes first
	Backlog []Backlog
	// Unfinished says that the copies are not as they should be, even if nothing can be done now.
	Unfinished bool

	// The copies.
	TransferWaits                        string
	RepairStuck, ChangeStuck, LeaveStuck error
	DelayedSince                         time.Time // if a missing copy waits for the repair delay
	// OnFullDisk says that this copy is on a full disk, and Starved that it is left alone for now.
	OnFullDisk, Starved bool

	// The log and its shards.
	Waits     string // why something that is wanted is not done
	Wait      Wait
	Frees     space.Claims // what the members free when shards replace their plain copies
	Encodes   bool         // it is on its way to shards, or its shards are being moved
	Expanded  bool         // it has had shards, and has plain copies again
	Margin    int          // shards that may still be lost; negative if too many are lost
	Missing   int          // shards of the recorded code that are not intact on a server that is up
	Trouble   string       // what is the matter with those shards, and what helps
	MissingOn []string     // the addresses of their holders
	frees     bool
	stuck     bool   // one of those shards has to be rebuilt, and no server can take it
	noPlace   string // why no server can take a shard
}

// IsAtRest reports whether the unit needs no attention until something changes.
func (o *Outlook) IsAtRest() bool {
	return len(o.Steps)+len(o.Backlog)+len(o.Frees) == 0 && !o.Unfinished && !o.Expanded && o.Waits == "" && o.Trouble == ""
}

// Urgency orders the units that compete for capacity, turns and space. Lower values come first.
type Urgency [4]int64

// Urgency puts the least margin first. Then come volumes that are under way, so that few are half done. In a store that is nearly full, the
// volume that frees the most space is next.
func (f *Facts) Urgency(o *Outlook) Urgency {
	u := Urgency{math.MaxInt64, int64(firstIf(f.Volume.Coding().Sealed, false)), 0, int64(f.ID)}
	if f.Volume != nil && (o.Missing > 0 || f.lacksMember()) {
		_, disks := f.survives()
		u[0] = int64(disks)
	}
	if f.Tight {
		u[2] = -int64(f.gainBytes())
	}
	return u
}
