package storage

import (
	"sync/atomic"
	"testing"
	"time"

	"weed/internal/disk/vfs"
)

func TestAMergeBelievesNoTimeOfTheFuture(t *testing.T) {
	// Both copies change blob 2 after they have parted. Only the other copy changes the blobs 1 and 3.
	for ahead, want := range map[time.Duration]int{30 * time.Minute: 3, 10 * year: 2} {
		_, v := createTestVolume(t, vfs.NewMem(), Config{Now: time.Now})
		_, other := createTestVolume(t, vfs.NewMem(), Config{Now: func() time.Time { return time.Now().Add(ahead) }})
		mustPut(t, v, 1, []byte("shared"))
		parted := v.SizeBytes()
		mustPut(t, other, 1, []byte("theirs"))
		mustPut(t, other, 2, []byte("theirs"))
		mustPut(t, other, 3, []byte("theirs"))
		mustPut(t, v, 2, []byte("ours"))
		a, err := v.NewAdditions()
		if err != nil {
			t.Fatal(err)
		}
		if err := a.MergeFrom(t.Context(), localCopy{other}, 0, parted, new(atomic.Int64)); err != nil || a.Records != want {
			t.Errorf("%v ahead: %d records, %v", ahead, a.Records, err)
		}
		a.Close()
	}
}
