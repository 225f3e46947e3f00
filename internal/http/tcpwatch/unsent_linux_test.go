package tcpwatch

import (
	"syscall"
	"testing"
)

func TestPausedReaderInACrowdHoldsLittleInTheKernel(t *testing.T) {
	w := New(idle)
	for range unlimitedConns {
		pair(t, w)
	}
	c, reader := pair(t, w)
	if err := reader.SetReadBuffer(64 << 10); err != nil {
		t.Fatal(err)
	}
	queued, piece := 0, make([]byte, 64<<10)
	err := c.raw.Control(func(fd uintptr) {
		for n := 0; n >= 0; n, _ = syscall.Write(int(fd), piece) { // until the write would have to wait
			queued += n
		}
	})
	if err != nil || queued < unsentBytes || queued > 4*unsentBytes {
		t.Errorf("the kernel has taken %d bytes: %v", queued, err)
	}
}
