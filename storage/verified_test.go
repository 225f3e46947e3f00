package storage

import (
	"errors"
	"os"
	"sync/atomic"
	"testing"

	"weed/internal/blob"
	"weed/internal/disk/vfs"
)

func TestOnlyOurAppendsKeepAVerification(t *testing.T) {
	const size = 1 << 20
	disk, clock := vfs.NewMem(), newFakeClock()
	s, v := createTestVolume(t, disk, Config{Now: clock.Now})
	defer closeStore(t, s)
	mustPut(t, v, 1, payload(1, size))
	var read atomic.Int64
	disk.SetFault(func(op vfs.Op) error {
		if op.Kind == vfs.OpRead {
			read.Add(int64(op.Len))
		}
		return nil
	})
	for range 2 {
		clock.advance(verifiedFor)
		for key := range blob.Key(10) {
			_, err := v.Open(1, testCookie)
			must(t, err)
			mustPut(t, v, 2+key, []byte("another blob"))
		}
		if checks := read.Swap(0) / size; checks != 1 {
			t.Errorf("the blob was read %d times in a minute, want once", checks)
		}
	}
	dat, err := disk.OpenFile(testBase+".dat", os.O_RDWR, 0)
	must(t, err)
	_, err = dat.WriteAt([]byte("another program"), size/2)
	must(t, errors.Join(err, dat.Close()))
	mustPut(t, v, 2, nil)
	if _, err := v.Open(1, testCookie); !errors.Is(err, ErrCorrupt) {
		t.Errorf("an append has hidden the write of another program: %v", err)
	}
}
