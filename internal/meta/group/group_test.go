package group

import (
	"bytes"
	"context"
	"errors"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"weed/filer/store"
	"weed/filer/store/storetest"
	"weed/internal/meta/kv/boltkv"
	"weed/internal/meta/kvstore"
	"weed/raftstore"
)

func TestMembersCatchUp(t *testing.T) {
	members := startMembers(t, 3)
	putFiles(t, members[0].client(), 0, 3)
	awaitWhole(t, members)
	leader, others := leaderOf(t, members)
	c, away := others[0].client(), others[1]
	await(t, "the store counts its copies", func() error {
		return is(c.Copies() == 3 && c.Spread() == store.Spread{DataCenters: 1, Racks: 1, Servers: 3})
	})

	// From the log.
	if err := away.stop(); err != nil {
		t.Fatal(err)
	}
	putFiles(t, c, 3, 6)
	away.start()
	awaitWhole(t, members)
	if strings.Contains(leader.logged(), "sending the state") {
		t.Error("a short absence has needed a transfer")
	}

	// Empty, after the log was cut, and while files are written.
	files := 6
	await(t, "the log is cut", func() error {
		putFiles(t, c, files, files+5)
		files += 5
		for _, m := range members {
			if first, _ := filepath.Glob(filepath.Join(m.cfg.Dir, boltkv.GroupDir, "log-0000000000000001-*")); len(first) > 0 {
				return is(false)
			}
		}
		return nil
	})
	if err := errors.Join(away.stop(), os.RemoveAll(away.cfg.Dir)); err != nil {
		t.Fatal(err)
	}
	away.start()
	putFiles(t, c, files, files+20)
	awaitWhole(t, members)
	wantFilesAt(t, away, files+20)

	for _, m := range members {
		if err := m.stop(); err != nil {
			t.Fatal(err)
		}
	}
	away.start()
	others[0].start()
	wantFiles(t, away.client(), files+20)
}

func TestCutOffLeaderServesNothingStale(t *testing.T) {
	members := startMembers(t, 3)
	putFiles(t, members[0].client(), 0, 1)
	awaitWhole(t, members)
	leader, others := leaderOf(t, members)
	stale := leader.client()
	wantFiles(t, stale, 1)
	leader.cutOff()
	putFiles(t, others[0].client(), 1, 2)
	if _, err := stale.Find(t.Context(), "/0001"); !errors.Is(err, store.ErrUnavailable) {
		t.Errorf("a read on the side of the old leader: %v", err)
	}
	leader.cut.Store(false)
	wantFiles(t, stale, 2)
}

// fillAlone leaves a store that has never been in a group.
func fillAlone(t *testing.T, dir string, fill func(store.Store)) {
	t.Helper()
	engine, err := boltkv.Open(dir, nil)
	if err != nil {
		t.Fatal(err)
	}
	fill(kvstore.New(engine, storetest.Options()))
	if err := engine.Close(); err != nil {
		t.Fatal(err)
	}
}

func TestSeedGivesItsStoreToTheOthers(t *testing.T) {
	members := newMembers(t, 3)
	seed := members[2]
	fillAlone(t, seed.cfg.Dir, func(s store.Store) { putFiles(t, s, 0, 10) })
	// This store has no names. It has more commits than the seed, so their numbers would collide.
	fillAlone(t, members[0].cfg.Dir, func(s store.Store) {
		for _, name := range strings.Split("a b c d e f g h i j k l", " ") {
			if _, err := s.SetSetting(t.Context(), name, 0, nil); err != nil {
				t.Fatal(err)
			}
		}
	})
	members[0].start()
	members[1].start()
	c := members[0].client()
	if err := c.Ping(t.Context()); !errors.Is(err, store.ErrUnavailable) {
		t.Fatalf("two empty members without the third: %v", err)
	}
	seed.start()
	putFiles(t, c, 10, 11)
	awaitWhole(t, members)
	if err := seed.stop(); err != nil {
		t.Fatal(err)
	}
	wantFiles(t, c, 11)
	wantFilesAt(t, members[0], 11)
	if aside, _ := filepath.Glob(filepath.Join(members[0].cfg.Dir, "set-aside-*", boltkv.FileName)); len(aside) != 1 {
		t.Errorf("set aside: %q", aside)
	}
	if _, err := boltkv.Open(seed.cfg.Dir, nil); !errors.Is(err, boltkv.ErrReplica) {
		t.Errorf("the seed's store without its group: %v", err)
	}
}

