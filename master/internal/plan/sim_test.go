package plan

import (
	"bytes"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"weed/internal/blob"
	"weed/internal/cluster/space"
	"weed/internal/test/seeded"
	"weed/internal/test/thin"
	"weed/internal/wire"
	"weed/master/internal/place"
	"weed/master/state"
)

// leader is what the leading master believes. Reports and lists are as old as each server's last heartbeat.
type leader struct {
	presence map[state.ServerID]place.Presence
	reports  map[state.ServerID]wire.VolumeInfo
	lists    map[state.ServerID][]Shard
	memory   Memory
}

// sim runs decide and the state machine against a world, with faults between any two steps.
type sim struct {
	world
	leader
	decide   func(*Facts) Outlook
	flag     state.Policy
	asked    blob.Placement
	lastCode uint64
	proposed []byte // a command whose outcome the leader does not know
	late     []Step // orders that are still on their way
	backup   []byte // an older snapshot of the records
	// unseen are the losses that the leader has not heard of, by server. Without a key, they are losses of a copy or late orders.
	unseen map[state.ServerID][]shardKey
	trace  []string
	seen   map[string]int
}

// simClusters are the places of servers, with the replications that suit them.
var simClusters = []struct {
	places       string
	replications []string
}{
	{"a1 a1 a1", []string{"000", "001"}},
	{"a1 a1 a1 a1 a1 a1", []string{"000", "001", "002"}},
	{"a1 a1 a1 a1 a1 a1 a1", []string{"001", "002"}},
	{"a1 a1 a2 a2 a3 a3 a4", []string{"001", "010", "011", "020"}},
	{"a1 a1 a1 a1 a2 a2 a3", []string{"010"}},
	{"a1 a2 b1 b1 c1 c2 d1", []string{"100", "110"}},
}

func newSim(seed uint64, decide func(*Facts) Outlook, seen map[string]int) *sim {
	s := &sim{decide: decide, seen: seen, flag: state.Policy{Mode: state.Auto}, unseen: map[state.ServerID][]shardKey{}}
	s.world = world{rng: rand.New(rand.NewPCG(seed, 0)), codes: map[uint64]simCode{}, length: 100 << 20, files: 100}
	kind := simClusters[s.rng.IntN(len(simClusters))]
	for i, at := range strings.Fields(kind.places) {
		name := state.ServerID(fmt.Sprint("s", i))
		s.servers = append(s.servers, &simServer{up: true, shards: map[shardKey]simShard{}, plans: map[uint64]bool{},
			Server: place.Server{Name: name, Address: string(name), DataCenter: at[:1], Rack: at[1:], Codes: true, FreeSlots: 1,
				Free: space.Free{Spare: 1<<42 + s.rng.Int64N(9), Work: 1 << 43, Volume: 1 << 40}}})
	}
	s.asked, _ = blob.ParsePlacement(kind.replications[s.rng.IntN(len(kind.replications))])
	s.servers[0].copy = &simCopy{}
	s.startRecords([]state.ServerID{"s0"})
	for s.tendGroup() {
	}
	s.elect()
	return s
}

// startRecords gives the masters records that know nothing but the volume's group.
func (s *sim) startRecords(members []state.ServerID) {
	s.machine = state.New()
	for _, at := range s.servers {
		must(&s.world, state.PutServer(state.Server{ID: at.Name}))
	}
	must(&s.world, state.AdoptVolumes([]state.Volume{{ID: simVolume, Layout: state.Layout{Placement: s.asked, DiskVersion: 3}, State: state.Writable, Epoch: 1,
		Group: state.Group{Primary: members[0], Members: members}}}))
}

func (s *sim) note(format string, args ...any) {
	s.trace = append(s.trace, fmt.Sprintf(format, args...))
}

// resolve commits or drops the proposal with an unknown outcome. Raft does that before any later command, and before the next term.
func (s *sim) resolve() {
	if s.proposed != nil && s.rng.IntN(2) == 0 {
		s.note("the proposal is committed")
		s.machine.Apply(s.proposed)
	}
	s.proposed = nil
}

