package group

import (
	"errors"
	"strings"
	"syscall"
	"testing"

	"weed/filer/store"
	"weed/internal/test/diskfault"
)

// startWithFaults starts three members. Each has a disk that can fail below Raft's stores, or below the engine.
func startWithFaults(t *testing.T, engine bool) ([]*testMember, map[*testMember]*diskfault.Switch) {
	t.Helper()
	members, disks := newMembers(t, 3), map[*testMember]*diskfault.Switch{}
	for _, m := range members {
		disks[m] = &diskfault.Switch{}
		if m.cfg.raftFault = disks[m].Call; engine {
			m.cfg.raftFault, m.cfg.engineFault = new(diskfault.Switch).Call, disks[m].Call
		}
		m.start()
		t.Cleanup(disks[m].Heal)
	}
	putFiles(t, members[0].client(), 0, 1)
	awaitWhole(t, members)
	return members, disks
}

func TestOthersGoOnWithoutTheLeadersDisk(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		engine bool
		fault  error
	}{"log hangs": {false, diskfault.ErrHang}, "log is full": {false, syscall.ENOSPC}, "log fails": {false, syscall.EIO},
		"engine hangs": {true, diskfault.ErrHang}, "engine is read-only": {true, syscall.EROFS}} {
		t.Run(name, func(t *testing.T) {
			members, disks := startWithFaults(t, c.engine)
			bad, others := leaderOf(t, members)
			far, near := others[0].client(), bad.client()
			wantFiles(t, far, 1)
			disks[bad].Set(c.fault)
			wantFiles(t, far, 1) // this read may hang at first
			if c.engine && errors.Is(c.fault, diskfault.ErrHang) {
				putFiles(t, far, 1, 2)
			}
			putFiles(t, near, 1, 2) // the gateway beside the bad disk goes on, too
			putFiles(t, far, 2, 3)
			await(t, "the disk is named", func() error {
				return is(!bad.replica().isHealthy() && strings.Contains(far.Degraded(), bad.cfg.Address+" has a") && strings.Contains(far.Degraded(), bad.cfg.Dir))
			})
			disks[bad].Heal()
			awaitWhole(t, members)
			wantFilesAt(t, bad, 3)
		})
	}
}

func TestErrorNamesTheDiskIfNobodyIsBetterOff(t *testing.T) {
	members, disks := startWithFaults(t, false)
	leader, others := leaderOf(t, members)
	far := others[0].client()
	for _, disk := range disks {
		disk.Set(diskfault.ErrHang)
	}
	_, err := far.Put(t.Context(), "/stuck", 0, store.Record{}, store.Effects{})
	if !errors.Is(err, store.ErrUnavailable) || leader.replica().raft.IsLeader() && (!errors.Is(err, store.ErrDiskFailed) || !strings.Contains(err.Error(), leader.cfg.Dir)) {
		t.Errorf("a change: %v", err)
	}
	if err := far.Ping(t.Context()); !errors.Is(err, store.ErrUnavailable) {
		t.Errorf("the store is ready: %v", err)
	}
	if err := leader.stop(); err == nil || !strings.Contains(err.Error(), "not closed") {
		t.Errorf("the member has ended with %v", err)
	}
	for _, disk := range disks {
		disk.Heal()
	}
	// The files close by themselves now, and the test's directory can then be removed.
	await(t, "the store is closed", func() error {
		_, err := HoldsNames(leader.cfg.Dir)
		return err
	})
}
