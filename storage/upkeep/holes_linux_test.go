package upkeep

import (
	"bytes"
	"encoding/binary"
	"errors"
	"io"
	"io/fs"
	"os"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"weed/internal/blob"
	"weed/internal/disk/vfs"
	"weed/storage"
)

const largeBytes = 100_000

// tightDisk is a directory of the operating system that reports a disk of a chosen size. The blocks of its files are the real ones.
type tightDisk struct {
	vfs.FS
	dir        string
	totalBytes uint64
	noHoles    bool
	syncErr    error // of the log
}

func (d *tightDisk) usedBytes() (used uint64) {
	entries, _ := os.ReadDir(d.dir)
	for _, entry := range entries {
		if info, err := entry.Info(); err == nil {
			used += uint64(info.Sys().(*syscall.Stat_t).Blocks) * 512
		}
	}
	return used
}

func (d *tightDisk) Usage(string) (vfs.Usage, error) {
	return vfs.Usage{TotalBytes: d.totalBytes, FreeBytes: d.totalBytes - min(d.totalBytes, d.usedBytes())}, nil
}

type refusesHoles struct{ vfs.File }

func (refusesHoles) Punch(int64, int64) error { return syscall.EPERM }

type failsSyncs struct {
	vfs.File
	vfs.Puncher
	err error
}

func (f failsSyncs) Sync() error { return f.err }

func (d *tightDisk) OpenFile(name string, flag int, perm fs.FileMode) (vfs.File, error) {
	f, err := d.FS.OpenFile(name, flag, perm)
	if err == nil && d.noHoles {
		f = refusesHoles{f}
	} else if err == nil && d.syncErr != nil && strings.HasSuffix(name, ".dat") {
		f = failsSyncs{f, f.(vfs.Puncher), d.syncErr}
	}
	return f, err
}

func (d *tightDisk) open(t *testing.T) *storage.Volume {
	v, err := storage.Files{FS: d, Dir: d.dir, ID: 7}.Open(storage.Config{})
	must(t, err)
	t.Cleanup(func() { _ = v.Close() })
	return v
}

func largeData(key blob.Key) []byte { return bytes.Repeat([]byte{byte(key)}, largeBytes) }

// filledDisk returns a full disk with a volume of the blobs 1 to 20.
func filledDisk(t *testing.T, noHoles bool) (*tightDisk, *storage.Volume) {
	d := &tightDisk{FS: vfs.OS, dir: t.TempDir(), totalBytes: 1 << 30, noHoles: noHoles}
	s, err := storage.OpenStore(d, []storage.Directory{{Path: d.dir}}, storage.Config{})
	must(t, err)
	_, err = s.Create(7, "", blob.Placement{}, blob.TTL{})
	must(t, errors.Join(err, s.Close()))
	v := d.open(t)
	for key := range blob.Key(20) {
		(&copyOnDisk{Volume: v, t: t}).put(key+1, largeData(key+1))
	}
	d.totalBytes = d.usedBytes()
	return d, v
}

func deleteUpTo(t *testing.T, v *storage.Volume, last blob.Key) {
	for key := range last {
		(&copyOnDisk{Volume: v, t: t}).put(key+1, nil)
	}
}

// wantSound wants the blobs above lastDeleted and no others, and no damage.
func wantSound(t *testing.T, v *storage.Volume, lastDeleted blob.Key) {
	t.Helper()
	for key := blob.Key(1); key <= 20; key++ {
		b, err := v.Open(key, cookie)
		if key <= lastDeleted {
			if !errors.Is(err, storage.ErrNotFound) {
				t.Errorf("deleted blob %d: %v", key, err)
			}
			continue
		}
		must(t, err)
		wantLarge(t, io.NewSectionReader(b, 0, largeBytes), key)
	}
	_, err := Alone(v).Scrub(ScrubOptions{End: v.SizeBytes(), Reached: func(int64) {}, Found: func(d storage.Damage) bool {
		t.Errorf("damage: %+v", d)
		return false
	}})
	must(t, errors.Join(err, v.Unwritable()))
}

