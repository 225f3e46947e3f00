package redundancy

import (
	"cmp"
	"errors"
	"fmt"
	"iter"
	"maps"
	"slices"

	"weed/internal/blob"
	"weed/internal/cluster/space"
	"weed/internal/task/outage"
	"weed/internal/wire"
	"weed/master/internal/node"
	"weed/master/internal/plan"
	"weed/master/state"
	"weed/topology"
)

// Sets is the runner's part for sets. It shares the rounds and the capacity with the volumes. A set goes by the id of its first column.
type Sets struct {
	c    *Controller
	news news

	// Controller.mu guards these.
	units          map[blob.VolumeID]*setUnit // that are not at rest
	creating       idSet                      // by this leader
	begun, twinned idSet                      // in these stages, or later
	last           *plan.Cluster              // of the last round
	running        int                        // steps without a plan.Need
}

// setUnit is what the runner keeps for a set that is not at rest.
type setUnit struct {
	first   blob.VolumeID
	memory  plan.SetMemory
	outlook plan.SetOutlook
	running []*plan.SetStep
	rests   map[plan.SetAttempt]rest
	failure string // of the last step that has failed
}

// gather returns the facts of a set, without its memory. It needs no lock.
func (s *Sets) gather(servers *plan.Cluster, first blob.VolumeID) *plan.SetFacts {
	// The record comes first. A column is recorded after its report, so it can't seem lost.
	t := s.c.term
	view := t.Machine.View()
	f := &plan.SetFacts{Cluster: servers, First: first, Reports: t.Tree.Columns(first), Claims: t.Ledger.Sum()}
	if set := view.SetOf(first); set != nil && set.First == first {
		f.Set = set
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
		f.Claims = nil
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

// noteHeartbeat asks for a round that examines the sets of which a server has reported news.
func (s *Sets) noteHeartbeat(hb *wire.Heartbeat) {
	for i := range hb.Volumes {
		if c := &hb.Volumes[i].Column; c.Set != 0 {
			s.news.add(blob.VolumeID(c.First))
		}
	}
	for _, id := range hb.Gone {
		if set := s.c.term.Machine.View().SetOf(blob.VolumeID(id)); set != nil {
			s.news.add(set.First)
		}
	}
	if hb.Full {
		for set := range s.c.term.Machine.View().SetsOn(state.ServerID(hb.URL)) {
			s.news.add(set.First)
		}
	}
}

// review decides on the sets with news, and returns the sets that have steps, the least margin first. A set stands for many volumes, so
// each heartbeat interval can examine all sets. It needs Controller.mu, as does all that follows.
func (s *Sets) review(servers *plan.Cluster, due idSet, pulse bool) (ready []*setUnit) {
	if t := s.c.term; pulse || !servers.Resembles(s.last) {
		for set := range t.Machine.View().Sets() {
			due.put(set.First, true)
		}
		for first := range s.units {
			due.put(first, true)
		}
		t.Tree.WalkColumns(func(info *wire.VolumeInfo) { due.put(blob.VolumeID(info.Column.First), true) })
	}
	s.last = servers
	maps.Copy(due, s.begun) // they wait for their volumes, and for the encoder
	for first := range due {
		s.examine(servers, first)
	}
	for _, u := range s.units {
		if len(u.outlook.Steps) > 0 {
			ready = append(ready, u)
		}
	}
	slices.SortFunc(ready, func(a, b *setUnit) int {
		return cmp.Or(cmp.Compare(a.outlook.Margin, b.outlook.Margin), cmp.Compare(a.first, b.first))
	})
	return ready
}

// examine decides on a set, and notes its outlook. It forgets a set that is at rest.
func (s *Sets) examine(servers *plan.Cluster, first blob.VolumeID) *plan.SetFacts {
	f, u := s.gather(servers, first), cmp.Or(s.units[first], &setUnit{first: first})
	if _, creating := s.creating[first]; creating {
		return f
	}
	f.Memory = u.memory
	for _, step := range u.running { // a rebuild must not find its own claim in its way
		for server, claim := range step.Claims() {
			f.Claims = maps.Clone(f.Claims)
			f.Claims.Add(server, space.Claim{}.Minus(claim))
		}
		f.Twinning = f.Twinning || step.Action == plan.TwinColumn
	}
	s.setStage(first, plan.Stays)
	f.Begun, f.Expanded = len(s.begun), len(s.c.expanded)+len(s.twinned)
	u.outlook = plan.DecideSet(f)
	// A server that has left since the survey would seem to have lost its column.
	if f.Set != nil && slices.ContainsFunc(f.Set.Columns, func(c state.Column) bool { return f.Server(c.Holder).Up != s.c.term.Tree.Serves(string(c.Holder)) }) {
		u.outlook.Steps = nil
	}
	steps := slices.Clone(u.outlook.Steps)
	for _, step := range u.running { // the planner does not repeat such a step while it runs
		if step.Action == plan.TwinColumn {
			steps = append(steps, *step)
		}
	}
	for _, step := range steps {
		if step.Work != wire.WorkBalance && u.rests[step.SetAttempt].failures >= stuckFailures && step.Action != plan.DiscardColumn {
			u.outlook.Backlog = append(u.outlook.Backlog, plan.Backlog{Kind: cmp.Or(step.Work, wire.WorkRepair), Stuck: u.failure + ". Check that server and its disk"})
		}
	}
	if u.stuck(wire.WorkEncoding) == "" { // other sets go on meanwhile
		s.setStage(first, u.outlook.Stage)
	}
	if !u.outlook.Moves && len(u.running)+len(u.outlook.Steps) == 0 {
		u.memory.Move = nil
	}
	if s.units[first] = u; u.outlook.IsAtRest() && len(u.running) == 0 {
		delete(s.units, first)
	}
	return f
}

func (s *Sets) setStage(first blob.VolumeID, stage plan.Stage) {
	s.begun.put(first, stage >= plan.Begun)
	s.twinned.put(first, stage >= plan.Twinned)
}

func (s *Sets) admits(servers *plan.Cluster, u *setUnit, step *plan.SetStep) bool {
	return (step.Need != nil || s.running < max(maxRunning, servers.Disks)) && servers.Admits(step.Need) && !u.rests[step.SetAttempt].until.After(servers.Now) &&
		!slices.ContainsFunc(u.running, func(other *plan.SetStep) bool { return other.Excludes(step.SetAttempt) })
}

// advance starts the steps of the sets up to a margin, and returns the other sets.
func (s *Sets) advance(servers *plan.Cluster, ready []*setUnit, margin int64) []*setUnit {
	for ; len(ready) > 0 && int64(ready[0].outlook.Margin) <= margin; ready = ready[1:] {
		u := ready[0]
		if !slices.ContainsFunc(u.outlook.Steps, func(step plan.SetStep) bool { return s.admits(servers, u, &step) }) {
			continue
		}
		f, writes := s.examine(servers, u.first), false // the steps before may have taken the capacity or the space
		for i := range u.outlook.Steps {
			if step := &u.outlook.Steps[i]; s.admits(servers, u, step) && (step.Record == nil || !writes) {
				writes = writes || step.Record != nil
				s.start(u, f, step)
			}
		}
	}
	return ready
}

// start takes a step in the background.
func (s *Sets) start(u *setUnit, f *plan.SetFacts, step *plan.SetStep) {
	t, id, release := s.c.term, f.First+blob.VolumeID(step.Position), func() { s.running-- }
	if u.running = append(u.running, step); step.Need != nil {
		release = f.Take(step.Need, step.Server)
	} else {
		s.running++
	}
	claims := step.Claims()
	if claims != nil {
		t.Ledger.Set(space.Coding, id, claims)
	}
	if step.Action == plan.TwinColumn {
		s.setStage(u.first, plan.Twinned)
	}
	t.Jobs.Start(func() {
		status, err := s.take(f, step)
		s.c.mu.Lock()
		defer s.c.mu.Unlock()
		if release(); claims != nil {
			t.Ledger.Set(space.Coding, id, nil)
		}
		u.running = slices.DeleteFunc(u.running, func(other *plan.SetStep) bool { return other == step })
		s.note(u, f, step, &status, err)
		s.news.add(u.first)
	})
}

var setStepFailed = outage.Kind{Began: "a step for the stripes of large objects has failed, and is tried again"}

// note takes in the result of a step.
func (s *Sets) note(u *setUnit, f *plan.SetFacts, step *plan.SetStep, status *wire.ColumnStatus, err error) {
	t := s.c.term
	if errors.Is(err, errSkipped) || node.IsConflict(err) && t.Machine.View().SetOf(u.first) != f.Set && f.Set != nil || t.Ctx.Err() != nil {
		return
	}
	t.Troubles.Note(&setStepFailed, [2]uint32{uint32(u.first), uint32(step.Action)}, err, "volume", uint32(u.first), "step", step.Doing)
	if u.memory.Note(f, step, status, err); u.rests == nil {
		u.rests = map[plan.SetAttempt]rest{}
	}
	before, longest := u.rests[step.SetAttempt], maxRepairRest
	if step.Work == wire.WorkEncoding && step.Need != nil && u.outlook.Missing == 0 { // each attempt may read a whole column
		longest = maxRest
	}
	switch pause := min(max(2*before.pause, t.Cfg.Pulse), longest); {
	case err != nil:
		u.rests[step.SetAttempt], u.failure = rest{pause, t.Now().Add(pause), before.failures + 1}, fmt.Sprintf("%s: %v", step.Doing, err)
	case len(step.Orders) == 0:
		delete(u.rests, step.SetAttempt)
	default: // a server whose reports do not show the effect must not get the order in each round
		u.rests[step.SetAttempt] = rest{until: t.Now().Add(t.Cfg.Pulse / 2)}
	}
	if err == nil && step.Action == plan.CompleteColumn {
		t.Tree.TrustColumn(f.Recorded(step.Position))
	}
}
