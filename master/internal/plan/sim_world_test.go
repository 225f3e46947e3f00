package plan

import (
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"

	"weed/internal/blob"
	"weed/internal/wire"
	"weed/master/internal/place"
	"weed/master/state"
	"weed/topology"
)

// This file simulates the volume servers of one volume, and the other controllers of the masters.

const simVolume blob.VolumeID = 7

type generation struct {
	floor    int64
	revision uint16
}

type simCopy struct {
	generation
	code    uint64
	holders []string
	deleted uint64 // bytes
}

type shardKey struct {
	code   uint64
	number int
}

type simShard struct {
	damaged bool // and known to be
	wrong   bool // its bytes were built wrongly, which only a proof finds
}

type simServer struct {
	place.Server
	up     bool
	copy   *simCopy
	shards map[shardKey]simShard
	plans  map[uint64]bool
}

// simCode is the truth about a code.
type simCode struct {
	scheme state.Scheme
	generation
}

type world struct {
	rng     *rand.Rand
	machine *state.Machine
	servers []*simServer
	codes   map[uint64]simCode
	length  uint64     // of the log
	files   uint64     // live blobs
	learner *simServer // has been seeded, and is about to become a member
	sloppy  bool       // drafts may get wrong shards
}

func (w *world) server(name state.ServerID) *simServer {
	for _, s := range w.servers {
		if s.Name == name {
			return s
		}
	}
	return &simServer{}
}

func (w *world) volume() *state.Volume {
	v, _ := w.machine.Volume(simVolume)
	return v
}

// members returns the members that have a copy.
func (w *world) members() (members []*simServer) {
	for _, name := range w.volume().Members {
		if s := w.server(name); s.copy != nil {
			members = append(members, s)
		}
	}
	return members
}

func must[R any](w *world, command state.Command[R]) R {
	result, err := command.Result(w.machine.Apply(command.Bytes()))
	if outcomes, is := any(result).([]state.Outcome); is && err == nil {
		err = outcomes[0].Err
	}
	if err != nil {
		panic(err)
	}
	return result
}

// serves reports whether a server is up, and has a shard that passes its checksums.
func (w *world) serves(name string, key shardKey) bool {
	s := w.server(state.ServerID(name))
	shard, has := s.shards[key]
	return s.up && has && !shard.damaged
}

func (w *world) served(code uint64, holders []string) (n int) {
	for number, name := range holders {
		if w.serves(name, shardKey{code, number}) {
			n++
		}
	}
	return n
}

var errSim = errors.New("the server can't do that")

// obey carries out an order as a volume server does.
func (w *world) obey(s *simServer, o *wire.ErasureOrder) error {
	code, key, ok := w.codes[o.Code], shardKey{o.Code, o.Number}, s.up
	plain := func(at *simServer, of generation) bool {
		return at.up && at.copy != nil && at.copy.code == 0 && at.copy.generation == of
	}
	switch {
	case !ok:
	case o.Step == wire.StepPlan:
		if ok = plain(s, generation{o.Floor, o.Revision}); ok {
			s.plans[o.Code], w.codes[o.Code] = true, simCode{state.Scheme{Data: o.Data, Parity: o.Parity}, s.copy.generation}
		}
	case o.Step == wire.StepBuild && w.serves(string(s.Name), key):
	case o.Step == wire.StepBuild:
		if source := w.server(state.ServerID(o.Source)); o.Source != "" {
			ok = plain(source, code.generation) && source.plans[o.Code]
		} else {
			ok = w.serves(o.Holders[o.Number], key) || w.served(o.Code, o.Holders) >= code.scheme.Data
		}
		if ok {
			s.shards[key] = simShard{wrong: w.sloppy && w.rng.IntN(25) == 0}
		}
	case o.Step == wire.StepProve:
		for number, name := range o.Holders {
			if at, key := w.server(state.ServerID(name)), (shardKey{o.Code, number}); at.shards[key].wrong {
				at.shards[key] = simShard{damaged: true}
			}
		}
		ok = w.served(o.Code, o.Holders) == code.scheme.Shards()
	case o.Step == wire.StepUse:
		if ok = s.copy != nil && s.copy.code == o.Code || plain(s, code.generation) && w.served(o.Code, o.Holders) == code.scheme.Shards(); ok {
			s.copy.code, s.copy.holders = o.Code, o.Holders
		}
	case o.Step == wire.StepDelete:
		delete(s.shards, key)
	}
	if !ok {
		return errSim
	}
	return nil
}

// compact compacts the copies, or has them follow the latest copy. It is interrupted after so many copies.
func (w *world) compact(copies int) error {
	members := w.members()
	next := members[0].copy.generation
	lags := false
	for _, s := range members {
		g := s.copy.generation
		if lags = lags || g != members[0].copy.generation; g.revision > next.revision {
			next = g
		}
	}
	if !lags {
		next = generation{int64(w.length), next.revision + 1}
	}
	for _, s := range slices.Backward(members) {
		if c := s.copy; c.generation != next {
			if copies--; copies < 0 || !s.up || c.code != 0 && w.served(c.code, c.holders) < w.codes[c.code].scheme.Data {
				return errSim
			}
			*c = simCopy{generation: next}
		}
	}
	return nil
}

