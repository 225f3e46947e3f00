package chunks

import (
	"io"
	"slices"
	"strings"
	"testing"
	"time"

	"weed/filer/internal/buffers"
	"weed/filer/internal/fakecluster"
	"weed/internal/erasure/stripe"
)

func TestDegradedRangeMovesItsBlocks(t *testing.T) {
	s, c := newStriped(t, 32*mib)
	content := fakecluster.RandomText(2*mib + 1)
	in := writeStriped(t, s, content, len(content))
	c.fail(map[int]fault{0: dead})
	if err := readBack(t, s, in, content, 200*kib, 204*kib); err != nil || c.sent.Load() != 4*stripe.BlockBytes {
		t.Errorf("%d bytes are moved: %v", c.sent.Load(), err)
	}
	c.fail(map[int]fault{0: dead, 2: lying})
	for _, old := range []bool{false, true} {
		c.noBlocks.Store(old)
		if err := readBack(t, s, in, content, 200*kib, 600*kib); err != nil {
			t.Errorf("without the checksums of blocks: %t: %v", old, err)
		}
	}
	wantNoMemoryInUse(t, s)
}

func TestSlowDegradedReadComputesEachBlockOnce(t *testing.T) {
	s, c := newStriped(t, 32*mib)
	content := fakecluster.RandomText(2 * mib)
	in := writeStriped(t, s, content, len(content))
	c.fail(map[int]fault{0: dead})
	r, err := s.OpenReader(t.Context(), in.Chunks, 0, 512*kib)
	if err != nil {
		t.Fatal(err)
	}
	defer r.Close()
	r.began = r.began.Add(-time.Minute)
	var got strings.Builder
	for err == nil {
		if _, err = io.CopyN(&got, r, 10_000); got.Len() > firstAppetite && !s.computing.Idle() {
			t.Fatalf("the reader holds %d bytes of the budget at byte %d", s.computing.InUse(), got.Len())
		}
	}
	if err != io.EOF || got.String() != content[:512*kib] || c.sent.Load() != 2*mib {
		t.Errorf("%d bytes are read, and %d moved: %v", got.Len(), c.sent.Load(), err)
	}
}

// The uploads need three times as much memory as the buffers have. Each sends 20 Mbit/s, by the time that its chunker is told.
func TestUploadsOverSlowLinksGetWholeStripes(t *testing.T) {
	s, _ := newStriped(t, 8*mib)
	s.pages = buffers.New(32 * mib)
	others := s.cfg.Buffers.Try(2 * mib)
	var uploads []*chunker
	for range 8 {
		v := &pipeline{owner: s, at: Placement{Bucket: true, Stripes: true}, chunkBytes: 512 * kib, cancel: func() {},
			landed: make(chan struct{}, uploadsAtOnce), sums: s.digestsFor(hashing{skipsMD5: true})}
		uploads = append(uploads, &chunker{pipeline: v, buffers: s.cfg.Buffers, largest: 2 * mib, want: 2 * mib, declared: 2 * mib,
			fillTime: time.Hour, parked: parked{pool: s.pages}})
	}
	for window := range slices.Chunk(make([]byte, 2*mib), pageBytes) {
		for _, c := range uploads {
			c.mu.Lock()
			c.client.asked = time.Now().Add(-26 * time.Millisecond)
			c.mu.Unlock()
			if err := c.write(t.Context(), window); err != nil {
				t.Fatal(err)
			}
		}
	}
	for _, c := range uploads {
		last, err := c.finish(t.Context(), nil)
		c.pipeline.group.Wait()
		if stored := c.pipeline.stored; last != nil || err != nil || len(stored) != 1 || !slices.Equal(items(stored[0].chunks), []int{2 * mib}) {
			t.Fatalf("an upload has %d pieces: %v", len(stored), err)
		}
	}
	s.cfg.Buffers.Put(others)
	wantNoMemoryInUse(t, s)
}
