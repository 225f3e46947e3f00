package plan

import (
	"errors"
	"slices"
	"time"

	"weed/internal/blob"
	"weed/internal/cluster/space"
	"weed/internal/wire"
	"weed/master/internal/node"
	"weed/master/internal/place"
	"weed/master/state"
	"weed/topology"
)

// setLeader is the soft state of a leader in the simulation of sets. It takes steps as the runner does, but one part at a time.
type setLeader struct {
	tree    *topology.Tree
	began   time.Time
	memory  map[blob.VolumeID]Memory
	running []*simSetStep
	checked map[blob.VolumeID]uint64 // the epochs of the columns at the last check that has missed nothing
}

type simSetStep struct {
	Step  // without the parts that are done
	facts *SetFacts
	begun bool
}

// elect replaces the leader. The commands that it has sent still arrive.
func (w *setSim) elect() {
	for _, s := range w.running {
		if s.begun && len(s.Orders) > 0 {
			w.late = append(w.late, s.Orders[0])
		}
	}
	w.setLeader = setLeader{tree: topology.New(topology.Config{Pulse: time.Second}), began: w.now, memory: map[blob.VolumeID]Memory{}}
	for _, h := range w.holders {
		w.machine.Apply(state.PutServer(state.Server{ID: h.name}).Bytes())
		w.tree.Assume(w.now, topology.LocationOf(&wire.Heartbeat{URL: string(h.name)}), 1)
	}
}

// loseRecords gives the masters empty directories. That takes longer than any command is on its way.
func (w *setSim) loseRecords() {
	for _, h := range w.holders { // the remains of a deleted set would be adopted as a lost set, which an operator has to give up
		for _, disk := range []simDisk{h.disk, h.olderDisk} {
			for id, c := range disk {
				if set := w.machine.View().SetOf(id); (set == nil || set.State == state.Creating) && !w.hasDissolved(blob.VolumeID(c.First)) {
					return
				}
			}
		}
	}
	last := w.machine.LastVolumeID()
	w.machine, w.running, w.late = state.New(), nil, nil
	w.machine.Apply(state.RaiseVolumeID(last).Bytes())
	clear(w.doomed)
	w.elect()
	w.seen["lost records"]++
}

func (w *setSim) report(h *simHolder) bool {
	if !h.down {
		w.tree.Heartbeat(w.now, h.heartbeat())
		for id, c := range h.disk {
			if c.knownIn != h.life && w.machine.View().SetOf(id) != nil {
				c.knownIn = h.life
			}
		}
	}
	return !h.down
}

func (w *setSim) pulse() {
	w.now = w.now.Add(time.Second)
	for _, h := range w.holders {
		if w.calm || w.rng.IntN(4) > 0 {
			w.report(h)
		}
	}
	if w.now.Unix()%7 == 0 {
		w.check()
	}
	if w.tree.Expire(w.now); len(w.tree.Layouts())+len(w.tree.Strays(0)) > 0 {
		w.failf("a column counts as an ordinary volume")
	}
}

func (w *setSim) survey() *Cluster {
	c := &Cluster{Now: w.now, Pulse: time.Second, Flag: state.Policy{Mode: state.Named, Scheme: w.scheme}, Map: place.Map{SizeLimitBytes: 12}, Blind: w.now.Equal(w.began)}
	if w.wantsCopies {
		c.Flag = state.Policy{Mode: state.Copies}
	} else if w.narrows {
		c.Flag = state.Policy{Mode: state.Auto}
	}
	all := map[state.ServerID]*place.Server{}
	for _, h := range w.holders {
		p := w.tree.Presence(0, string(h.name))
		s := &place.Server{Name: h.name, Address: string(h.name), Up: p.Here, Columns: true, Codes: true, Draining: h.draining, FreeSlots: 9, Free: space.FreeOf(nil, 110)}
		if all[h.name] = s; p.Heard {
			s.Presence = place.Ready
		} else if p.Here || w.now.Sub(p.LastSeen) < 4*time.Second {
			s.Presence = place.Away
		}
	}
	c.SetServers(all)
	return c
}

func (w *setSim) facts(c *Cluster, first blob.VolumeID) *SetFacts {
	view := w.machine.View()
	f := &SetFacts{Cluster: c, First: first, Set: view.SetOf(first), Taken: w.isRemoved(first), Reports: w.tree.Columns(first), Memory: w.memory[first]}
	f.Volumes, f.All = w.volumeFacts(c, first), view.Sets()
	if f.Set != nil { // no id is given out twice here, so the operator accepts each guess
		f.Memory.GivenUp = []uint64{f.Set.ID}
		for position, c := range f.Set.Columns {
			if id := f.Set.VolumeID(position); w.checked[id] == c.Epoch {
				f.Needless = append(f.Needless, uint32(id))
			}
		}
	} else if f.Taken && len(f.Reports) > 0 {
		f.Removed = []uint64{f.Reports[0].Column.Set}
	}
	f.Twinning = slices.ContainsFunc(w.running, func(s *simSetStep) bool { return s.facts.First == first && s.Action == TwinColumn })
	for i := 0; i < len(f.Reports) && w.bug == returnsGoUnnoticed; i++ {
		if r := &f.Reports[i]; f.Set != nil {
			r.Incarnation, r.Doubts, r.Short = f.Set.Columns[r.ID-r.Column.First].Checked, 0, false
		}
	}
	return f
}

