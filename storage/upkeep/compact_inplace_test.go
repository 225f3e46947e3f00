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
	done, err := c.Compact(CompactOptions{InPlace: true, KeepBytes: int64(c.Status().DeletedBytes) / 2})
	if must(t, err); done.Revision != 1 || done.After >= done.Before {
		t.Errorf("%+v", done)
	}
	c.restarted().wantFilled()
}

// orderToFollow returns how other copies follow a survey of c that may keep any garbage.
func (c *copyOnDisk) orderToFollow() CompactOptions {
	c.t.Helper()
	planned, err := c.Survey(CompactOptions{InPlace: true, KeepBytes: c.SizeBytes()})
	must(c.t, err)
	return CompactOptions{Follow: &planned, Records: c.SurveyedRecords(planned)}
}

func TestCopiesAreComparedInPlace(t *testing.T) {
	primary := withoutGarbage(t)
	same, other := primary.restarted(), primary.restarted()
	follow := primary.orderToFollow()
	follow.Turn = func(int) error { return errors.New("the log is read, although its index is that of the primary") }
	_, err := same.Compact(follow)
	if must(t, err); same.Origin() != *follow.Follow {
		t.Errorf("the origin is %+v", same.Origin())
	}

	primary.put(51, []byte("one"))
	other.put(51, []byte("two"))
	if _, err := other.Compact(primary.orderToFollow()); !errors.Is(err, storage.ErrCopiesDiffer) || other.Origin() != (storage.Origin{}) {
		t.Errorf("%v, and the origin is %+v", err, other.Origin())
	}
}

// No checksum in the log covers a blob's name, and no other copy reads its log.
func TestSurveyComparesRecordsWithTheirSums(t *testing.T) {
	c := withoutGarbage(t)
	flip(".dat", int64(bytes.Index(c.file(".dat"), []byte("a name"))), 1)(c)
	_, err := c.Survey(CompactOptions{InPlace: true})
	if damage, ok := errors.AsType[*storage.CorruptError](err); !ok || damage.Offset != storage.SuperblockSize {
		t.Errorf("%v, want damage in the first record", err)
	}
}

func TestLittleGarbageGoesIntoTheShards(t *testing.T) {
	primary := filled(t)
	log, deleted, follow := primary.file(".dat"), primary.Status().DeletedBytes, primary.orderToFollow()
	for _, c := range []*copyOnDisk{primary.restarted(), primary.restarted(without(".crc")), primary} {
		_, err := c.Compact(follow)
		if must(t, err); !bytes.Equal(c.file(".dat"), log) || c.Origin() != *follow.Follow {
			t.Fatalf("the log was written again, with the origin %+v", c.Origin())
		}
		must(t, c.UseShards(c.cut(), holders))
		for _, c := range []*copyOnDisk{c.restarted(), c.restarted(without(".idx", ".crc")), c} {
			if c.wantFilled(); c.Status().DeletedBytes != deleted {
				t.Errorf("%d bytes count as garbage, want %d", c.Status().DeletedBytes, deleted)
			}
			done, err := c.Compact(CompactOptions{})
			if must(t, err); done.After >= done.Before {
				t.Errorf("a vacuum leaves the garbage: %+v", done)
			}
			c.wantFilled()
		}
	}
}

func TestDamagedGarbageIsDropped(t *testing.T) {
	c := withoutGarbage(t)
	c.put(9, nil)
	flip(".dat", int64(bytes.Index(c.file(".dat"), dataOf(9)))+3, 1)(c)
	if follow := c.orderToFollow(); follow.Follow.Skipped == 0 || follow.Records != 0 {
		t.Errorf("%+v keeps the damage", *follow.Follow)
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

func TestCompactionInPlaceNeedsNoSpace(t *testing.T) {
	c := withoutGarbage(t)
	const large = 1 << 40
	c.disk.SetCapacity(large)
	usage, err := c.disk.Usage("/")
	must(t, err)
	c.disk.SetCapacity(large - usage.FreeBytes + 32<<10)
	if _, err := c.Compact(CompactOptions{}); !errors.Is(err, storage.ErrNoSpace) {
		t.Fatalf("a copy of the log: %v", err)
	}
	if _, err := c.Compact(c.orderToFollow()); err != nil || c.Origin().Floor == 0 {
		t.Errorf("%v, and the origin is %+v", err, c.Origin())
	}
}
