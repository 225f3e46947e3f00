package leadership

import (
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"weed/internal/blob"
	"weed/internal/test/seeded"
	"weed/internal/wire"
	"weed/master/internal/allocate"
	"weed/master/internal/async/asynctest"
	"weed/master/internal/node"
	"weed/master/internal/plan"
	"weed/master/internal/reconcile"
	"weed/master/internal/stores"
	"weed/master/internal/term"
	"weed/master/internal/term/termtest"
	"weed/master/state"
	"weed/topology"
)

const terabyte = 1e12

// A simStore is all controllers of a real leader, with simulated disks and clients. Its methods are what operators and clients do.
type simStore struct {
	*termtest.Fixture
	simRun
	t      *testing.T
	leader *Leader
	limit  int64 // of the size of a volume

	mu        sync.Mutex
	rng       *rand.Rand
	disks     []*simDisk
	byName    map[string]*simDisk
	byAddress map[string]*simDisk
	codeBytes map[uint64]uint64 // the sharded part of a log, by code
	changes   int               // counts the commands that have changed something
	working   int               // long steps in progress
	data      int64             // that clients have stored, and not deleted
	arrived   map[uint32]int    // counts the copies and shards that were written for each volume
	sets      map[uint64]*simSet
	striped   map[string]int64 // the bytes that were written as stripes, by scheme

	// intercept sees each command before its server does, unless it is nil. An error is the server's response.
	intercept func(d *simDisk, in, out any) error

	inRacks bool                 // each machine has a rack of its own
	delayed map[string]time.Time // see isLate; nil if all commands are obeyed at once
}

// newSimStore starts a store that is to survive some losses, or with 0 a store with two copies and -erasure=auto. Each list has the disks of
// one machine, in terabytes. The size of volumes is chosen so that the disks hold about so many.
func newSimStore(t *testing.T, losses, volumes int, machines ...[]int64) *simStore {
	return startSimStore(t, losses, sizeLimit(volumes, machines), func(*node.Config) {}, machines...)
}

// newStoreOfCopies starts a store with two copies that encodes nothing.
func newStoreOfCopies(t *testing.T, volumes int, machines ...[]int64) *simStore {
	return startSimStore(t, 0, sizeLimit(volumes, machines), onlyCopies, machines...)
}

func onlyCopies(c *node.Config) { c.Erasure = state.Policy{} }

func sizeLimit(volumes int, machines [][]int64) (limit int64) {
	for _, size := range slices.Concat(machines...) {
		limit += size * terabyte / int64(volumes)
	}
	return limit
}

// startSimStore is newSimStore with a given limit for the size of volumes, and with a change of the flags.
func startSimStore(t *testing.T, losses int, limit int64, change func(*node.Config), machines ...[]int64) *simStore {
	return simRun{seed: seeded.Seed()}.start(t, losses, limit, change, machines...)
}

func (r simRun) start(t *testing.T, losses int, limit int64, change func(*node.Config), machines ...[]int64) *simStore {
	s := &simStore{simRun: r, t: t, limit: limit, byName: map[string]*simDisk{}, codeBytes: map[uint64]uint64{}, arrived: map[uint32]int{}}
	s.sets, s.striped, s.byAddress = map[uint64]*simSet{}, map[string]int64{}, map[string]*simDisk{}
	s.rng = rand.New(rand.NewPCG(r.seed, 2))
	clock, random := termtest.Clock(asynctest.NewSerial(r.seed)), rand.NewPCG(r.seed, 3).Uint64
	if r.parallel {
		clock, random = asynctest.NewClock(), seeded.Rand.Uint64
	}
	s.Fixture = termtest.NewWith(t, clock, func(n *node.Node) {
		n.Orders, n.Probes, n.Random, n.Metrics = s, s, random, termtest.Counters()
		n.Cfg.VolumeSizeLimitBytes, n.Cfg.GarbageThreshold, n.Cfg.ErasureAfter = uint64(s.limit), 0.3, 7*24*time.Hour
		n.Cfg.DefaultReplication, n.Cfg.RepairDelay, n.Cfg.Pulse = blob.Placement{Servers: 1}, 20*time.Second, 5*time.Second
		if n.Cfg.LateVacuums = true; losses == 0 {
			n.Cfg.Erasure = state.Policy{Mode: state.Auto}
		}
		if *simLog {
			n.Log = slog.New(slog.NewTextHandler(t.Output(), nil))
		}
		change(&n.Cfg)
		s.inRacks = n.Cfg.DefaultReplication.Racks > 0
	})
	if _, err := node.Propose(s.Ctx, s.Store, state.SetClusterID(state.ClusterID{1})); err != nil { // shared tables need it
		t.Fatal(err)
	}
	if losses > 0 {
		s.record(state.Survive{Losses: losses})
	}
	for i, disks := range machines {
		for _, size := range disks {
			s.addDisk(fmt.Sprint("m", i), size*terabyte)
		}
	}
	s.lead()
	s.rest()
	return s
}

