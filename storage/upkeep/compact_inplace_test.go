package upkeep

import (
	"bytes"
	"errors"
	"math/rand/v2"
	"syscall"
	"testing"

	"weed/internal/blob"
	"weed/internal/disk/vfs"
	"weed/storage"
)

func withoutGarbage(t *testing.T) *copyOnDisk {
	t.Helper()
	c := open(t, vfs.NewMem())
	for key := blob.Key(1); key <= 50; key++ {
		c.put(key, dataOf(key))
	}
	return c
}

func TestLogWithoutGarbageStaysInPlace(t *testing.T) {
	primary := withoutGarbage(t)
	follower, log, reads := primary.restarted(), primary.file(".dat"), 0
	counted := func(int) error { reads++; return nil }
	planned, err := primary.Survey(CompactOptions{InPlace: true, Turn: counted})
	if must(t, err); planned.Revision != 0 || planned.Floor != int64(len(log)) {
		t.Fatalf("%+v", planned)
	}
	for _, c := range []*copyOnDisk{follower, primary} {
		_, err := c.Compact(CompactOptions{Follow: &planned, Turn: counted})
		if must(t, err); c.Origin() != planned || c.restarted().Origin() != planned || !bytes.Equal(c.file(".dat"), log) {
			t.Errorf("the origin is %+v, or the log has changed", c.Origin())
		}
	}
	if reads != 2 {
		t.Errorf("two copies were read %d times", reads)
	}
	primary.put(3, nil)
	must(t, primary.UseShards(primary.cut(), holders))
	primary = primary.restarted()
	primary.want(3, nil)
	primary.want(50, dataOf(50))
}

func TestLogWithGarbageIsCopied(t *testing.T) {
	c := filled(t)
	done, err := c.Compact(CompactOptions{InPlace: true})
	if must(t, err); done.Revision != 1 || done.After >= done.Before {
		t.Errorf("%+v", done)
	}
	c.restarted().wantFilled()
}

func TestCopiesAreComparedInPlace(t *testing.T) {
	primary := withoutGarbage(t)
	planned, err := primary.Survey(CompactOptions{InPlace: true})
	must(t, err)
	// No checksum of a blob covers the name.
	other := primary.restarted(func(c *copyOnDisk) {
		must(t, c.disk.Corrupt("/d/7.dat", int64(bytes.Index(c.file(".dat"), []byte("a name"))), 1))
	})
	if _, err := other.Compact(CompactOptions{Follow: &planned}); !errors.Is(err, storage.ErrCopiesDiffer) || other.Origin() != (storage.Origin{}) {
		t.Errorf("%v, and the origin is %+v", err, other.Origin())
	}
}

// A copy without the sums of its records writes the log again, as a release up to 0.4.0 does.
func TestCopyFollowsACompactionInPlaceByCopying(t *testing.T) {
	primary := withoutGarbage(t)
	other := primary.restarted(func(c *copyOnDisk) { must(t, c.disk.Remove("/d/7.crc")) })
	done, err := primary.Compact(CompactOptions{InPlace: true})
	must(t, err)
	_, err = other.Compact(CompactOptions{Follow: &done.Origin})
	must(t, err)
	if other = other.restarted(); other.Origin() != done.Origin || !bytes.Equal(other.file(".dat"), primary.file(".dat")) {
		t.Errorf("%+v, want %+v", other.Origin(), done.Origin)
	}
	other.want(50, dataOf(50))
}

func TestCompactionInPlaceSurvivesEachFault(t *testing.T) {
	for n, err := 1, error(syscall.EIO); err != nil; n++ {
		c := withoutGarbage(t)
		c.disk.FailAt(n, syscall.EIO)
		var done Compacted
		done, err = c.Compact(CompactOptions{InPlace: true})
		c = open(t, c.disk.Crash(vfs.LoseSome, rand.New(rand.NewPCG(uint64(n), 0))))
		if o := c.Origin(); o != done.Origin && (err == nil || o != storage.Origin{}) {
			t.Fatalf("fault %d: %v, and the origin is %+v", n, err, o)
		}
		must(t, c.CheckPut())
		c.want(50, dataOf(50))
	}
}
