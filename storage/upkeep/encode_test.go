package upkeep

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"math/rand/v2"
	"slices"
	"syscall"
	"testing"

	"weed/internal/blob"
	"weed/internal/disk/vfs"
	"weed/internal/erasure"
	"weed/storage"
	"weed/storage/idxfile"
)

var holders = []string{"a", "b", "c"}

// withShards returns a compacted plain copy that has changed since, and a code whose shards lie beside it.
func withShards(t *testing.T) (*copyOnDisk, *erasure.Code) {
	t.Helper()
	c := filled(t)
	c.put(300, []byte("replaced later"))
	c.put(301, []byte("deleted later"))
	_, err := c.Compact(CompactOptions{})
	must(t, err)
	c.put(300, []byte("new"))
	c.put(301, nil)
	return c, c.cut()
}

func (c *copyOnDisk) cut() *erasure.Code {
	c.t.Helper()
	code, err := c.Plan(9, erasure.Scheme{Data: 2, Parity: 1}, nil)
	must(c.t, err)
	shelf, err := erasure.OpenShelf(c.disk, nil, slog.Default(), func() {})
	must(c.t, err)
	r := erasure.Reader{Code: code, Network: erasure.Directory{FS: c.disk, Path: "/d"}}
	for number := range code.Shards() {
		must(c.t, shelf.Build("/d", code, number, func(p []byte, offset int64) error {
			if number < code.Data {
				return c.read(p, code.PieceAt(number)+offset)
			}
			return r.Compute(number, p, offset)
		}, nil))
	}
	return code
}

func coded(t *testing.T) *copyOnDisk {
	t.Helper()
	c, code := withShards(t)
	must(t, c.UseShards(code, holders))
	return c
}

func (c *copyOnDisk) wantChanged() {
	c.t.Helper()
	c.wantFilled()
	c.want(300, []byte("new"))
	c.want(301, nil)
}

func (c *copyOnDisk) isCoded() bool {
	_, is := c.Coding()
	return is
}

func (c *copyOnDisk) wholeLog() []byte {
	b := make([]byte, c.SizeBytes())
	must(c.t, c.read(b, 0))
	return b
}

func shardFile(number int) string { return fmt.Sprintf(".%016x.%02d.shard", 9, number) }

func without(extensions ...string) func(*copyOnDisk) {
	return func(c *copyOnDisk) {
		for _, ext := range extensions {
			must(c.t, c.disk.Remove("/d/7"+ext))
		}
	}
}

func TestCodedCopyIsTheSameLog(t *testing.T) {
	c, code := withShards(t)
	log, status := c.wholeLog(), c.Status()
	must(t, c.UseShards(code, holders))
	for _, c := range []*copyOnDisk{c, c.restarted(), c.restarted(without(shardFile(0)))} {
		c.wantChanged()
		coding, is := c.Coding()
		now := c.Status()
		if now.IndexBytes = status.IndexBytes; !is || !slices.Equal(coding.Holders(), holders) || !bytes.Equal(c.wholeLog(), log) || now != status {
			t.Fatalf("coded: %v; %+v, before %+v", is, now, status)
		}
		if bytes.Contains(c.file(".dat"), dataOf(199)) {
			t.Error("the copy still has a blob of the shards")
		}
		c.wantScrub(outcome{})
	}
	c.put(5, nil)
	c.put(6, []byte("again"))
	c = c.restarted()
	c.want(5, nil)
	c.want(6, []byte("again"))
	if err := c.Log().Truncate(c.Origin().Floor - 8); err == nil {
		t.Error("the log was truncated within the shards")
	}
}

func TestCodedCopyOpensWithoutShards(t *testing.T) {
	c := filled(t)
	_, err := c.Compact(CompactOptions{})
	must(t, err)
	must(t, c.UseShards(c.cut(), holders)) // nothing follows the shards
	for _, lost := range [][]string{nil, {".idx"}, {".crc"}, {".idx", ".crc", ".meta"}} {
		again := c.restarted(without(lost...), without(shardFile(1), shardFile(2)))
		again.want(1, dataOf(1))
		again.want(8, nil)
		if _, _, err := again.Get(200, cookie, nil); !errors.Is(err, erasure.ErrLost) || again.ReadOnly() != 0 || again.Origin() != c.Origin() ||
			again.Status().ModifiedAt != c.Status().ModifiedAt {
			t.Errorf("without %v: %v; %+v", lost, err, again.Status())
		}
		var damaged []blob.Key
		must(t, again.Live(0, again.SizeBytes(), false, nil, func(n storage.LiveNeedle) bool {
			if n.Damage != "" {
				damaged = append(damaged, n.Key)
			}
			return true
		}))
		if len(damaged) != 89 || damaged[0] != 101 {
			t.Errorf("without %v, the lost blobs are %d: %v", lost, len(damaged), damaged)
		}
	}
}

