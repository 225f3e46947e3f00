//go:build integration

package tcpwatch

import (
	"errors"
	"os"
	"runtime"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"weed/internal/test/need"
)

// loopback switches the loopback device of this thread's network on or off.
func loopback(on bool) error {
	fd, err := unix.Socket(unix.AF_INET, unix.SOCK_DGRAM|unix.SOCK_CLOEXEC, 0)
	if err != nil {
		return err
	}
	defer unix.Close(fd)
	ifr, err := unix.NewIfreq("lo")
	if err != nil {
		return err
	}
	if on {
		ifr.SetUint16(unix.IFF_UP)
	}
	return unix.IoctlIfreq(fd, unix.SIOCSIFFLAGS, ifr)
}

// A client whose machine has gone without a word is let go. The test has a network of its own, which it switches off.
func TestGoneReader(t *testing.T) {
	runtime.LockOSThread() // and never unlocked: the thread and its network end with this test's goroutine
	need.Root(t, "create a network namespace", unix.Unshare(unix.CLONE_NEWNET))
	if err := loopback(true); err != nil {
		t.Fatal(err)
	}
	// Later kernels can be told to send again sooner, which makes the test quicker.
	_ = os.WriteFile("/proc/sys/net/ipv4/tcp_rto_min_us", []byte("5000"), 0)
	w := New(100 * time.Millisecond)
	go w.Run()
	defer w.Stop()
	c, _ := pair(t, w)
	if err := loopback(false); err != nil {
		t.Fatal(err)
	}
	if err := <-fill(c, 16<<20); !errors.Is(err, os.ErrDeadlineExceeded) {
		t.Error("the write ended with", err)
	}
}
