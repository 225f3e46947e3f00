package storage

import (
	"bytes"
	"errors"
	"fmt"
	"strings"
	"syscall"
	"testing"

	"weed/internal/blob"
	"weed/internal/disk/vfs"
)

// withLostEnd returns the files of a volume of which all is lost but the first puts of keys 1 to 3, and some bytes.
func withLostEnd(t *testing.T, policy SyncPolicy, bytesMore int64) volumeFiles {
	t.Helper()
	disk := vfs.NewMem()
	s, v := createTestVolume(t, disk, Config{Sync: policy})
	for key := range blob.Key(3) {
		mustPut(t, v, 1+key, []byte("old"))
	}
	left := v.SizeBytes() + bytesMore
	mustPut(t, v, 2, []byte("new"))
	mustDelete(t, v, 3)
	mustPut(t, v, 4, []byte("new"))
	mustPut(t, v, 5, []byte("new"))
	mustDelete(t, v, 5)
	closeStore(t, s)
	f := readVolumeFiles(t, disk)
	f.dat = f.dat[:left]
	return f
}

func TestLostEndServesNothingOutdated(t *testing.T) {
	live := map[blob.Key][]byte{1: []byte("old"), 2: nil, 3: nil, 4: nil, 5: nil}
	fates := map[blob.Key]fate{2: corrupt, 3: gone, 4: corrupt, 5: gone}
	for _, more := range []int64{0, 5, 20} {
		killed := withLostEnd(t, SyncAlways, more)
		killed.meta = []byte(`{"version":1,"synced":true}`)
		for name, f := range map[string]volumeFiles{"stopped": withLostEnd(t, SyncAlways, more), "unsynced": withLostEnd(t, SyncNever, more), "killed": killed} {
			t.Run(fmt.Sprint(name, more), func(t *testing.T) {
				wantOutcome(t, f, live, outcome{damaged: true, length: int64(len(f.dat)), keys: fates})
				s, v := openTestVolume(t, f.disk(t), Config{})
				defer closeStore(t, s)
				if status := v.Status(); !status.LostEnd || status.MaxKey != 5 || status.Live != 1 {
					t.Errorf("%+v, want a lost end, key 5 as the highest, and one blob", status)
				}
			})
		}
	}
}

// Wherever the disk fails or the power goes, the old log is kept, and is not taken for a whole one.
func TestSetAsideAtEveryOperation(t *testing.T) {
	f := withLostEnd(t, SyncAlways, 0)
	for n, done := 1, false; !done; n++ {
		disk := f.disk(t)
		s := openTestStore(t, disk, Config{})
		from := disk.OpCount() + n
		disk.SetFault(func(op vfs.Op) error {
			if op.Index >= from {
				return syscall.EIO
			}
			return nil
		})
		_, err := s.SetAside(7)
		if done = disk.OpCount() < from; done && err != nil {
			t.Fatal(err)
		}
		for what, image := range images(disk, uint64(n), 3) {
			after, log := openTestStore(t, image, Config{}), testBase+".dat"+asideSuffix
			v, ok := after.Volume(7)
			switch {
			case ok && v.LostEnd() && !done:
				log = testBase + ".dat"
			case ok && (v.Status().Live > 0 || !v.HasAside()), !ok && done:
				t.Fatalf("operation %d, losing %s: the volume is neither the old one nor an empty one", n, what)
			}
			if !bytes.Equal(readTestFile(t, image, log), f.dat) {
				t.Fatalf("operation %d, losing %s: %s is not the old log", n, what, log)
			}
			closeStore(t, after)
		}
		_ = s.shut() // its disk has failed
	}
}

func TestFixKeepsWhatKnowsOfALostEnd(t *testing.T) {
	f := withLostEnd(t, SyncAlways, 0)
	disk := f.disk(t)
	o, err := LockOffline(disk, testDir, "", 7, Config{})
	if err != nil {
		t.Fatal(err)
	}
	defer o.Close()
	goOn := func(int64, int64) error { return nil }
	if _, err := o.Fix(goOn); err == nil || !bytes.Equal(readTestFile(t, disk, testBase+".idx"), f.idx) {
		t.Errorf("the index file was replaced: %v", err)
	}
	removeTestFile(t, disk, testBase+".idx")
	if fixed, err := o.Fix(goOn); err != nil || fixed.Live != 3 {
		t.Errorf("without the index file: %+v, %v", fixed, err)
	}
}

func TestLogCutToNothingGivesWayToACopy(t *testing.T) {
	f := withLostEnd(t, SyncAlways, 0)
	f.dat = f.dat[:0]
	s, v := createTestVolume(t, f.disk(t), Config{})
	defer closeStore(t, s)
	mustPut(t, v, 1, []byte("new"))
	wantData(t, v, 1, []byte("new"))
}

func TestWholeVolumeIsNotSetAside(t *testing.T) {
	disk := vfs.NewMem()
	s, _ := twoDirectories(t, disk)
	if _, err := s.SetAside(7); !errors.Is(err, ErrNoVolume) {
		t.Error(err)
	}
	wantBlobsAfterRestart(t, disk, testDir, 1, 2)
}

func TestSecondSetAsideKeepsTheFirstFiles(t *testing.T) {
	f, first := withLostEnd(t, SyncAlways, 0), []byte("the log of the first copy")
	disk := f.disk(t)
	if err := vfs.Replace(disk, testBase+".dat.damaged", 0o600, first); err != nil {
		t.Fatal(err)
	}
	s := openTestStore(t, disk, Config{})
	defer closeStore(t, s)
	v, err := s.SetAside(7)
	if err != nil || !bytes.Equal(readTestFile(t, disk, testBase+".dat.damaged"), first) || !bytes.Equal(readTestFile(t, disk, testBase+".dat.2.damaged"), f.dat) {
		t.Fatalf("a log is lost: %v", err)
	}
	logs := v.OpenAsides()
	if len(logs) != 2 {
		t.Fatalf("a repair finds %d logs", len(logs))
	}
	if err := errors.Join(logs[0].Close(), logs[1].Close(), v.DropAside()); err != nil {
		t.Fatal(err)
	}
	left, _ := disk.ReadDir(testDir)
	for _, entry := range left {
		if strings.HasSuffix(entry.Name(), asideSuffix) {
			t.Error(entry.Name(), "is left")
		}
	}
}