func (s *sim) elect() {
	s.resolve()
	s.note("a new leader")
	s.leader = leader{presence: map[state.ServerID]place.Presence{}, reports: map[state.ServerID]wire.VolumeInfo{}, lists: map[state.ServerID][]Shard{}}
	for _, at := range s.servers {
		s.presence[at.Name] = place.Away
	}
}

// hear takes in a heartbeat and a list, or notices that a server is down.
func (s *sim) hear(at *simServer) {
	delete(s.reports, at.Name)
	delete(s.lists, at.Name)
	delete(s.unseen, at.Name)
	if !at.up {
		s.presence[at.Name] = min(s.presence[at.Name], place.Away)
		return
	}
	s.presence[at.Name] = place.Ready
	if c := at.copy; c != nil {
		info := wire.VolumeInfo{SizeBytes: s.length, LogLength: s.length, FileCount: s.files, DeletedByteCount: c.deleted, CompactFloor: c.floor,
			CompactRevision: c.revision, Code: c.code, CopyEpoch: s.volume().Epoch, InSync: slices.Contains(s.volume().Members, at.Name)}
		if c.code != 0 {
			info.ShardedBytes, info.Holders = uint64(c.floor), wire.HashHolders(c.holders)
		}
		s.reports[at.Name] = info
	}
	for _, key := range at.sortedShards() {
		scheme := s.codes[key.code].scheme
		s.lists[at.Name] = append(s.lists[at.Name], Shard{at.Name, wire.Shard{ID: uint32(simVolume), Code: key.code, Number: key.number,
			Data: scheme.Data, Parity: scheme.Parity, Damaged: at.shards[key].damaged}})
	}
}

func (s *sim) hearAll() {
	for _, at := range s.servers {
		s.hear(at)
	}
}

func (s *sim) facts() *Facts {
	s.lastCode++
	f := &Facts{Cluster: &Cluster{Now: time.Unix(1e9, 0), Flag: s.flag, Map: place.Map{ByName: map[state.ServerID]*place.Server{}, SizeLimitBytes: 1 << 40}, GarbageThreshold: 0.3},
		ID: simVolume, Volume: s.volume(), Memory: s.memory, Turn: true, MayExpand: true, NewCode: 2*s.lastCode + 1}
	if s.learner != nil {
		f.Memory.Transfer.To = s.learner.Name
	}
	for _, at := range s.servers {
		believed := at.Server
		believed.Presence = s.presence[at.Name]
		f.Depleted = f.Depleted || believed.Presence == place.Gone
		f.Servers, f.ByName[at.Name], f.Shards = append(f.Servers, &believed), &believed, append(f.Shards, s.lists[at.Name]...)
	}
	for _, name := range f.Volume.Members {
		info, reported := s.reports[name]
		f.Members = append(f.Members, Member{name, reported, info})
	}
	return f
}

// safe reports whether there is a member, and all copies can still be read, even without the shards whose loss the leader has not seen.
func (s *sim) safe(strictly bool, also func(*simServer, shardKey) bool) bool {
	code := s.volume().Coding().Code
	lost := func(at *simServer, key shardKey) bool {
		for _, keys := range s.unseen {
			if strictly && slices.Contains(keys, key) {
				return true
			}
		}
		// A duplicate may be deleted at any time, so the margin does not count it.
		return also(at, key) || strictly && key.code == code.ID && code.Holders[key.number] != at.Name
	}
	copies := slices.DeleteFunc(s.members(), func(at *simServer) bool { return also(at, shardKey{}) })
	if len(copies) > 0 && s.learner != nil && s.learner.copy != nil {
		copies = append(copies, s.learner)
	}
	return len(copies) > 0 && !slices.ContainsFunc(copies, func(at *simServer) bool { return !s.whole(at.copy, lost) })
}

// mayLose reports whether a loss is within the margin. If so, it notes that the leader has not seen the loss.
func (s *sim) mayLose(at *simServer, copy bool, keys ...shardKey) bool {
	if !s.safe(true, func(other *simServer, key shardKey) bool { return slices.Contains(keys, key) || copy && other == at }) {
		return false
	}
	s.unseen[at.Name] = append(s.unseen[at.Name], keys...)
	return true
}

