package replication

import (
	"runtime"
	"sync"
	"testing"
)

// pairNet is two servers with one volume, whose messages arrive at once, but for those that are held back.
type pairNet struct {
	t      *testing.T
	now    Instant
	groups map[Server]*Group
	leases map[Server]*Leases
	held   []Message // MsgResign of b, on their way
	asked  []Config
}

func (n *pairNet) carry(from Server, effects []Effect) {
	for _, e := range append([]Effect(nil), effects...) {
		switch e.Kind {
		case EffectSend:
			if e.Message.Kind == MsgResign {
				n.held = append(n.held, e.Message)
				continue
			}
			if n.groups[e.To] == nil { // the server has no copy
				continue
			}
			m := e.Message
			m.Bytes = make([]byte, m.Size)
			n.carry(e.To, n.groups[e.To].Receive(from, m, n.now))
		case EffectWrite:
			n.groups[from].Whole(e.Offset + int64(len(e.Bytes)))
			n.carry(from, n.groups[from].AllPersisted(n.now))
		case EffectConfigure:
			n.asked = append(n.asked, e.Config)
		}
	}
}

func (n *pairNet) letters(from Server, ls []Letter) {
	for _, l := range ls {
		to := l.To
		n.letters(to, n.leases[to].Receive(from, l.Message, n.now, func(volumeID) {
			if g := n.groups[to]; g != nil {
				n.carry(to, g.Uncovered(from, n.now))
			}
		}))
	}
}

func (n *pairNet) tick() {
	n.now += simLease / 10
	for _, s := range []Server{"a", "b"} {
		n.letters(s, n.leases[s].Tick(n.now))
		if g := n.groups[s]; g != nil {
			n.carry(s, g.Tick(n.now))
		}
	}
}

// TestMemberRestartsWithoutItsCopy: a server is back within a lease, and has lost the disk of one volume. It renews the lease for
// another volume, which must not keep it in the first group.
func TestMemberRestartsWithoutItsCopy(t *testing.T) {
	for lost, left := range map[Server]Server{"a": "b", "b": "a"} {
		n := &pairNet{t: t, now: 100 * simLease, groups: map[Server]*Group{}, leases: map[Server]*Leases{}}
		start := func(s, other Server, life uint64) {
			n.leases[s] = NewLeases(life, Times{Lease: simLease}, n.now)
			n.leases[s].claim(8, 1, other)
		}
		start(lost, left, 1<<20)
		start(left, lost, 1<<20)
		kept := Durable{Config: Config{Epoch: 1, Primary: "a", Members: []Server{"a", "b"}, Copies: 2}, Complete: 1, History: History{{1, LogStart}}}
		for s, leases := range n.leases {
			n.groups[s] = NewGroup(7, s, leases, kept, Origin{}, 1000, true, n.now)
		}
		for range 20 {
			n.tick()
		}
		if !n.groups[left].Readable(n.now) || len(n.asked) > 0 {
			t.Fatalf("not in sync: %+v, asked for %+v", n.groups[left].Status(), n.asked)
		}

		delete(n.groups, lost)
		start(lost, left, 2<<20)
		for range 40 {
			n.tick()
		}
		if len(n.asked) == 0 || n.asked[0].Primary != left || len(n.asked[0].Members) != 1 {
			t.Errorf("%s has no copy, and after four leases %s has asked for %+v", lost, left, n.asked)
		}
	}
}

// A copy whose files were moved restarts in the same life of its server. Each of its greetings may come just after the primary has spoken.
func TestReopenedMemberCatchesUp(t *testing.T) {
	n := &pairNet{t: t, now: 100 * simLease, groups: map[Server]*Group{}, leases: map[Server]*Leases{}}
	kept := Durable{Config: Config{Epoch: 1, Primary: "a", Members: []Server{"a", "b"}, Copies: 2}, Complete: 1, History: History{{1, LogStart}}}
	for _, s := range kept.Config.Members {
		n.leases[s] = NewLeases(1<<20, Times{Lease: simLease}, n.now)
		n.groups[s] = NewGroup(7, s, n.leases[s], kept, Origin{}, 1000, true, n.now)
	}
	a := n.groups["a"]
	write := func() {
		_, effects, err := a.Propose(80, true, n.now)
		if err != nil {
			t.Fatal(err)
		}
		n.carry("a", effects)
		n.carry("a", a.AllPersisted(n.now))
	}
	for range 20 {
		n.tick()
	}
	write()
	n.groups["b"].Leave()
	n.groups["b"] = NewGroup(7, "b", n.leases["b"], kept, Origin{}, 1080, false, n.now)
	write()
	for range 10 {
		n.tick()
	}
	if b := n.groups["b"].Status(); !b.InSync || a.Status().Committed != 1160 || len(n.asked) > 0 {
		t.Errorf("after a lease, a is %+v, b is %+v, and the masters were asked for %+v", a.Status(), b, n.asked)
	}
}

