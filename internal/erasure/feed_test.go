package erasure

import (
	"bytes"
	"errors"
	"fmt"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"weed/internal/disk/vfs"
)

// cachedLog is a Plain whose page cache keeps the last few runs.
type cachedLog struct {
	vfs.File
	log      []byte
	mostRuns int

	mu     sync.Mutex
	runs   []int64
	loaded int64
}

func (c *cachedLog) Preload(p vfs.Pass, offset, length int64) error {
	return p.Preload(c, offset, length)
}

func (c *cachedLog) ReadFull(p []byte, offset int64) error {
	copy(p, c.log[offset:])
	return nil
}

func (c *cachedLog) Cached(offset, _ int64) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return slices.Contains(c.runs, offset)
}

func (c *cachedLog) Load(offset, length int64) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.runs, c.loaded = append(c.runs[max(len(c.runs)+1-c.mostRuns, 0):], offset), c.loaded+length
}

func whole(offset, length int64, do func(offset, n int64) error) error { return do(offset, length) }

func TestFedShardsPassTheProof(t *testing.T) {
	c := planned(t, Scheme{4, 2}, 900_000, 24, 3_000_000, 800)
	feed, from := NewFeed(c.Code), &cachedLog{log: c.log, mostRuns: 1}
	for number := range c.Shards() {
		must(t, c.shelf.Build("/", c.Code, number, func(p []byte, offset int64) error { return feed.Read(from, whole, number, p, offset) }, nil))
	}
	_, err := c.prove()
	must(t, err)
	for number, offset := range map[int]int64{0: c.ShardBytes(0), 1: -1, 6: 0} {
		if err := feed.Read(from, whole, number, make([]byte, 1), offset); !errors.Is(err, ErrNoShard) {
			t.Errorf("byte %d of shard %d: %v", offset, number, err)
		}
	}
}

// The log is larger than the cache. One builder is slow, and one gives up.
func TestOneReadFeedsAllShards(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const pieceBytes = 8 * vfs.RunBytes
		code := &Code{Scheme: Scheme{2, 2}, Pieces: []Piece{{Bytes: pieceBytes}, {Bytes: pieceBytes}}}
		feed, from, began := NewFeed(code), &cachedLog{log: make([]byte, 2*pieceBytes), mostRuns: 8}, time.Now()
		var builders sync.WaitGroup
		for number, end := range []int64{pieceBytes, pieceBytes, pieceBytes, 1} {
			builders.Go(func() {
				p := make([]byte, ChunkBytes)
				for offset := int64(0); offset < end; offset += ChunkBytes {
					if err := feed.Read(from, whole, number, p[:min(ChunkBytes, end-offset)], offset); err != nil {
						t.Error(err)
					}
					<-time.After(time.Duration(1+20*number) * time.Millisecond)
				}
			})
		}
		if builders.Wait(); from.loaded != 2*pieceBytes || time.Since(began) > 2*builderGone {
			t.Errorf("the disk has read %d of %d bytes, in %v", from.loaded, 2*pieceBytes, time.Since(began))
		}
	})
}

func TestTrailNoticesDamageAtACut(t *testing.T) {
	c := planned(t, Scheme{2, 1}, 9004, 9000)
	trail := NewTrail(int64(len(c.log)))
	trail.Add(c.log[c.Begin:])
	must(t, c.Sum(bytes.NewReader(c.log), trail))
	c.log[c.PieceAt(1)-1]++
	if err := c.Sum(bytes.NewReader(c.log), trail); !errors.Is(err, ErrDamaged) {
		t.Error(err)
	}
}

// loading is a Loader that notes the loads.
type loading struct {
	*coded
	mu    sync.Mutex
	loads []string
}

func (l *loading) Load(_ string, id ShardID, offset, length int64) error {
	if l.down>>id.Number&1 != 0 {
		return errors.New("down")
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.loads = append(l.loads, fmt.Sprintf("%d: %d+%d", id.Number, offset, length))
	return nil
}

func TestLongReadIsAnnounced(t *testing.T) {
	c := encoded(t, Scheme{2, 1}, 1_000_000, 1_000_000)
	for _, row := range []struct {
		down     uint32
		from, to int64
		want     []string
	}{
		{0, 0, ChunkBytes, nil},
		{0, 400_000, 1_100_000, []string{"0: 400000+600000", "1: 0+100000"}},
		{1, 100, 900_100, []string{"1: 100+900000", "2: 100+900000"}},
	} {
		l := &loading{coded: c}
		c.Network, c.down = l, row.down
		must(t, c.wantRange(c.Begin+row.from, c.Begin+row.to))
		if slices.Sort(l.loads); !slices.Equal(l.loads, row.want) {
			t.Errorf("%+v: %q", row, l.loads)
		}
	}
}
