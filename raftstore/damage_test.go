package raftstore

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"
	raftboltdb "github.com/hashicorp/raft-boltdb/v2"

	"weed/internal/test/thin"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// flipText changes a bit wherever raft.db has a text.
func (n *node) flipText(text string) {
	n.t.Helper()
	path := filepath.Join(n.dir, logName)
	image, err := os.ReadFile(path)
	if err != nil || !bytes.Contains(image, []byte(text)) {
		n.t.Fatalf("%q is not in %s: %v", text, path, err)
	}
	file, err := os.OpenFile(path, os.O_WRONLY, 0)
	must(n.t, err)
	_, err = file.WriteAt(bytes.ReplaceAll(image, []byte(text), append([]byte{text[0] ^ 1}, text[1:]...)), 0)
	must(n.t, errors.Join(err, file.Close()))
}

// TestEveryFlipIsFoundOrHarmless changes each byte that is not zero, and the headers of all pages.
func TestEveryFlipIsFoundOrHarmless(t *testing.T) {
	thin.Omit(t)
	t.Parallel()
	dir, quiet := t.TempDir(), &logBridge{to: slog.New(slog.DiscardHandler)}
	d, err := openDisk(dir, &journal{}, quiet)
	must(t, err)
	must(t, errors.Join(d.setOwnID("a:1"), d.setOrigin(origin{1}), d.stable.SetUint64(keyTerm, 7), d.stable.SetUint64(keyVoteTerm, 7), d.stable.Set(keyVote, []byte("b:1"))))
	for i := range uint64(9) { // a branch, some leaves, and a leaf of two pages
		must(t, d.logs.StoreLog(&raft.Log{Index: i + 1, Term: 7, Data: append(make([]byte, 200+i*i*70), "command"...)}))
	}
	must(t, d.close())
	path := filepath.Join(dir, logName)
	read := func() (string, error) {
		found, err := surveyBolt(path, 1)
		if err != nil {
			return "", err
		}
		return fmt.Sprint(found), found.checkSnapshots(d.files.snapshots)
	}
	want, err := read()
	must(t, err)
	image, err := os.ReadFile(path)
	must(t, err)
	file, err := os.OpenFile(path, os.O_WRONLY, 0)
	must(t, err)
	defer file.Close()
	found := 0
	for at, b := range image {
		if b == 0 && at%os.Getpagesize() >= 96 {
			continue
		}
		_, err := file.WriteAt([]byte{b ^ 1<<(at%3)}, int64(at))
		must(t, err)
		if got, err := read(); errors.Is(err, ErrDamaged) {
			found++
		} else if err != nil || got != want {
			t.Fatalf("byte %d: %v\n got %s\nwant %s", at, err, got, want)
		}
		_, err = file.WriteAt([]byte{b}, int64(at))
		must(t, err)
	}
	if found < 500 {
		t.Errorf("only %d flips were found", found)
	}
}

func TestDamagedMasterFetchesItsStateAgain(t *testing.T) {
	t.Parallel()
	inFakeTime(t, 3, func(t *testing.T, ns nodes) {
		ns.start()
		ns.propose(t, "precious")
		ns.agree(t, []string{"precious"})
		for _, n := range ns {
			n.stop()
		}
		// A damaged and an empty master are a majority, but must not found a cluster.
		damaged, spare := ns[0], ns[1].dir
		damaged.flipText("precious")
		ns[1].dir = t.TempDir()
		ns[:2].start()
		<-time.After(30 * time.Second)
		aside := func() []string {
			found, _ := filepath.Glob(filepath.Join(damaged.dir, asidePattern, logName))
			return found
		}
		if len(damaged.Members())+len(ns[1].Members()) > 0 || len(aside()) != 1 || damaged.log.count("needs the leader of the other masters") != 1 {
			t.Fatalf("members %v, set aside %v", damaged.Members(), aside())
		}
		ns[1].stop()
		ns[1].dir = spare
		ns[1:].start()
		ns.agree(t, []string{"precious"})
		ns.voters(t, ns.ids())
		await(t, "the damaged files to be deleted", func() bool { return len(aside()) == 0 })
	})
}

func TestLoneDamagedMasterKeepsItsFiles(t *testing.T) {
	t.Parallel()
	inFakeTime(t, 1, func(t *testing.T, ns nodes) {
		ns.start()
		ns.propose(t, "precious")
		n := ns[0]
		n.stop()
		n.flipText("precious")
		before, _ := os.ReadFile(filepath.Join(n.dir, logName))
		err := n.open()
		after, _ := os.ReadFile(filepath.Join(n.dir, logName))
		if !errors.Is(err, ErrDamaged) || !strings.Contains(err.Error(), "restore "+n.dir+" from a backup") || !bytes.Equal(before, after) {
			t.Errorf("%v; the file is unchanged: %v", err, bytes.Equal(before, after))
		}
	})
}

