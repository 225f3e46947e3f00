package upkeep

import (
	"errors"
	"math/rand/v2"
	"sync"
	"syscall"
	"testing"

	"weed/internal/blob"
	"weed/internal/disk/vfs"
	"weed/internal/test/thin"
	"weed/storage"
	"weed/storage/idxfile"
)

// A bit that flips in the index file while nobody has it open is flipped back when the volume is opened.
func TestFlippedIndexFile(t *testing.T) {
	for _, good := range []*copyOnDisk{filled(t), firstRelease(t)} {
		for at := int64(0); at < 222*idxfile.EntrySize; at += 7 * thin.Stride {
			c := good.restarted(flip(".idx", at, 1<<(at%8)))
			c.wantFilled()
			c.wantSame(good, ".idx")
		}
	}
}

// One that flips while the volume is open misleads nothing that reads the file.
func TestFlippedIndexFileOfAnOpenVolume(t *testing.T) {
	good := filled(t)
	end := good.SizeBytes()
	good.put(1, dataOf(1))
	for at := int64(9 * idxfile.EntrySize); at < 11*idxfile.EntrySize; at++ { // a tombstone, and a blob
		scrubbed, cut, compacted := good.restarted(), good.restarted(), good.restarted()
		for _, c := range []*copyOnDisk{scrubbed, cut, compacted} {
			flip(".idx", at, 4)(c)
		}
		scrubbed.wantScrub(outcome{entries: 1})
		scrubbed.wantSame(good, ".idx")
		must(t, cut.Log().Truncate(end))
		cut.wantFilled()
		_, err := compacted.Compact(CompactOptions{})
		must(t, err)
		compacted.wantFilled()
	}
}

// killedWithFlippedKeys returns a volume that was killed before its last records were in the index file, with a bit flipped in the
// keys of three of them, and a copy of it without.
func killedWithFlippedKeys(t *testing.T) (c, good *copyOnDisk) {
	t.Helper()
	good = filled(t)
	for key := blob.Key(1001); key <= 1006; key++ {
		good.put(key, dataOf(key))
	}
	idx := good.file(".idx")
	good.put(1002, dataOf(7)) // its bit makes it 1003, whose blob it hides then
	good.put(1005, nil)       // and this one 1004
	good.put(1006, dataOf(8)) // becomes nobody's key
	good.put(1001, dataOf(9))
	rows := good.stored()[228:]
	c = good.restarted(replace(".idx", idx), flip(".dat", rows[0].At()+11, 1), flip(".dat", rows[1].At()+11, 1), flip(".dat", rows[2].At()+5, 0x20))
	c.want(1006|0x20<<48, dataOf(8)) // else this tests nothing
	return c, good
}

func (c *copyOnDisk) wantCorrected(good *copyOnDisk) {
	c.t.Helper()
	for key, data := range map[blob.Key][]byte{1001: dataOf(9), 1002: dataOf(7), 1003: dataOf(1003), 1004: dataOf(1004), 1005: nil,
		1006: dataOf(8), 1006 | 0x20<<48: nil} {
		c.want(key, data)
	}
	c.wantFilled()
	c.wantScrub(outcome{})
	c.wantSame(good, ".dat", ".idx", ".crc")
}

func TestIndexOfFlippedKeysIsCorrected(t *testing.T) {
	c, good := killedWithFlippedKeys(t)
	c.wantScrub(outcome{mended: 3, entries: 3}, good)
	c.restarted().wantCorrected(good)
	c.wantCorrected(good)
}

// A log that is right and an index that is not: only another copy tells which is which.
func TestWrongIndexIsCorrectedByAScrub(t *testing.T) {
	c, good := killedWithFlippedKeys(t)
	c = c.restarted(replace(".dat", good.file(".dat")))
	c.wantScrub(outcome{left: 3})
	c.wantScrub(outcome{entries: 3}, good)
	c.wantCorrected(good)
}

// The disk fails at each step of a correction in turn, and then the power: what is left can be mended.
func TestCrashWhileTheIndexIsCorrected(t *testing.T) {
	first, good := killedWithFlippedKeys(t)
	for step, reached := 1, true; reached; step++ {
		c := first.restarted()
		failing := c.disk.OpCount() + step
		c.disk.FailFrom(failing, syscall.EIO)
		_, _ = c.scrub(good)
		reached = c.disk.OpCount() >= failing
		c = open(t, c.disk.Crash(vfs.LoseSome, rand.New(rand.NewPCG(uint64(step), 7))))
		if got, err := c.scrub(good); got.left > 0 || err != nil {
			t.Fatalf("step %d: %+v, %v", step, got, err)
		}
		c.wantCorrected(good)
	}
}

// A compaction that has gone by the wrong index does not take the log's place.
func TestCorrectionEndsACompaction(t *testing.T) {
	c, good := killedWithFlippedKeys(t)
	scrub := sync.OnceFunc(func() { c.wantScrub(outcome{mended: 3, entries: 3}, good) })
	if _, err := c.Compact(CompactOptions{Pace: func(int) error { scrub(); return nil }}); !errors.Is(err, storage.ErrCompacting) {
		t.Error(err)
	}
	c.wantCorrected(good)
}

func TestCompactionChecksEntriesWithoutSums(t *testing.T) {
	c := filled(t).restarted(replace(".crc", nil), flip(".idx", 9*idxfile.EntrySize+7, 1)) // the tombstone of 8 names 9
	if _, err := c.Compact(CompactOptions{}); !errors.Is(err, storage.ErrCorrupt) {
		t.Error(err)
	}
	c.restarted(replace(".idx", nil)).wantFilled()
}

func TestSumsOutliveTheIndexFile(t *testing.T) {
	good := filled(t)
	c := good.restarted(replace(".idx", nil), flip(".dat", good.stored()[3].At(), 1))
	c.wantSame(good, ".idx", ".crc")
	c.wantScrub(outcome{left: 1})
}

// Masters have the other copies follow the highest revision. That must not make a good copy count as damaged.
func TestFollowAFlippedRevision(t *testing.T) {
	good := filled(t)
	flipped := good.restarted(flip(".dat", 5, 1))
	origin := flipped.Origin()
	_, err := good.Compact(CompactOptions{Follow: &origin})
	must(t, err)
	good.wantSame(flipped, ".dat", ".idx")
	good.restarted().wantFilled()
}
