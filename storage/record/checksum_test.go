package record

import (
	"hash/crc32"
	"math/rand/v2"
	"testing"
)

func TestChecksumOfLargeData(t *testing.T) {
	data := make([]byte, 2<<20)
	_, _ = rand.NewChaCha8([32]byte{}).Read(data)
	for _, n := range []int{1<<20 - 1, 1 << 20, 1<<20 + 1, len(data)} {
		if got, want := Checksum(data[:n]), crc32.Checksum(data[:n], castagnoli); got != want {
			t.Errorf("%d bytes: %08x, want %08x", n, got, want)
		}
	}
}
