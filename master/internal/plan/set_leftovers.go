package plan

import (
	"slices"

	"weed/internal/wire"
	"weed/master/state"
)

// Masters that have lost their records, or were set back, give out volume ids again. So a volume id never justifies the deletion of
// fragments. Columns that the records do not explain are leftovers, and wait for an operator.

// foundVolume is the value of state.Column.Checked for a column that has given way to a volume of unknown origin.
const foundVolume = 1

// isGuess reports whether a volume only seems to have replaced a column. A verification can't settle that: a volume with other blobs
// looks like a volume whose fragments were all deleted.
func isGuess(c state.Column) bool {
	// adopt promises no epoch, and twins never have the first epoch. That also tells most guesses of 0.7.0, which sets no mark.
	return c.Ordinary && (c.Promised <= 1 || c.Checked == foundVolume)
}

// restsOnGuess reports whether a set has to keep all its columns. One wrong volume is also a wrong source for the other positions.
func (f *SetFacts) restsOnGuess() bool {
	return slices.ContainsFunc(f.Set.Columns, isGuess) && !slices.Contains(f.Memory.GivenUp, f.Set.ID)
}

// keepGuessed lists the set even if no column is reported, because its record waits for the operator too.
func (d *setDecision) keepGuessed() {
	d.keep(d.Set.ID, 0)
	for i := range d.Reports {
		if r := &d.Reports[i]; r.Column.Set == d.Set.ID {
			d.keep(d.Set.ID, r.SizeBytes)
		}
	}
}

// settleUnrecorded deletes or lists the columns of sets that have no record, and can't get one.
func (d *setDecision) settleUnrecorded() {
	for i := range d.Reports {
		switch r := &d.Reports[i]; {
		case d.Set != nil && r.Column.Set == d.Set.ID:
		case r.FileCount == 0, slices.Contains(d.Removed, r.Column.Set), slices.Contains(d.Memory.GivenUp, r.Column.Set):
			d.command(DiscardColumn, r, wire.StepDiscard, wire.ColumnFormer, "deleting")
		default:
			d.keep(r.Column.Set, r.SizeBytes)
		}
	}
}

func (d *setDecision) keep(set, bytes uint64) {
	if i := slices.IndexFunc(d.Leftovers, func(l wire.Leftover) bool { return l.Set == set }); i >= 0 {
		d.Leftovers[i].Bytes += bytes
	} else {
		d.Leftovers = append(d.Leftovers, wire.Leftover{Volume: uint32(d.First), Set: set, Bytes: bytes})
	}
}
