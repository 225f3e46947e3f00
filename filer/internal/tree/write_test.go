package tree

import (
	"bytes"
	"context"
	"errors"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"weed/filer/codec"
	"weed/filer/internal/chunks"
	"weed/internal/blob"
	"weed/internal/cluster/trustedtime"
	"weed/internal/test/seeded"
)

// TestExpiredOnArrival checks that a write fails if the file expires before its upload ends.
func TestExpiredOnArrival(t *testing.T) {
	now := time.Now()
	q := Write{TTL: blob.TTL{Count: 5, Unit: blob.TTLMinute}, Born: now}
	now = now.Add(4 * time.Minute)
	if e, _, err := q.Compose(Moment{now, now}, "", &chunks.Pending{}, nil); err != nil || e.Expires != q.Born.Add(5*time.Minute).Unix() {
		t.Errorf("%+v, %v", e, err)
	}
	now = now.Add(time.Minute)
	if _, _, err := q.Compose(Moment{now, now}, "", &chunks.Pending{}, nil); !errors.Is(err, ErrParameter) {
		t.Error(err)
	}
}

// TestAppendToAnother is an append during which the file is replaced by one that lives longer.
func TestAppendToAnother(t *testing.T) {
	now := time.Now()
	q := Write{Kind: Appends, TTL: blob.TTL{Count: 3, Unit: blob.TTLMinute}}
	if _, _, err := q.Compose(Moment{now, now}, "", &chunks.Pending{}, &Entry{}); !errors.Is(err, ErrLifetime) {
		t.Error(err)
	}
	if _, _, err := q.Compose(Moment{now, now}, "", &chunks.Pending{}, &Entry{TTL: q.TTL}); err != nil {
		t.Error(err)
	}
}

// Any sequence of writes gives the same bytes as the same writes to a slice, and refers to no byte twice.
func TestOverlay(t *testing.T) {
	seed := seeded.Seed()
	rnd := rand.New(rand.NewPCG(seed, 0))
	for range 200 {
		var chunks []codec.Chunk
		var want []byte
		blobs := map[blob.Key][]byte{}
		for n := range blob.Key(12) {
			data := bytes.Repeat([]byte{byte('a' + n)}, 1+rnd.IntN(9))
			for i := range data {
				data[i] += byte(i) * 16
			}
			blobs[n] = data
			at := rnd.IntN(30)
			chunks = overlay(chunks, int64(at), []codec.Chunk{{FID: blob.FileID{Volume: 1, Key: n}, Size: int64(len(data))}})
			want = append(want, make([]byte, max(0, at+len(data)-len(want)))...)
			copy(want[at:], data)

			e := &Entry{Mtime: time.Unix(0, 0), Crtime: time.Unix(0, 0), Chunks: chunks}
			back, err := Decode(e.Encode())
			if err != nil {
				t.Fatalf("seed %d: %v", seed, err)
			}
			var got []byte
			for _, c := range back.Chunks {
				if c.IsGap() {
					got = append(got, make([]byte, c.Size)...)
					continue
				}
				data := blobs[c.FID.Key]
				if int(c.BlobSize()) != len(data) {
					t.Fatalf("seed %d: %+v of a blob of %d bytes", seed, c, len(data))
				}
				got = append(got, data[c.Skip:c.Skip+c.Size]...)
			}
			if !bytes.Equal(got, want) {
				t.Fatalf("seed %d: %q, want %q", seed, got, want)
			}
		}
	}
}

func TestAnOverwriteKeepsNoChunkOfTheFuture(t *testing.T) {
	now := time.Now()
	q, old := Write{Kind: Overlays, Started: now}, &Entry{Chunks: []codec.Chunk{{FID: blob.FileID{Volume: 1, Key: 1}, Size: 9, Mtime: now.AddDate(10, 0, 0).UnixNano()}}}
	in := &chunks.Pending{Chunks: []codec.Chunk{{FID: blob.FileID{Volume: 1, Key: 2}, Size: 3}}}
	if e, _, err := q.Compose(Moment{now, now}, "", in, old); err != nil || e.Size() != 3 {
		t.Errorf("%+v, %v", e, err)
	}
}

func TestATimeToLiveNeedsTheTrustedTime(t *testing.T) {
	files := New(nil, nil, nil, time.Now, trustedtime.NewAwaiting())
	ended, cancel := context.WithCancel(t.Context())
	cancel()
	for ttl, want := range map[blob.TTL]error{{}: nil, {Count: 5, Unit: blob.TTLMinute}: trustedtime.ErrUnknown} {
		if err := files.Date(ended, &Write{TTL: ttl}); !errors.Is(err, want) {
			t.Errorf("ttl %q: %v", ttl, err)
		}
	}
}

func TestWriteAtOffsetZeroKeepsPartsThatArrivedMeanwhile(t *testing.T) {
	began := time.Unix(1000, 0)
	chunk := func(key blob.Key, at time.Time) codec.Chunk {
		return codec.Chunk{FID: blob.FileID{Volume: 1, Key: key, Cookie: 1}, Size: 4, Mtime: at.UnixNano()}
	}
	older, concurrent := chunk(1, began.Add(-time.Hour)), chunk(2, began.Add(time.Second))
	q, old := &Write{Kind: Overlays, Started: began}, &Entry{Chunks: []codec.Chunk{older, concurrent}}
	e, effects, err := q.Compose(Moment{Stamp: began, Cutoff: began}, "", &chunks.Pending{Chunks: []codec.Chunk{chunk(3, began)}}, old)
	if err != nil || e.Size() != 8 || !slices.Equal(effects.Drops, []string{older.FID.String()}) {
		t.Errorf("the file is %+v, and %q are deleted: %v", e, effects.Drops, err)
	}
}