func TestDamageIsNotPassedOn(t *testing.T) {
	t.Parallel()
	inFakeTime(t, 3, func(t *testing.T, ns nodes) {
		ns.start()
		ns.propose(t, "precious")
		ns.agree(t, []string{"precious"})
		for _, n := range ns { // so that the entry is not in a cache
			n.stop()
		}
		ns.start()
		ns.agree(t, []string{"precious"})
		damaged := ns.leader(t)
		obstacle := filepath.Join(damaged.dir, rewrittenName)
		must(t, os.MkdirAll(filepath.Join(obstacle, "file"), 0o755))
		damaged.flipText("precious")
		if err := damaged.disk.logs.GetLog(3, new(raft.Log)); !errors.Is(err, ErrDamaged) {
			t.Fatal(err)
		}
		next := ns.without(damaged).leader(t)
		await(t, "the report", func() bool { return strings.Contains(next.member(damaged.id).Trouble, "has a damaged log") })
		await(t, "a try", func() bool { return damaged.log.count("can't write them again") == 1 })
		must(t, os.RemoveAll(obstacle))
		await(t, "the repair", func() bool { return damaged.Damage() == nil && next.member(damaged.id).Trouble == "" })
		ns.propose(t, "later")
		ns.agree(t, []string{"precious", "later"})
	})
}

// TestRunningMasterRewritesItsFiles has a single master, so nothing can come from a peer.
func TestRunningMasterRewritesItsFiles(t *testing.T) {
	t.Parallel()
	inFakeTime(t, 1, func(t *testing.T, ns nodes) {
		ns.start()
		ns.propose(t, "precious")
		n, want := ns[0], []string{"precious", "later"}
		bolt := n.disk.files.bolt
		before, term := maps.Clone(bolt.values), n.Term()
		n.flipText("precious")
		n.flipText(n.joiner.incarnation)
		if err := bolt.GetLog(n.raft.LastIndex(), new(raft.Log)); !errors.Is(err, ErrDamaged) {
			t.Fatal(err)
		}
		await(t, "the repair", func() bool { return n.Damage() == nil })
		ns.propose(t, "later")
		if err := bolt.rewrite(0); !errors.Is(err, ErrDamaged) {
			t.Fatalf("a rewrite that lacks an entry: %v", err)
		}
		must(t, bolt.rewrite(n.raft.LastIndex()-1)) // this entry is in no snapshot
		n.stop()
		found, err := surveyBolt(filepath.Join(n.dir, logName), 1)
		must(t, err)
		for _, key := range append([][]byte{keyTerm, keyVote, keyVoteTerm}, plainKeys...) {
			if got := found.values[string(key)]; !bytes.Equal(got, before[string(key)]) || !found.complete {
				t.Errorf("%s is %q, and was %q", key, got, before[string(key)])
			}
		}
		n.start()
		await(t, "both commands", func() bool { return slices.Equal(n.machine.list(), want) && n.Term() > term })
	})
}

func TestDamagedMetaOfASnapshot(t *testing.T) {
	t.Parallel()
	inFakeTime(t, 1, func(t *testing.T, ns nodes) {
		ns.start()
		ns.propose(t, "precious")
		n := ns[0]
		damageAll := func() {
			metas, _ := filepath.Glob(filepath.Join(n.dir, snapshotsName, "*", metaName))
			for _, name := range metas { // Raft would take it for a group in which this server has no vote
				text, _ := os.ReadFile(name)
				must(t, os.WriteFile(name, bytes.Replace(text, []byte(`"Suffrage":0`), []byte(`"Suffrage":1`), 1), 0o644))
			}
		}
		must(t, n.raft.Snapshot().Error())
		damageAll()
		if all, _ := n.disk.snapshots.List(); len(all) > 0 || n.Damage() == nil {
			t.Fatalf("snapshots %v, damage %v", all, n.Damage())
		}
		await(t, "the repair", func() bool { return n.Damage() == nil })
		n.stop()
		n.start()
		ns.agree(t, []string{"precious"})
		n.stop()
		damageAll()
		if err := n.open(); !errors.Is(err, ErrDamaged) {
			t.Errorf("a start without an intact snapshot: %v", err)
		}
	})
}

