package storage

import (
	"bytes"
	"errors"
	"fmt"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"

	"weed/internal/blob"
	"weed/internal/disk/vfs"
	"weed/storage/record"
)

// seaweedCopy opens a log of records such as "1@5=a": key, time and content, which is - for a deletion.
func seaweedCopy(t *testing.T, disk *vfs.Mem, records string) (*Store, *Volume) {
	dat := Superblock{Version: Version3}.AppendBinary(nil)
	for _, text := range strings.Fields(records) {
		var r record.Encoded
		n := &Needle{Key: blob.Key(text[0] - '0'), Cookie: testCookie, Data: []byte(text[4:]), Checksum: Checksum([]byte(text[4:]))}
		if _ = r.EncodePut(Version3, n); text[4:] == "" || text[4:] == "-" {
			r.EncodeDelete(Version3, n, n.Checksum)
		}
		r.Stamp(uint64(text[2]) << 32)
		dat = r.AppendTo(dat)
	}
	if err := errors.Join(MakeDirectory(disk, testDir), vfs.Replace(disk, testBase+".dat", 0o644, dat)); err != nil {
		t.Fatal(err)
	}
	return openTestVolume(t, disk, Config{})
}

type localCopy struct{ *Volume }

func (c localCopy) ReadAt(p []byte, offset int64) (int, error) { return c.ReadFile(offset, p) }

func (c localCopy) Latest(from int64) (page []Latest, err error) {
	err = c.Volume.Latest(from, func(l Latest) bool {
		page = append(page, l)
		return len(page) < 2
	})
	return page, err
}

// Whichever operation of the disk fails, and the power with it, a copy has all of a merge or nothing. What a client has written
// meanwhile stays.
func TestMerge(t *testing.T) {
	const before, after = "1=a 2=old 3=x 5=mine 7= 8=client ", "1=a 2=new 5=mine 6=theirs 7= 8=client 9= "
	_, other := seaweedCopy(t, vfs.NewMem(), "1@2=a 2@3=new 3@1=x 3@2=- 4@1=y 6@1=theirs 8@1=z 9@1=")
	for failing := 1; ; failing++ {
		disk := vfs.NewMem()
		s, v := seaweedCopy(t, disk, "1@1=a 2@1=old 3@1=x 4@1=y 4@2=- 5@1=mine 7@1=")
		a, err := v.NewAdditions()
		if err != nil {
			t.Fatal(err)
		}
		if listed, err := a.Merge(t.Context(), localCopy{other}, new(atomic.Int64)); listed != 3 || a.Records != 6 || err != nil {
			t.Fatalf("%d listed, %d records, %v", listed, a.Records, err)
		}
		mustPut(t, v, 8, []byte("client"))
		v.writer().Stop()
		var operations atomic.Int64
		disk.SetFault(func(vfs.Op) error {
			if operations.Add(1) >= int64(failing) {
				return syscall.EIO
			}
			return nil
		})
		_, err = s.Extend(a, true)
		for _, left := range []*vfs.Mem{disk.Image(vfs.LoseUnsynced, nil), disk.Image(vfs.LoseNothing, nil)} {
			_, v := openTestVolume(t, left, Config{})
			got := ""
			for key := range blob.Key(10) {
				if n, _, err := v.Get(key, testCookie, nil); err == nil {
					got += fmt.Sprintf("%d=%s ", key, n.Data)
				}
			}
			if got != after && (err == nil || got != before) || v.ReadOnly() != 0 || v.HasBareBlobs() != (got == before) {
				t.Fatalf("operation %d fails: %s, %v, %v", failing, got, v.ReadOnly(), err)
			}
		}
		if disk.SetFault(nil); operations.Load() < int64(failing) {
			return
		}
	}
}

func TestUnfinishedExtensionIsCutOnlyAtACleanMarkInTheLog(t *testing.T) {
	unmarked, _, _ := standardVolume(t)
	for name, files := range map[string]volumeFiles{"no mark": unmarked, "a mark beyond the end": withLostEnd(t, SyncAlways, 0)} {
		disk := files.disk(t)
		editMeta(t, disk, func(m *meta) { m.Extending = true })
		closeStore(t, openTestStore(t, disk, Config{}))
		if after := readTestFile(t, disk, testBase+".dat"); !bytes.Equal(after, files.dat) {
			t.Errorf("%s: the log has %d bytes, and had %d", name, len(after), len(files.dat))
		}
	}
}

func TestRecordsOfAnotherProgramAreNeverTruncated(t *testing.T) {
	s, v := seaweedCopy(t, vfs.NewMem(), "1@1=one 2@2=two")
	defer s.Close()
	commitBlobs(t, v, 3)
	second, _ := v.OffsetOf(2)
	if err := v.Log().Truncate(second); !errors.Is(err, ErrCorrupt) {
		t.Error(err)
	}
	wantData(t, v, 2, []byte("two"))
}