// lead starts the controllers of the term, and the heartbeats.
func (s *simStore) lead() {
	view := s.Machine.View()
	s.leader = newLeader(s.Term, view, nil, stores.NewBook(s.Node), reconcile.NewExtents(s.Node))
	s.leader.start(view, func() {})
	s.Filling.Store(false)
	s.Do(s.pulse)
	s.Jobs.Start(func() { s.EveryPulse(nil, s.pulse) })
}

// record sets -survive without the checks of the masters' own hardware.
func (s *simStore) record(next state.Survive) {
	if _, err := node.Propose(s.Ctx, s.Store, state.SetSurvive(next)); err != nil {
		s.t.Fatal(err)
	}
}

// pulse lets each group leave out the members that have lost their copies, and lets all servers report.
func (s *simStore) pulse() {
	s.mu.Lock()
	disks := slices.Clone(s.disks)
	for v := range s.Machine.View().Volumes() {
		before := *node.ConfigOf(v)
		next := before
		next.Members = slices.DeleteFunc(slices.Clone(next.Members), func(name string) bool {
			return !s.byName[name].up || s.byName[name].copies[next.ID] == nil
		})
		if node.Served(v) && len(next.Members) > 0 && len(next.Members) < len(before.Members) {
			if !slices.Contains(next.Members, next.Primary) {
				next.Primary = next.Members[0]
			}
			s.regroup(before, next)
		}
		s.heal(v)
	}
	s.mu.Unlock()
	for _, d := range disks {
		d.report()
	}
}

// put stores some bytes as a gateway does, and returns how many. It returns 0 if the masters have no volume.
func (s *simStore) put(bytes int64) int64 {
	if s.stripes {
		if stored, later := s.putStripe(bytes); stored > 0 || later {
			return stored
		}
	}
	wish := allocate.Wish{Count: 1, Key: topology.LayoutKey{Placement: s.DefaultPlacement()}}
	for range 16 {
		target, err := s.leader.Allocate.Pick(wish, true)
		if err != nil {
			return 0
		}
		stored, stopped := s.append(target, bytes)
		for _, d := range stopped {
			d.report()
		}
		if stored > 0 {
			return stored
		}
	}
	return 0
}

// append writes to all copies if the primary agrees. It returns the servers whose copies take no more.
func (s *simStore) append(target *topology.Target, bytes int64) (stored int64, stopped []*simDisk) {
	s.mu.Lock()
	defer s.mu.Unlock()
	id := uint32(target.ID)
	takesPuts := func(d *simDisk) bool {
		return d.up && d.copies[id] != nil && !d.infoOf(d.copies[id], new(d.describe())).ReadOnly
	}
	primary := s.byName[target.Locations[0].Name]
	if !takesPuts(primary) {
		return 0, []*simDisk{primary}
	}
	members := primary.copies[id].config.Members
	for _, name := range members {
		if d := s.byName[name]; !d.up || d.copies[id] == nil {
			return 0, nil
		} else if bytes = min(bytes, d.fullBytes()/8); d.takes(uint64(bytes), true) != nil {
			return 0, []*simDisk{d}
		}
	}
	for _, name := range members {
		d := s.byName[name]
		c := d.copies[id]
		c.SizeBytes, c.LogLength, c.FileCount = c.SizeBytes+uint64(bytes), c.LogLength+uint64(bytes), c.FileCount+1
		if c.ModifiedAtSecond = s.Now().Unix(); !takesPuts(d) {
			stopped = append(stopped, d)
		}
	}
	s.data, s.changes = s.data+bytes, s.changes+1
	return bytes, stopped
}

