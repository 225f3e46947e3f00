package replica

import (
	"syscall"
	"testing"
	"time"

	"weed/internal/disk/vfs"
	"weed/replication"
)

// readOnly has a disk refuse all changes.
func readOnly(disk *vfs.Mem) *vfs.Mem {
	disk.SetFault(func(op vfs.Op) error {
		if op.Kind.Mutates() {
			return syscall.EROFS
		}
		return nil
	})
	return disk
}

func TestLastCopyOnAReadOnlyDisk(t *testing.T) {
	// Each fault comes when the successor has just become a member, and returns the server that must have the volume in the end.
	for name, fault := range map[string]func(c *cluster, last, successor *server) *server{
		"no fault":               func(_ *cluster, _, successor *server) *server { return successor },
		"the successor restarts": func(c *cluster, _, successor *server) *server { return c.start("c", successor.kill(), nil) },
		"the successor dies": func(_ *cluster, last, successor *server) *server {
			successor.kill()
			return last
		},
		"the successor dies, and the last copy restarts": func(c *cluster, last, successor *server) *server {
			successor.kill()
			return c.start("a", readOnly(last.kill()), nil)
		},
	} {
		for when, restarts := range map[string]int{"running": 0, "after restarts": 2} {
			t.Run(when+": "+name, func(t *testing.T) {
				onFakeTime(t, func(t *testing.T) {
					c := newCluster(t, "a", "b")
					c.settled("a", "b")
					a := c.servers["a"]
					if err := a.put(1, "kept"); err != nil {
						t.Fatal(err)
					}
					c.servers["b"].kill()
					c.settled("a")
					readOnly(a.disk)
					a.set.Disable("/d")
					for range restarts {
						a = c.start("a", readOnly(a.kill()), nil)
						c.settled("a")
					}
					c.want(1, "kept", a)
					successor := c.start("c", vfs.NewMem(), nil)
					if err := a.replica().Change("c", "", "", ""); err != nil {
						t.Fatal(err)
					}
					c.eventually("the successor is a member", func() bool { return successor.replica().Status().Role != replication.Outside })
					if len(a.set.Disable("/d")) > 0 {
						t.Fatal("the last copy was evicted before its successor took over")
					}
					holder := fault(c, a, successor)
					c.settled(holder.name)
					c.want(1, "kept", holder)
					if holder.name == "c" && (a.replica().Readable() || c.start("a", readOnly(a.kill()), nil).replica().Await(time.Minute)) {
						t.Error("the old copy serves reads after its successor has taken over")
					}
				})
			})
		}
	}
}