// TestBackToAReleaseWithoutChecksums uses raft.db as 0.3.0 does, between two runs of this release.
func TestBackToAReleaseWithoutChecksums(t *testing.T) {
	t.Parallel()
	inFakeTime(t, 1, func(t *testing.T, ns nodes) {
		ns.start()
		ns.propose(t, "new")
		n := ns[0]
		term := n.Term()
		n.stop()
		old, err := raftboltdb.New(raftboltdb.Options{Path: filepath.Join(n.dir, logName), MsgpackUseNewTimeFormat: true})
		must(t, err)
		var entry raft.Log
		last, _ := old.LastIndex()
		must(t, old.GetLog(last, &entry))
		if stored, _ := old.GetUint64(keyTerm); stored != term || string(entry.Data) != "new" {
			t.Errorf("it reads the term %d and %+v", stored, entry)
		}
		must(t, errors.Join(old.SetUint64(keyTerm, term+1), old.Set(keyVote, []byte(n.id)), old.Set(keyNextID, []byte("elsewhere:1")),
			old.StoreLog(&raft.Log{Index: last + 1, Term: term + 1, Data: []byte("written by the old release")}), old.Close()))
		n.start()
		await(t, "both commands", func() bool { return slices.Equal(n.machine.list(), []string{"new", "written by the old release"}) })
		n.stop()
		n.flipText("written by the old release")
		if err := n.open(); !errors.Is(err, ErrDamaged) {
			t.Errorf("the old entry has got no checksum: %v", err)
		}
	})
}

func TestFilesInUseAreNotSetAside(t *testing.T) {
	t.Parallel()
	inFakeTime(t, 3, func(t *testing.T, ns nodes) {
		ns.start()
		ns.propose(t, "precious")
		ns.agree(t, []string{"precious"})
		n := ns[0]
		n.stop()
		other, err := openBolt(filepath.Join(n.dir, logName), false)
		must(t, err)
		defer other.Close()
		err = n.open()
		if aside, _ := filepath.Glob(filepath.Join(n.dir, asidePattern)); err == nil || len(aside) > 0 {
			t.Errorf("set aside: %q, %v", aside, err)
		}
	})
}

// The log may have been truncated up to the damaged snapshot, so that no gap would show what is missing.
func TestFilesAreNotRewrittenFromAnOlderSnapshot(t *testing.T) {
	t.Parallel()
	inFakeTime(t, 1, func(t *testing.T, ns nodes) {
		ns.start()
		ns.propose(t, "precious")
		newest := filepath.Join(ns[0].dir, snapshotsName, "9-900-1")
		must(t, errors.Join(os.MkdirAll(newest, 0o700), os.WriteFile(filepath.Join(newest, metaName), []byte("damaged"), 0o600)))
		if err := ns[0].salvage.rewrite(t.Context()); err == nil {
			t.Error("the files were rewritten")
		}
		_, err := os.Stat(newest)
		must(t, err)
	})
}

func TestDamagedFilesStayUntilTheMasterHasJoinedAndCaughtUp(t *testing.T) {
	t.Parallel()
	for _, joined := range []bool{false, true} {
		inFakeTime(t, 3, func(t *testing.T, ns nodes) {
			n := ns[0].start()
			if joined {
				ns[1:].start()
				await(t, "the master has joined", n.joiner.settled)
			}
			synctest.Wait()
			n.attendance.caughtUp.Store(!joined)
			ended, cancel := context.WithCancel(t.Context())
			cancel()
			aside := t.TempDir()
			(&salvage{part: n.salvage.part, aside: []string{aside}}).removeAside(ended)
			if _, err := os.Stat(aside); err != nil {
				t.Errorf("joined: %t; %v", joined, err)
			}
		})
	}
}

// A disk that fails reads looks damaged too.
func TestFilesAreNotRewrittenOnAFailingDisk(t *testing.T) {
	t.Parallel()
	inFakeTime(t, 1, func(t *testing.T, ns nodes) {
		ns.start()
		ns.propose(t, "precious")
		n := ns[0]
		n.health.files.Report(syscall.EIO)
		n.disk.files.bolt.damage.Store(new(ErrDamaged))
		for range 20 * rewriteBeats {
			n.health.files.Report(syscall.EIO)
			<-time.After(n.network.heartbeat / 10)
		}
		if _, err := os.Stat(filepath.Join(n.dir, replacedName)); err == nil {
			t.Error("the log was replaced")
		}
	})
}
