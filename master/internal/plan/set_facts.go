package plan

import (
	"cmp"
	"iter"
	"slices"
	"time"

	"weed/internal/blob"
	"weed/internal/cluster/space"
	"weed/internal/disk"
	"weed/internal/wire"
	"weed/master/internal/place"
	"weed/master/state"
	"weed/topology"
)

// SetFacts is all that a decision on one set depends on.
type SetFacts struct {
	*Cluster
	First   blob.VolumeID
	Set     *state.Set           // nil if there is no record
	Taken   bool                 // there is no record, and the volume ids are or were in use
	Removed []uint64             // the random ids of the reported sets whose records were removed
	Reports []topology.Column    // of servers that are up
	All     iter.Seq[*state.Set] // the records of all sets
	Memory  Memory
	Claims  space.Claims // of all running jobs
	// Volumes has the data positions whose ids have an ordinary volume or ordinary copies, or have had a volume.
	Volumes map[int]*Facts

	Needless []uint32 // see wire.ColumnCommand

	Rebuilding []int // the positions with a running step RebuildColumn. Only rehearsals get them

	Twinning bool // a step TwinColumn of this set runs
	Begun    int  // other sets that dissolve, and are not stuck
	Waiting  int  // volumes, and twins of other sets, that wait as copies for their encoding
}

// A Comparison is the result of wire.StepComplete. It holds for as long as the same columns are there.
type Comparison struct {
	among        []appearance
	began, ended time.Time
	needless     []uint32
	covered      []wire.ColumnSource
}

// End takes the result. Its age counts from now: a spinning disk may need longer to read a full column than a result is trusted.
func (c *Comparison) End(now time.Time, covered []wire.ColumnSource) {
	c.ended, c.covered = now, covered
}

// An appearance is a column in one life of its server.
type appearance struct {
	id                 uint32
	server             string
	epoch, incarnation uint64
	doubts             int
}

func (f *SetFacts) appearances() []appearance {
	all := make([]appearance, len(f.Reports))
	for i := range f.Reports {
		r := &f.Reports[i]
		all[i] = appearance{r.ID, r.Server, r.Column.Epoch, r.Incarnation, r.Doubts}
	}
	return all
}

func (f *SetFacts) find(position int, server state.ServerID, epoch uint64) *topology.Column {
	for i := range f.Reports {
		if r := &f.Reports[i]; f.isAt(r, position) && r.Server == string(server) && r.Column.Epoch == epoch {
			return r
		}
	}
	return nil
}

func (f *SetFacts) isAt(r *topology.Column, position int) bool {
	return r.ID == uint32(f.Set.VolumeID(position)) && r.Column.Set == f.Set.ID
}

// Recorded returns the report of the column that is on record, or nil.
func (f *SetFacts) Recorded(position int) *topology.Column {
	c := f.Set.Columns[position]
	if r := f.find(position, c.Holder, c.Epoch); r != nil {
		return r
	}
	return f.find(position, c.Holder, c.Promised+1) // it has just been reopened
}

// rebuilt returns the report of the column that is promised to follow the recorded column, or nil.
func (f *SetFacts) rebuilt(position int) *topology.Column {
	return f.find(position, f.Set.Columns[position].Target, f.Set.Columns[position].Promised)
}

// formers returns the other columns at a position. None of them is ever recorded, unless the records are older than it is.
func (f *SetFacts) formers(position int) (all []*topology.Column) {
	for i := range f.Reports {
		if r := &f.Reports[i]; f.isAt(r, position) && r != f.Recorded(position) && r != f.rebuilt(position) {
			all = append(all, r)
		}
	}
	return all
}

func (f *SetFacts) holder(position int) *place.Server {
	return f.Server(f.Set.Columns[position].Holder)
}

// unwritable has the causes for which a column can't even change its phase.
const unwritable = wire.ReadOnlyDisk | wire.ReadOnlyFiles

// condition calls a column damaged only if it takes no more writes. Any other column repairs its fragments by itself.
// An ordinary volume has no report here, and the set never rebuilds it.
func (f *SetFacts) condition(position int) condition {
	switch on, r := f.holder(position), f.Recorded(position); {
	case f.isOrdinary(position) && f.memberOf(position) != nil:
		return unlisted
	case f.isOrdinary(position):
		return absent
	case r != nil && r.Causes().Has(unwritable|wire.ReadOnlyAnyDamage):
		return damaged
	case r != nil:
		return intact
	case on.Up && on.Presence < place.Unknown:
		return unlisted
	case on.Presence == place.Away && !on.Draining:
		return absent
	}
	return lost
}

