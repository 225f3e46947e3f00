package voltest

import (
	"flag"
	"fmt"
	"sync"
	"syscall"
	"testing"

	"weed/internal/disk/vfs"
)

var all = flag.Bool("faults.all", false, "fail every operation on every disk, and pull the plug before each, instead of some of them")

// The workloads, and which part of all faults is tried without -faults.all: one in so many.
var workloads = []struct {
	workload
	crashes, failures int
}{
	{workload{copies: 1, writers: 1}, 3, 7},
	{workload{copies: 1, writers: 6}, 11, 29},
	{workload{copies: 2, writers: 2}, 19, 31},
	{workload{copies: 3, writers: 2}, 37, 61},
}

// takes reports whether the n-th fault is among one in so many.
func takes(n, of int) bool { return *all || n%of == 0 }

// hands is how many sites are looked at beside each other: mostly they wait for leases, and for room on their disks.
const hands = 16

// crashes runs a workload and returns what is left when the plug of all servers is pulled before operations on a disk.
func (w *world) crashes(of int) (moments []moment) {
	var mu sync.Mutex // guards moments and n
	n := 0
	for i, disk := range w.disks {
		disk.SetFault(func(op vfs.Op) error {
			if !op.Kind.Mutates() {
				return nil
			}
			mu.Lock()
			n++
			mine := takes(n, of)
			mu.Unlock()
			if !mine {
				w.pass()
				return nil
			}
			left := w.stop(fmt.Sprintf("before %v of disk %d", op, i), uint64(op.Index))
			mu.Lock()
			defer mu.Unlock()
			moments = append(moments, left...)
			return nil
		})
	}
	w.run()
	return moments
}

// TestCrashAtEveryOperation pulls the plug. What was acknowledged is there, what was under way is there whole or not at all, on all
// copies alike, and nothing is taken for damage.
func TestCrashAtEveryOperation(t *testing.T) {
	t.Parallel()
	for _, w := range workloads {
		t.Run(w.String(), func(t *testing.T) {
			c := newCrew(t, hands, w.copies)
			var moments []moment
			c.do(func(addrs []string) error {
				moments = newWorld(w.workload, addrs).crashes(w.crashes)
				return nil
			})
			c.group.Wait()
			for _, m := range moments {
				c.do(m.check)
			}
			c.group.Wait()
			t.Logf("%d crashes", len(moments))
		})
	}
}

// faults are the ways in which a disk lets a server down at its n-th operation.
var faults = []struct {
	name    string
	inDoubt bool
	at      func(n int, op vfs.Op) error
}{
	{"once EIO", false, func(n int, op vfs.Op) error {
		if op.Index == n {
			return syscall.EIO
		}
		return nil
	}},
	{"once half a write", false, func(n int, op vfs.Op) error {
		if op.Index == n {
			return &vfs.PartialError{Written: op.Len / 2, Err: syscall.ENOSPC}
		}
		return nil
	}},
	{"full from then on", false, func(n int, op vfs.Op) error {
		if op.Index >= n && (op.Kind == vfs.OpWrite || op.Kind == vfs.OpCreate) {
			return &vfs.PartialError{Written: op.Len / 3, Err: syscall.ENOSPC}
		}
		return nil
	}},
	// Nothing can be taken back: what failed in the commit that met the fault may be found after a restart, each blob whole or not
	// at all.
	{"EIO from then on", true, func(n int, op vfs.Op) error {
		if op.Index >= n {
			return syscall.EIO
		}
		return nil
	}},
}

// TestFailEveryOperation fails operations of one disk in each way, and goes on. What was acknowledged is there; what failed has
// changed nothing, neither for who crashes then, nor in the end.
func TestFailEveryOperation(t *testing.T) {
	t.Parallel()
	for _, w := range workloads {
		t.Run(w.String(), func(t *testing.T) {
			c := newCrew(t, hands, w.copies)
			count := 0
			c.do(func(addrs []string) error {
				calm := newWorld(w.workload, addrs)
				calm.run()
				count = calm.disks[0].OpCount()
				return nil
			})
			c.group.Wait()
			tried := 0
			for i := range count * w.copies * len(faults) {
				if !takes(i, w.failures) {
					continue
				}
				tried++
				fault, disk, n := i%len(faults), i/len(faults)%w.copies, i/len(faults)/w.copies+1
				c.do(func(addrs []string) error { return failOperation(newWorld(w.workload, addrs), fault, disk, n) })
			}
			c.group.Wait()
			t.Logf("%d faults", tried)
		})
	}
}

func failOperation(w *world, fault, disk, n int) error {
	f := faults[fault]
	w.inDoubt = f.inDoubt
	for i := range w.disks {
		w.disks[i].SetFault(func(op vfs.Op) error {
			if op.Kind.Mutates() {
				w.pass()
			}
			if i == disk {
				return f.at(n, op)
			}
			return nil
		})
	}
	what := fmt.Sprintf("%s at operation %d of disk %d", f.name, n, disk)
	var once sync.Once
	var left []moment
	w.failed = func() { once.Do(func() { left = w.stop(what, uint64(n)) }) }
	w.run()
	if left != nil {
		if err := left[n%len(left)].check(w.addrs); err != nil {
			return err
		}
	}
	end := w.stop(what+", in the end", uint64(n))
	return end[(n+1)%len(end)].check(w.addrs)
}
