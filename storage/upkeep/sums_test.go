package upkeep

import (
	"bytes"
	"errors"
	"slices"
	"syscall"
	"testing"

	"weed/internal/blob"
	"weed/internal/disk/vfs"
	"weed/internal/test/thin"
	"weed/storage"
	"weed/storage/idxfile"
	"weed/storage/record"
)

func TestEveryByteOfARecordIsCovered(t *testing.T) {
	good := filled(t)
	rows := good.stored()
	for at := rows[7].At(); at < rows[10].At(); at += thin.Stride { // a deleted blob, a live one, a tombstone
		damage := flip(".dat", at, 1<<(at%8))
		c := good.restarted(damage)
		c.wantScrub(outcome{left: 1}, good.restarted(damage)) // a copy that is damaged, too, is not believed
		c.wantScrub(outcome{mended: 1}, good)
		c.wantScrub(outcome{})
		c.wantSame(good, ".dat", ".idx", ".crc")
	}
}

func TestSumsOfLargeRecordsAndManyPages(t *testing.T) {
	good := open(t, vfs.NewMem())
	good.put(9000, bytes.Repeat([]byte("x"), 2*record.WindowSize))
	for key := range blob.Key(5000) {
		good.put(key+1, dataOf(key))
	}
	rows := good.stored()
	c := good.restarted(replace(".crc", nil))
	for _, i := range []int{0, 1023, 1024, 4095, 4096, 5000} {
		flip(".dat", rows[i].At(), 1)(c)
		flip(".idx", int64(i)*idxfile.EntrySize+9, 1)(c)
	}
	c.wantScrub(outcome{mended: 6, entries: 6}, good)
	c.wantSame(good, ".dat", ".idx", ".crc")
}

// Whatever becomes of the file, the volume is what it is, and its sums come back.
func TestSumsThatSayNothing(t *testing.T) {
	good := filled(t)
	sums := good.file(".crc")
	wrong := bytes.Clone(sums)
	for i := 0; i < len(wrong); i += 7 {
		wrong[i]++
	}
	for _, file := range []struct {
		b     []byte
		known int
	}{{nil, 0}, {sums[:19], 2}, {wrong, 0}, {sums[8:], 0}, {slices.Concat(sums, wrong), 222}, {slices.Concat(wrong[:8], sums[8:]), 221}} {
		c := good.restarted(replace(".crc", file.b))
		c.wantFilled()
		c.wantRanks(222-file.known, 0, file.known)
		c.wantScrub(outcome{})
		c.restarted().wantRanks(0, 222-file.known, file.known)
		c.wantScrub(outcome{}, good)
		c.wantSame(good, ".crc", ".idx")
	}
}

func TestSumsAfterAKill(t *testing.T) {
	good := filled(t)
	c := good.restarted(replace(".idx", good.file(".idx")[:219*idxfile.EntrySize]), replace(".crc", good.file(".crc")[:219*8]))
	c.wantRanks(0, 3, 219)
	flip(".dat", c.stored()[220].At(), 1)(c)
	c.wantScrub(outcome{left: 1})
}

// A bit that has flipped before a copy caught up does not count as written there.
func TestSumsOfWhatWasCaughtUpWith(t *testing.T) {
	good := filled(t)
	bad := good.restarted(flip(".dat", good.stored()[5].At(), 1))
	receive := func(from *copyOnDisk, old bool) *copyOnDisk {
		c := open(t, vfs.NewMem())
		for piece := range slices.Chunk(from.file(".dat")[record.SuperblockSize:], 100) {
			must(t, c.Log().Write(c.Log().End(), piece, old))
		}
		c.Log().Publish(c.Log().End())
		c.Log().Flush(true)
		return c
	}
	receive(good, false).wantSame(good, ".crc")
	c := receive(bad, true)
	c.wantRanks(0, 222, 0)
	good.wantScrub(outcome{}, c)
	c.wantScrub(outcome{left: 1}, receive(good, true)) // nothing tells which one is right
	c.wantScrub(outcome{mended: 1}, bad, good)
	c.wantSame(good, ".dat", ".crc")
}

