package disk

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"weed/internal/disk/vfs"
)

func running(t *testing.T, cfg Config) *Watch {
	w := NewWatch(cfg)
	var wg sync.WaitGroup
	wg.Go(func() { w.Run(t.Context()) })
	t.Cleanup(wg.Wait)
	return w
}

func wantState(t *testing.T, w *Watch, want State) {
	t.Helper()
	synctest.Wait()
	if got := w.Status(); got.State != want {
		t.Fatalf("status %+v, want %s", got, want)
	}
}

func TestHungDiskIsNoticedAndRecovers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w, thaw := running(t, Config{}), make(chan struct{})
		var tried error
		go func() { tried = w.Try(context.Background(), Sync, func() error { <-thaw; return nil }) }()
		for i := range 60 { // the page cache goes on
			if err := errors.Join(w.Do(Read, func() error { return nil }), w.Do(Write, func() error { return nil })); err != nil {
				t.Fatal(err)
			}
			time.Sleep(100 * time.Millisecond)
			if i == 40 {
				wantState(t, w, Slow)
			}
		}
		wantState(t, w, Failed)
		if !w.Status().Hung || !errors.Is(tried, ErrAbandoned) {
			t.Fatalf("status %+v, Try: %v", w.Status(), tried)
		}
		if err := w.Do(Sync, func() error { panic("started") }); !errors.Is(err, ErrHung) {
			t.Fatal(err)
		}
		close(thaw)
		time.Sleep(time.Second)
		wantState(t, w, OK)
	})
}

func TestBusyDiskIsNotFailed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := running(t, Config{})
		w.Begin(Sync) // one long sync, while others return
		for range 100 {
			_ = w.Do(Sync, func() error { time.Sleep(2 * time.Second); return nil })
			wantState(t, w, OK)
		}
	})
	synctest.Test(t, func(t *testing.T) {
		var writes atomic.Uint64
		w := running(t, Config{Progress: func() uint64 { return writes.Add(1) }})
		w.Begin(Sync) // nothing returns, but the device works
		time.Sleep(25 * time.Second)
		wantState(t, w, Slow)
		time.Sleep(10 * time.Second)
		wantState(t, w, Failed)
	})
}

func TestPauseOfTheProcessIsOneTick(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var once sync.Once
		w := running(t, Config{Progress: func() uint64 { once.Do(func() { time.Sleep(time.Hour) }); return 0 }})
		w.Begin(Sync)
		time.Sleep(time.Hour + time.Second)
		wantState(t, w, OK)
	})
}

func TestStuckCallsAreBounded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w, thaw := running(t, Config{}), make(chan struct{})
		var stuck, refused atomic.Int32
		for range 3 * maxCalls {
			go func() {
				if errors.Is(w.Do(Read, func() error { stuck.Add(1); <-thaw; return nil }), ErrHung) {
					refused.Add(1)
				}
			}()
		}
		time.Sleep(6 * time.Second)
		if stuck.Load() != maxCalls || refused.Load() != 2*maxCalls {
			t.Errorf("%d stuck, %d refused", stuck.Load(), refused.Load())
		}
		close(thaw)
		time.Sleep(time.Second)

		var wg sync.WaitGroup // on a disk that works, the surplus only waits
		for range 3 * maxCalls {
			wg.Go(func() {
				if err := w.Do(Read, func() error { time.Sleep(time.Second); return nil }); err != nil {
					t.Error(err)
				}
			})
		}
		wg.Wait()
	})
}

func TestErrorsOfCalls(t *testing.T) {
	for _, c := range []struct {
		kind Kind
		err  error
		want State
	}{
		{Write, syscall.ENOSPC, Full}, {Write, syscall.EROFS, ReadOnly}, {Sync, syscall.EIO, Failed},
		{Read, syscall.EIO, OK}, {Write, fs.ErrNotExist, OK}, {Write, syscall.EACCES, OK},
	} {
		synctest.Test(t, func(t *testing.T) {
			w := running(t, Config{Probe: func(Depth) error { return nil }})
			_ = w.Do(c.kind, func() error { return fmt.Errorf("call: %w", c.err) })
			time.Sleep(4 * time.Second)
			wantState(t, w, c.want)
			time.Sleep(2 * time.Second)
			wantState(t, w, OK)
		})
	}
}

func TestProbeFindsFaultsOfAnIdleDisk(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		mem := vfs.NewMem()
		w := running(t, Config{Probe: Probe(mem, "/", "marker")})
		time.Sleep(3 * time.Second)
		wantState(t, w, Missing)
		if mem.OpCount() != 0 {
			t.Fatal("the probe wrote to a bare mount point")
		}
		if _, err := mem.OpenFile("/marker", os.O_CREATE|os.O_WRONLY, 0o644); err != nil {
			t.Fatal(err)
		}
		thaw := make(chan struct{})
		defer close(thaw)
		for _, c := range []struct {
			fault func() error
			want  State
		}{
			{func() error { return syscall.EIO }, Failed},
			{func() error { return syscall.EACCES }, ReadOnly},
			{func() error { return nil }, OK},
			{func() error { return syscall.EMFILE }, OK},
			{func() error { <-thaw; return nil }, Failed},
		} {
			mem.SetFault(func(vfs.Op) error { return c.fault() })
			time.Sleep(8 * time.Second)
			wantState(t, w, c.want)
		}
	})
}
