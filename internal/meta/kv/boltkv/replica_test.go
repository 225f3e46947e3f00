package boltkv

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"path/filepath"
	"reflect"
	"testing"

	"weed/filer/store"
	"weed/internal/disk/vfs"
	"weed/internal/meta/kv"
	"weed/internal/meta/kv/kvtest"
)

// loneReplica is a group of one, with a log in memory.
type loneReplica struct {
	Replica
	log    [][]byte
	before func() error // called before a record is committed
}

func openLone(t *testing.T, dir string) *loneReplica {
	t.Helper()
	l := &loneReplica{before: func() error { return nil }}
	var err error
	l.Replica, err = openReplica(dir, config{disk: vfs.OS, logBytes: 256 << 10, listed: listedPages, noSync: true, propose: func(record []byte) error {
		if err := l.before(); err != nil {
			return err
		}
		l.log = append(l.log, record)
		return l.Apply(record)
	}})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = l.Close() })
	return l
}

func (l *loneReplica) put(t *testing.T, key, value string) error {
	return l.Update(t.Context(), kv.Cost{}, func(txn kv.Txn) error {
		txn.Put(kv.Tree, key, []byte(value))
		return nil
	})
}

func contentOf(t *testing.T, e kv.Local) (map[string]string, kv.Point) {
	t.Helper()
	rows := map[string]string{}
	point, err := e.Snapshot(t.Context(), func(w kv.Write) error {
		rows[w.Table.String()+"/"+w.Key] = string(w.Value)
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	return rows, point
}

func TestReplicaIsAnEngine(t *testing.T) {
	kvtest.Run(t, func(t *testing.T) kv.Local { return openLone(t, t.TempDir()) })
}

// A leader has run a batch, and another leader's commit comes first. The batch must not take effect on a state that it has not seen.
func TestStaleProposalChangesNothing(t *testing.T) {
	deposed, other := openLone(t, t.TempDir()), openLone(t, t.TempDir())
	if err := other.put(t, "key", "other"); err != nil {
		t.Fatal(err)
	}
	deposed.before = func() error { return deposed.Apply(other.log[0]) }
	if err := deposed.put(t, "key", "deposed"); !errors.Is(err, ErrStale) {
		t.Errorf("the stale batch: %v", err)
	}
	if rows, point := contentOf(t, deposed); rows["tree/key"] != "other" || point.Position != 1 {
		t.Errorf("%v at %v", rows, point)
	}
}

func TestMissingCommitIsDamage(t *testing.T) {
	leader, follower := openLone(t, t.TempDir()), openLone(t, t.TempDir())
	if err := errors.Join(leader.put(t, "a", "1"), leader.put(t, "b", "2")); err != nil {
		t.Fatal(err)
	}
	if err := follower.Apply(leader.log[1]); !errors.Is(err, store.ErrDamaged) || follower.Damage() == nil {
		t.Errorf("commit 2 without commit 1: %v", err)
	}
}

type writerFunc func([]byte) (int, error)

func (f writerFunc) Write(p []byte) (int, error) { return f(p) }

// Rows are set and deleted all over the store while it is sent. The log makes the copy equal.
func TestTransferDuringUpdates(t *testing.T) {
	r, leader := rand.New(rand.NewPCG(1, 2)), openLone(t, t.TempDir())
	change := func(rows int) {
		err := leader.Update(t.Context(), kv.Cost{}, func(txn kv.Txn) error {
			for range rows {
				table, key := []kv.Table{kv.Tree, kv.Rows, kv.Bodies, kv.Drops}[r.IntN(4)], fmt.Sprintf("%08d", r.IntN(500))
				if r.IntN(4) == 0 {
					txn.Delete(table, key)
				} else {
					txn.Put(table, key, bytes.Repeat(fmt.Append(nil, txn.NextID()), r.IntN(1500)))
				}
			}
			return nil
		})
		if err != nil {
			t.Fatal(err)
		}
	}
	change(3000)
	var sent bytes.Buffer
	if err := leader.Send(t.Context(), writerFunc(func(p []byte) (int, error) { change(100); return sent.Write(p) })); err != nil {
		t.Fatal(err)
	}
	dir := t.TempDir()
	if _, err := Receive(dir, io.LimitReader(bytes.NewReader(sent.Bytes()), int64(sent.Len()-1))); err == nil {
		t.Fatal("a transfer without its end was taken")
	}
	got, err := Receive(dir, &sent)
	if err != nil || got.Position != 1 || len(leader.log) < 5 {
		t.Fatal(got, err, len(leader.log))
	}
	if err := errors.Join(got.Install(), got.Close()); err != nil {
		t.Fatal(err)
	}
	follower := openLone(t, dir)
	for i, record := range leader.log {
		if err := follower.Apply(record); err != nil && i > 0 || i == 0 && !errors.Is(err, ErrStale) {
			t.Fatal(i, err)
		}
	}
	want, wantPoint := contentOf(t, leader)
	if rows, point := contentOf(t, follower); !reflect.DeepEqual(rows, want) || point != wantPoint {
		t.Errorf("%d rows at %v, want %d at %v", len(rows), point, len(want), wantPoint)
	}
	if err := errors.Join(follower.Sync(), follower.Check(t.Context())); err != nil {
		t.Error(err)
	}
}

func TestMemberDoesNotOpenAlone(t *testing.T) {
	dir := t.TempDir()
	if err := errors.Join(os.Mkdir(filepath.Join(dir, GroupDir), 0o755), os.WriteFile(filepath.Join(dir, MemberFile), nil, 0o644)); err != nil {
		t.Fatal(err)
	}
	if _, err := Open(dir, nil); !errors.Is(err, ErrReplica) {
		t.Errorf("Open: %v", err)
	}
}

func FuzzReceive(f *testing.F) {
	rows := encodeRecord(nil, 0, kv.Commit{Point: kv.Point{Position: 3, LastID: 9}, Writes: []kv.Write{{Table: kv.Tree, Key: "a", Value: []byte("b")}}})
	f.Add(append(rows, encodeRecord(nil, 0, kv.Commit{Point: kv.Point{Position: 3, LastID: 9}})...))
	f.Fuzz(func(t *testing.T, transfer []byte) {
		dir := t.TempDir()
		if got, err := Receive(dir, bytes.NewReader(transfer)); err == nil {
			_ = got.Close()
		}
		if left, _ := os.ReadDir(dir); len(left) > 0 {
			t.Errorf("%s is left", left[0].Name())
		}
	})
}