func TestSumsComeAlongInACompaction(t *testing.T) {
	good := filled(t)
	follow, err := good.Survey(CompactOptions{})
	must(t, err)
	for key := range blob.Key(150) {
		good.put(1000+key, bytes.Repeat([]byte("x"), 10_000)) // more than is left for the cut-over
	}
	good.put(1001, nil)
	good.put(2000, dataOf(1))
	rows := good.stored()
	// After the floor a cookie and the key of a tombstone flip; in a volume of one copy a cookie before it.
	c, alone := good.restarted(flip(".dat", rows[300].At(), 1), flip(".dat", rows[372].At()+11, 1)), good.restarted(flip(".dat", rows[3].At(), 1))
	for v, o := range map[*copyOnDisk]*storage.Origin{good: &follow, c: &follow, alone: nil} {
		_, err := v.Compact(CompactOptions{Follow: o})
		must(t, err)
	}
	good.restarted().wantRanks(0, 0, 178+152)
	c.want(1001, nil)
	c.wantScrub(outcome{mended: 2}, good)
	c.wantSame(good, ".dat", ".idx", ".crc")
	alone.wantScrub(outcome{left: 1})
}

// Sums of records that are gone are not taken for those of others with the same entries.
func TestStaleSums(t *testing.T) {
	c := open(t, vfs.NewMem())
	c.put(1, []byte("one"))
	dat, idx := c.file(".dat"), c.file(".idx")
	c.put(1, []byte("two"))
	sums := c.file(".crc")
	cut := c.restarted()
	must(t, cut.Log().Truncate(int64(len(dat))))
	for _, short := range []*copyOnDisk{cut, c.restarted(replace(".dat", dat), replace(".idx", idx))} {
		if got := short.file(".crc"); !bytes.Equal(got, sums[:8]) {
			t.Errorf("%x is left of %x", got, sums)
		}
	}
	_, err := c.Compact(CompactOptions{})
	must(t, err)
	c.restarted(replace(".crc", sums)).wantScrub(outcome{}) // as the first release leaves it after a compaction
}

func TestScrubOfACompactedLogWritesNothing(t *testing.T) {
	c := filled(t).restarted(replace(".crc", nil))
	var before *copyOnDisk
	end := c.SizeBytes()
	_, err := c.Scrub(ScrubOptions{End: end, Reached: func(at int64) {
		if at == end {
			_, err := c.Compact(CompactOptions{})
			must(t, err)
			before = c.restarted()
		}
	}})
	if !errors.Is(err, storage.ErrCompacted) {
		t.Error(err)
	}
	c.wantSame(before, ".idx", ".crc")
}

func TestIndexFileWaitsForRoom(t *testing.T) {
	c := open(t, vfs.NewMem())
	c.disk.SetFault(func(op vfs.Op) error {
		if op.Is("7.idx", vfs.OpWrite) || op.Is("7.crc", vfs.OpWrite) {
			return syscall.ENOSPC
		}
		return nil
	})
	for key := range blob.Key(100) {
		c.put(key+1, dataOf(key))
	}
	c.wantScrub(outcome{})
	c.disk.SetFault(nil)
	c.put(300, dataOf(300))
	c.restarted().wantRanks(0, 0, 101)
}

func TestJudge(t *testing.T) {
	const here, other, third, second = 1, 2, 3, record.Secondhand
	type sums = []record.Sum
	for name, c := range map[string]struct {
		mine     record.Sum
		theirs   sums
		want     record.Sum
		disputed bool
	}{
		"alone":                        {other, nil, other, false},
		"nobody knows":                 {0, sums{0, idxfile.Suspect}, 0, false},
		"known there":                  {idxfile.Suspect, sums{0, other | second}, other | second, false},
		"firsthand there":              {here | second, sums{here | second, other}, other, false},
		"firsthand here":               {other, sums{here | second, here | second}, other, false},
		"two firsthand":                {here, sums{other}, here, true},
		"two secondhand":               {here | second, sums{other | second, 0}, here | second, true},
		"three differ":                 {here, sums{other, third}, here, true},
		"the bytes here are a witness": {other, sums{here}, here, false},
		"two against this one":         {here | second, sums{other | second, other | second}, other | second, false},
		"two against another":          {here, sums{other, here}, here, false},
	} {
		if got, disputed := judge(here, c.mine, c.theirs); got != c.want || disputed != c.disputed {
			t.Errorf("%s: %x, %v", name, got, disputed)
		}
	}
}
