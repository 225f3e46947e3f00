package replica

import (
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"weed/internal/blob"
	"weed/internal/disk/vfs"
	"weed/storage"
	"weed/storage/upkeep"
)

func setOfTwo(t *testing.T) (s *Set, volumes [2]*Volume) {
	t.Helper()
	store, err := OpenStore(vfs.NewMem(), []storage.Directory{{Path: "/d", MaxVolumes: 2}}, storage.Config{})
	must(t, err)
	s = NewSet(store, Config{})
	t.Cleanup(func() { closeStore(t, s) })
	for i := range volumes {
		volumes[i], err = s.Create(blob.VolumeID(i+1), "", blob.Placement{}, blob.TTL{})
		must(t, err)
		mustPut(t, volumes[i], 1, []byte("x"))
	}
	return s, volumes
}

func TestOneCompactionAtATime(t *testing.T) {
	s, v := setOfTwo(t)
	var second error
	_, err := s.Compact(v[0], upkeep.CompactOptions{Pace: func(int) error {
		_, second = s.Compact(v[1], upkeep.CompactOptions{})
		return nil
	}})
	if err != nil || !errors.Is(second, storage.ErrCompacting) {
		t.Error(err, second)
	}
}

// A writer ends with its volume, and not for an order that is refused.
func TestWritersEndWithTheirVolumes(t *testing.T) {
	s, v := setOfTwo(t)
	_, err := s.Reopen(1)
	for _, err := range []error{err, s.Yield(1), s.Delete(1, "other")} {
		if !errors.Is(err, storage.ErrNoVolume) {
			t.Error(err)
		}
	}
	mustPut(t, v[0], 2, []byte("x"))
	must(t, errors.Join(s.Delete(1, ""), s.Close()))
	for _, v := range v {
		if err := v.Put(&storage.Needle{Key: 3}); !errors.Is(err, storage.ErrClosed) {
			t.Errorf("volume %d: %v", v.ID(), err)
		}
	}
}

func TestIdleVolumeWritesItsChecksums(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		disk := vfs.NewMem()
		store, err := OpenStore(disk, []storage.Directory{{Path: "/d", MaxVolumes: 1}}, storage.Config{})
		must(t, err)
		s := NewSet(store, Config{})
		defer closeStore(t, s)
		go s.Run(t.Context())
		v, err := s.Create(1, "", blob.Placement{}, blob.TTL{})
		must(t, err)
		op := &operation{done: make(chan struct{}, 1)} // not of the pool, which outlives the fake clock
		must(t, errors.Join(v.PreparePut(&op.Change, &storage.Needle{Key: 1}), v.do(op)))
		time.Sleep(time.Second)
		if info, err := disk.Stat("/d/1.crc"); err != nil || info.Size() != 8 {
			t.Error(info, err)
		}
	})
}