// effect lets a step take effect, and checks that it has done no harm.
func (s *sim) effect(st *Step, copies int) (failure, violation error) {
	informed := len(s.unseen) == 0
	harmless := st.Action != Send || st.Order.Step != wire.StepUse && st.Order.Step != wire.StepDelete
	protected := informed && !harmless && s.survives(s.asked)
	if code := s.volume().Coding().Code; protected && st.Order.Step == wire.StepDelete && st.Order.Code == code.ID {
		// A duplicate may have to make room for a missing shard. And lost records may ask for more than the code ever survived.
		protected = !decideCode(s.facts()).stuck && code.Scheme.Parity >= s.asked.Copies()-1
	}
	switch st.Action {
	case Write:
		s.resolve()
		command := state.SetErasure(st.Change)
		if _, failure = state.Only(command.Result(s.machine.Apply(command.Bytes()))); errors.Is(failure, state.ErrMalformed) {
			return nil, failure
		}
	case Compact:
		failure = s.compact(copies)
	case Send:
		if o := &st.Order; o.Step == wire.StepDelete && informed && s.serves(string(st.Server), shardKey{o.Code, o.Number}) {
			for _, m := range s.members() {
				if m.copy.code == o.Code && m.copy.holders[o.Number] == string(st.Server) {
					return nil, fmt.Errorf("a shard is deleted from which %s reads", m.Name)
				}
			}
		}
		s.sloppy = s.memory.Draft != nil && s.sloppy
		for _, part := range st.Parts() {
			if err := s.obey(s.server(part.Server), &part.Order); err != nil {
				failure = &PartError{err, part.Server}
			}
		}
	}
	switch {
	case !s.safe(false, func(*simServer, shardKey) bool { return false }):
		return failure, errors.New("a copy can't be read any more")
	case protected && !s.survives(s.asked):
		return failure, fmt.Errorf("the volume no longer survives what %s survives", s.asked)
	case s.volume().Asked() != s.asked:
		return failure, fmt.Errorf("the replication %s is forgotten", s.asked)
	}
	return failure, nil
}

// act takes one of the steps that decide offers. With faults it takes any step, and the step may fail in any way.
func (s *sim) act(faults bool) (acted bool, violation error) {
	steps := s.decide(s.facts()).Steps
	if len(steps) == 0 {
		return false, nil
	}
	st, fate := &steps[0], -1
	if faults {
		if fate = s.rng.IntN(30); s.rng.IntN(4) == 0 {
			st = &steps[s.rng.IntN(len(steps))]
		}
	}
	if st.Witnesses != nil && st.Order.Code == s.volume().Coding().Code.ID { // other deletions must be safe even if the reports fail
		for _, name := range s.volume().Members {
			s.hear(s.server(name))
		}
		if !st.IsAmong(s.decide(s.facts()).Steps) {
			return true, nil
		}
	}
	s.note("%s (fate %d)", st.Doing, fate)
	s.seen[strings.Fields(st.Doing)[0]]++
	err := errSim
	switch s.sloppy = faults; {
	case fate == 0: // the step is lost
	case fate <= 2 && faults && st.Action == Write:
		s.resolve()
		s.proposed = state.SetErasure(st.Change).Bytes()
	case fate <= 2 && faults && st.Action == Send:
		if st.Order.Code != s.volume().Coding().Code.ID {
			st.Witnesses = nil
		}
		for _, part := range st.Parts() {
			part.Order.Fed = false // each order arrives by itself
			s.late = append(s.late, part)
		}
	case fate == 3, fate <= 6 && faults && st.Action == Compact: // the response is lost
		_, violation = s.effect(st, 1)
	default:
		if err, violation = s.effect(st, len(s.servers)); err != nil && !faults && len(steps) > 1 && violation == nil {
			st = &steps[1] // the first step pauses
			err, violation = s.effect(st, len(s.servers))
		}
	}
	s.memory.Note(st, err)
	if st.Order.Step == wire.StepBuild || st.Order.Step == wire.StepDelete {
		for _, part := range st.Parts() {
			s.hear(s.server(part.Server))
		}
	}
	return true, violation
}

