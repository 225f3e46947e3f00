package boltkv

import (
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"weed/filer/store"
	"weed/internal/disk/vfs"
)

// Sixteen callers write one change after the other. One processor prepares their requests, in fake time.
func TestCallersShareSyncs(t *testing.T) {
	const callers, rounds, request = 16, 50, 50 * time.Microsecond
	for _, c := range []struct {
		sync        time.Duration
		least, most float64 // changes for each sync
	}{
		{8 * time.Millisecond, 14, 16}, // all wait for each other
		{6 * request, 7, 9},            // two groups alternate
	} {
		synctest.Test(t, func(t *testing.T) {
			disk := vfs.NewMem()
			s := small(t, t.TempDir(), config{disk: disk, logBytes: logBytes})
			var syncs atomic.Int64
			disk.SetFault(func(op vfs.Op) error {
				if op.Kind == vfs.OpSync {
					syncs.Add(1)
					<-time.After(c.sync)
				}
				return nil
			})
			processor := make(chan struct{}, 1)
			var group sync.WaitGroup
			for caller := range callers {
				group.Go(func() {
					for round := range rounds {
						processor <- struct{}{}
						<-time.After(request)
						<-processor
						path := store.Path(fmt.Sprintf("/%d-%d", caller, round))
						if _, err := s.Put(t.Context(), path, 0, store.Record{Value: []byte("f")}, store.Effects{}); err != nil {
							t.Error(err)
						}
					}
				})
			}
			group.Wait()
			if shared := callers * rounds / float64(syncs.Load()); shared < c.least || shared > c.most {
				t.Errorf("syncs of %v: %.1f changes for each, want %v to %v", c.sync, shared, c.least, c.most)
			}
		})
	}
}

func TestNotReadyWhileAWriteHangs(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, disk, thaw, stored := t.Context(), vfs.NewMem(), make(chan struct{}), make(chan error)
		s := small(t, t.TempDir(), config{disk: disk, logBytes: logBytes})
		disk.SetFault(func(vfs.Op) error {
			<-thaw
			return nil
		})
		go func() {
			_, err := s.Put(ctx, "/a", 0, store.Record{}, store.Effects{})
			stored <- err
		}()
		time.Sleep(hungAppend / 2)
		busy := s.Ping(ctx)
		time.Sleep(hungAppend)
		hung := s.Ping(ctx)
		close(thaw)
		if err := errors.Join(busy, <-stored, s.Ping(ctx)); err != nil || !errors.Is(hung, store.ErrDiskFailed) {
			t.Errorf("while it hangs: %v; before and after: %v", hung, err)
		}
	})
}

func TestNotReadyWhileTheDiskFails(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, disk := t.Context(), vfs.NewMem()
		s := small(t, t.TempDir(), config{disk: disk, logBytes: logBytes})
		// No change shows the failure or its end.
		for _, fault := range []error{nil, syscall.EIO, nil, syscall.EROFS, syscall.ENOSPC} {
			disk.SetFault(func(vfs.Op) error { return fault })
			time.Sleep(2 * probeAfter)
			if err := s.Ping(ctx); errors.Is(err, store.ErrDiskFailed) != (fault == syscall.EIO || fault == syscall.EROFS) {
				t.Errorf("with %v: %v", fault, err)
			}
		}
		disk.SetFault(func(vfs.Op) error { return syscall.EIO })
		_, putErr := s.Put(ctx, "/a", 0, store.Record{}, store.Effects{})
		if err := s.Ping(ctx); putErr == nil || !errors.Is(err, store.ErrDiskFailed) {
			t.Errorf("right after a change that gave %v: %v", putErr, err)
		}
		disk.SetFault(nil)
	})
}