func TestIndexOfACodedCopyIsRepairedFromItsHead(t *testing.T) {
	c := coded(t)
	for _, change := range []func(*copyOnDisk){without(".idx", ".crc"), flip(".idx", 50*16+7, 0x40), replace(".idx", c.file(".idx")[:160])} {
		again := c.restarted(change)
		again.wantChanged()
		again.wantSame(c, ".idx")
	}
	left := &copyOnDisk{t: t, disk: c.disk.Image(vfs.LoseNothing, nil)}
	without(".idx")(left)
	flip(".dat", erasure.HeaderBytes+8+50*16+7, 0x40)(left)
	if _, err := (storage.Files{FS: left.disk, Dir: "/d", ID: 7}).Open(storage.Config{}); !errors.Is(err, storage.ErrCorrupt) {
		t.Errorf("with a damaged head: %v", err)
	}
}

// crashes lets the disk fail from each operation of some work on, and checks what crashes leave. The last run has no fault.
func crashes(t *testing.T, before *copyOnDisk, work func(*copyOnDisk) error, check func(after *copyOnDisk, done bool)) {
	t.Helper()
	random := rand.New(rand.NewPCG(3, 4))
	for n, failed := 1, true; failed; n++ {
		c := before.restarted()
		first := c.disk.OpCount()
		c.disk.FailFrom(first+n, syscall.EIO)
		err := work(c)
		failed = c.disk.OpCount() >= first+n
		if !failed {
			must(t, err)
		}
		for _, loss := range []vfs.Loss{vfs.LoseNothing, vfs.LoseUnsynced, vfs.LoseSome, vfs.LoseSome} {
			after := open(t, c.disk.Image(loss, random))
			if check(after, err == nil); after.file(".cpd") != nil {
				t.Errorf("a crash at operation %d leaves a .cpd", n)
			}
		}
	}
}

func TestCrashLeavesThePlainCopyOrTheCodedOne(t *testing.T) {
	plain, code := withShards(t)
	crashes(t, plain, func(c *copyOnDisk) error { return c.UseShards(code, holders) }, func(after *copyOnDisk, done bool) {
		after.wantChanged()
		if coding, is := after.Coding(); done && !is || is && !slices.Equal(coding.Holders(), holders) {
			t.Fatalf("done: %v, coded: %v", done, is)
		}
	})
}

func TestCompactionGivesAPlainCopy(t *testing.T) {
	plain, _ := withShards(t)
	_, err := plain.Compact(CompactOptions{})
	must(t, err)
	compact := func(c *copyOnDisk) error {
		_, err := c.Compact(CompactOptions{})
		return err
	}
	crashes(t, coded(t).restarted(without(shardFile(1))), compact, func(after *copyOnDisk, done bool) {
		after.wantChanged()
		if done && (after.isCoded() || after.SizeBytes() != plain.SizeBytes()) {
			t.Fatalf("coded: %v, %d bytes; want %d", after.isCoded(), after.SizeBytes(), plain.SizeBytes())
		}
	})
	short := coded(t).restarted(without(shardFile(1), shardFile(2)))
	if err := compact(short); !errors.Is(err, erasure.ErrLost) || !short.isCoded() {
		t.Errorf("with too few shards: %v", err)
	}
}

func TestShardsOfAnotherGenerationAreNotUsed(t *testing.T) {
	c, code := withShards(t)
	_, err := c.Compact(CompactOptions{})
	must(t, err)
	if err := c.UseShards(code, holders); !errors.Is(err, storage.ErrCompacted) || c.isCoded() {
		t.Errorf("%v", err)
	}
}

func TestDamagedLogIsNotPlanned(t *testing.T) {
	c, _ := withShards(t)
	flip(".dat", 2000, 1)(c)
	if _, err := c.Plan(9, erasure.Scheme{Data: 2, Parity: 1}, nil); !errors.Is(err, erasure.ErrDamaged) {
		t.Errorf("%v", err)
	}
}

func TestDownloadOutlastsTheShards(t *testing.T) {
	c := coded(t)
	kept, err := c.Open(7, cookie)
	must(t, err)
	replaced, err := c.Open(6, cookie)
	must(t, err)
	c.put(6, bytes.ToUpper(bytes.Repeat([]byte("x"), 16)))
	_, err = c.Compact(CompactOptions{})
	must(t, err)
	without(shardFile(0), shardFile(1), shardFile(2))(c)
	if b, err := io.ReadAll(io.NewSectionReader(kept, 0, kept.DataSize())); err != nil || !bytes.Equal(b, dataOf(7)) {
		t.Errorf("%q, %v", b, err)
	}
	if _, err := replaced.ReadAt(make([]byte, 4), 0); !errors.Is(err, erasure.ErrLost) {
		t.Errorf("a blob that was replaced: %v", err)
	}
}