// TestPrimaryWithOlderFiles: the primary of epoch 2 restarts with its files of epoch 1, and learns of epoch 2 from the other member.
func TestPrimaryWithOlderFiles(t *testing.T) {
	n := &pairNet{t: t, now: 100 * simLease, groups: map[Server]*Group{}, leases: map[Server]*Leases{}}
	start := func(s Server, history History, length int64) {
		epoch := history.Last().Epoch
		kept := Durable{Config: Config{Epoch: epoch, Primary: "a", Members: []Server{"a", "b"}, Copies: 2}, Complete: epoch, History: history}
		n.leases[s] = NewLeases(1<<20, Times{Lease: simLease}, n.now)
		n.groups[s] = NewGroup(7, s, n.leases[s], kept, Origin{}, length, false, n.now)
	}
	start("a", History{{1, LogStart}}, 400)
	start("b", History{{1, LogStart}, {2, 600}}, 1000)
	for range 10 {
		n.tick()
	}
	if length := n.groups["b"].Status().Length; length != 1000 || len(n.asked) == 0 || n.asked[0].Primary != "b" || len(n.asked[0].Members) != 2 {
		t.Fatalf("b has %d of its 1000 bytes, and the masters were asked for %+v", length, n.asked)
	}
	for s, g := range n.groups {
		n.carry(s, g.Configured(n.asked[0], n.now))
	}
	for range 10 {
		n.tick()
	}
	if a := n.groups["a"].Status(); !a.InSync || a.Length != 1000 {
		t.Errorf("a has not caught up: %+v", a)
	}
}

// TestResignationThatComesLate: a follower that could not note down an epoch resigns in it, and then begins anew in it. Who
// hears late that it had resigned leaves it out, but only when what it was promised since has run out.
func TestResignationThatComesLate(t *testing.T) {
	n := &pairNet{t: t, now: 100 * simLease, groups: map[Server]*Group{}, leases: map[Server]*Leases{}}
	one := Config{Epoch: 1, Primary: "a", Members: []Server{"a"}, Copies: 2}
	two := Config{Epoch: 2, Primary: "a", Members: []Server{"a", "b"}, Copies: 2}
	for _, s := range []Server{"a", "b"} {
		n.leases[s] = NewLeases(1<<20, Times{Lease: simLease}, 0)
	}
	history := History{{1, LogStart}}
	n.groups["a"] = NewGroup(7, "a", n.leases["a"], Durable{Config: one, Complete: 1, History: history}, Origin{}, 1000, true, n.now)
	kept := Durable{Config: one, History: history} // b's: it is being made a member
	b := NewGroup(7, "b", n.leases["b"], kept, Origin{}, 1000, false, n.now)
	n.groups["b"] = b
	n.tick()

	b.Configured(two, n.now) // the save fails, so that nothing of what follows is done
	for _, e := range b.Failed(n.now) {
		if e.Kind == EffectSend && e.Message.Kind == MsgResign {
			n.held = append(n.held, e.Message) // a is busy with its disk, and hears that later
		}
	}
	n.now += simLease
	effects, done := b.Restart(kept, Origin{}, 1000, 1000, n.now)
	if !done || len(n.held) == 0 {
		t.Fatal(done, n.held)
	}
	n.carry("b", effects)
	n.carry("a", n.groups["a"].Configured(two, n.now))
	for range 10 {
		n.tick()
	}
	if !b.Readable(n.now) || !n.groups["a"].Readable(n.now) {
		t.Fatalf("not in sync: %+v %+v", n.groups["a"].Status(), b.Status())
	}

	n.carry("a", n.groups["a"].Receive("b", n.held[0], n.now))
	for range 40 {
		if len(n.asked) > 0 {
			n.carry("a", n.groups["a"].Configured(n.asked[0], n.now))
		}
		if n.groups["a"].Accepts(false) == nil && len(n.groups["a"].Status().Config.Members) == 1 {
			if b.Readable(n.now) {
				t.Errorf("a leads %+v, and takes deletes; b, which is left out, still answers reads", n.asked[0])
			}
			return
		}
		n.tick()
	}
	t.Error("a does not go on alone")
}

// TestNothingIsPromisedToWhomANewLifeLeavesOut: a server that comes back, and had asked for a configuration without
// another one, promises that one nothing in between.
func TestNothingIsPromisedToWhomANewLifeLeavesOut(t *testing.T) {
	two := Config{Epoch: 1, Primary: "a", Members: []Server{"a", "b"}, Copies: 2}
	alone := Config{Epoch: 2, Primary: "a", Members: []Server{"a"}, Copies: 2}
	kept := Durable{Config: two, Complete: 1, History: History{{1, LogStart}}, Asked: &alone}
	leases := NewLeases(1<<20, Times{Lease: simLease}, 0)
	now := 100 * simLease
	g := NewGroup(7, "a", leases, kept, Origin{}, 1000, false, now)
	stop := make(chan struct{})
	var asking sync.WaitGroup
	asking.Go(func() {
		for seq := uint64(1); ; seq++ {
			select {
			case <-stop:
				return
			default:
			}
			ask := LeaseMessage{Kind: LeaseAsk, Life: 1, Seq: seq, Listed: true, Claims: []Claim{{7, 1}}}
			for _, l := range leases.Receive("b", ask, now, nil) {
				if l.Message.Granted && len(l.Message.Except) == 0 {
					t.Error("b is promised something, though it is asked for a configuration without it")
					return
				}
			}
			runtime.Gosched()
		}
	})
	for range 20_000 {
		g.Failed(now)
		if _, done := g.Restart(kept, Origin{}, 1000, 1000, now); !done {
			t.Fatal("not done")
		}
	}
	close(stop)
	asking.Wait()
}
