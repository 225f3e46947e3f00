//go:build integration

package testcluster_test

import (
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"weed/client"
	"weed/filer/codec"
	"weed/internal/test/loopdisk"
	"weed/internal/test/testcluster"
	"weed/internal/wire"
)

// fourDisks is a machine with stripes of 3+1 on ext4. Its last disk has no seat.
type fourDisks struct {
	*stripedStore
	disks []*loopdisk.Disk
	keys  []string
}

// startFourDisks returns nil if the test has run in another process. last creates the last disk.
func startFourDisks(t *testing.T, size string, last func(*testing.T, string, string) *loopdisk.Disk, flags ...string) *fourDisks {
	if t.Parallel(); !loopdisk.InPrivateMounts(t) {
		return nil
	}
	s := &fourDisks{stripedStore: newStripedStore(t, 1, 0)}
	s.must(os.MkdirAll(s.m.dir, 0o755))
	for n := 1; n < 4; n++ {
		s.disks = append(s.disks, loopdisk.New(t, s.m.disk(n), size))
	}
	s.disks = append(s.disks, last(t, s.m.disk(4), size))
	s.start(s.m, 4, append(flags, "-survive=1", quickScrubs, "-secretFile="+s.secret)...)
	s.open()
	s.awaitMargin(s.m, 1)
	return s
}

// put writes some objects, and returns their fragments.
func (s *fourDisks) put(objects int) (all [][]codec.Chunk) {
	s.t.Helper()
	for i := range objects {
		s.keys = append(s.keys, fmt.Sprint("object", i))
		s.await(http.MethodPut, "/"+s.keys[i], noiseFor(s.keys[i], stripeBytes))
	}
	rows := s.rows()
	for _, key := range s.keys {
		if !isStriped(rows[key]) {
			rows[key] = s.putStriped(key)
		}
		all = append(all, rows[key])
	}
	return all
}

func (s *fourDisks) wantAll() {
	s.t.Helper()
	for _, key := range s.keys {
		s.wantStriped(key)
	}
}

func (s *fourDisks) serverOf(disk *loopdisk.Disk) string {
	s.t.Helper()
	all, err := s.client.Disks(s.t.Context())
	s.must(err)
	return all.Disks[slices.IndexFunc(all.Disks, func(d wire.ServerDisk) bool { return d.Dir == disk.Dir && d.Role == "" })].Server
}

func (s *fourDisks) replace(d *loopdisk.Disk) {
	s.t.Helper()
	d.Swap()
	s.awaitShell(s.m, "disk.replace "+d.Dir, "is in service")
}

// awaitStatus waits until the status has a text, or no longer has it.
func (s *fourDisks) awaitStatus(text string, has bool) (out string) {
	s.t.Helper()
	testcluster.WaitFor(s.t, fmt.Sprintf("it is %v that the status has %q", has, text), func() error {
		if out, _ = s.shell(s.m, "status"); strings.Contains(strings.Join(strings.Fields(out), " "), text) != has {
			return errors.New(out)
		}
		return nil
	})
	return out
}

func (s *fourDisks) scribble(path string, offset int64, bytes int) {
	s.t.Helper()
	f, err := os.OpenFile(path, os.O_WRONLY, 0)
	s.must(err)
	_, err = f.WriteAt([]byte(noiseFor("damage", bytes)), offset)
	s.must(errors.Join(err, f.Close()))
}

func TestStripesAreRebuiltFromAReadOnlyDisk(t *testing.T) {
	s := startFourDisks(t, "2G", loopdisk.New)
	if s == nil {
		return
	}
	s.put(12)
	dead, readOnly := s.disks[3], s.disks[0]
	server := s.serverOf(dead)
	dead.Fail()
	testcluster.WaitFor(t, "the volumes with copies have left the dead disk", func() error {
		volumes, err := s.client.VolumeList(t.Context())
		for _, v := range volumes {
			if v.Column.Set == 0 && (len(v.Copies) < 2 || slices.ContainsFunc(v.Copies, func(c client.VolumeCopy) bool { return c.Server == server })) {
				return fmt.Errorf("%+v", v)
			}
		}
		return err
	})
	readOnly.Abort()
	s.awaitStatus("Keep this disk", true)
	isReplaced := func(d *loopdisk.Disk) string { return "weed disk replace " + d.Dir }
	out := s.awaitStatus(isReplaced(dead), true)
	if t.Log(out); strings.Contains(out, isReplaced(readOnly)) || strings.Contains(out, "Then replace") {
		t.Fatal("the status gives up the last readable pieces")
	}
	s.wantAll()
	s.replace(dead)
	s.awaitStatus(isReplaced(readOnly), true)
	s.replace(readOnly)
	s.wantAll()
	s.awaitRepair()
}