func TestSeedIsTheLogUpToItsFloor(t *testing.T) {
	from := coded(t)
	coding, _ := from.Coding()
	seed := func() storage.Seed { return storage.Seed{Code: coding.Code(), Head: coding.Head(), Holders: holders} }
	empty := open(t, vfs.NewMem())
	for number := range 3 {
		replace(shardFile(number), from.file(shardFile(number)))(empty)
	}
	must(t, empty.disk.SyncDir("/d"))
	sow := func(c *copyOnDisk) error {
		if err := c.Sow(seed()); err != nil {
			return err
		}
		return errors.Join(c.Close(), storage.Files{FS: c.disk, Dir: "/d", ID: 7}.Swap())
	}
	crashes(t, empty, sow, func(after *copyOnDisk, done bool) {
		if !after.isCoded() && !done && after.SizeBytes() == storage.SuperblockSize && after.Origin() == (storage.Origin{}) {
			return
		}
		rest := from.wholeLog()[coding.Code().End():]
		must(t, after.Log().Write(from.Origin().Floor, rest, true))
		after.Log().Publish(from.LogLength())
		after.wantChanged()
	})
	flip(".dat", erasure.HeaderBytes+100, 1)(from)
	if err := empty.Sow(seed()); !errors.Is(err, storage.ErrCorrupt) || empty.file(".dat.backup") != nil {
		t.Errorf("a damaged head: %v", err)
	}
}

func TestFullVolumeTakesOverwritesOnceCoded(t *testing.T) {
	c, code := withShards(t)
	s, err := storage.OpenStore(c.disk.Image(vfs.LoseNothing, nil), []storage.Directory{{Path: "/d"}}, storage.Config{})
	must(t, err)
	must(t, s.SetSizeLimit(c.SizeBytes()))
	v, _ := s.Volume(7)
	if err := v.CheckPut(); !errors.Is(err, storage.ErrFull) {
		t.Fatal(err)
	}
	must(t, errors.Join(Alone(v).UseShards(code, holders), v.CheckPut()))
}

func TestCompactionSucceedsOnceLostBlobsAreGivenUp(t *testing.T) {
	c := coded(t).restarted(without(shardFile(1), shardFile(2)))
	var lost []storage.LiveNeedle
	must(t, c.Live(0, c.SizeBytes(), true, nil, func(n storage.LiveNeedle) bool {
		if n.Lost {
			lost = append(lost, n)
		}
		return true
	}))
	giveUp := func(n storage.LiveNeedle) error {
		var change storage.Change
		c.PrepareDelete(&change, n.Key, 1)
		change.GiveUp(n.Offset)
		must(t, c.Log().Append([]*storage.Change{&change}, nil))
		c.Log().Publish(change.End())
		return change.Err
	}
	for _, n := range lost {
		must(t, giveUp(n))
	}
	if err := giveUp(storage.LiveNeedle{Needle: storage.Needle{Key: 300}, Offset: lost[0].Offset}); !errors.Is(err, storage.ErrNotFound) {
		t.Errorf("a blob that was overwritten: %v", err)
	}
	_, err := c.Compact(CompactOptions{})
	must(t, err)
	c.want(lost[0].Key-1, dataOf(lost[0].Key-1))
	c.want(lost[0].Key, nil)
	c.want(300, []byte("new"))
	if live := c.Status().Live; c.isCoded() || live != 179-len(lost) {
		t.Errorf("%d blobs are left, %d were lost", live, len(lost))
	}
}

func TestOnlyTheFirstPlanTrustsTheCompaction(t *testing.T) {
	c := filled(t)
	_, err := c.Compact(CompactOptions{})
	must(t, err)
	var read [2]int64
	var codes [2]*erasure.Code
	for i := range codes {
		codes[i], err = c.Plan(9, erasure.Scheme{Data: 6, Parity: 2}, func(n int) error { read[i] += int64(n); return nil })
		must(t, err)
	}
	if size := c.SizeBytes(); read[0] > size/100 || read[1] < size || !slices.Equal(codes[0].Pieces, codes[1].Pieces) {
		t.Errorf("two plans have read %v of %d bytes, and give %v and %v", read, size, codes[0].Pieces, codes[1].Pieces)
	}
}

// The head of a coded copy takes its keys from the index file, and the log is gone afterwards.
func TestWrongKeyInTheIndexDoesNotReachTheHead(t *testing.T) {
	c, code := withShards(t)
	c = c.restarted(without(".crc"), flip(".idx", 5*idxfile.EntrySize+2, 1))
	before := c.file(".dat")
	if err := c.UseShards(code, holders); !errors.Is(err, storage.ErrCorrupt) || !bytes.Equal(c.file(".dat"), before) {
		t.Errorf("the log was replaced: %v", err)
	}
}

func TestEndsShowLostShards(t *testing.T) {
	c := coded(t)
	must(t, c.restarted(without(shardFile(0))).CheckEnds())
	for data := range 2 {
		if err := c.restarted(without(shardFile(data), shardFile(2))).CheckEnds(); !errors.Is(err, erasure.ErrLost) {
			t.Errorf("without shard %d and the parity: %v", data, err)
		}
	}
}