func TestTwoStoresAreNotMerged(t *testing.T) {
	members := newMembers(t, 3)
	for _, m := range members[:2] {
		fillAlone(t, m.cfg.Dir, func(s store.Store) { putFiles(t, s, 0, 2) })
	}
	for _, m := range members {
		m.start()
	}
	for _, m := range members[:2] {
		m.fails(raftstore.ErrTwoStates)
		fillAlone(t, m.cfg.Dir, func(s store.Store) { wantFiles(t, s, 2) })
	}
}

func flipText(t *testing.T, pattern, text string) {
	t.Helper()
	paths, _ := filepath.Glob(pattern)
	for _, path := range paths {
		image, err := os.ReadFile(path)
		if err != nil {
			t.Fatal(err)
		}
		if !bytes.Contains(image, []byte(text)) {
			continue
		}
		f, err := os.OpenFile(path, os.O_WRONLY, 0)
		for at := 0; err == nil && bytes.Contains(image[at:], []byte(text)); at += len(text) {
			at += bytes.Index(image[at:], []byte(text))
			_, err = f.WriteAt([]byte{text[0] ^ 1}, int64(at))
		}
		if err := errors.Join(err, f.Close()); err != nil {
			t.Fatal(err)
		}
		return
	}
	t.Fatalf("%.20q is not in %s", text, pattern)
}

func TestDamagedMembersFetchTheStoreAgain(t *testing.T) {
	members := startMembers(t, 3)
	putFiles(t, members[0].client(), 0, 4)
	repaired := func(m *testMember) {
		t.Helper()
		await(t, "the member has started over", func() error { return is(m.running.Load().repairs.Load() == 1) })
		awaitWhole(t, members)
		wantFilesAt(t, m, 4)
		await(t, "the damaged files are deleted", func() error {
			kept, _ := filepath.Glob(filepath.Join(m.cfg.Dir, damagedPrefix+"*"))
			return is(len(kept) == 0)
		})
	}

	// A read on the leader finds the damage, and the next leader answers it.
	awaitWhole(t, members)
	leader, others := leaderOf(t, members)
	if err := leader.replica().machine.Sync(); err != nil {
		t.Fatal(err)
	}
	flipText(t, filepath.Join(leader.cfg.Dir, boltkv.FileName), fileValue(2))
	wantFiles(t, others[0].client(), 4)
	_ = leader.replica().machine.files.Load().Check(t.Context()) // in case it has not led any more, or has the page in memory
	repaired(leader)

	for file, text := range map[string]string{"log-*": fileValue(1), "state": "values"} {
		m := others[0]
		if err := m.stop(); err != nil {
			t.Fatal(err)
		}
		flipText(t, filepath.Join(m.cfg.Dir, boltkv.GroupDir, file), text)
		m.start()
		repaired(m)
	}
}

// TestDamagedMemberMissesItsOwnResignation: the leader takes a member out, and the member never gets the reply. No leader calls it any more.
func TestDamagedMemberMissesItsOwnResignation(t *testing.T) {
	members := startMembers(t, 3)
	putFiles(t, members[0].client(), 0, 4)
	awaitWhole(t, members)
	m := members[0]
	await(t, "the member is out, and knows no leader", func() error {
		leader, others := leaderOf(t, members)
		if leader == m {
			m = others[0]
		}
		err := leader.replica().raft.RemoveServer(t.Context(), m.cfg.Address)
		_, led := m.replica().raft.Leader()
		return errors.Join(err, is(!led))
	})
	if err := m.replica().machine.Sync(); err != nil {
		t.Fatal(err)
	}
	flipText(t, filepath.Join(m.cfg.Dir, boltkv.FileName), fileValue(2))
	_ = m.replica().machine.files.Load().Check(t.Context()) // it notes the damage
	awaitWhole(t, members)
	wantFilesAt(t, m, 4)
}

