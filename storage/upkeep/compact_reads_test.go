package upkeep

import (
	"bytes"
	"slices"
	"testing"

	"weed/internal/blob"
	"weed/internal/disk/vfs"
)

func TestCompactionReadsEachRunOfLiveRecordsOnce(t *testing.T) {
	const unit = 100 << 10
	c := open(t, vfs.NewMem())
	content := func(key blob.Key) []byte { return bytes.Repeat([]byte{byte(key)}, unit) }
	live := []blob.Key{2, 3, 5, 20, 30, 31}
	for key := blob.Key(1); key <= 40; key++ {
		c.put(key, content(key))
		if !slices.Contains(live, key) {
			c.put(key, nil)
		}
	}
	var runs [][2]int64
	_, err := c.Survey(CompactOptions{Runs: func(offset, length int64, do func(offset, n int64) error) error {
		runs = append(runs, [2]int64{offset / unit, length / unit})
		return do(offset, length)
	}})
	if must(t, err); !slices.Equal(runs, [][2]int64{{1, 4}, {19, 1}, {29, 2}}) {
		t.Errorf("the runs begin at, and have so many records: %v", runs)
	}
	_, err = c.Compact(CompactOptions{})
	must(t, err)
	for _, key := range live {
		c.want(key, content(key))
	}
}
