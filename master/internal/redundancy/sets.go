package redundancy

import (
	"iter"
	"maps"
	"slices"

	"weed/internal/blob"
	"weed/internal/cluster/space"
	"weed/internal/wire"
	"weed/master/internal/node"
	"weed/master/internal/plan"
	"weed/master/state"
	"weed/topology"
)

// Sets gathers the facts of sets, and sends their orders.
type Sets struct {
	c *Controller

	// Controller.mu guards these.
	opening        keys // that this leader is creating or reopening
	begun, twinned keys // in these stages, or later
}

// gather returns the facts of a set, without its memory. It needs no lock.
func (s *Sets) gather(servers *plan.Cluster, first blob.VolumeID) *plan.SetFacts {
	// The record comes first. A column is recorded after its report, so it can't seem lost.
	t := s.c.term
	view := t.Machine.View()
	f := &plan.SetFacts{Cluster: servers, First: first, All: view.Sets(), Reports: t.Tree.Columns(first), Claims: t.Ledger.Sum()}
	if set := view.SetOf(first); set != nil && set.First == first {
		f.Set, f.Needless = set, t.Needless.In(set)
	}
	switch {
	case f.Set != nil:
		s.gatherVolumes(f, view, f.Set.Scheme.Data)
	case len(f.Reports) > 0:
		f.Taken = node.SetIDsAreTaken(view, &f.Reports[0].VolumeInfo)
		for i := range f.Reports {
			if c := f.Reports[i].Column; t.SetIsRemoved(view, c) {
				f.Removed = append(f.Removed, c.Set)
			}
		}
		s.gatherVolumes(f, view, int(f.Reports[0].Column.Data))
	}
	return f
}

// gatherVolumes adds what is ordinary under the ids of the data columns. It follows the reports of the columns, so a twin that is being
// released is seen in one of its forms.
func (s *Sets) gatherVolumes(f *plan.SetFacts, view *state.View, data int) {
	tree := s.c.term.Tree
	for position := range data {
		id := f.First + blob.VolumeID(position)
		record, _ := view.Volume(id)
		orphans := tree.Strays(id)
		if record == nil && len(orphans) == 0 && !view.Removed(id) {
			continue
		}
		v := &plan.Facts{Cluster: f.Cluster, ID: id, Volume: record, Removed: view.Removed(id), Orphans: orphans, Older: tree.TroubleOf(id) == topology.Older}
		if s.c.gatherPieces(v); f.Volumes == nil {
			f.Volumes = map[int]*plan.Facts{}
		}
		f.Volumes[position] = v
	}
}

// forRehearsal returns the facts of all sets without the claims of running jobs, as Controller.forRehearsal does.
func (s *Sets) forRehearsal(servers *plan.Cluster) []*plan.SetFacts {
	sets := slices.Collect(s.all(servers))
	for _, f := range sets {
		u := s.c.peek(setKey(f.First))
		f.Claims, f.Memory = nil, u.memory
		for _, step := range u.running {
			if step.Action == plan.RebuildColumn {
				f.Rebuilding = append(f.Rebuilding, step.Position)
			}
		}
	}
	return sets
}

// all yields the facts of the sets in use.
func (s *Sets) all(servers *plan.Cluster) iter.Seq[*plan.SetFacts] {
	return func(yield func(*plan.SetFacts) bool) {
		for set := range s.c.term.Machine.View().Sets() {
			if f := s.gather(servers, set.First); f.Set != nil && f.Set.State != state.Creating && !yield(f) {
				return
			}
		}
	}
}

// decide is Controller.decide for a set. It needs Controller.mu, as note does.
func (s *Sets) decide(servers *plan.Cluster, u *unit) (f *plan.SetFacts, o plan.Outlook) {
	if f = s.gather(servers, u.id); s.opening[u.key] {
		return f, o
	}
	f.Memory, f.Twinning = u.memory, u.runs(plan.TwinColumn)
	f.Begun, f.Waiting = s.begun.beside(u.key), len(s.c.expanded)+s.twinned.beside(u.key)
	for _, step := range u.running { // a rebuild must not find its own claim in its way
		for server, claim := range step.Claims {
			f.Claims = maps.Clone(f.Claims)
			f.Claims.Add(server, space.Claim{}.Minus(claim))
		}
	}
	// A server that has left since the survey would seem to have lost its column.
	hasChanged := func(c state.Column) bool { return f.Server(c.Holder).Up != s.c.term.Tree.Serves(string(c.Holder)) }
	if o = plan.DecideSet(f); f.Set != nil && slices.ContainsFunc(f.Set.Columns, hasChanged) {
		o.Steps, o.Unfinished = nil, true
	}
	return f, o
}

// note takes in the outlook of a set.
func (s *Sets) note(u *unit, o *plan.Outlook) {
	advances := o.Left(wire.WorkEncoding).Stuck == "" // otherwise other sets go on meanwhile
	s.begun.put(u.key, advances && o.Stage >= plan.Begun)
	s.twinned.put(u.key, advances && o.Stage >= plan.Twinned)
	if !o.Moves && len(u.running)+len(o.Steps) == 0 {
		u.memory.Move = nil
	}
}
