package reconcile

import (
	"slices"

	"weed/internal/task/outage"
	"weed/master/internal/plan"
	"weed/master/internal/term"
	"weed/master/state"
	"weed/topology"
)

var notResumed = outage.Kind{Began: "could not resume a change of replication that the records have lost"}

// mayHaveChanged reports whether a copy can be of a volume whose placement was changed to or from the placement of a layout. All
// copies of such a volume have been in a group.
func mayHaveChanged(layout state.Layout, s *topology.Stray) bool {
	l, ok := plan.RecordLayout(&s.Info)
	return ok && l.Collection == layout.Collection && l.TTL == layout.TTL && s.Info.WholeIn > 0
}

// copiesOf returns the copies that can belong to a volume of a layout that has no record.
func copiesOf(layout state.Layout, orphans []topology.Stray) []topology.Stray {
	v := state.Volume{Layout: layout}
	return slices.DeleteFunc(slices.Clone(orphans), func(s topology.Stray) bool {
		l, ok := plan.RecordLayout(&s.Info)
		return (!ok || !v.Matches(l)) && !mayHaveChanged(layout, &s)
	})
}

// lostChange finds a change of placement that the masters lost together with their records. A member's copy shows it: the copy
// has been in the group, and differs from the record only in its placement. The step that is returned begins the change again.
func (rc *Controller) lostChange(v *state.Volume, orphans []topology.Stray) (state.PlacementStep, bool) {
	for _, s := range orphans {
		l, ok := plan.RecordLayout(&s.Info)
		if !ok || v.Matches(l) || !mayHaveChanged(v.Layout, &s) || !slices.Contains(v.Members, state.ServerID(s.At.Name)) ||
			s.Info.CopyEpoch != v.Epoch && s.Info.CopyEpoch+1 != v.Epoch {
			continue
		}
		// The superblocks don't say which placement is the newer one. More copies lose nothing.
		if l.Placement.Copies() < v.Copies() {
			return term.Request(v, v.Placement), true
		}
		return term.Request(v, l.Placement), true
	}
	return state.PlacementStep{}, false
}
