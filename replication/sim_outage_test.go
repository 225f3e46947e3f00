package replication

import (
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"weed/internal/blob"
)

// outage is for how long a volume of two copies does not do what clients want, in the time of the simulator.
type outage struct {
	put     time.Duration // no put is acknowledged
	written time.Duration // no server tells the content of any blob, or of one that is being written
	idle    time.Duration
}

// simPair is a cluster of three servers without faults, of which the first two hold a volume.
func simPair(seed uint64) (*sim, *simVolume) {
	s := &sim{rng: rand.New(rand.NewPCG(seed, 0x0a7a6e))}
	s.plan = simPlan{servers: 3, volumes: 1, sync: true, drift: 0.02, faults: time.Hour, every: time.Hour, rest: true,
		order: true, think: 20 * time.Millisecond, limits: limits{stretch: 1000, shipment: 300, window: 1000, near: 100}}
	for i := range s.plan.servers {
		for _, links := range []*[][]time.Duration{&s.blocked, &s.slow, &s.pipe} {
			*links = append(*links, make([]time.Duration, s.plan.servers))
		}
		s.servers = append(s.servers, &simServer{sim: s, index: i, id: Server(rune('a' + i)), copies: make([]*simCopy, 1)})
	}
	v := &simVolume{id: blob.VolumeID(1), config: Config{Epoch: 1, Copies: 2, Primary: "a", Members: []Server{"a", "b"}}}
	if s.rng.IntN(2) == 0 {
		v.config.Primary = "b"
	}
	s.volumes = append(s.volumes, v)
	for _, x := range s.servers[:2] {
		x.copies[0] = &simCopy{server: x, volume: v, log: make([]byte, LogStart), synced: LogStart,
			kept: Durable{Config: v.config, Complete: 1}, saved: true}
	}
	for _, x := range s.servers {
		x.start(true)
	}
	return s, v
}

// simOutage lets one thing happen to a cluster that is well otherwise, and measures what it costs.
func simOutage(seed uint64, happen func(s *sim, primary, follower *simServer)) (longest outage) {
	s, v := simPair(seed)
	s.client(v)
	s.rejoin(v)
	begin := 2*simLease + time.Duration(s.rng.Int64N(int64(simLease)))
	s.after(begin, func() {
		primary, follower := s.servers[0], s.servers[1]
		if v.config.Primary == "b" {
			primary, follower = follower, primary
		}
		happen(s, primary, follower)
	})
	var since outage
	puts := 0
	for s.now < 8*simLease {
		s.step()
		var works outage
		if v.puts > puts {
			puts, works.put = v.puts, 1
		}
		for _, x := range s.servers[:2] {
			c := x.copies[0]
			if !x.up || x.paused > s.now {
				continue
			}
			if c.group.Readable(x.clock()) {
				works.idle = 1
				if !c.pendingEntry(0) {
					works.written = 1
				}
			}
		}
		for _, w := range []struct{ works, since, longest *time.Duration }{
			{&works.put, &since.put, &longest.put}, {&works.written, &since.written, &longest.written}, {&works.idle, &since.idle, &longest.idle},
		} {
			if *w.works > 0 || s.now < begin {
				*w.since = s.now
			}
			*w.longest = max(*w.longest, s.now-*w.since)
		}
	}
	return longest
}

// rejoin has the primary take back who was left out, soon after that reports.
func (s *sim) rejoin(v *simVolume) {
	s.after(50*time.Millisecond, func() {
		s.rejoin(v)
		p := s.byID(v.config.Primary)
		if len(v.config.Members) == 2 || !p.up || p.paused > s.now {
			return
		}
		for _, x := range s.servers[:2] {
			if x != p && x.up && x.paused <= s.now {
				if effects, err := p.copies[0].group.Learn(x.id, p.clock()); err == nil {
					p.copies[0].do(effects)
				}
			}
		}
	})
}

// down ends a server and starts it again.
func (x *simServer) down(d time.Duration) {
	x.stop(false)
	x.sim.after(d, func() { x.start(false) })
}

// TestSimOutages bounds how long each fault stops writes and reads. All of it is simulated time.
func TestSimOutages(t *testing.T) {
	const away = 2 * simLease
	for _, row := range []struct {
		name   string
		happen func(s *sim, p, f *simServer)
		atMost outage
	}{
		{"primary killed and restarted at once", func(_ *sim, p, _ *simServer) { p.down(100 * time.Millisecond) },
			outage{put: time.Second, written: time.Second, idle: time.Second / 2}},
		{"primary killed", func(_ *sim, p, _ *simServer) { p.down(away) },
			outage{put: away + time.Second, written: simLease + simLease/10, idle: time.Second / 2}},
		{"follower killed", func(_ *sim, _, f *simServer) { f.down(away) },
			outage{put: away + time.Second, written: simLease + simLease/10, idle: time.Second / 2}},
		{"primary stopped", func(s *sim, p, _ *simServer) { p.paused = s.now + away },
			outage{put: away + time.Second, written: simLease + simLease/10, idle: time.Second / 2}},
		{"all killed and restarted", func(_ *sim, p, f *simServer) { p.down(100 * time.Millisecond); f.down(300 * time.Millisecond) },
			outage{put: 2 * time.Second, written: 2 * time.Second, idle: 2 * time.Second}},
	} {
		t.Run(row.name, func(t *testing.T) {
			var worst, sum outage
			const seeds = 25
			unlucky := 0
			for seed := range uint64(seeds) {
				o := simOutage(seed, row.happen)
				if o.put > row.atMost.put || o.written > row.atMost.written {
					t.Errorf("seed %d: %+v, at most %+v", seed, o, row.atMost)
				}
				if o.idle > row.atMost.idle {
					unlucky++
				}
				worst = outage{max(worst.put, o.put), max(worst.written, o.written), max(worst.idle, o.idle)}
				sum = outage{sum.put + o.put, sum.written + o.written, sum.idle + o.idle}
			}
			// Who dies between the promises of one exchange leaves one of the time before: reads wait for that much longer.
			if unlucky > 1 {
				t.Errorf("in %d of %d runs there was no read for more than %v", unlucky, seeds, row.atMost.idle)
			}
			t.Logf("worst %+v, mean %+v", worst, outage{sum.put / seeds, sum.written / seeds, sum.idle / seeds})
		})
	}
}

// A member that is being dropped gets no promise from the primary any more. It must not take that for the primary's end, and
// drop the primary first.
func TestSimDroppedMemberGoes(t *testing.T) {
	for seed := range uint64(200) {
		s, v := simPair(seed)
		primary, follower := s.servers[0], s.servers[1]
		if v.config.Primary == follower.id {
			primary, follower = follower, primary
		}
		s.after(2*simLease+time.Duration(s.rng.Int64N(int64(simLease))), func() {
			effects, err := primary.copies[0].group.Drop(follower.id, primary.clock())
			if err != nil {
				t.Fatal(err)
			}
			primary.copies[0].do(effects)
		})
		for s.now < 6*simLease {
			s.step()
		}
		if !slices.Equal(v.config.Members, []Server{primary.id}) {
			t.Errorf("seed %d: %s was to drop %s, and the members are %v", seed, primary.id, follower.id, v.config.Members)
		}
	}
}
