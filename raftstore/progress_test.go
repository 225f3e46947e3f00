package raftstore

import (
	"net"
	"slices"
	"strings"
	"testing"
	"time"

	"weed/internal/test/lostreply"
)

// wrapDial changes the connections that the nodes open to one of them.
func (ns nodes) wrapDial(to func() string, wrap func(net.Conn) net.Conn, adapt func(*Config)) {
	for _, n := range ns {
		n.adapt = func(c *Config) {
			adapt(c)
			dial := c.Dial
			c.Dial = func(address string, timeout time.Duration) (net.Conn, error) {
				conn, err := dial(address, timeout)
				if err == nil && address == to() {
					conn = wrap(conn)
				}
				return conn, err
			}
		}
	}
}

func (n *node) member(id string) Member {
	members := n.Members()
	if i := slices.IndexFunc(members, func(m Member) bool { return m.ID == id }); i >= 0 {
		return members[i]
	}
	return Member{}
}

func TestLostReplyAfterASnapshot(t *testing.T) {
	t.Parallel()
	inFakeTime(t, 3, func(t *testing.T, ns nodes) {
		late, rest, loss := ns[2], ns[:2], &lostreply.AfterSnapshot{}
		ns.wrapDial(func() string { return late.id }, loss.Wrap, func(c *Config) { c.SnapshotEvery = 10 })
		ns.start()
		ns.leader(t)
		late.stop()
		<-time.After(3 * late.network.heartbeat) // the append that the leader keeps repeating has none of the commands
		want := numbered("c", 55)
		rest.propose(t, want[:50]...)
		rest.agree(t, want[:50])
		for _, n := range rest {
			if err := n.raft.Snapshot().Error(); err != nil {
				t.Fatal(err)
			}
		}
		rest.propose(t, want[50:]...)
		late.start()
		await(t, "the loss", loss.Lost.Load)
		rest.propose(t, "later")
		ns.agree(t, append(want, "later"))
		if n := loss.Snapshots.Load(); n != 1 {
			t.Errorf("%d snapshots were sent", n)
		}
	})
}

func TestMemberWithoutProgressIsReported(t *testing.T) {
	t.Parallel()
	inFakeTime(t, 3, func(t *testing.T, ns nodes) {
		ns.start()
		leader := ns.leader(t)
		stuck := ns.without(leader)[0]
		<-time.After(3 * stuckRounds * leader.network.heartbeat)
		if m := leader.member(stuck.id); m.Trouble != "" {
			t.Fatalf("an idle member: %+v", m)
		}
		leader.network.loseText(stuck.id, "never arrives")
		ns.propose(t, "never arrives")
		for _, n := range ns {
			await(t, n.id+" to report the member", func() bool { return n.member(stuck.id).Trouble == stuckText })
		}
		if m := leader.member(stuck.id); !m.MissingSince.IsZero() || leader.log.count(stuck.id+" makes no progress") != 1 {
			t.Errorf("%+v, with %d lines in the log", m, leader.log.count("makes no progress"))
		}
		leader.network.loseText(stuck.id, "")
		await(t, "the report to end", func() bool { return leader.member(stuck.id).Trouble == "" })
	})
}

// A proxy accepts a connection to a server that is down, and then closes it. The error comes from the decoder, and not from the dialer.
func TestReturnedMemberBehindAProxyCatchesUpAtOnce(t *testing.T) {
	t.Parallel()
	inFakeTime(t, 3, func(t *testing.T, ns nodes) {
		away, rest := ns[2], ns[:2]
		dial := away.network.dial
		away.network.dial = func(kind, address string, timeout time.Duration) (net.Conn, error) {
			conn, err := dial(kind, address, timeout)
			if err == nil {
				return conn, nil
			}
			near, far := net.Pipe()
			go func() {
				for range 2 { // the name of the channel, and the request
					_, _ = far.Read(make([]byte, 64<<10))
				}
				far.Close()
			}()
			return near, nil
		}
		ns.start()
		ns.leader(t)
		away.stop()
		rest.propose(t, "c")
		<-time.After(22 * time.Second) // Raft's own pause would have grown to 10 s, and have just begun
		began := time.Now()
		away.start()
		ns.agree(t, []string{"c"})
		if took := time.Since(began); took > 3*away.network.heartbeat {
			t.Errorf("it took %v", took)
		}
	})
}

func TestWipedMasterVotesOnlyWhenItHasCaughtUp(t *testing.T) {
	t.Parallel()
	inFakeTime(t, 3, func(t *testing.T, ns nodes) {
		ns.start()
		leader := ns.leader(t)
		wiped := ns.without(leader)[0]
		ns.propose(t, "never arrives")
		wiped.stop()
		wiped.wipe()
		leader.network.loseText(wiped.id, "never arrives")
		wiped.start()
		await(t, "it to be added again", func() bool { m := leader.member(wiped.id); return m.ID != "" && !m.Voter })
		<-time.After(5 * leader.network.heartbeat)
		if leader.member(wiped.id).Voter {
			t.Fatal("it votes without the log")
		}
		leader.network.loseText(wiped.id, "")
		ns.voters(t, ns.ids())
	})
}

func TestCheckSynced(t *testing.T) {
	t.Parallel()
	inFakeTime(t, 3, func(t *testing.T, ns nodes) {
		ns.start()
		leader := ns.leader(t)
		late := ns.without(leader)[0]
		late.stop()
		ns.without(late).propose(t, "held back")
		leader.network.loseText(late.id, "held back")
		late.start()
		await(t, "it to know the leader", func() bool { _, led := late.Leader(); return led })
		if err := late.CheckSynced(t.Context()); err == nil || !strings.Contains(err.Error(), "is catching up") {
			t.Errorf("a server that lacks an entry: %v", err)
		}
		leader.network.loseText(late.id, "")
		for _, n := range ns {
			await(t, n.id+" to be in sync", func() bool { return n.CheckSynced(t.Context()) == nil })
		}
	})
}