// hasGaps reports whether a column is known to lack fragments.
func hasGaps(r *topology.Column) bool { return r.Gaps.Lacking > 0 || r.Short }

// isUnchecked reports whether a column may have come back with older files.
func (f *SetFacts) isUnchecked(position int) bool {
	r := f.Recorded(position)
	return r != nil && (r.Doubts > 0 || r.Incarnation != f.Set.Columns[position].Checked)
}

// isSound reports whether a column is known to have all its fragments.
func (f *SetFacts) isSound(position int) bool {
	return f.condition(position) == intact && !hasGaps(f.Recorded(position)) && !f.isUnchecked(position)
}

func (f *SetFacts) allSound() bool { return f.count(f.isSound) == len(f.Set.Columns) }

func (f *SetFacts) count(is func(position int) bool) (n int) {
	for position := range f.Set.Columns {
		if is(position) {
			n++
		}
	}
	return n
}

func (f *SetFacts) isReported(position int) bool { return f.Recorded(position) != nil }

func (f *SetFacts) holdsFragments() bool {
	return slices.ContainsFunc(f.Reports, func(r topology.Column) bool { return r.FileCount > 0 })
}

// ColumnBytes returns the space that another column needs. A column that misses deletes counts only if there is no other.
func (f *SetFacts) ColumnBytes() int64 {
	var current, stale uint64
	for i := range f.Reports {
		r := &f.Reports[i]
		if live := r.SizeBytes - min(r.SizeBytes, r.DeletedByteCount); r.Column.Phase == wire.ColumnFormer || r.Causes().Has(unwritable) {
			stale = max(stale, live)
		} else {
			current = max(current, live)
		}
	}
	return int64(cmp.Or(current, stale))
}

// isWhole reports whether a column counts for the margin.
func (f *SetFacts) isWhole(position int) bool {
	c := f.condition(position)
	return c == unlisted || c == intact && !hasGaps(f.Recorded(position))
}

// isAwaited reports whether a new leader still expects the report of a column. That raises no alarm, but the column is not known to be there.
func (f *SetFacts) isAwaited(position int) bool {
	return !f.isOrdinary(position) && f.condition(position) == unlisted
}

func (f *SetFacts) countIntact() int { return f.count(f.isWhole) - f.count(f.isAwaited) }

// mayBeRead is false for a column on a disk that has failed. Its server still reports it, in case some of it can be saved.
func (f *SetFacts) mayBeRead(position int) bool {
	r, disks := f.Recorded(position), f.holder(position).Disks
	if r != nil && r.Disk >= 0 && r.Disk < len(disks) && disks[r.Disk].IsBroken() {
		return disks[r.Disk].State == string(disk.ReadOnly)
	}
	return f.condition(position) < absent
}

// survives is Facts.survives for the worst stripe. Reports only count the gaps of each column, so all gaps are taken to be in one stripe.
// But a stripe is called unreadable only if that is certain.
func (f *SetFacts) survives() (machines, disks int) {
	g := layer{need: f.Set.Scheme.Data, pieces: make([]piece, len(f.Set.Columns))}
	for position := range g.pieces {
		g.pieces[position].on = f.holder(position)
	}
	machines, disks = g.margins(f.isWhole)
	if disks < 0 {
		there := f.count(f.mayBeRead)
		if lacks := f.count(func(i int) bool { return f.isReported(i) && f.mayBeRead(i) && f.Recorded(i).Gaps.Lacking > 0 }); there-min(lacks, 1) >= g.need {
			return 0, 0
		}
	}
	return machines, disks
}

// witnesses returns the servers on whose reports a deletion rests.
func (f *SetFacts) witnesses() (servers []state.ServerID) {
	for i := range f.Reports {
		servers = append(servers, state.ServerID(f.Reports[i].Server))
	}
	for position, v := range f.Volumes {
		if f.isRedundant(position) {
			servers = slices.Concat(servers, v.Volume.Members, v.Volume.Coding().Code.Holders)
		}
	}
	slices.Sort(servers)
	return slices.Compact(servers)
}
