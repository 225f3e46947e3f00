package raftstore

import (
	"errors"
	"log/slog"
	"net"
	"os"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"weed/internal/test/freeport"
)

// copies returns nodes at new addresses, with copies of the directories of stopped nodes. Each sends its refusal to the channel.
func (ns nodes) copies(t *testing.T) (copies nodes, refusals chan error) {
	t.Helper()
	refusals = make(chan error, 2*len(ns))
	for _, n := range ns {
		c := &node{t: t, network: n.network, id: freeport.Addr(t), dir: t.TempDir(), adapt: func(cfg *Config) { cfg.Refused = func(err error) { refusals <- err } }}
		if err := os.CopyFS(c.dir, os.DirFS(n.dir)); err != nil {
			t.Fatal(err)
		}
		copies = append(copies, c)
	}
	for _, c := range copies {
		if len(ns) > 1 {
			c.peers = copies.ids()
		}
	}
	return copies, refusals
}

func (ns nodes) stopAll() {
	for _, n := range ns {
		n.stop()
	}
}

func wantCopyError(t *testing.T, refusals chan error, of *node) {
	t.Helper()
	select {
	case err := <-refusals:
		if copied, ok := errors.AsType[*CopyError](err); !ok || copied.Of != of.id {
			t.Fatalf("refused with %v, want a copy of %s", err, of.id)
		}
	case <-time.After(patience):
		t.Fatal("the copy is not refused")
	}
}

// filled starts a cluster, gives it the command "a", and stops it.
func (ns nodes) filled(t *testing.T) nodes {
	t.Helper()
	ns.start()
	ns.leader(t)
	ns.propose(t, "a")
	ns.agree(t, []string{"a"})
	ns.stopAll()
	return ns
}

func TestCopyOfARunningServerIsRefused(t *testing.T) {
	for _, size := range []int{1, 3} {
		inFakeTime(t, size, func(t *testing.T, ns nodes) {
			copies, refusals := ns.filled(t).copies(t)
			ns.start()
			ns.leader(t)
			for range 2 { // the first start must not make the copy look moved
				c := copies[0].start()
				wantCopyError(t, refusals, ns[0])
				<-time.After(time.Minute) // in fake time
				if leader, led := c.Leader(); led || c.IsLeader() {
					t.Errorf("%d servers: the copy has the leader %s", size, leader)
				}
				c.stop()
			}
			ns.members(t, ns.ids())
		})
	}
}

func TestCopyOfAServerThatWasRebuiltIsRefused(t *testing.T) {
	inFakeTime(t, 3, func(t *testing.T, ns nodes) {
		copies, refusals := ns.filled(t).copies(t)
		ns[0].wipe()
		ns.start()
		ns.agree(t, []string{"a"})
		copies[0].start()
		wantCopyError(t, refusals, ns[0])
	})
}

// The original of this seat is down, but another seat of its machine runs.
func TestCopyOfAMachineWithSeatsIsRefused(t *testing.T) {
	inFakeTime(t, 3, func(t *testing.T, ns nodes) {
		seat := func(all nodes, n *node) {
			before := n.adapt
			n.adapt = func(cfg *Config) {
				if cfg.Seat = (Seat{Machine: "m", Contacts: all.ids()}); before != nil {
					before(cfg)
				}
			}
		}
		for _, n := range ns {
			seat(ns, n)
		}
		copies, refusals := ns.filled(t).copies(t)
		ns[1].start()
		seat(copies, copies[0])
		copies[0].start()
		wantCopyError(t, refusals, ns[1])
	})
}

func TestMoveWaitsForASilentFormerAddress(t *testing.T) {
	inFakeTime(t, 1, func(t *testing.T, ns nodes) {
		moved, refusals := ns.filled(t).copies(t)
		ns[0].network.lose(ns[0].id, true)
		ns.start()
		began := time.Now()
		moved.start()
		moved.leader(t)
		if waited := time.Since(began); waited < 15*time.Second || waited > 20*time.Second || len(refusals) > 0 {
			t.Errorf("the server leads after %v, with %d refusals", waited, len(refusals))
		}
	})
}

