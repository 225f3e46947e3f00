package chunks

import (
	"context"
	"errors"
	"io"
	"strings"
	"testing"
	"time"

	"weed/client"
	"weed/filer/internal/fakecluster"
)

func TestReadOfLostShardsFailsEarly(t *testing.T) {
	t.Parallel()
	s, c := startStore(t)
	content := fakecluster.RandomText(2 << 20)
	written, err := s.Write(t.Context(), strings.NewReader(content), -1, Placement{}, 1<<20, "")
	if err != nil {
		t.Fatal(err)
	}
	defer written.Abort()
	setLost := func(lost bool) {
		c.Each(func(v *fakecluster.VolumeServer) {
			if b, ok := v.Blobs[written.Chunks[1].FID]; ok {
				b.Lost = lost
				v.Blobs[written.Chunks[1].FID] = b
			}
		})
	}
	read := func(length int64) (begun bool, err error) {
		ctx, cancel := context.WithTimeout(t.Context(), 12*time.Second) // five attempts with their pauses take longer
		defer cancel()
		body, err := s.Open(ctx, "", written.Chunks, 0, length)
		if err != nil {
			return false, err
		}
		defer body.Close()
		_, err = io.Copy(io.Discard, body)
		return true, errors.Join(err, ctx.Err())
	}
	setLost(true)
	if begun, err := read(2 << 20); !begun || !errors.Is(err, client.ErrShardsLost) || errors.Is(err, context.DeadlineExceeded) {
		t.Errorf("the first read: begun %v, %v", begun, err)
	}
	if begun, err := read(2 << 20); begun || !errors.Is(err, client.ErrShardsLost) {
		t.Errorf("the second read: begun %v, %v", begun, err)
	}
	if _, err := read(1 << 20); err != nil {
		t.Errorf("the chunk that is not lost: %v", err)
	}
	setLost(false)
	if _, err := read(2 << 20); err != nil {
		t.Errorf("after the shards are back: %v", err)
	}
}
