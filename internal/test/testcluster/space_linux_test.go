//go:build integration

package testcluster_test

import (
	"encoding/json"
	"errors"
	"fmt"
	"math/rand/v2"
	"net/http"
	"os"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"weed/client"
	"weed/internal/cluster/problems"
	"weed/internal/test/testcluster"
	"weed/internal/wire"
)

// fillingMachine is a machine with small disks and default flags, and clients that fill it. The simulator of the masters has the large disks.
type fillingMachine struct {
	diskMachines
	*machine
	content string
	tried   atomic.Int64
	stored  sync.Map // the numbers of the objects
	count   atomic.Int64
}

func newFillingMachine(t *testing.T, flag string, mebibytes ...int) *fillingMachine {
	t.Helper()
	c, noise := newDiskMachines(t, 1), make([]byte, 256<<10)
	rand.NewChaCha8([32]byte{}).Read(noise)
	f := &fillingMachine{diskMachines: c, machine: c.all[0], content: string(noise)}
	c.must(os.MkdirAll(f.dir, 0o755))
	for i, size := range mebibytes {
		c.must(os.Symlink(smallDisk(t, fmt.Sprintf("size=%dm", size)), f.disk(i+1)))
	}
	c.start(f.machine, len(mebibytes), "-secretFile="+c.secret, "-volume.max=0", flag)
	testcluster.WaitFor(t, "the store has a bucket and all its disks", func() error {
		if space := f.space(); space.Disks < len(mebibytes) || f.overview().Space == nil {
			return errors.New(space.String())
		}
		return f.do(http.MethodPut, "/full", "").Want(http.StatusOK)
	})
	return f
}

func (f *fillingMachine) do(method, path, body string) testcluster.Answer {
	return s3DoWithin(testcluster.Patience, f.s3, method, path, body)
}

func (f *fillingMachine) overview() *wire.Overview {
	var o wire.Overview
	_ = json.Unmarshal([]byte(f.get(wire.PathOverview)), &o) // the callers wait for what they need
	return &o
}

func (f *fillingMachine) space() *problems.Space { return new(problems.SpaceOf(f.overview())) }

// writeUntilRefused lets four clients write until each has been refused. As an SDK does, a client repeats a PUT that gets SlowDown.
func (f *fillingMachine) writeUntilRefused() {
	var clients sync.WaitGroup
	for range 4 {
		clients.Go(func() {
			for n, slowed := f.tried.Add(1), 0; slowed < 3; {
				switch a := f.do(http.MethodPut, fmt.Sprint("/full/", n), f.content); {
				case a.Status == http.StatusOK:
					f.stored.Store(n, true)
					f.count.Add(1)
					n, slowed = f.tried.Add(1), 0
				case strings.Contains(string(a.Body), "<Code>SlowDown</Code>"):
					slowed++
				default:
					return
				}
			}
		})
	}
	clients.Wait()
}

// fillTo writes until the store has so many objects. Each object must come within the usual patience.
func (f *fillingMachine) fillTo(objects int64) {
	f.t.Helper()
	for before := f.count.Load(); before < objects; before = f.count.Load() {
		testcluster.WaitFor(f.t, fmt.Sprint("the store takes ", objects, " objects"), func() error {
			if f.writeUntilRefused(); f.count.Load() == before {
				return fmt.Errorf("it has %d: %s\n%.6000s", before, f.space(), f.get("/vol/erasure"))
			}
			return nil
		})
	}
	f.t.Logf("%d objects: %s", f.count.Load(), f.space())
}

// fill fills the store, and checks that it takes what the status has promised.
func (f *fillingMachine) fill() {
	f.t.Helper()
	promised := int64(f.space().UsableBytes) / int64(len(f.content))
	if f.fillTo(promised * 85 / 100); f.count.Load() > promised*115/100 {
		f.t.Errorf("%d objects were promised, and %d are stored", promised, f.count.Load())
	}
	f.t.Logf("%d objects were promised", promised)
}

// awaitOneLossSurvived is awaitMargin for a full store, which is not healthy.
func (f *fillingMachine) awaitOneLossSurvived() {
	f.t.Helper()
	testcluster.WaitFor(f.t, "any disk may fail", func() error {
		o := f.overview()
		if s := o.Survival; s == nil || s.Partial || s.Unreadable > 0 || len(s.Disks) == 0 || s.Disks[0] > 0 {
			return fmt.Errorf("the volumes survive %+v: %+v", s, o.Troubles)
		}
		if i := slices.IndexFunc(o.StateDisks, func(d wire.ServerDisk) bool { return d.IsFull() }); i >= 0 {
			return fmt.Errorf("a seat has no space: %+v", o.StateDisks[i])
		}
		return nil
	})
}

func (f *fillingMachine) wantStored() {
	f.t.Helper()
	for n := range f.stored.Range {
		testcluster.WaitFor(f.t, fmt.Sprint("object ", n, " is read"), func() error {
			if a := f.do(http.MethodGet, fmt.Sprint("/full/", n), ""); string(a.Body) != f.content {
				return fmt.Errorf("status %d with %d bytes", a.Status, len(a.Body))
			}
			return nil
		})
	}
}

// Quick writers fill small disks. No volume outgrows its disk's reserve, and deleting a fifth lets writes resume.
func TestSmallDisksFillAndFreeSpace(t *testing.T) {
	t.Parallel()
	const mebibytes = 64
	f := newFillingMachine(t, "-erasure=auto", mebibytes, mebibytes, mebibytes, mebibytes)
	f.fill()
	var status client.ErasureStatus
	f.must(json.Unmarshal([]byte(f.get("/vol/erasure")), &status))
	for _, v := range status.Volumes {
		if v.Size > mebibytes<<20/10 {
			t.Errorf("volume %d has %d bytes", v.VolumeID, v.Size)
		}
	}
	full := f.count.Load()
	for n := range f.stored.Range {
		if n.(int64)%5 == 0 {
			testcluster.WaitFor(t, "an object is deleted", func() error {
				return f.do(http.MethodDelete, fmt.Sprint("/full/", n), "").Want(http.StatusNoContent)
			})
			f.stored.Delete(n)
			f.count.Add(-1)
		}
	}
	f.fillTo(full * 93 / 100)
	f.wantStored()
}

// The seats go to the largest disks, and keep their space in a full store. That store becomes whole again on an equal disk.
func TestUnequalDisksFillAndHeal(t *testing.T) {
	t.Parallel()
	equal := smallDisk(t, "size=32m")
	f := newFillingMachine(t, "-survive=1", 16, 32, 64, 64, 96)
	f.awaitMembers(f.machine, 3, 4, 5)
	f.fill()
	f.awaitOneLossSurvived()
	f.must(errors.Join(os.Remove(f.disk(2)), os.WriteFile(f.disk(2), nil, 0o600)))
	f.awaitShell(f.machine, "disk.list", "failed")
	f.must(errors.Join(os.Remove(f.disk(2)), os.Symlink(equal, f.disk(2))))
	f.awaitShell(f.machine, "disk.replace -force -wait "+f.disk(2), "The rebuild has ended")
	f.awaitOneLossSurvived()
	f.wantStored()
}