func TestMoveLastsUntilItIsConfirmed(t *testing.T) {
	inFakeTime(t, 1, func(t *testing.T, ns nodes) {
		moved, _ := ns.filled(t).copies(t)
		for i, want := range []bool{true, true, false} {
			began := time.Now()
			moved.start()
			leader := moved.leader(t)
			if leader.Moved() != want || time.Since(began) > 2*time.Second {
				t.Errorf("start %d: Moved is %t, after %v", i, leader.Moved(), time.Since(began))
			}
			if i == 1 {
				if err := leader.ConfirmMove(); err != nil {
					t.Fatal(err)
				}
			}
			moved.stopAll()
		}
	})
}

// An original that was silent during the probe is found before the copy joins its cluster.
func TestCopyIsRefusedWhenItsOriginalRespondsLate(t *testing.T) {
	inFakeTime(t, 3, func(t *testing.T, ns nodes) {
		copies, refusals := ns.filled(t).copies(t)
		copies[0].start()
		await(t, "the probe to end", copies[0].mover.isVerified)
		ns.start()
		wantCopyError(t, refusals, ns[0])
		<-time.After(time.Minute) // in fake time
		ns.members(t, ns.ids())
	})
}

func (ns nodes) detach(t *testing.T) {
	t.Helper()
	for _, n := range ns {
		machine := new(journal)
		err := Detach(n.dir, slog.New(slog.DiscardHandler), machine, [16]byte{1}, func() error {
			machine.Apply([]byte("detached"))
			return nil
		})
		if err != nil {
			t.Fatal(err)
		}
	}
}

func TestDetachedCopiesFormTheirOwnCluster(t *testing.T) {
	inFakeTime(t, 3, func(t *testing.T, ns nodes) {
		ns.filled(t)
		ns[:2].start()
		ns[:2].leader(t)
		ns[:2].propose(t, "b") // the third directory lacks it
		ns[:2].agree(t, []string{"a", "b"})
		ns[:2].stopAll()
		copies, refusals := ns.copies(t)
		copies.detach(t)

		copies[0].peers = []string{copies[0].id, ns[1].id, ns[2].id}
		if err := copies[0].open(); !errors.As(err, new(*OriginalPeerError)) {
			t.Fatalf("Open with the original's peers: %v", err)
		}
		copies[0].peers = copies.ids()

		ns.start()
		var contacts atomic.Int32
		for _, c := range copies {
			before := c.adapt
			c.adapt = func(cfg *Config) {
				before(cfg)
				dial := cfg.Dial
				cfg.Dial = func(address string, timeout time.Duration) (net.Conn, error) {
					if slices.Contains(ns.ids(), address) {
						contacts.Add(1)
					}
					return dial(address, timeout)
				}
			}
		}
		copies.start()
		copies.leader(t)
		copies.voters(t, copies.ids())
		copies.propose(t, "staging")
		copies.agree(t, strings.Fields("a b detached staging"))
		ns.propose(t, "original")
		ns.agree(t, strings.Fields("a b original"))
		if contacts.Load() > 0 || len(refusals) > 0 {
			t.Errorf("%d connections to the original, and %d refusals", contacts.Load(), len(refusals))
		}
	})
}

// A clone in a network of its own has the addresses of its original.
func TestDetachedCopiesMayKeepTheirAddresses(t *testing.T) {
	inFakeTime(t, 3, func(t *testing.T, ns nodes) {
		ns.filled(t).detach(t)
		ns.start()
		ns.leader(t)
		ns.propose(t, "b")
		ns.agree(t, strings.Fields("a detached b"))
	})
}

func TestCopiesWithDifferentOriginsNameTheRemedy(t *testing.T) {
	inFakeTime(t, 3, func(t *testing.T, ns nodes) {
		copies, _ := ns.filled(t).copies(t)
		copies[:2].detach(t)
		if err := Detach(copies[2].dir, slog.New(slog.DiscardHandler), new(journal), [16]byte{2}, func() error { return nil }); err != nil {
			t.Fatal(err)
		}
		copies.start()
		if _, err := copies[2].joiner.admission(t.Context()); err == nil || !strings.Contains(err.Error(), "weed detach") {
			t.Errorf("the copy waits because of: %v", err)
		}
	})
}
