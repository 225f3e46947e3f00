package chunks

import (
	"errors"
	"testing"
	"time"

	"weed/client"
	"weed/filer/internal/fakecluster"
	"weed/internal/task/pause"
)

func TestReadWaitsForStoppedColumnsThatItNeeds(t *testing.T) {
	t.Parallel()
	s, c := newStriped(t, 32*mib)
	content := fakecluster.RandomText(mib)
	in := writeStriped(t, s, content, mib)
	c.stop(t, 0, 1) // permanently
	resume := c.stop(t, 2)
	go func() {
		// Each server is given up once, and then asked again.
		for c.held.Load() < 6 && pause.For(t.Context(), time.Millisecond) {
		}
		resume()
	}()
	if err := readBack(t, s, in, content, 0, 100); err != nil {
		t.Error(err)
	}
}

func TestStoppedColumnsAreNotLost(t *testing.T) {
	t.Parallel()
	s, c := newStriped(t, 32*mib)
	content := fakecluster.RandomText(mib)
	in := writeStriped(t, s, content, mib)
	s.late.limit = time.Millisecond
	c.stop(t, 0, 1, 2)
	if err := readBack(t, s, in, content, 0, 100); !errors.Is(err, client.ErrLate) || errors.Is(err, client.ErrShardsLost) {
		t.Errorf("the read has ended with %v", err)
	}
}
