package reserve

import (
	"errors"
	"os"
	"path/filepath"
	"syscall"
	"testing"

	"weed/internal/disk/vfs"
)

func TestSpendAndRefill(t *testing.T) {
	const want = 8 * stepBytes
	name := filepath.Join(t.TempDir(), "reserve")
	size := func() int64 {
		info, err := os.Stat(name)
		if err != nil {
			t.Fatal(err)
		}
		return info.Size()
	}
	if !New(vfs.OS, name, want).Refill() || size() != want {
		t.Fatalf("a new reserve has %d bytes", size())
	}
	r := New(vfs.OS, name, want) // as after a restart
	needs := func(bytes int64) func() error {
		return func() error {
			if want-size() < bytes {
				return syscall.ENOSPC
			}
			return nil
		}
	}
	for _, c := range []struct {
		name  string
		spend func(func() error) error
		write func() error
		err   error
		left  int64
	}{
		{"another failure", r.Spend, func() error { return syscall.EIO }, syscall.EIO, want},
		{"a small write", r.Spend, needs(1), nil, want - stepBytes},
		{"a less urgent write", r.SpendHalf, needs(want), syscall.ENOSPC, want / 2},
		{"too large a write", r.Spend, needs(want + 1), syscall.ENOSPC, 0},
	} {
		if err := c.spend(c.write); !errors.Is(err, c.err) || size() != c.left {
			t.Errorf("%s: %v with %d bytes left, want %v with %d", c.name, err, size(), c.err, c.left)
		}
	}
	if !r.Refill() || size() != want {
		t.Errorf("after a refill it has %d bytes", size())
	}
}