// deliver lets a late order arrive. A deletion can hit a shard that has been recorded again since. That counts as a loss.
func (s *sim) deliver() error {
	i := s.rng.IntN(len(s.late))
	st := s.late[i]
	s.late = slices.Delete(s.late, i, i+1)
	at, key, code := s.server(st.Server), shardKey{st.Order.Code, st.Order.Number}, s.volume().Coding().Code
	if st.Order.Step == wire.StepDelete && st.Witnesses != nil && code.ID == key.code && !s.mayLose(at, false, key) {
		return nil
	}
	s.note("late: %s", st.Doing)
	if s.sloppy = false; st.Order.Step == wire.StepUse && at.copy != nil && at.copy.code != 0 {
		s.unseen[at.Name] = append(s.unseen[at.Name], shardKey{}) // the member may get older holders
	}
	_, violation := s.effect(&st, 0)
	return violation
}

// fault changes the world behind the leader's back.
func (s *sim) fault() {
	at := s.servers[s.rng.IntN(len(s.servers))]
	switch keys := at.sortedShards(); s.rng.IntN(9) {
	case 0:
		s.note("%s stops", at.Name)
		at.up, at.plans = false, map[uint64]bool{}
	case 1, 2:
		if s.mayLose(at, true, keys...) {
			s.note("%s is wiped", at.Name)
			at.copy, at.shards, at.plans = nil, map[shardKey]simShard{}, map[uint64]bool{}
		}
	case 3:
		if len(keys) > 0 && s.mayLose(at, false, keys[0]) {
			s.note("a shard on %s is damaged", at.Name)
			at.shards[keys[0]] = simShard{damaged: true}
		}
	case 4, 5:
		s.elect()
	case 6:
		if at.up && s.presence[at.Name] == place.Ready {
			s.presence[at.Name] = place.Unknown
		}
	case 7:
		var b bytes.Buffer
		snapshot, _ := s.machine.Snapshot()
		_, _ = snapshot.WriteTo(&b)
		s.backup = b.Bytes()
	case 8:
		s.loseRecords()
	}
}

// loseRecords has the masters start without records, or from older records. Servers refuse the orders of the earlier cluster.
func (s *sim) loseRecords() {
	members := slices.Clone(s.volume().Members)
	if s.note("the records are lost"); s.backup != nil && s.rng.IntN(2) == 0 {
		if err := s.machine.Restore(bytes.NewReader(s.backup)); err != nil {
			panic(err)
		}
		s.regroup(members)
	} else {
		s.asked = s.volume().Placement
		s.startRecords(members)
	}
	s.asked, s.late, s.proposed, s.backup = s.volume().Asked(), nil, nil, nil
	s.elect()
}

// operate does what clients and operators do.
func (s *sim) operate() {
	at := s.servers[s.rng.IntN(len(s.servers))]
	switch v := s.volume(); s.rng.IntN(8) {
	case 0, 1:
		s.note("blobs are deleted and overwritten")
		s.length += s.length / 10
		for _, m := range s.servers {
			if m.copy != nil {
				m.copy.deleted += s.length / 5
			}
		}
	case 2, 3:
		wish, _ := state.ParsePolicy([]string{"copies", "auto", "inherit", "2+1", "3+1", "4+2", "2+2"}[s.rng.IntN(7)])
		if s.resolve(); s.facts().Check(wish) == nil {
			s.note("the wish is %s", wish)
			record := s.volume().Coding()
			record.Wish = wish
			must(&s.world, state.SetErasure(s.volume().ChangeErasure(record)))
		}
	case 4, 5:
		for _, other := range s.servers {
			other.Draining = other == at && !at.Draining
		}
		s.note("%s draining: %v", at.Name, at.Draining)
	case 6:
		if code := v.Coding().Code; code.ID != 0 {
			s.memory.Move = &Move{s.rng.IntN(len(code.Holders)), at.Name}
			s.note("move %v", *s.memory.Move)
		}
	case 7:
		if s.memory.Vacuum = true; s.rng.IntN(8) == 0 {
			s.files = 100 - s.files
		}
	}
}