// run lets time pass until nothing has happened for longer than any pause of the controllers. act is called in each heartbeat interval.
func (s *simStore) run(act func()) {
	s.t.Helper()
	const calmPulses, endless = 8, 20_000
	for pulse, calm, seen := 0, 0, -1; calm < calmPulses; pulse++ {
		if pulse == endless || s.t.Failed() {
			s.t.Fatalf("the store does not come to rest\n%s", s)
		}
		s.Do(act)
		s.Pass(s.Cfg.Pulse)
		s.mu.Lock()
		if calm++; s.changes+int(s.Machine.Revision()) != seen || s.working > 0 {
			calm, seen = 0, s.changes+int(s.Machine.Revision())
		}
		s.mu.Unlock()
	}
}

func (s *simStore) rest() { s.t.Helper(); s.run(func() {}) }

// fillTo writes until the store has so much data, or takes no more. The clients are faster than the encodings.
func (s *simStore) fillTo(data int64) {
	s.t.Helper()
	s.run(func() {
		volume := min(s.limit, s.disks[0].total/16)
		for left := volume * int64(len(s.disks)) / 2; left > 0 && s.data < data; {
			stored := s.put(min(volume/8, data-s.data))
			if left -= stored; stored == 0 {
				return
			}
		}
	})
}

func (s *simStore) space() *wire.Space {
	_, free, _ := s.leader.Redundancy.Census(func(*plan.Facts) {}, func(*plan.SetFacts) {})
	return free
}

// usable returns what weed status calls the usable space.
func (s *simStore) usable() int64 { return s.data + int64(s.space().UsableBytes) }

// fill fills the store, and checks that the usable space was true.
func (s *simStore) fill() {
	s.t.Helper()
	promised := s.usable()
	s.fillTo(1 << 62)
	s.t.Logf("%d disks: %.1f TB were promised, and %.1f TB are stored, which is %.1f %% of the raw space", len(s.disks), float64(promised)/terabyte,
		float64(s.data)/terabyte, 100*s.rawShare())
	if off := float64(s.data-promised) / float64(promised); off < -0.1 || off > 0.1 {
		s.t.Fatalf("the usable space was wrong by %.0f %%\n%s", 100*off, s)
	}
}

func (s *simStore) rawShare() float64 {
	var raw int64
	for _, d := range s.disks {
		raw += d.total
	}
	return float64(s.data) / float64(raw)
}

// remove deletes a share of each volume.
func (s *simStore) remove(share float64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for v := range s.Machine.View().Volumes() {
		var gone uint64
		for _, name := range v.Members {
			if c := s.byName[string(name)].copies[uint32(v.ID)]; c != nil {
				gone = uint64(share * float64(c.SizeBytes-c.DeletedByteCount))
				c.DeletedByteCount += gone
			}
		}
		s.data -= int64(gone)
	}
	s.removeStripes(share)
}

func (s *simStore) lose(d *simDisk) {
	s.mu.Lock()
	d.up, d.unnoticedUntil = false, s.Now().Add((term.SilentPulses+2)*s.Cfg.Pulse)
	s.mu.Unlock()
	s.rest()
}

func (s *simStore) replace(d *simDisk) {
	d.insertEmpty()
	s.rest()
}

func (s *simStore) add(machine string, terabytes int64) {
	s.addDisk(machine, terabytes*terabyte)
	s.rest()
}

