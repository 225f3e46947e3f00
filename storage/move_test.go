package storage

import (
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
