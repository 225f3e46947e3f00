package disk

import (
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"weed/internal/disk/vfs"
)

// slowFile is a file whose reads wait for the test.
type slowFile struct {
	vfs.File
	cached  bool
	asked   atomic.Int32
	arrives chan struct{}
}

func (f *slowFile) Cached(int64, int64) bool { return f.cached }
func (f *slowFile) Prefetch(int64, int64)    { f.asked.Add(1) }

func (f *slowFile) ReadAt(p []byte, _ int64) (int, error) {
	<-f.arrives
	return len(p), nil
}

func TestLongColdReadsTakeTurns(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w, f := running(t, Config{}), &slowFile{arrives: make(chan struct{})}
		var loads sync.WaitGroup
		var returned atomic.Int32
		for range 3 * maxCold {
			loads.Go(func() {
				(&dataFile{File: f, watch: w, bad: new(badPages)}).Load(0, longBytes)
				returned.Add(1)
			})
		}
		want := func(when string, asked, done int32) {
			t.Helper()
			if synctest.Wait(); f.asked.Load() != asked || returned.Load() != done {
				t.Errorf("%s: %d ranges were asked for and %d loads have returned, want %d and %d", when, f.asked.Load(), returned.Load(), asked, done)
			}
		}
		want("at first", maxCold, 0)
		f.arrives <- struct{}{}
		want("after one range", maxCold+1, 1)

		(&dataFile{File: f, watch: w, bad: new(badPages)}).Load(0, longBytes-1)
		(&dataFile{File: &slowFile{cached: true}, watch: w, bad: new(badPages)}).Load(0, turnBytes)
		want("after a short range and a cached range, which do not wait", maxCold+2, 1)

		for range 6 { // advice that returns is no sign of life
			time.Sleep(time.Second)
			(&dataFile{File: &slowFile{}, watch: w, bad: new(badPages)}).Load(0, 1)
		}
		wantState(t, w, Failed)
		want("when the disk hangs", maxCold+2, 2*maxCold)
		close(f.arrives)
		loads.Wait()
	})
}

func TestFlashKeepsTheKernelsReadAhead(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w, f := NewWatch(Config{}), &slowFile{arrives: make(chan struct{})}
		// advised returns how many of n loads have asked for their range.
		advised := func(n int, takes time.Duration) int32 {
			for range n {
				loaded := make(chan struct{})
				go func() {
					defer close(loaded)
					(&dataFile{File: f, watch: w, bad: new(badPages)}).Load(0, 1<<20)
				}()
				synctest.Wait()
				time.Sleep(takes)
				select {
				case f.arrives <- struct{}{}:
				case <-loaded:
				}
				<-loaded
			}
			return f.asked.Swap(0)
		}
		if n := advised(flashScore+10*sampleEvery, time.Millisecond); n != flashScore+10 {
			t.Errorf("%d loads from flash have asked", n)
		}
		const spinning = 4 * time.Millisecond // a fast spinning disk, without a seek
		advised((maxScore-flashScore+1)*sampleEvery, spinning)
		if n := advised(100, spinning); n != 100 {
			t.Errorf("%d of 100 loads from a spinning disk have asked", n)
		}
	})
}
