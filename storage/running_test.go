package storage

import (
	"bytes"
	"errors"
	"slices"
	"sync/atomic"
	"testing"

	"weed/internal/disk/vfs"
)

// A record that comes in pieces is checked piece by piece, and not read again. A flipped bit in any piece is found all the same.
func TestPiecesAreCheckedAsTheyCome(t *testing.T) {
	const ns, pieceBytes = 1<<60 + 1, 300 << 10
	one, other := shipPut(1, payload(1, 1<<20), ns), shipPut(1, payload(2, 1<<20), ns)
	disk, _, p := newFollower(t, Config{})
	var read atomic.Int64
	disk.SetFault(func(op vfs.Op) error {
		if op.Kind == vfs.OpRead {
			read.Add(int64(op.Len))
		}
		return nil
	})
	p.do(func(l *driven) {
		write := func(b []byte) (err error) {
			for piece := range slices.Chunk(b, pieceBytes) {
				if err = l.Write(l.Length(), piece); err != nil {
					break
				}
			}
			return err
		}
		cut := func(to int64) {
			if err := l.Cut(SuperblockSize + to); err != nil {
				t.Error(err)
			}
		}
		if err := write(one.raw); err != nil || l.Whole() != l.Length() || read.Load() > 32<<10 {
			t.Errorf("whole up to %d of %d after reading %d bytes: %v", l.Whole(), l.Length(), read.Load(), err)
		}
		for _, at := range []int{20, pieceBytes - 1, pieceBytes, 2*pieceBytes + 7, 20 + 1<<20 - 1} {
			cut(0)
			damaged := bytes.Clone(one.raw)
			damaged[at] ^= 1
			if err := write(damaged); !errors.Is(err, ErrCorrupt) {
				t.Errorf("a flipped bit at byte %d: %v", at, err)
			}
		}
		// What was truncated does not count for the bytes that take its place.
		for _, c := range []struct {
			instead []byte
			want    error
		}{{one.raw, nil}, {other.raw, ErrCorrupt}} {
			cut(0)
			err := write(one.raw[:2*pieceBytes])
			cut(pieceBytes)
			if err = errors.Join(err, write(c.instead[pieceBytes:2*pieceBytes]), write(one.raw[2*pieceBytes:])); !errors.Is(err, c.want) {
				t.Errorf("after a truncation: %v, want %v", err, c.want)
			}
		}
	})
}