func TestCheckDoesNotRelyOnAPageInMemory(t *testing.T) {
	m := startMembers(t, 1)[0]
	putFiles(t, m.client(), 0, 4)
	if err := m.replica().machine.Sync(); err != nil {
		t.Fatal(err)
	}
	wantFiles(t, m.client(), 4) // this reads the table's only page
	flipText(t, filepath.Join(m.cfg.Dir, boltkv.FileName), fileValue(2))
	if err := m.replica().machine.files.Load().Check(t.Context()); !errors.Is(err, store.ErrDamaged) {
		t.Errorf("got %v", err)
	}
}

func TestDamagedFilesStayIfNobodyHasTheNames(t *testing.T) {
	members := startMembers(t, 2)
	putFiles(t, members[0].client(), 0, 2)
	awaitWhole(t, members)
	for _, m := range members {
		if err := m.stop(); err != nil {
			t.Fatal(err)
		}
		flipText(t, filepath.Join(m.cfg.Dir, boltkv.GroupDir, "state"), "values")
	}
	for _, m := range members {
		m.start()
	}
	wantFiles(t, members[0].client(), 0) // the masters refuse such a store
	for _, m := range members {
		err := m.stop()
		if kept, _ := filepath.Glob(filepath.Join(m.cfg.Dir, damagedPrefix+"*", boltkv.FileName)); err != nil || len(kept) != 1 {
			t.Errorf("kept: %q, %v", kept, err)
		}
	}
}

func TestLostFileIsFetchedAgain(t *testing.T) {
	members := newMembers(t, 3)
	fillAlone(t, members[0].cfg.Dir, func(s store.Store) { putFiles(t, s, 0, 3) })
	for _, m := range members {
		m.start()
	}
	awaitWhole(t, members)
	// The log has no commit, so only the recorded position shows that the store is gone.
	if err := errors.Join(members[1].stop(), os.Remove(filepath.Join(members[1].cfg.Dir, boltkv.FileName))); err != nil {
		t.Fatal(err)
	}
	members[1].start()
	awaitWhole(t, members)
	wantFilesAt(t, members[1], 3)
}

func TestRecover(t *testing.T) {
	members := startMembers(t, 3)
	putFiles(t, members[0].client(), 0, 5)
	awaitWhole(t, members)
	survivor, log := members[0], slog.New(slog.DiscardHandler)
	for _, m := range members {
		if err := m.stop(); err != nil {
			t.Fatal(err)
		}
	}
	no := errors.New("no")
	if err := Recover(survivor.cfg.Dir, log, func(raftstore.Remains) error { return no }); !errors.Is(err, no) {
		t.Fatal(err)
	}
	if err := Recover(survivor.cfg.Dir, log, func(r raftstore.Remains) error { return is(len(r.Voters) == 3) }); err != nil {
		t.Fatal(err)
	}
	survivor.start()
	putFiles(t, survivor.client(), 5, 6)
	for _, m := range members[1:] {
		m.start()
	}
	for _, m := range members[1:] {
		m.fails(raftstore.ErrSuperseded)
	}
	for _, m := range members[1:] {
		if err := os.RemoveAll(m.cfg.Dir); err != nil {
			t.Fatal(err)
		}
		m.start()
	}
	awaitWhole(t, members)
	wantFilesAt(t, members[2], 6)
}

