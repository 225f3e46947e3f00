package upkeep

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"syscall"
	"testing"

	"weed/internal/disk/vfs"
	"weed/storage/record"
)

// firstRelease returns files with a `.sum`, which this program has never opened.
func firstRelease(t *testing.T) *copyOnDisk {
	t.Helper()
	c := &copyOnDisk{t: t, disk: vfs.NewMem()}
	must(t, c.disk.MkdirAll("/d", 0o755))
	for _, ext := range []string{".dat", ".idx", ".sum", ".meta"} {
		b, err := os.ReadFile("testdata/0.1.0/7" + ext)
		must(t, err)
		replace(ext, b)(c)
	}
	return c
}

func TestOldSumsAreReplaced(t *testing.T) {
	c := firstRelease(t).restarted()
	c.put(300, dataOf(300)) // into the last run
	c = c.restarted()
	c.wantScrub(outcome{})
	if c.file(".sum") != nil {
		t.Error("the old file stays")
	}
	c.restarted().wantRanks(0, 0, 223)
	// These are the format: a change makes all that users have count as not known.
	if got := fmt.Sprintf("%x", c.file(".crc")[:16]); got != "1cf2d3cb2406063061ed65be4d186f43" {
		t.Errorf("the first two rows are %s", got)
	}
}

func TestOldDoubtStays(t *testing.T) {
	c := firstRelease(t).restarted(flip(".sum", 12, 0x80))
	c.wantScrub(outcome{})
	c.wantRanks(0, 64, 158)
}

// A bit that has flipped before the upgrade is found after it.
func TestOldSumsAreChecked(t *testing.T) {
	for row, run := range map[int]int{70: 64, 200: 30} {
		good := firstRelease(t).restarted()
		c := firstRelease(t).restarted(flip(".dat", good.stored()[row].At(), 1))
		c.wantScrub(outcome{left: run})
		c = c.restarted()
		c.wantScrub(outcome{left: run})
		good.wantScrub(outcome{}, c)
		c.wantScrub(outcome{mended: 1}, good)
		c.wantSame(good, ".dat", ".crc", ".sum")
	}
}

// No content of the files of checksums changes what the volume holds.
func FuzzChecksumFiles(f *testing.F) {
	old, err := os.ReadFile("testdata/0.1.0/7.sum")
	if err != nil {
		f.Fatal(err)
	}
	f.Add([]byte{}, old[:21])
	f.Add(bytes.Repeat(old, 50), old)
	f.Fuzz(func(t *testing.T, crc, sum []byte) {
		before := firstRelease(t)
		c := before.restarted(replace(".crc", crc), replace(".sum", sum))
		_, err := c.scrub()
		must(t, err)
		c.wantFilled()
		c.wantSame(before, ".dat", ".idx")
	})
}

// Each copy has the only good one of two records in a run.
func TestSuspectRunsDoNotMendEachOther(t *testing.T) {
	rows := firstRelease(t).restarted().stored()
	a, b := firstRelease(t).restarted(flip(".dat", rows[1].At(), 1)), firstRelease(t).restarted(flip(".dat", rows[2].At(), 1))
	a.wantScrub(outcome{left: 64}, b)
	a.want(3, dataOf(3))
}

func TestDamageInARunHidesNoOther(t *testing.T) {
	rows := firstRelease(t).restarted().stored()
	key := flip(".dat", rows[20].At()+5, 1)
	c := firstRelease(t).restarted(flip(".dat", rows[10].At(), 1), key)
	c.wantScrub(outcome{left: 64})
	c.restarted(key).wantScrub(outcome{left: 64})
}

// The first release leaves `.crc` as it is when it compacts.
func TestStaleChecksumsHideNoOldOnes(t *testing.T) {
	firstRelease(t).restarted(replace(".crc", bytes.Repeat([]byte{1}, 222*8)), flip(".idx", 199*16+7, 1)).wantFilled()
}

// Without the index file a scrub checks no record against the old sums.
func TestOldSumsStayUntilTheyWereChecked(t *testing.T) {
	c := firstRelease(t).restarted(flip(".dat", record.SuperblockSize, 1))
	c.disk.SetFault(func(op vfs.Op) error {
		if op.Is("7.idx", vfs.OpRead) {
			return syscall.ENXIO // entries in a bad sector would be rebuilt
		}
		return nil
	})
	if _, err := c.scrub(); !errors.Is(err, syscall.ENXIO) {
		t.Error(err)
	}
	c.disk.SetFault(nil)
	c.wantScrub(outcome{left: 64})
}
