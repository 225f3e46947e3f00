package leadership

import (
	"math/rand/v2"
	"slices"
	"syscall"
	"testing"
	"time"

	"weed/internal/blob"
	"weed/internal/test/seeded"
	"weed/internal/test/thin"
	"weed/internal/wire"
	"weed/master/internal/node"
	"weed/master/state"
)

func (s *simStore) delayCommands() {
	s.mu.Lock()
	s.delayed = map[string]time.Time{}
	s.mu.Unlock()
}

// isLate lets a command fail until some time has passed. So a fault can come between any two steps of a move. It needs s.mu.
func (s *simStore) isLate(command string) bool {
	if s.delayed == nil {
		return false
	}
	if at, known := s.delayed[command]; known && s.Now().After(at) {
		delete(s.delayed, command)
		return false
	}
	s.delayed[command] = s.Now()
	s.changes++
	return true
}

// stop takes a server down, and keeps its files. The server says goodbye, so the leader knows that at once.
func (s *simStore) stop(d *simDisk) {
	hb := d.compose()
	s.mu.Lock()
	d.up, hb.Leaving = false, true
	s.mu.Unlock()
	s.Do(func() { _ = s.leader.Registry.AnswerHeartbeat(hb, new(wire.HeartbeatReply)) })
	s.Do(s.pulse)
}

// resume starts a server with its old files.
func (s *simStore) resume(d *simDisk) {
	s.mu.Lock()
	d.up, d.told = true, nil
	s.mu.Unlock()
	s.Do(s.pulse)
}

// damage hits the copies or the shards on a disk, of all volumes that survive that.
func (s *simStore) damage(d *simDisk, shards bool) {
	s.mu.Lock()
	for v := range s.Machine.View().Volumes() {
		code := v.Coding().Code
		key := simShard{code.ID, slices.Index(code.Holders, state.ServerID(d.name))}
		switch c, shard := d.copies[uint32(v.ID)], d.shards[key]; {
		case s.marginOf(v, "")[0] < 1:
		case shards && d.hasIntact(key):
			shard.Damaged = true
			d.shards[key] = shard
			d.beat.Shards++
		case !shards && c != nil && !c.isColumn():
			c.ReadOnlyCauses, c.healsAt = wire.ReadOnlyDamaged, s.Now().Add(5*s.Cfg.Pulse)
		}
	}
	s.mu.Unlock()
	s.Do(d.report)
}

// heal lets the members of a volume repair their damage, as volume servers do without the masters. It needs s.mu.
func (s *simStore) heal(v *state.Volume) {
	for _, member := range v.Members {
		if c := s.byName[string(member)].copies[uint32(v.ID)]; c != nil && c.ReadOnlyCauses != 0 && s.Now().After(c.healsAt) {
			c.ReadOnlyCauses = 0
			s.changes++
		}
	}
}

// TestFaultsDuringMoves drains a disk while leaders change, disks leave and return with old files, and pieces are damaged. No step may lower
// a margin below the promise, and the drain must end.
func TestFaultsDuringMoves(t *testing.T) {
	t.Parallel()
	kinds := []string{"copies", "disks", "machines", "racks", "stripes", "dissolving"}
	for _, kind := range kinds {
		t.Run(kind, func(t *testing.T) {
			if kind == "machines" || kind == "racks" || kind == "dissolving" {
				thin.Omit(t)
			}
			seeded.Histories{Count: 1, Parts: len(kinds)}.Run(t, func(t *testing.T, seed uint64) {
				startForFaults(t, simRun{seed: seed}, kind).drainUnderFaults()
			})
		})
	}
}

func startForFaults(t *testing.T, r simRun, kind string) *simStore {
	losses, volumes, change, machines := 0, 144, func(*node.Config) {}, [][]int64{equal(3, 8), equal(3, 8), equal(3, 8)}
	switch kind {
	case "copies":
		volumes, change, machines = 80, onlyCopies, [][]int64{equal(5, 8)}
	case "disks":
		losses, volumes, machines = 2, 112, [][]int64{equal(7, 8)}
	case "machines":
		losses = 1
	case "stripes":
		losses, r.stripes = 1, true
	case "dissolving":
		losses, volumes, machines, r.stripes = 2, 96, [][]int64{equal(6, 8)}, true
	case "racks":
		change = func(c *node.Config) { c.DefaultReplication = blob.Placement{Racks: 1} }
	}
	return r.start(t, losses, sizeLimit(volumes, machines), change, machines...)
}

func (s *simStore) drainUnderFaults() {
	rng := rand.New(rand.NewPCG(s.seed, 0))
	s.fillTo(s.usable() / 4)
	s.delayCommands()
	leaving := s.disks[rng.IntN(len(s.disks))]
	if err := s.beginDrain(leaving); err != nil {
		s.t.Fatal(err)
	}
	var down *simDisk
	for range 24 {
		s.Pass(time.Duration(1+rng.IntN(3)) * s.Cfg.Pulse)
		if s.stripes {
			s.Do(func() { s.putStripe(s.limit / 8) })
		}
		switch d, fault := s.disks[rng.IntN(len(s.disks))], rng.IntN(6); {
		case fault == 0:
			s.NextTerm()
			s.lead()
		case fault <= 2:
			s.damage(d, fault == 1)
		case down == nil:
			down = d
			s.stop(d)
		default:
			s.resume(down)
			down = nil
		}
	}
	if down != nil {
		s.resume(down)
	}
	s.endFaults()
	s.wantWhole()
	if view, name := s.Machine.View(), state.ServerID(leaving.name); view.VolumeCountOn(name)+view.ShardCountOn(name)+view.ColumnCountOn(name) > 0 {
		s.t.Errorf("the drain of %s is stuck\n%s", name, s)
	}
}

func TestReplacedDiskThatDoesNotListItsShardsHasNone(t *testing.T) {
	t.Parallel()
	s := newSimStore(t, 2, 80, equal(5, 8))
	s.fillTo(s.usable() / 4)
	had := len(s.disks[0].shards)
	s.intercept = func(d *simDisk, _, out any) error {
		if _, lists := out.(*wire.Shards); lists && d == s.disks[0] {
			return syscall.EIO
		}
		return nil
	}
	s.replace(s.disks[0])
	if missing := s.leader.Redundancy.Summary().MissingShards; missing != had || had == 0 {
		t.Errorf("%d of its %d shards are reported as missing", missing, had)
	}
	s.endFaults()
	s.wantWhole()
}
