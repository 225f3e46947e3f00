package seglog

import (
	"bytes"
	"errors"
	"math/rand/v2"
	"os"
	"slices"
	"syscall"
	"testing"

	"github.com/hashicorp/raft"

	"weed/internal/disk/vfs"
)

const testSegmentBytes = 8 << 10

func newDisk(t *testing.T) *vfs.Mem {
	t.Helper()
	disk := vfs.NewMem()
	if err := errors.Join(disk.MkdirAll("/log", 0o755), disk.SyncDir("/")); err != nil {
		t.Fatal(err)
	}
	return disk
}

func open(t *testing.T, disk vfs.FS) *Log {
	t.Helper()
	l, err := Open(disk, "/log", testSegmentBytes)
	if err != nil {
		t.Fatal(err)
	}
	return l
}

func entriesFrom(r *rand.Rand, index uint64, n int) (list []*raft.Log) {
	for i := range uint64(n) {
		list = append(list, &raft.Log{Index: index + i, Term: r.Uint64(), Type: raft.LogType(r.IntN(3)), Data: bytes.Repeat([]byte{byte(r.IntN(256))}, r.IntN(2000))})
	}
	return list
}

func same(a, b *raft.Log) bool {
	return a.Index == b.Index && a.Term == b.Term && a.Type == b.Type && bytes.Equal(a.Data, b.Data)
}

func readAll(t *testing.T, l *Log) (list []*raft.Log) {
	t.Helper()
	first, last := l.bounds()
	var size int64
	for i := first; i <= last && last > 0; i++ {
		e := new(raft.Log)
		if err := l.GetLog(i, e); err != nil {
			t.Fatal(err)
		}
		list, size = append(list, e), size+headerBytes+int64(len(e.Data))
	}
	for _, outside := range []uint64{first - 1, last + 1} {
		if err := l.GetLog(outside, new(raft.Log)); !errors.Is(err, raft.ErrLogNotFound) {
			t.Fatalf("entry %d beside %d to %d: %v", outside, first, last, err)
		}
	}
	if got := l.BytesAfter(0); got != size {
		t.Fatalf("%d bytes, want %d", got, size)
	}
	return list
}

// Each operation may fail at any of its steps, and the power is then cut. The log keeps what the operation was not to delete, and has nothing else
// than what it had before or was to get.
func TestOperationsAndCrashes(t *testing.T) {
	for seed := range uint64(40) {
		r, disk := rand.New(rand.NewPCG(seed, 0)), newDisk(t)
		l, next := open(t, disk), uint64(1)
		for step := range 80 {
			before := readAll(t, l)
			must, may := before, before
			if r.IntN(5) == 0 {
				disk.FailFrom(disk.OpCount()+1+r.IntN(4), syscall.EIO)
			}
			var err error
			switch kind, at := r.IntN(10), r.IntN(len(before)+1); {
			case kind == 0 && at < len(before):
				must, err = before[:at], l.DeleteRange(before[at].Index, next-1)
				if err == nil {
					may = must
				}
			case kind == 1 && at < len(before)-1:
				must, err = before[at+1:], l.DeleteRange(before[0].Index, before[at].Index)
			default:
				if kind == 2 && step%4 == 0 { // after a snapshot
					next, must = next+5, nil
				}
				added := entriesFrom(r, next, 1+r.IntN(4))
				if may, err = slices.Concat(before, added), l.StoreLogs(added); err == nil {
					must = slices.Concat(must, added)
				}
			}
			if disk.SetFault(nil); err != nil || r.IntN(4) == 0 {
				disk = disk.Crash(vfs.LoseSome, r)
				l = open(t, disk)
			}
			got := readAll(t, l)
			for _, check := range [][2][]*raft.Log{{must, got}, {got, may}} {
				for _, e := range check[0] {
					if !slices.ContainsFunc(check[1], func(other *raft.Log) bool { return same(e, other) }) {
						t.Fatalf("seed %d, step %d (%v): entry %d is lost, or should not be there", seed, step, err, e.Index)
					}
				}
			}
			if len(got) > 0 {
				next = got[len(got)-1].Index + 1
			}
		}
	}
}

func TestStartIsDeleted(t *testing.T) {
	l, r := open(t, newDisk(t)), rand.New(rand.NewPCG(1, 0))
	for _, e := range entriesFrom(r, 1, 100) {
		if err := l.StoreLog(e); err != nil {
			t.Fatal(err)
		}
	}
	if err := l.DeleteRange(1, 80); err != nil {
		t.Fatal(err)
	}
	if kept := l.BytesAfter(0) - l.BytesAfter(80); kept > 2*testSegmentBytes || len(readAll(t, l)) < 20 {
		t.Errorf("%d bytes before entry 81 are kept", kept)
	}
}

func TestFlippedBitsAreFound(t *testing.T) {
	disk, r := newDisk(t), rand.New(rand.NewPCG(2, 0))
	l := open(t, disk)
	for _, e := range entriesFrom(r, 1, 30) {
		if err := l.StoreLog(e); err != nil {
			t.Fatal(err)
		}
	}
	for range 300 {
		index := 1 + r.Uint64N(29) // the last append may count as torn
		s := l.find(index)
		image := disk.Image(vfs.LoseNothing, r)
		running := open(t, image)
		if err := image.Corrupt(s.file.Name(), s.offset(index)+r.Int64N(min(60, s.offset(index+1)-s.offset(index))), 1<<r.IntN(8)); err != nil {
			t.Fatal(err)
		}
		if err := running.GetLog(index, new(raft.Log)); !errors.Is(err, ErrDamaged) || running.Damage() == nil {
			t.Fatalf("a read of entry %d: %v", index, err)
		}
		if _, err := Open(image, "/log", testSegmentBytes); !errors.Is(err, ErrDamaged) {
			t.Fatalf("a start with damage in entry %d: %v", index, err)
		}
	}
}

func FuzzOpen(f *testing.F) {
	s := &segment{first: 7}
	f.Add(s.appendRecord(s.appendRecord(nil, &raft.Log{Index: 7, Data: []byte("a")}, 0), &raft.Log{Index: 8}, 1))
	f.Fuzz(func(t *testing.T, content []byte) {
		disk := newDisk(t)
		file, err := disk.OpenFile("/log/"+s.name(), os.O_RDWR|os.O_CREATE, 0o644)
		if err == nil {
			_, err = file.WriteAt(content, 0)
		}
		if err != nil {
			t.Fatal(err)
		}
		if l, err := Open(disk, "/log", testSegmentBytes); err == nil {
			readAll(t, l)
		} else if !errors.Is(err, ErrDamaged) {
			t.Fatal(err)
		}
	})
}
