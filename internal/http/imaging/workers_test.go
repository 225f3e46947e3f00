package imaging

import (
	"errors"
	"image"
	"io"
	"runtime"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"weed/internal/http/budget"
)

func TestWorkersWaitForTheirTurn(t *testing.T) {
	data := string(encode(t, PNG, corners(20, 20)))
	info, err := Inspect(strings.NewReader(data))
	if err != nil {
		t.Fatal(err)
	}
	plan, _ := info.Plan(Request{Width: 10})
	synctest.Test(t, func(t *testing.T) {
		w := NewWorkers()
		if !w.bytes.TryAcquire(workBytes) {
			t.Fatal("not free")
		}
		began := time.Now()
		if _, _, err := w.Make(plan, strings.NewReader(data)); !errors.Is(err, ErrBusy) || time.Since(began) != maxWait {
			t.Errorf("%v after %v", err, time.Since(began))
		}
		w.waiting.Store(maxWaiting)
		if _, _, err := w.Make(plan, strings.NewReader(data)); !errors.Is(err, ErrBusy) {
			t.Errorf("with a full queue: %v", err)
		}
		w.waiting.Store(0)
		w.bytes.Release(workBytes)
		slow := io.MultiReader(strings.NewReader(data[:100]), readerFunc(func([]byte) (int, error) {
			<-time.After(2 * maxTime) // by the clock of the bubble
			return 0, nil
		}))
		if _, _, err := w.Make(plan, slow); !errors.Is(err, ErrSlow) {
			t.Errorf("a slow source: %v", err)
		}
		if !w.bytes.TryAcquire(workBytes) {
			t.Error("not all memory was given back")
		}
	})
}

type readerFunc func([]byte) (int, error)

func (f readerFunc) Read(b []byte) (int, error) { return f(b) }

// The memory of a large picture is free again before another one takes its place: what is in use at a time is what
// counts, and garbage counts as in use.
func TestLargePicturesOneAfterTheOther(t *testing.T) {
	data := string(encode(t, PNG, image.NewRGBA(image.Rect(0, 0, 3000, 3000))))
	info, err := Inspect(strings.NewReader(data))
	if err != nil {
		t.Fatal(err)
	}
	plan, _ := info.Plan(Request{Width: 10})
	w := NewWorkers()
	resident := func() int64 {
		var m runtime.MemStats
		runtime.ReadMemStats(&m)
		return int64(m.HeapAlloc)
	}
	runtime.GC()
	before := resident()
	// The fake clock stands still while a picture is decoded, so a busy machine does not reach maxTime.
	synctest.Test(t, func(t *testing.T) {
		for range 3 {
			_, release, err := w.Make(plan, strings.NewReader(data))
			if err != nil {
				t.Fatal(err)
			}
			release()
			if grown := resident() - before; grown > plan.CostBytes()/2 {
				t.Errorf("%d bytes are left of a picture of %d", grown, plan.CostBytes())
			}
		}
	})
}

func TestUnreadPicturesGiveWay(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w, cut := NewWorkers(), make(chan struct{})
		if err := w.acquire(workBytes); err != nil {
			t.Fatal(err)
		}
		w.slots.Release(1)
		if err := w.acquire(1); !errors.Is(err, budget.Pictures) {
			t.Errorf("without memory: %v", err)
		}
		end := w.Watch(func() { close(cut) }, func() { w.release(workBytes) })
		go func() { <-cut; end() }()
		if err := w.acquire(1); err != nil {
			t.Error(err)
		}
	})
}
