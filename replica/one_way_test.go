package replica

import (
	"errors"
	"fmt"
	"runtime"
	"strings"
	"syscall"
	"testing"

	"weed/internal/disk/vfs"
	"weed/replication"
	"weed/storage"
)

// calledFrom reports whether a function is under way on this goroutine.
func calledFrom(name string) bool {
	pcs := make([]uintptr, 64)
	frames := runtime.CallersFrames(pcs[:runtime.Callers(1, pcs)])
	for {
		frame, more := frames.Next()
		if strings.HasSuffix(frame.Function, name) {
			return true
		}
		if !more {
			return false
		}
	}
}

// One function appends, whatever the number of copies: where it can't write, no put succeeds.
func TestOneFunctionAppends(t *testing.T) {
	broken := func(op vfs.Op) error {
		if op.Is("7.dat", vfs.OpWrite) && calledFrom("replica.(*Volume).appendNext") {
			return syscall.EIO
		}
		return nil
	}
	for copies := 1; copies <= 3; copies++ {
		t.Run(fmt.Sprint(copies), func(t *testing.T) {
			onFakeTime(t, func(t *testing.T) {
				var disk *vfs.Mem
				var v *Volume
				if copies == 1 {
					disk = vfs.NewMem()
					_, v = createTestVolume(t, disk, storage.Config{})
				} else {
					names := []replication.Server{"a", "b", "c"}[:copies]
					c := newCluster(t, names...)
					c.settled(names...)
					disk, v = c.servers["a"].disk, c.servers["a"].v
				}
				mustPut(t, v, 1, []byte("before"))
				disk.SetFault(broken)
				defer disk.SetFault(nil)
				if err := v.Put(&storage.Needle{Key: 2, Cookie: testCookie, Data: []byte("x")}); !errors.Is(err, syscall.EIO) {
					t.Errorf("a put that is written elsewhere: %v", err)
				}
			})
		})
	}
}