// run lets faults happen for a while. Then it lets the cluster heal, and checks the result.
func (s *sim) run() error {
	for range 500 {
		var err error
		switch at, n := s.servers[s.rng.IntN(len(s.servers))], s.rng.IntN(100); {
		case n < 48:
			_, err = s.act(true)
		case n < 62:
			s.hear(at)
		case n < 72:
			s.hearAll()
		case n < 82:
			s.resolve()
			s.tendGroup()
		case n < 87:
			at.up = true
		case n < 91 && !at.up && s.presence[at.Name] == place.Away:
			s.presence[at.Name] = place.Gone
		case n < 91:
		case n < 93 && len(s.late) > 0:
			err = s.deliver()
		case n < 93:
		case n < 97:
			s.fault()
		default:
			s.operate()
		}
		if err != nil {
			return err
		}
	}
	s.note("no more faults")
	for _, at := range s.servers {
		at.up = true
	}
	s.resolve()
	for len(s.late) > 0 {
		if err := s.deliver(); err != nil {
			return err
		}
	}
	for range 200 {
		busy := s.tendGroup()
		s.hearAll()
		acted, err := s.act(false)
		if err != nil || !busy && !acted {
			return errors.Join(err, s.checkRest())
		}
	}
	return errors.New("the cluster does not come to rest")
}

// checkRest checks a cluster in which nothing is left to do.
func (s *sim) checkRest() error {
	f := s.facts()
	o, v := decideCode(f), s.volume()
	record := v.Coding()
	policy, _ := f.PolicyOf(v)
	code := &record.Code
	for _, at := range s.servers {
		for key, shard := range at.shards {
			if (key.code != code.ID || code.Holders[key.number] != at.Name || shard != simShard{}) && (key.code != code.ID || o.Missing == 0) {
				return fmt.Errorf("garbage is left on %s", at.Name)
			}
			if at.Draining && o.Waits == "" {
				return fmt.Errorf("%s is not drained", at.Name)
			}
		}
	}
	draining := slices.ContainsFunc(s.servers, func(at *simServer) bool { return at.Draining })
	switch {
	case policy.Mode == state.Copies || s.files == 0 || code.ID == 0 && f.nearlyEmpty():
		if record.Sealed || v.Placement != s.asked || f.first(func(m *Member) bool { return m.Code != 0 }) != nil {
			return errors.New("the volume is not back to its copies")
		}
	case o.Waits != "" && (draining || o.Wait == ForOperator && o.Missing == 0): // there is no place, and the reason is reported
		return nil
	case code.ID == 0 || policy.Mode == state.Named && policy.Scheme != code.Scheme:
		return fmt.Errorf("the volume is not coded as %s asks: %s", policy, o.Waits)
	case !f.all(func(m *Member) bool { return m.Code == code.ID && m.Holders == wire.HashHolders(names(code.Holders)) }):
		return fmt.Errorf("a member does not use the shards: %s", o.Waits)
	case !s.survives(blob.Placement{Servers: uint8(code.Scheme.Parity)}) || len(v.Members) != max(code.Scheme.Parity+1, s.asked.Copies()):
		return fmt.Errorf("the volume does not survive what %s survives: %s", code.Scheme, o.Waits)
	}
	if !s.survives(s.asked) {
		return fmt.Errorf("the volume does not survive what %s survives", s.asked)
	}
	return nil
}

func TestSimulator(t *testing.T) {
	thin.Omit(t)
	seen := map[string]int{}
	ranDefault := seeded.Histories{Count: 150, Kept: []uint64{223, 0, 948259766, 948259903, 948261570, 948262091, 948265150, 524151844, 209630523}}.Run(t, func(t *testing.T, seed uint64) {
		s := newSim(seed, decideCode, seen)
		if err := s.run(); err != nil {
			t.Fatalf("%v\n%s\n%s", err, strings.Join(s.trace[max(0, len(s.trace)-25):], "\n"), &s.world)
		}
	})
	for _, doing := range strings.Fields("sealing compacting planning building checking recording replacing telling rebuilding moving deleting vacuuming " +
		"completing turning retiring returning giving") {
		if ranDefault && seen[doing] == 0 {
			t.Errorf("no history has a step that begins with %q", doing)
		}
	}
}
