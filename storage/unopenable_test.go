package storage

import (
	"errors"
	"os"
	"path/filepath"
	"syscall"
	"testing"

	"weed/internal/blob"
	"weed/internal/disk/vfs"
)

func TestCopyReplacesAVolumeThatCannotBeOpened(t *testing.T) {
	dir := t.TempDir()
	open := func() *Store {
		s, err := OpenStore(vfs.OS, []Directory{{Path: dir, MaxVolumes: 10}}, Config{})
		if err != nil {
			t.Fatal(err)
		}
		return s
	}
	s, log := open(), filepath.Join(dir, "7.dat")
	_, err := s.Create(7, "", blob.Placement{}, blob.TTL{})
	const damaged = "\x03\xff\xff\xff\xff\xff\xff\xff and the blobs"
	if err = errors.Join(err, s.Close(), os.Remove(filepath.Join(dir, "7.meta")), os.WriteFile(log, []byte(damaged), 0o600)); err != nil {
		t.Fatal(err)
	}
	s = open()
	if _, err := s.Create(7, "", blob.Placement{}, blob.TTL{}); !errors.Is(err, ErrVolumeExists) {
		t.Errorf("a new volume with the same id: %v", err)
	}
	_, err = s.CreateCopy(7, "", blob.Placement{}, blob.TTL{}, 0, SuperblockSize)
	if kept, _ := os.ReadFile(log + asideSuffix); errors.Join(err, s.Close()) != nil || string(kept) != damaged {
		t.Fatalf("%v, and the old log has %q", err, kept)
	}
	s = open()
	if _, found := s.Volume(7); !found || s.Close() != nil {
		t.Error("the new copy does not open")
	}
}

func TestCopyDoesNotReplaceAVolumeThatMayOpenLater(t *testing.T) {
	_, files, live := standardVolume(t)
	disk := files.disk(t)
	failOn(disk, "7.dat", vfs.OpOpen, syscall.EMFILE)
	s := openTestStore(t, disk, Config{})
	disk.SetFault(nil)
	if _, err := s.CreateCopy(7, "", blob.Placement{}, blob.TTL{}, 0, SuperblockSize); !errors.Is(err, ErrVolumeExists) {
		t.Errorf("a copy: %v", err)
	}
	if _, err := s.Import(7, "", SuperblockSize, writeEmptyVolume); !errors.Is(err, ErrVolumeExists) {
		t.Errorf("an import: %v", err)
	}
	failOn(disk, "7.dat", vfs.OpStat, syscall.EIO)
	if _, err := s.Create(7, "", blob.Placement{}, blob.TTL{}); !errors.Is(err, syscall.EIO) {
		t.Errorf("a new volume, while the log can't be looked up: %v", err)
	}
	disk.SetFault(nil)
	closeStore(t, s)
	s, v := openTestVolume(t, disk, Config{})
	defer closeStore(t, s)
	wantAll(t, v, live)
}