func wantLarge(t *testing.T, r io.Reader, key blob.Key) {
	t.Helper()
	if got, err := io.ReadAll(io.LimitReader(r, largeBytes)); err != nil || !bytes.Equal(got, largeData(key)) {
		t.Errorf("blob %d is not what was stored: %v", key, err)
	}
}

// TestHolesSpareDownloads: the copy fits into the space of deleted blobs, and downloads that began before their deletion get all bytes.
func TestHolesSpareDownloads(t *testing.T) {
	_, v := filledDisk(t, false)
	first, err := v.Open(1, cookie)
	must(t, err)
	second, err := v.Open(2, cookie)
	must(t, err)
	file, _, err := second.File(0)
	must(t, err)
	defer file.Close()
	deleteUpTo(t, v, 14)
	done, err := Alone(v).Compact(CompactOptions{})
	if err != nil || done.Live != 6 || v.HollowBelow() != 0 {
		t.Fatalf("%+v, %v, hollow below %d", done, err, v.HollowBelow())
	}
	wantLarge(t, io.NewSectionReader(first, 0, largeBytes), 1)
	wantLarge(t, file, 2)
	wantSound(t, v, 14)
}

// TestHollowLogAfterACrash: it opens as a sound volume, which older releases refuse, and the next compaction replaces it.
func TestHollowLogAfterACrash(t *testing.T) {
	d, v := filledDisk(t, false)
	deleteUpTo(t, v, 12)
	interrupted := errors.New("interrupted")
	if _, err := Alone(v).Compact(CompactOptions{Pace: func(int) error { return interrupted }}); !errors.Is(err, interrupted) {
		t.Fatal(err)
	}
	wantVersion := func(version string) {
		t.Helper()
		if meta, err := os.ReadFile(d.dir + "/7.meta"); err != nil || !strings.Contains(string(meta), `"version":`+version) {
			t.Errorf("%s, %v", meta, err)
		}
	}
	wantVersion("4")
	v = d.open(t)
	wantSound(t, v, 12)
	_, err := Alone(v).Compact(CompactOptions{})
	must(t, err)
	wantVersion("3")
	wantSound(t, v, 12)
}

// TestNoHolesInVain: the log stays whole where holes would not free enough, or are refused.
func TestNoHolesInVain(t *testing.T) {
	for _, c := range []struct {
		deleted blob.Key
		noHoles bool
	}{{8, false}, {18, true}} {
		d, v := filledDisk(t, c.noHoles)
		deleteUpTo(t, v, c.deleted)
		_, err := Alone(v).Compact(CompactOptions{})
		if noRoom := new(storage.NoRoomError); !errors.As(err, &noRoom) || v.HollowBelow() != 0 || d.usedBytes() < d.totalBytes {
			t.Errorf("%+v: %v, hollow below %d, %d of %d bytes used", c, err, v.HollowBelow(), d.usedBytes(), d.totalBytes)
		}
		wantSound(t, v, c.deleted)
	}
}

// A copy that follows a compaction needs all blobs that were alive at its floor, or it would get other bytes than the primary.
func TestHolesSpareWhatWasDeletedAboveTheFloor(t *testing.T) {
	_, v := filledDisk(t, false)
	deleteUpTo(t, v, 14)
	planned, err := Alone(v).Survey(CompactOptions{})
	must(t, err)
	(&copyOnDisk{Volume: v, t: t}).put(15, nil)
	_, err = Alone(v).Compact(CompactOptions{Follow: &planned})
	must(t, err)
	wantSound(t, v, 15)
}

func TestHolesSpareWhatTheIndexServes(t *testing.T) {
	_, v := filledDisk(t, false)
	served := v.Log().Snapshot().Index
	first, _ := served.Get(1)
	deleteUpTo(t, v, 14)
	served.Put(1, first) // now the index in memory and the index file disagree
	if _, err := Alone(v).Compact(CompactOptions{Pace: func(int) error { return io.ErrClosedPipe }}); !errors.Is(err, io.ErrClosedPipe) {
		t.Fatal(err)
	}
	(&copyOnDisk{Volume: v, t: t}).want(1, largeData(1))
}