// putShared writes small objects. It returns the two disks of a volume with some of them, and a check of all objects.
func (s *fourDisks) putShared() (pair []*loopdisk.Disk, wantAll func()) {
	s.t.Helper()
	s.put(4)
	const objects, bytes = 30, 100_000
	for i := range objects {
		s.await(http.MethodPut, fmt.Sprint("/small", i), noiseFor(fmt.Sprint(i), bytes))
	}
	// The pair includes the disk without a seat, so the masters keep their majority.
	last := s.serverOf(s.disks[3])
	testcluster.WaitFor(s.t, "the last disk has a volume with blobs", func() error {
		volumes, err := s.client.VolumeList(s.t.Context())
		i := slices.IndexFunc(volumes, func(v client.Volume) bool {
			return v.Column.Set == 0 && len(v.Copies) == 2 && v.Copies[0].FileCount > 0
		})
		if i < 0 {
			return errors.Join(err, errors.New("no blobs are reported"))
		}
		others := slices.DeleteFunc(volumes[i].Copies, func(c client.VolumeCopy) bool { return c.Server == last })
		if len(others) == 2 {
			s.awaitShell(s.m, fmt.Sprintf("volume.move -volumeId=%d -from=%s -to=%s", volumes[i].ID, others[1].Server, last))
		}
		other := slices.IndexFunc(s.disks, func(d *loopdisk.Disk) bool { return s.serverOf(d) == others[0].Server })
		pair = []*loopdisk.Disk{s.disks[other], s.disks[3]}
		return nil
	})
	return pair, func() {
		s.wantAll()
		for i := range objects {
			if a := s.await(http.MethodGet, fmt.Sprint("/small", i), ""); string(a.Body) != noiseFor(fmt.Sprint(i), bytes) {
				s.t.Fatalf("object %d has other bytes", i)
			}
		}
	}
}

func TestLastCopiesAreFetchedFromAReadOnlyDisk(t *testing.T) {
	t.Run("running", func(t *testing.T) { fetchLastCopies(t, false) })
	t.Run("restarted", func(t *testing.T) { fetchLastCopies(t, true) })
}

func fetchLastCopies(t *testing.T, restart bool) {
	s := startFourDisks(t, "2G", loopdisk.New, "-master.repairDelay=10m") // no repair comes before the second fault
	if s == nil {
		return
	}
	pair, wantAll := s.putShared()
	readOnly, dead := pair[0], pair[1]
	dead.Fail()
	testcluster.WaitFor(t, "all groups have removed the dead disk", func() error {
		volumes, err := s.client.VolumeList(t.Context())
		short := slices.DeleteFunc(volumes, func(v client.Volume) bool { return v.Column.Set != 0 || len(v.Copies) == 2 })
		if len(short) == 0 || slices.ContainsFunc(short, func(v client.Volume) bool { return !strings.Contains(v.Reason, "it has 1 of 2 copies") }) {
			return errors.Join(err, fmt.Errorf("%+v", short))
		}
		return nil
	})
	wantAll()
	readOnly.Abort()
	s.awaitStatus("Keep this disk", true)
	if restart {
		s.m.Term()
		s.m.Restart()
	}
	wantAll()
	s.replace(dead)
	s.awaitStatus("weed disk replace "+readOnly.Dir, true)
	s.replace(readOnly)
	wantAll()
	s.awaitRepair()
}

func TestAReadOnlyDiskReturnsAfterTwoFaultsAtOnce(t *testing.T) {
	s := startFourDisks(t, "2G", loopdisk.New)
	if s == nil {
		return
	}
	pair, wantAll := s.putShared()
	readOnly, dead := pair[0], pair[1]
	readOnly.Abort()
	dead.Fail()
	s.awaitStatus("weed disk replace "+dead.Dir, true)
	s.replace(dead)
	t.Log(s.awaitStatus("run fsck", true))
	s.m.Term()
	readOnly.Unmount()()
	s.m.Restart()
	wantAll()
	s.awaitRepair()
}

func TestARebuildOfStripesPassesSlowBadSectors(t *testing.T) {
	s := startFourDisks(t, "2G", loopdisk.NewWithSectors)
	if s == nil {
		return
	}
	objects, worn := s.put(60), s.disks[3]
	hit := []int{1, 45}
	for _, sector := range []loopdisk.BadSector{s.sectorOf(objects[hit[0]], worn.Dir), s.sectorOf(objects[hit[1]], worn.Dir)} {
		sector.Delay = 7 * time.Second
		s.must(worn.Break(sector))
		log, err := os.Open(sector.Path)
		s.must(err)
		s.must(errors.Join(unix.Fadvise(int(log.Fd()), 0, 0, unix.FADV_DONTNEED), log.Close())) // so that reading ahead meets the sectors
	}
	s.disks[0].Fail()
	s.awaitShell(s.m, "disk.list", "failed")
	s.replace(s.disks[0])
	const again = "closed columns respond"
	for deadline := time.Now().Add(5 * testcluster.Patience); !strings.Contains(s.m.Log(), "skipped=2"); { // a sector may be tried several times
		if <-time.After(100 * time.Millisecond); strings.Contains(s.m.Log(), again) || time.Now().After(deadline) {
			t.Fatal("the rebuild has begun again, or does not end")
		}
	}
	for i, key := range s.keys {
		if !slices.Contains(hit, i) {
			s.wantStriped(key)
		}
	}
	t.Log(s.awaitStatus("too many disks", false))

	// A server does not read a slow sector again for an hour, unless it is restarted.
	worn.Heal()
	s.signalDisk(4, syscall.SIGKILL)
	s.wantAll()
	s.awaitRepair()
}

