package boltkv

import (
	"fmt"
	"math/rand/v2"
	"os"
	"slices"
	"strings"
	"testing"

	"go.etcd.io/bbolt"

	"weed/internal/disk/vfs"
	"weed/internal/meta/kv"
)

const orderedRows = 8000

// withRows writes rows into a file, in 20 transactions. About 20 rows fit into a page.
func withRows(t *testing.T, name func(i int) string) (db *file, stats bbolt.BucketStats) {
	t.Helper()
	db = open(t, t.TempDir()).file()
	rows := make([]kv.Write, orderedRows)
	for i := range rows {
		rows[i] = kv.Write{Table: kv.Rows, Key: name(i), Value: make([]byte, os.Getpagesize()/24)}
	}
	for batch := range slices.Chunk(rows, orderedRows/20) {
		slices.SortFunc(batch, func(a, b kv.Write) int { return strings.Compare(a.Key, b.Key) })
		if err := db.apply(batch, nil, 0); err != nil {
			t.Fatal(err)
		}
	}
	if err := db.View(func(tx *bbolt.Tx) error { stats = tx.Bucket([]byte(kv.Rows.String())).Stats(); return nil }); err != nil {
		t.Fatal(err)
	}
	return db, stats
}

func countingUp(i int) string { return fmt.Sprintf("%08d", i) }

func TestPagesAreFilled(t *testing.T) {
	rng := rand.New(rand.NewPCG(1, 2))
	for order, c := range map[string]struct {
		name    func(int) string
		percent int
	}{
		"one log":   {countingUp, 84},
		"four logs": {func(i int) string { return fmt.Sprint(i%4, countingUp(i)) }, 84},
		"at random": {func(int) string { return countingUp(rng.IntN(1e8)) }, 64},
	} {
		if _, s := withRows(t, c.name); 100*s.LeafInuse/s.LeafAlloc < c.percent {
			t.Errorf("%s: the leaves are %d %% full, want %d", order, 100*s.LeafInuse/s.LeafAlloc, c.percent)
		}
	}
}

// prefetches records what is read ahead.
type prefetches struct {
	vfs.File
	calls int
	pages map[uint64]bool
}

func (p *prefetches) Prefetch(offset, length int64) {
	p.calls++
	for size, at := int64(os.Getpagesize()), offset; at < offset+length; at += size {
		p.pages[uint64(at/size)] = true
	}
}

func TestOnlyScansReadAhead(t *testing.T) {
	db, stats := withRows(t, countingUp)
	disk, faults := &prefetches{File: db.unmapped, pages: map[uint64]bool{}}, 0
	db.stepping.Lock() // keeps the scrub away
	defer db.stepping.Unlock()
	db.unmapped = disk
	err := db.inspect(func(s *snapshot) error {
		c := s.walk(kv.Rows, s.pages)
		for i := range 500 {
			c.seek(countingUp(i * 3001 % orderedRows))
		}
		if disk.calls > 0 {
			t.Errorf("lookups have read ahead %d times", disk.calls)
		}
		c.visit = func(p *treePage) {
			if !disk.pages[p.id] {
				faults++
			}
		}
		for c.seek(""); c.key != nil; {
			c.next()
		}
		return c.err
	})
	if err != nil || faults+disk.calls > stats.LeafPageN/5 || len(disk.pages) > stats.LeafPageN*5/4 {
		t.Errorf("%d leaves take %d faults, and %d reads of %d pages: %v", stats.LeafPageN, faults, disk.calls, len(disk.pages), err)
	}
}