// With the header of a longer record, the hole would reach into the next blob.
func TestHolesFollowNoDamagedHeader(t *testing.T) {
	_, v := filledDisk(t, false)
	at, _ := v.OffsetOf(14)
	next, _ := v.OffsetOf(15)
	deleteUpTo(t, v, 14)
	sizes := make([]byte, 8) // of the record, and of its data
	_, err := v.ReadFile(at+12, sizes)
	must(t, err)
	binary.BigEndian.PutUint64(sizes, binary.BigEndian.Uint64(sizes)+uint64(next-at)*(1<<32+1))
	must(t, v.Log().Patch(v.Log().Snapshot(), sizes, at+12))
	_, err = Alone(v).Compact(CompactOptions{})
	must(t, err)
	wantSound(t, v, 14)
}

func TestNoHolesForDeletesThatMayNotLast(t *testing.T) {
	d, v := filledDisk(t, false)
	end := v.SizeBytes()
	deleteUpTo(t, v, 14)
	outdated := v.Log().Snapshot()
	must(t, v.Log().Truncate(end))
	if err := v.Log().Hollow(outdated, end); !errors.Is(err, storage.ErrCompacted) {
		t.Errorf("after the deletes were truncated: %v", err)
	}
	wantSound(t, v, 0)

	must(t, v.Close())
	d.syncErr = syscall.EIO
	v = d.open(t)
	for key := range blob.Key(14) { // as with -fsync=never
		var change storage.Change
		v.PrepareDelete(&change, key+1, cookie)
		must(t, v.Log().Append([]*storage.Change{&change}, nil))
		v.Log().Publish(change.End())
	}
	d.wantNoCompaction(t, v)
}

// wantNoCompaction wants a compaction to fail, and to leave the log as it is.
func (d *tightDisk) wantNoCompaction(t *testing.T, v *storage.Volume) {
	t.Helper()
	before, err := os.ReadFile(d.dir + "/7.dat")
	must(t, err)
	_, err = Alone(v).Compact(CompactOptions{})
	if after, _ := os.ReadFile(d.dir + "/7.dat"); err == nil || !bytes.Equal(before, after) {
		t.Errorf("the log has changed: %v", err)
	}
}

// The log may be a hard link to the file that takeover -undo brings back.
func TestNoHolesInTheLogOfAnotherProgram(t *testing.T) {
	d, v := filledDisk(t, false)
	deleteUpTo(t, v, 14)
	must(t, errors.Join(v.Close(), os.Remove(d.dir+"/7.meta")))
	d.wantNoCompaction(t, d.open(t))
}

func TestNoHolesForACompactionThatAFutureTimeStops(t *testing.T) {
	d, v := filledDisk(t, false)
	full := d.totalBytes
	d.totalBytes = 1 << 30
	putBrief := sync.OnceValue(func() error {
		var change storage.Change
		must(t, v.PreparePut(&change, &storage.Needle{Key: 21, Cookie: cookie, Data: []byte("x"), TTL: blob.TTL{Count: 1, Unit: blob.TTLYear}}))
		must(t, v.Log().Append([]*storage.Change{&change}, nil))
		v.Log().Publish(change.End())
		return change.Err
	})
	_, err := Alone(v).Compact(CompactOptions{AsOf: time.Now().AddDate(10, 0, 0), Pace: func(int) error { return putBrief() }})
	must(t, err)
	deleteUpTo(t, v, 14)
	d.totalBytes = full
	d.wantNoCompaction(t, v)
}

// Clients take all the space that the store offers between the holes and the copy.
func TestPutsLeaveTheSpaceOfHolesToTheCopy(t *testing.T) {
	d, v := filledDisk(t, false)
	deleteUpTo(t, v, 16)
	if _, err := Alone(v).Compact(CompactOptions{Pace: func(int) error { return io.ErrClosedPipe }}); !errors.Is(err, io.ErrClosedPipe) {
		t.Fatal(err)
	}
	must(t, v.Close())
	s, err := storage.OpenStore(d, []storage.Directory{{Path: d.dir}}, storage.Config{})
	must(t, err)
	defer s.Close()
	v, _ = s.Volume(7)
	for key := range blob.Key(s.Directories()[0].SpareBytes / largeBytes) {
		(&copyOnDisk{Volume: v, t: t}).put(21+key, largeData(key))
	}
	_, err = Alone(v).Compact(CompactOptions{})
	must(t, err)
}