// propose returns nil after a conflict. The state machine must accept all that the planner derives from the record in force.
func (w *setSim) propose(command state.Command[*state.Set], on *state.Set) *state.Set {
	set, err := command.Result(w.machine.Apply(command.Bytes()))
	if now := w.machine.View().SetOf(on.First); err != nil && (errors.Is(err, state.ErrMalformed) || now != nil && now.Revision == on.Revision) {
		w.failf("the record %+v is refused: %v", on, err)
	}
	return set
}

// assign gives a gateway an open set, or creates one. The leader may fail half-way.
func (w *setSim) assign() {
	c := w.survey()
	wish := SetWish{Placement: blob.Placement{Servers: uint8(w.scheme.Parity)}}
	if (w.reshapes || w.narrows) && !w.wantsCopies && !c.Blind && w.reopen(c, wish) {
		return
	}
	for set := range w.machine.View().OpenSets("") {
		if w.facts(c, set.First).Assignable() {
			w.assigned = append(w.assigned[max(len(w.assigned)-3, 0):], set)
			return
		}
	}
	opening, err := wish.NewSet(c, w.machine.View().Sets(), nil, 0)
	if err != nil || w.machine.View().SetCount() > 2 {
		return
	}
	set := opening.Fresh
	set.ID, set.First = w.rng.Uint64()|1, w.machine.LastVolumeID()+1
	if w.schemes[set.First] = set.Scheme; len(opening.Reopens) > 1 {
		w.seen["narrow set"]++
	}
	set, w.firsts = w.propose(state.PutSet(set), set), append(w.firsts, set.First)
	for position, at := range set.Columns {
		if w.rng.IntN(40) == 0 {
			w.elect()
			return
		}
		if h := w.holder(at.Holder); !h.down {
			h.disk[set.VolumeID(position)] = newSimColumn(node.ColumnOf(set, 1, wire.ColumnOpen))
			w.report(h)
		}
	}
	if opened := w.facts(c, set.First).Opened(); opened != nil {
		w.assigned = append(w.assigned, w.propose(state.PutSet(opened), opened))
	}
}

// round starts the steps that are due, and reports whether all sets are at rest.
func (w *setSim) round() (atRest bool) {
	c := w.survey()
	atRest = !c.Blind
	for _, first := range w.firsts {
		f := w.facts(c, first)
		o := DecideSet(f)
		atRest = atRest && o.IsAtRest()
		for _, s := range o.Steps {
			if !slices.ContainsFunc(w.running, func(other *simSetStep) bool {
				return other.facts.First == first && other.Attempt().Excludes(s.Attempt())
			}) {
				w.running = append(w.running, &simSetStep{Step: s, facts: f})
			}
		}
	}
	return atRest
}

func (w *setSim) confirms(s *simSetStep) bool {
	if slices.ContainsFunc(s.Witnesses, func(name state.ServerID) bool { return !w.report(w.holder(name)) }) {
		return false
	}
	return s.IsAmong(DecideSet(w.facts(w.survey(), s.facts.First)).Steps)
}

// advance takes the next part of one step.
func (w *setSim) advance() {
	s, goesOn := anyOf(w, w.running), false
	switch {
	case s == nil:
	case !s.begun:
		s.begun = true
		goesOn = (s.Action != DiscardColumn || w.confirms(s)) && (s.Record == nil || w.propose(state.PutSet(s.Record), s.Record) != nil)
	case len(s.Orders) > 0 && !w.calm && w.rng.IntN(12) == 0: // the leader gives up, and the command arrives all the same
		w.late = append(w.late, s.Orders[0])
	case len(s.Orders) > 0:
		goesOn = w.send(s)
	case s.Action == RemoveSet && w.confirms(s):
		w.propose(state.RemoveSet(s.facts.Set), s.facts.Set)
		if w.seen["removal"]++; s.facts.Set.Dissolves() {
			w.checkDissolved(s.facts.Set)
		}
	}
	if !goesOn {
		w.running = without(w.running, s)
	}
}

func (w *setSim) send(s *simSetStep) bool {
	o, tree := s.Orders[0], w.tree
	status, err := w.obey(o)
	if !w.report(w.holder(o.Server)) || tree != w.tree {
		return false
	}
	if s.Orders = s.Orders[1:]; err == nil && s.Action == CompleteColumn {
		tree.TrustColumn(s.facts.Recorded(s.Position))
	}
	if err == nil && len(s.Orders) > 0 {
		return true
	}
	memory := w.memory[s.facts.First]
	if s.Compared.End(w.now, status.Covered); err != nil && o.Builds() {
		err = &PartError{err, o.Server}
	}
	memory.Note(&s.Step, err)
	w.memory[s.facts.First] = memory
	return err == nil
}
