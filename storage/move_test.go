package storage

import (
	"bytes"
	"errors"
	"math/rand/v2"
	"syscall"
	"testing"

	"weed/internal/blob"
	"weed/internal/disk/vfs"
)

// TestMoveSurvivesEveryFault fails each disk operation of a move, alone or together with all later ones, and then cuts the power.
// Every copy that a start can find has all blobs.
func TestMoveSurvivesEveryFault(t *testing.T) {
	dirs := []Directory{{Path: "/a", MaxVolumes: 3}, {Path: "/b", MaxVolumes: 1}}
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	put := func(v *Volume, key blob.Key) {
		var c Change
		must(v.PreparePut(&c, &Needle{Key: key, Cookie: 7, Data: []byte("content")}))
		must(v.Log().Append([]*Change{&c}, nil))
		must(v.Log().Sync())
		v.Log().Publish(c.End())
	}
	wantAll := func(step int, v *Volume) {
		t.Helper()
		for key := blob.Key(1); key <= 2; key++ {
			if _, _, err := v.Get(key, 7, nil); err != nil {
				t.Fatalf("fault %d, blob %d in %s: %v", step, key, v.Directory(), err)
			}
		}
	}
	for step, hit := 2, true; hit; step++ {
		disk := vfs.NewMem()
		s, err := OpenStore(disk, dirs, Config{})
		must(err)
		v, err := s.Create(3, "", blob.Placement{}, blob.TTL{})
		must(err)
		put(v, 1)
		move, err := s.BeginMove(v, 1, Identity{})
		must(err)
		_, err = move.Copy(t.Context())
		must(err)
		put(v, 2)
		at := disk.OpCount() + step/2
		if disk.FailAt(at, syscall.EIO); step%2 == 1 {
			disk.FailFrom(at, syscall.EIO)
		}
		now, err := move.Finish()
		if hit = disk.OpCount() >= at; !hit && (err != nil || now.Directory() != "/b") {
			t.Fatalf("without a fault: %v", err)
		}
		if step%2 == 0 {
			wantAll(step, now)
		}
		disk = disk.Crash(vfs.LoseSome, rand.New(rand.NewPCG(uint64(step), 0)))
		found := 0
		for _, dir := range dirs {
			s, err := OpenStore(disk, []Directory{dir}, Config{})
			must(err)
			if v, ok := s.Volume(3); ok {
				wantAll(step, v)
				found++
			}
			must(s.Close())
		}
		if found == 0 || !hit && found != 1 {
			t.Fatalf("fault %d: %d copies", step, found)
		}
	}
}

// twoDirectories opens a store whose first directory has volume 7. A new volume gets the blobs 1 and 2.
func twoDirectories(t *testing.T, disk *vfs.Mem) (*Store, *Volume) {
	t.Helper()
	s, err := OpenStore(disk, []Directory{{Path: testDir, MaxVolumes: 9}, {Path: "/b", MaxVolumes: 1}}, Config{})
	must(t, err)
	t.Cleanup(func() { _ = s.Close() })
	v, ok := s.Volume(7)
	if !ok {
		v, err = s.Create(7, "", blob.Placement{}, blob.TTL{})
		must(t, err)
		commitBlobs(t, v, 1, 2)
	}
	return s, v
}

// copyTo does all of a move but its last step.
func copyTo(t *testing.T, s *Store, v *Volume, dir int) *Move {
	t.Helper()
	move, err := s.BeginMove(v, dir, Identity{})
	must(t, err)
	_, err = move.Copy(t.Context())
	must(t, err)
	return move
}

func TestMoveDoesNotBeginAtTheCostOfAFile(t *testing.T) {
	_, whole, _ := standardVolume(t)
	for name, c := range map[string]struct {
		files volumeFiles
		other string
		want  error
	}{
		"an old log is set aside":           {whole, testBase + ".dat" + asideSuffix, ErrReadOnly},
		"only the index knows the lost end": {withLostEnd(t, SyncAlways, 0), "/b/note", ErrReadOnly},
		"the target has an unserved log":    {whole, "/b/7.dat", ErrVolumeExists},
	} {
		disk := c.files.disk(t)
		must(t, disk.MkdirAll("/b", 0o755))
		writeTestFile(t, disk, c.other, []byte("other blobs"))
		s, v := twoDirectories(t, disk)
		if _, err := s.BeginMove(v, 1, Identity{}); !errors.Is(err, c.want) {
			t.Errorf("%s: %v, want %v", name, err, c.want)
		}
		if string(readTestFile(t, disk, c.other)) != "other blobs" || !bytes.Equal(readTestFile(t, disk, testBase+".idx"), c.files.idx) {
			t.Errorf("%s: the files have changed", name)
		}
	}
}

func TestMoveKeepsTheOldFilesUnlessItsCopyIsRight(t *testing.T) {
	const copied = "/b/7.dat" + partialSuffix
	for name, meanwhile := range map[string]func(*testing.T, *vfs.Mem, *Store, *Volume){
		"the log gets other records": func(t *testing.T, _ *vfs.Mem, _ *Store, v *Volume) {
			second, _ := v.OffsetOf(2)
			must(t, v.Log().Truncate(second))
			commitBlobs(t, v, 3, 2, 4)
		},
		"a compaction begins": func(t *testing.T, _ *vfs.Mem, _ *Store, v *Volume) {
			_, err := v.Log().NewSuccessor(1)
			must(t, err)
		},
		"the volume is withdrawn": func(_ *testing.T, _ *vfs.Mem, s *Store, v *Volume) { s.Withdraw(v) },
		"the copy loses its end": func(t *testing.T, disk *vfs.Mem, _ *Store, v *Volume) {
			second, _ := v.OffsetOf(2)
			writeTestFile(t, disk, copied, readTestFile(t, disk, copied)[:second])
			removeTestFile(t, disk, testBase+".idx") // so that only the length shows the loss
		},
		"the copy is damaged": func(t *testing.T, disk *vfs.Mem, _ *Store, _ *Volume) {
			must(t, disk.Corrupt(copied, 50, 1))
			removeTestFile(t, disk, testBase+".idx") // so that opening the copy reads its records
		},
	} {
		t.Run(name, func(t *testing.T) {
			disk := vfs.NewMem()
			s, v := twoDirectories(t, disk)
			move := copyTo(t, s, v, 1)
			meanwhile(t, disk, s, v)
			if _, err := move.Finish(); err == nil {
				t.Error("the move has succeeded")
			}
			must(t, move.Abort())
			wantBlobsAfterRestart(t, disk, testDir, 1, 2)
		})
	}
}

// The old and the new files of a rewrite have the same names, so no cleanup may remove them. After somebody has deleted the log, the new files
// are all that a start finds.
func TestRewriteInPlaceSurvivesEveryFault(t *testing.T) {
	for _, logDeleted := range []bool{false, true} {
		for step, hit := 1, true; hit; step++ {
			disk := vfs.NewMem()
			s, v := twoDirectories(t, disk)
			move := copyTo(t, s, v, 0)
			at := disk.OpCount() + step
			disk.FailAt(at, syscall.EIO)
			if logDeleted {
				failOn(disk, "7.dat"+partialSuffix, vfs.OpRename, syscall.EIO)
				removeTestFile(t, disk, testBase+".dat")
			}
			_, err := move.Finish()
			hit = disk.OpCount() >= at && !logDeleted
			if disk.SetFault(nil); err != nil {
				must(t, move.Abort())
			}
			wantBlobsAfterRestart(t, disk, testDir, 1, 2)
		}
	}
}
