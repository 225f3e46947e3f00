package boltkv

import (
	"fmt"
	"strconv"
	"testing"

	"weed/internal/disk/vfs"
	"weed/internal/meta/kv"
)

// spacious is a disk that is nearly empty.
type spacious struct{ vfs.FS }

func (spacious) Usage(string) (vfs.Usage, error) {
	return vfs.Usage{TotalBytes: 1 << 40, FreeBytes: 1 << 39}, nil
}

func TestBudgetForContents(t *testing.T) {
	if strconv.IntSize < 64 {
		t.Skip("a 32-bit system stores no contents")
	}
	const budget, rows = 1 << 20, 20
	for name, logBytes := range map[string]int64{"in the file": 512, "in the log": logBytes} {
		t.Run(name, func(t *testing.T) {
			dir, cfg := t.TempDir(), config{disk: spacious{vfs.OS}, logBytes: logBytes, listed: listedPages}
			s := small(t, dir, cfg)
			each := func(write func(tx kv.Txn, key string)) {
				t.Helper()
				for i := range rows {
					if err := s.Update(t.Context(), kv.Cost{Grows: true}, func(tx kv.Txn) error { write(tx, fmt.Sprint(i)); return nil }); err != nil {
						t.Fatal(err)
					}
				}
			}
			want := func(when string, takes bool) {
				t.Helper()
				if err := (Replica{s.Engine}).do(func() error { s.lookAtSpace(); return nil }); err != nil {
					t.Fatal(err)
				}
				if s.TakesContents(budget) != takes || !s.TakesContents(0) || s.TakesContents(-1) {
					t.Errorf("%s: %d bytes count against the budget", when, s.budgeted.Load())
				}
			}
			want("empty", true)
			each(func(tx kv.Txn, key string) { tx.Put(kv.Bodies, key, make([]byte, 2*budget/rows)) })
			want("full", false)
			s = small(t, mustClose(t, s), cfg)
			want("after a restart", false)
			each(func(tx kv.Txn, key string) { tx.Delete(kv.Bodies, key) })
			s = small(t, mustClose(t, s), cfg)
			want("after deletions", true)
		})
	}
}
