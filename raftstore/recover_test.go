package raftstore

import (
	"errors"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"testing"
)

func recoverNode(n *node, decide func(Remains) ([16]byte, error)) (*journal, error) {
	machine := &journal{}
	return machine, Recover(n.dir, slog.New(n.log), machine, decide)
}

// A majority is lost, a new cluster is made of one server. The others come back, with a majority of the old one, and
// the two have nothing to do with each other until directories are emptied.
func TestRecover(t *testing.T) {
	t.Parallel()
	inFakeTime(t, 3, func(t *testing.T, ns nodes) {
		ns.start()
		ns.leader(t)
		want := numbered("c", 5)
		ns.propose(t, want...)
		ns.agree(t, want)
		survivor, others := ns[0], ns[1:]
		never := func(Remains) ([16]byte, error) { t.Error("decide was called"); return [16]byte{}, nil }
		if _, err := recoverNode(survivor, never); !errors.Is(err, ErrInUse) {
			t.Errorf("of a directory in use: %v", err)
		}
		for _, n := range ns {
			n.stop()
		}
		refusal := errors.New("no")
		var found Remains
		machine, err := recoverNode(survivor, func(r Remains) ([16]byte, error) { found = r; return [16]byte{}, refusal })
		if !errors.Is(err, refusal) || !slices.Equal(machine.list(), want) {
			t.Fatalf("%v, with the state %v", err, machine.list())
		}
		if found.ID != survivor.id || len(found.Members) != 3 || len(found.Voters) != 3 || found.LastIndex < 6 {
			t.Errorf("found %+v", found)
		}
		survivor.start() // nothing has changed
		others[0].start()
		nodes{survivor, others[0]}.propose(t, "after the refusal")
		want = append(want, "after the refusal")
		nodes{survivor, others[0]}.agree(t, want)
		survivor.stop()
		others[0].stop()

		if _, err := recoverNode(survivor, func(Remains) ([16]byte, error) { return [16]byte{1}, nil }); err != nil {
			t.Fatal(err)
		}
		peers := survivor.peers
		survivor.peers = nil
		survivor.start()
		ns[:1].propose(t, "new")
		others.start()
		others.propose(t, "old")
		ns[:1].propose(t, "newer")
		ns[:1].members(t, []string{survivor.id})
		ns[:1].agree(t, append(slices.Clone(want), "new", "newer"))
		others.agree(t, append(slices.Clone(want), "old"))

		// With empty directories they are welcome, also when the survivor lists them as before.
		survivor.stop()
		survivor.peers = peers
		survivor.start()
		for _, n := range others {
			n.stop()
			n.wipe()
			n.start()
		}
		ns.agree(t, append(slices.Clone(want), "new", "newer"))
		ns.voters(t, ns.ids())
	})
}

func TestRecoverNothing(t *testing.T) {
	t.Parallel()
	inFakeTime(t, 2, func(t *testing.T, ns nodes) {
		lone := ns[0].start() // without the other it has no state yet
		lone.stop()
		missing := filepath.Join(t.TempDir(), "missing")
		for _, dir := range []string{t.TempDir(), missing, lone.dir} {
			err := Recover(dir, slog.New(lone.log), &journal{}, func(Remains) ([16]byte, error) { return [16]byte{1}, nil })
			if !errors.Is(err, ErrNoState) {
				t.Errorf("%s: %v", dir, err)
			}
		}
		if _, err := os.Stat(missing); !errors.Is(err, os.ErrNotExist) {
			t.Error("a directory was made")
		}
	})
}

// One that ends before all is done leaves a directory that reaches nobody, and can be recovered again.
func TestRecoverAgain(t *testing.T) {
	t.Parallel()
	inFakeTime(t, 3, func(t *testing.T, ns nodes) {
		ns.start()
		ns.propose(t, "a")
		ns.agree(t, []string{"a"})
		for _, n := range ns {
			n.stop()
		}
		disk, err := openDisk(ns[0].dir, new(journal), &logBridge{to: slog.New(ns[0].log)})
		if err != nil {
			t.Fatal(err)
		}
		if err := errors.Join(disk.setOrigin(origin{9}), disk.close()); err != nil { // all that was done
			t.Fatal(err)
		}
		ns.start()
		ns[1:].propose(t, "b")
		await(t, "the others to see a stranger", func() bool {
			i := slices.IndexFunc(ns[1].Members(), func(m Member) bool { return m.ID == ns[0].id })
			return ns[1].Members()[i].Reason == ReasonStranger
		})
		ns[0].stop()
		if _, err := recoverNode(ns[0], func(Remains) ([16]byte, error) { return [16]byte{1}, nil }); err != nil {
			t.Fatal(err)
		}
		ns[0].start()
		ns[:1].propose(t, "alone")
		ns[:1].agree(t, []string{"a", "alone"})
	})
}

// Servers that are refused by the version of what they know do not join.
func TestAdmissionByVersion(t *testing.T) {
	t.Parallel()
	inFakeTime(t, 2, func(t *testing.T, ns nodes) {
		peers := ns[0].peers
		ns[0].peers = nil
		ns[0].adapt = func(c *Config) {
			c.Admit = func(version int) error { return errRefused }
		}
		ns[0].start()
		ns[:1].propose(t, "a")
		ns[1].peers = peers
		ns[1].start()
		await(t, "a complaint", func() bool { return ns[1].log.count(errRefused.Error()) > 0 })
		if len(ns[0].Members()) != 1 || len(ns[1].Members()) != 0 {
			t.Error("it has joined")
		}
	})
}
