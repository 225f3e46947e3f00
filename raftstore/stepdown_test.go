package raftstore

import (
	"errors"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	diskstate "weed/internal/disk"
	"weed/internal/test/diskfault"
)

// withFaults starts the nodes, each with a disk that can fail.
func (ns nodes) withFaults(t *testing.T) map[*node]*diskfault.Switch {
	disks := map[*node]*diskfault.Switch{}
	for _, n := range ns {
		disk := &diskfault.Switch{}
		disks[n], n.adapt = disk, func(c *Config) { c.Fault = disk.Call }
	}
	ns.start()
	for _, disk := range disks {
		t.Cleanup(disk.Heal)
	}
	return disks
}

func TestLeaderWithABadDiskStepsDown(t *testing.T) {
	t.Parallel()
	for text, fault := range map[string]error{"does not respond": diskfault.ErrHang, "a full disk": syscall.ENOSPC, "a failed disk": syscall.EIO,
		"a read-only disk": syscall.EROFS, "an empty directory helps only if other servers have its data": diskstate.ErrMissing} {
		for _, idle := range []bool{false, true} {
			inFakeTime(t, 3, func(t *testing.T, ns nodes) {
				disks := ns.withFaults(t)
				bad := ns.leader(t)
				rest, beat := ns.without(bad), bad.network.heartbeat
				ns.propose(t, "before")
				began := time.Now()
				disks[bad].Set(fault)
				if !idle {
					if _, err := bad.Propose(t.Context(), []byte("never stored in time")); !errors.Is(err, ErrOutcomeUnknown) {
						t.Errorf("%s: the proposal has ended with %v", text, err)
					}
				}
				next := rest.leader(t)
				rest.propose(t, "during")
				if took := time.Since(began); took > 9*beat {
					t.Errorf("%s: the others went on after %v", text, took)
				}
				for _, n := range ns {
					await(t, n.id+" to name the disk and the leader", func() bool {
						leader, _ := n.Leader()
						trouble := n.member(bad.id).Trouble
						return leader == next.id && strings.Contains(trouble, text) && strings.Contains(trouble, bad.dir)
					})
				}
				term := next.Term()
				<-time.After(20 * beat)
				if bad.IsLeader() || next.Term() != term {
					t.Errorf("%s: the leader has changed again", text)
				}
				disks[bad].Heal()
				ns.agree(t, []string{"before", "during"})
				await(t, "the trouble to end", func() bool { return next.member(bad.id).Trouble == "" })
			})
		}
	}
}

func TestLeaderStaysIfNobodyIsBetterOff(t *testing.T) {
	t.Parallel()
	for _, fault := range []error{diskfault.ErrHang, syscall.ENOSPC} {
		for _, count := range []int{2, 3} { // of the bad disks
			inFakeTime(t, 3, func(t *testing.T, ns nodes) {
				disks := ns.withFaults(t)
				leader := ns.leader(t)
				ns.propose(t, "before")
				bad, term := slices.Concat(ns.without(leader)[:count-1], nodes{leader}), leader.Term()
				for _, n := range bad {
					disks[n].Set(fault)
				}
				<-time.After(20 * leader.network.heartbeat)
				if leader.Trouble() == "" {
					t.Error("the leader has no trouble")
				}
				for _, n := range bad {
					disks[n].Heal()
				}
				<-time.After(10 * leader.network.heartbeat)
				if !leader.IsLeader() || leader.Term() != term {
					t.Errorf("%v on %d disks has changed the leader", fault, count)
				}
			})
		}
	}
}

func TestFollowerWithABadDiskIsNoHeir(t *testing.T) {
	t.Parallel()
	for i := range 2 {
		inFakeTime(t, 3, func(t *testing.T, ns nodes) {
			disks := ns.withFaults(t)
			leader := ns.leader(t)
			bad, good := ns.without(leader)[i], ns.without(leader)[1-i]
			ns.propose(t, "before")
			disks[bad].Set(diskfault.ErrHang)
			await(t, "the report", func() bool { return leader.member(bad.id).Trouble != "" })
			if heirs := leader.Heirs(); !slices.Equal(heirs, []string{good.id, bad.id}) {
				t.Errorf("heirs: %v", heirs)
			}
			if err := leader.TransferLeadership(t.Context(), ""); err != nil || ns.without(bad).leader(t) != good {
				t.Errorf("the good follower does not lead: %v", err)
			}
			ns.without(bad).propose(t, "during")
		})
	}
}

func TestCloseDoesNotWaitForABadDisk(t *testing.T) {
	t.Parallel()
	for _, fault := range []error{diskfault.ErrHang, syscall.EIO} {
		inFakeTime(t, 3, func(t *testing.T, ns nodes) {
			disks := ns.withFaults(t)
			bad := ns.leader(t)
			disks[bad].Set(fault)
			go func() { _, _ = bad.Propose(t.Context(), []byte("stuck")) }()
			<-time.After(2 * bad.network.heartbeat)
			began, err := time.Now(), bad.Close()
			if took := time.Since(began); errors.Is(err, errLeftOpen) != errors.Is(fault, diskfault.ErrHang) || took > 10*bad.network.heartbeat {
				t.Errorf("%v: Close has returned %v after %v", fault, err, took)
			}
			ns.without(bad).propose(t, "after")
		})
	}
}