func (w *world) regroup(members []state.ServerID) {
	must(w, state.Reconfigure([]state.GroupChange{{ID: simVolume, Epoch: w.volume().Epoch, Group: state.Group{Primary: members[0], Members: members}}}))
}

// tendGroup takes one step for the copies. It returns false if there is none.
func (w *world) tendGroup() bool {
	v := w.volume()
	live := slices.DeleteFunc(slices.Clone(v.Members), func(name state.ServerID) bool { return !w.server(name).up || w.server(name).copy == nil })
	if len(live) == 0 {
		return false
	}
	if learner := w.learner; len(live) < len(v.Members) || learner != nil {
		if w.learner = nil; len(live) == len(v.Members) && learner.up && learner.copy != nil {
			live = append(live, learner.Name)
		}
		for _, s := range w.servers {
			if !slices.Contains(live, s.Name) {
				s.copy = nil // an orphan replica is seeded again before it becomes a member
			}
		}
		w.regroup(live)
		return true
	}
	var places []topology.Location
	for _, member := range []bool{true, false} {
		for _, s := range w.servers {
			if s.up && slices.Contains(live, s.Name) == member {
				places = append(places, topology.Location{Name: string(s.Name), DataCenter: s.DataCenter, Rack: s.Rack})
			}
		}
	}
	var goal []state.ServerID
	for _, at := range topology.Keep(v.Wanted(), places) {
		goal = append(goal, state.ServerID(at.Name))
	}
	step := state.PlacementStep{ID: simVolume, Epoch: v.Epoch, Step: state.Switch, Placement: v.Wanted()}
	switch lacking := slices.IndexFunc(goal, func(name state.ServerID) bool { return !slices.Contains(live, name) }); {
	case len(goal) < v.Wanted().Copies():
		return false
	case lacking >= 0:
		w.learner = w.server(goal[lacking])
		w.learner.copy = new(*w.server(live[0]).copy)
	case v.Placement != v.Wanted():
		must(w, state.ChangePlacements([]state.PlacementStep{step}))
	case len(live) > len(goal):
		w.regroup(goal)
		for _, s := range w.servers {
			if !slices.Contains(goal, s.Name) {
				s.copy = nil
			}
		}
	case v.Change.Pending():
		step.Step = state.Finish
		must(w, state.ChangePlacements([]state.PlacementStep{step}))
	default:
		return false
	}
	return true
}

// whole reports whether a copy has all its bytes, on servers that are not lost.
func (w *world) whole(c *simCopy, lost func(*simServer, shardKey) bool) bool {
	scheme, good := w.codes[c.code].scheme, 0
	for number := range scheme.Shards() {
		key := shardKey{c.code, number}
		if slices.ContainsFunc(w.servers, func(s *simServer) bool {
			shard, has := s.shards[key]
			return has && shard == simShard{} && !lost(s, key)
		}) {
			good++
		}
	}
	return good >= scheme.Data
}

// survives reports whether all blobs survive each loss that a placement promises to survive.
func (w *world) survives(p blob.Placement) bool {
	for _, level := range []struct {
		losses int
		of     func(*simServer) string
	}{
		{int(p.DataCenters), func(s *simServer) string { return s.DataCenter }},
		{int(p.DataCenters + p.Racks), func(s *simServer) string { return s.DataCenter + s.Rack }},
		{p.Copies() - 1, func(s *simServer) string { return string(s.Name) }},
	} {
		var try func(lost []string, from int) bool
		try = func(lost []string, from int) bool {
			if len(lost) < level.losses {
				for i := from; i < len(w.servers); i++ {
					if !try(append(lost, level.of(w.servers[i])), i+1) {
						return false
					}
				}
				return true
			}
			isLost := func(s *simServer, _ shardKey) bool { return slices.Contains(lost, level.of(s)) }
			return slices.ContainsFunc(w.members(), func(s *simServer) bool { return !isLost(s, shardKey{}) && w.whole(s.copy, isLost) })
		}
		if !try(nil, 0) {
			return false
		}
	}
	return true
}

func (s *simServer) sortedShards() []shardKey {
	return slices.SortedFunc(maps.Keys(s.shards), func(a, b shardKey) int { return int(a.code)*100 + a.number - int(b.code)*100 - b.number })
}

func (w *world) String() string {
	v := w.volume()
	text := fmt.Sprintf("members %v, %s, wanted %s, record %+v\n", v.Members, v.Placement, v.Wanted(), v.Coding())
	for _, s := range w.servers {
		text += fmt.Sprintf("  %s in %s/%s: up %v, draining %v, copy %+v, shards %+v\n", s.Name, s.DataCenter, s.Rack, s.up, s.Draining, s.copy, s.shards)
	}
	return text
}
