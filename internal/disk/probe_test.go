package disk

import (
	"errors"
	"os"
	"path/filepath"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"weed/internal/disk/vfs"
)

// probedDisk is a watched directory in memory that counts its syncs.
type probedDisk struct {
	*Watch
	mem       *vfs.Mem
	syncs     atomic.Int32
	busy      atomic.Bool // the device has a request in flight
	syncsHang atomic.Bool
}

// newProbedDisk returns a disk that has just passed its first probe. It needs fake time.
func newProbedDisk(t *testing.T) *probedDisk {
	d := &probedDisk{mem: vfs.NewMem()}
	firstSync := make(chan struct{})
	synced := sync.OnceFunc(func() { close(firstSync) })
	if err := d.mem.MkdirAll("/d/marker", 0o755); err != nil {
		t.Fatal(err)
	}
	d.mem.SetFault(func(op vfs.Op) error {
		if op.Kind == vfs.OpSync {
			synced()
			if d.syncs.Add(1); d.syncsHang.Load() {
				<-t.Context().Done()
			}
		}
		return nil
	})
	d.Watch = running(t, Config{Probe: Probe(d.mem, "/d", "marker"), Idle: func() bool { return !d.busy.Load() }})
	<-firstSync
	synctest.Wait()
	d.syncs.Store(0)
	return d
}

func TestIdleDiskIsSyncedOnceAMinute(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d := newProbedDisk(t)
		time.Sleep(10*time.Minute + time.Second)
		if wantState(t, d.Watch, OK); d.syncs.Load() != 10 {
			t.Errorf("%d syncs in ten minutes", d.syncs.Load())
		}
	})
}

func TestCompletedSyncReplacesTheProbesWrite(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d := newProbedDisk(t)
		d.busy.Store(true)
		for range 120 {
			_ = d.Do(Sync, func() error { return nil })
			time.Sleep(time.Second)
		}
		if wantState(t, d.Watch, OK); d.syncs.Load() != 0 {
			t.Errorf("the probes have made %d syncs", d.syncs.Load())
		}
	})
}

func TestFewerWritesDelayNoDetection(t *testing.T) {
	const period = HungAfter * probeTicks / hungTicks
	failFrom := func(kind vfs.OpKind, err error) func(vfs.Op) error {
		return func(op vfs.Op) error {
			if op.Kind == kind {
				return err
			}
			return nil
		}
	}
	for _, c := range []struct {
		name   string
		fault  func(*testing.T, *probedDisk)
		within time.Duration
		want   State
	}{
		{"unmounted", func(_ *testing.T, d *probedDisk) { _ = d.mem.Remove("/d/marker") }, period, Missing},
		{"read-only", func(_ *testing.T, d *probedDisk) { d.mem.SetFault(failFrom(vfs.OpOpen, syscall.EROFS)) }, period, ReadOnly},
		{"frozen", func(t *testing.T, d *probedDisk) {
			d.mem.SetFault(func(op vfs.Op) error {
				if op.Kind == vfs.OpOpen { // Mem ignores an empty write: see TestEmptyWriteReachesTheSystem
					<-t.Context().Done()
				}
				return nil
			})
		}, period + HungAfter + time.Second/4, Failed},
		{"a sync waits", func(t *testing.T, d *probedDisk) {
			d.syncsHang.Store(true)
			go func() { _ = d.Do(Sync, func() error { <-t.Context().Done(); return nil }) }()
		}, HungAfter + time.Second/4, Failed},
		{"another process waits", func(_ *testing.T, d *probedDisk) {
			d.syncsHang.Store(true)
			d.busy.Store(true)
		}, period + HungAfter + time.Second/4, Failed},
		{"a read has failed", func(_ *testing.T, d *probedDisk) {
			d.mem.SetFault(failFrom(vfs.OpSync, syscall.EIO))
			_ = d.Do(Read, func() error { return syscall.EIO })
		}, period, Failed},
	} {
		t.Run(c.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				d := newProbedDisk(t)
				c.fault(t, d)
				time.Sleep(c.within + time.Millisecond)
				wantState(t, d.Watch, c.want)
			})
		})
	}
}

func TestIdleNeedsEvidence(t *testing.T) {
	sys := sampleSysfs(t)
	idle := sys.idleOf(ParseMounts(sampleMounts).Above("/beside btrfs"))
	for stat, want := range map[string]bool{"1 0 8 0 5 0 40 0 0 9 9": true, "1 0 8 0 5 0 40 0 2 9 9": false, "0 0 0 0 0 0 0 0 0 0 0": false, "": false} {
		for _, device := range []string{"sdy", "sdy/sdy2"} {
			writeSample(t, filepath.Join(string(sys), "devices", device, "stat"), stat)
		}
		if idle() != want {
			t.Errorf("with the statistics %q, idle is %v", stat, !want)
		}
	}
	if sys.idleOf(ParseMounts(sampleMounts).Above("/nfs1"))() {
		t.Error("a network file system counts as idle")
	}
}

func TestEmptyWriteReachesTheSystem(t *testing.T) {
	name := filepath.Join(t.TempDir(), "file")
	writeSample(t, name, "x")
	f, err := vfs.OS.OpenFile(name, os.O_RDONLY, 0)
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	if _, err := f.WriteAt(nil, 0); !errors.Is(err, syscall.EBADF) {
		t.Errorf("an empty write to a file that is open for reading: %v", err)
	}
}

func TestDevicesOfADirectoryThatIsCreatedLater(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "later")
	synctest.Test(t, func(t *testing.T) {
		found := askDevices(dir, func(Mount) func() bool { return func() bool { return true } })
		synctest.Wait()
		writeSample(t, filepath.Join(dir, "file"), "")
		found()
		if synctest.Wait(); !found() {
			t.Error("the devices are not found")
		}
	})
}