func (s *simStore) beginDrain(disks ...*simDisk) (err error) {
	var names []state.ServerID
	for _, d := range disks {
		names = append(names, state.ServerID(d.name))
	}
	s.Do(func() { err = s.leader.Redundancy.Drains.Begin(names, false) })
	return err
}

// drain empties a disk and takes it out, unless the masters refuse.
func (s *simStore) drain(d *simDisk) error {
	s.t.Helper()
	if err := s.beginDrain(d); err != nil {
		return err
	}
	if s.rest(); len(d.copies)+len(d.shards) > 0 {
		s.t.Fatalf("the drain of %s was accepted, and is stuck\n%s", d.name, s)
	}
	s.lose(d)
	s.mu.Lock()
	defer s.mu.Unlock()
	s.disks = slices.DeleteFunc(s.disks, func(other *simDisk) bool { return other == d })
	return nil
}

// raise sets -survive from 1 to 2, unless the space is too little. With force it does so anyway, as release 0.5.0 did.
func (s *simStore) raise(force bool) (err error) {
	from, to := s.PlacementFor(1), s.PlacementFor(2)
	if !force {
		s.Do(func() {
			if _, err = s.leader.Redundancy.CheckRaise(from, to, 2); err == nil {
				_, err = s.leader.Redundancy.Replicate(slices.Collect(s.Machine.View().Volumes()), to, true)
			}
		})
	}
	if err == nil {
		s.record(state.Survive{Losses: 2, Changing: true, Former: from})
		s.rest()
	}
	return err
}

// whole returns an error unless each volume has all its copies and shards, and survives what the store is to survive.
func (s *simStore) whole() (err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for v := range s.Machine.View().Volumes() {
		code := v.Coding().Code
		if len(v.Members) < max(v.Copies(), s.Losses()+1) || code.ID != 0 && code.Scheme.Parity < s.Losses() {
			err = errors.Join(err, fmt.Errorf("volume %d has the members %s and the scheme %s: %s", v.ID, v.Members, code.Scheme, s.leader.Redundancy.Doing(v.ID)))
		}
		for number, holder := range code.Holders {
			if d := s.byName[string(holder)]; !d.hasIntact(simShard{code.ID, number}) || !d.up {
				err = errors.Join(err, fmt.Errorf("volume %d lacks shard %d", v.ID, number))
			}
		}
	}
	return errors.Join(err, s.wholeSets())
}

func (s *simStore) wantWhole() {
	s.t.Helper()
	if err := s.whole(); err != nil {
		s.t.Fatalf("%.1000s\n%s", err, s)
	}
}

// String shows the space of the disks in full volumes, and what the volumes wait for.
func (s *simStore) String() string {
	var b strings.Builder
	status := s.leader.Redundancy.Status(0, false)
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, d := range s.disks {
		disk, volume, plain := d.describe(), float64(s.limit), int64(0)
		for _, c := range d.copies {
			plain += c.storedBytes()
		}
		fmt.Fprintf(&b, "%s of %s, up %t: size %.1f, spare %.2f, work %.2f, %d copies of %.2f, %d shards\n", d.name, d.machine, d.up, float64(d.total)/volume,
			(float64(disk.SpareBytes)-float64(disk.ShortBytes))/volume, float64(disk.CopyBytes)/volume, len(d.copies), float64(plain)/volume, len(d.shards))
	}
	kinds := map[string]int{}
	for _, v := range status.Volumes {
		kinds[fmt.Sprintf("%s %s %.150s %.200s", v.State, v.Scheme, v.Waits, v.Failure)]++
	}
	for _, set := range s.leader.Redundancy.Sets.Describe(0) {
		kinds[fmt.Sprintf("stripes, %s %s %.250s", set.State, set.Scheme, set.Doing)] += set.Volumes
	}
	for _, kind := range slices.Sorted(maps.Keys(kinds)) {
		fmt.Fprintf(&b, "%d volumes: %s\n", kinds[kind], kind)
	}
	return b.String()
}