func TestAFullStoreRepairsAThirdOfADisk(t *testing.T) {
	s := startFourDisks(t, "160M", loopdisk.New, "-volume.max=0")
	if s == nil {
		return
	}
	content, dir := noiseFor("first", stripeBytes), s.disks[3].Dir
	free := func() int64 {
		var stat syscall.Statfs_t
		s.must(syscall.Statfs(dir, &stat))
		return int64(stat.Bavail) * loopdisk.SectorBytes
	}
	written := 0
	testcluster.WaitFor(t, "the store is full", func() error {
		for ; s3Do(s.m.s3, http.MethodPut, fmt.Sprint(objectBucket, "/", written), content).Status == http.StatusOK; written++ {
		}
		if free() > 40<<20 {
			return fmt.Errorf("%d bytes are free", free())
		}
		return nil
	})
	volumes, err := s.client.VolumeList(t.Context())
	s.must(err)
	lengths, damaged := map[string]int64{}, 0
	for _, v := range volumes {
		path := filepath.Join(dir, fmt.Sprint(v.ID, ".dat"))
		if info, err := os.Stat(path); err == nil && v.Column.Set != 0 {
			lengths[path] = info.Size()
			for at := int64(100_000); at+stripeBytes < info.Size(); at += 2 * stripeBytes { // each time, the end of a record and the next header
				s.scribble(path, at, stripeBytes/3)
				damaged += 2
			}
		}
	}
	t.Logf("%d of %d fragments are damaged, and %d MiB are free", damaged, written, free()>>20)
	testcluster.WaitFor(t, "all is repaired", func() error {
		out, code := s.shell(s.m, "volume.check -scrub")
		for path, length := range lengths {
			if info, err := os.Stat(path); err == nil && info.Size() > length+stripeBytes/6 {
				t.Fatalf("%s has grown into the space for vacuums, and %d bytes are free", path, free())
			}
		}
		if code != 0 {
			return errors.New(out)
		}
		return nil
	})
	s.awaitStatus("has damage", false)
	s.disks[0].Fail()
	for i := range written {
		if a := s.await(http.MethodGet, fmt.Sprint("/", i), ""); string(a.Body) != content {
			t.Fatalf("object %d has other bytes", i)
		}
	}
}

func TestStatusNamesThePiecesThatASnapshotBringsBack(t *testing.T) {
	s := startFourDisks(t, "2G", loopdisk.New)
	if s == nil {
		return
	}
	deleted := s.put(12)[2:]
	rollBack := s.disks[3].Snapshot()
	for i, key := range s.keys[2:] { // one by one, because the last deletions may still be pending, and reach the snapshot too
		s.await(http.MethodDelete, "/"+key, "")
		s.awaitDeleted(deleted[i])
	}
	s.keys = s.keys[:2]
	s.awaitShell(s.m, "volume.vacuum -garbageThreshold=0")
	s.m.Term()
	rollBack()
	s.m.Restart()
	out := s.awaitStatus("of deleted large objects", true)
	var o wire.Overview
	s.must(json.Unmarshal([]byte(s.m.get(wire.PathOverview)), &o))
	if t.Log(out); !strings.Contains(out, "fs.verify -fix") || o.Collections[""].Bytes > 6*stripeBytes {
		t.Errorf("the status lacks the remedy, or three objects count as %+v", o.Collections)
	}
	s.awaitShell(s.m, "fs.verify -fix -grace=0s -yes")
	s.awaitDeleted(slices.Concat(deleted...))
	s.awaitStatus("fs.verify -fix", false)
	s.wantAll()
	s.awaitRepair()
}

func TestADrainWaitsForADestroyedStripe(t *testing.T) {
	s := startFourDisks(t, "2G", loopdisk.New)
	if s == nil {
		return
	}
	destroyed := s.put(12)[11]
	for _, sector := range []loopdisk.BadSector{s.sectorOf(destroyed, s.disks[2].Dir), s.sectorOf(destroyed, s.disks[3].Dir)} {
		s.scribble(sector.Path, sector.Offset, 8)
	}
	_, err := s.client.DrainServer(t.Context(), s.serverOf(s.disks[3]), false)
	s.must(err)
	// Package volume tests that the retries write nothing.
	t.Log(s.awaitStatus("delete the objects that weed check names", true))
	s.awaitFailure("check", "LOST", s.keys[11])
	backup := testcluster.Start(t, "backup", "-all", "-server="+s.m.at.Addr, "-secretFile="+s.secret, "-to="+filepath.Join(t.TempDir(), "backup"))
	if backup.Wait() != 1 || !strings.Contains(backup.Log(), `1 file or object: "bkt/`+s.keys[11]) {
		t.Error("a backup of the half-dissolved set does not lack exactly that object")
	}
	s.await(http.MethodDelete, "/"+s.keys[11], "")
	s.keys = s.keys[:11]
	s.awaitShell(s.m, "disk.drain "+s.disks[3].Dir, "is drained")
	s.wantAll()
}