func TestMemberIsReplacedAtAnotherAddress(t *testing.T) {
	members := newMembers(t, 4)
	all := members[0].cfg.Peers
	for _, m := range members[:3] {
		m.cfg.Peers = all[:3]
		m.start()
	}
	putFiles(t, members[0].client(), 0, 2)
	awaitWhole(t, members[:3])
	for i, m := range members {
		if err := m.stop(); err != nil {
			t.Fatal(err)
		}
		if m.cfg.Peers = all[1:]; i > 0 {
			m.start()
		}
	}
	awaitWhole(t, members[1:])
	wantFilesAt(t, members[3], 2)
}

func TestAllMembersGetNewAddresses(t *testing.T) {
	members := newMembers(t, 6)
	old, moved, all := members[:3], members[3:], members[0].cfg.Peers
	for i, m := range old {
		m.cfg.Peers, moved[i].cfg.Peers, moved[i].cfg.Dir = all[:3], all[3:], m.cfg.Dir
		m.start()
	}
	putFiles(t, old[0].client(), 0, 2)
	awaitWhole(t, old)
	for i, m := range old {
		if i == 1 { // the first member lacks these
			putFiles(t, m.client(), 2, 4)
		}
		if err := m.stop(); err != nil {
			t.Fatal(err)
		}
	}
	for _, m := range moved {
		m.start()
	}
	putFiles(t, moved[0].client(), 4, 5)
	awaitWhole(t, moved)
	wantFilesAt(t, moved[0], 5)
	for _, m := range moved { // before their directories are removed
		if err := m.stop(); err != nil {
			t.Fatal(err)
		}
	}
}

func TestDamagedMemberKeepsItsFilesWhileAnotherIsMissing(t *testing.T) {
	members := startMembers(t, 5) // so that the rest could accept a resignation
	putFiles(t, members[0].client(), 0, 1)
	awaitWhole(t, members)
	_, others := leaderOf(t, members)
	m := others[0]
	if err := errors.Join(others[1].stop(), m.replica().machine.Sync()); err != nil {
		t.Fatal(err)
	}
	await(t, "the member is missed", func() error { return is(!m.replica().othersAreWell()) })
	wantFilesKeptAfterDamage(t, m)
}

func TestDamagedMemberKeepsItsFilesWhileItsDiskFails(t *testing.T) {
	members, disks := startWithFaults(t, false)
	leader, others := leaderOf(t, members)
	m := others[0]
	if err := m.replica().machine.Sync(); err != nil {
		t.Fatal(err)
	}
	disks[m].Set(syscall.EIO)
	putFiles(t, leader.client(), 1, 2)
	await(t, "the disk has failed", func() error { return is(!m.replica().raft.DiskWorks()) })
	wantFilesKeptAfterDamage(t, m)
}

func wantFilesKeptAfterDamage(t *testing.T, m *testMember) {
	t.Helper()
	flipText(t, filepath.Join(m.cfg.Dir, boltkv.FileName), fileValue(0))
	_ = m.replica().machine.files.Load().Check(t.Context()) // it notes the damage
	hasStartedOver := func() bool { return m.running.Load().repairs.Load() > 0 }
	await(t, "the member has decided", func() error {
		return is(hasStartedOver() || strings.Contains(m.logged(), "when all other members are up"))
	})
	if hasStartedOver() {
		t.Error("the member has given up its files")
	}
}

func TestDamagedFilesStayUntilTheMemberVotesAgain(t *testing.T) {
	m, err := Open(t.Context(), newMembers(t, 3)[0].cfg)
	if err != nil {
		t.Fatal(err)
	}
	var fetched bytes.Buffer
	err = errors.Join(machineWith(t, 1).Send(t.Context(), &fetched), m.replica.Load().machine.Receive(&fetched, func() error { return nil }))
	aside := t.TempDir()
	m.damaged = aside
	oneRound, cancel := context.WithTimeout(t.Context(), watchEvery)
	defer cancel()
	err = errors.Join(err, m.Run(oneRound))
	if _, statErr := os.Stat(aside); err != nil || statErr != nil {
		t.Error(err, statErr)
	}
}
