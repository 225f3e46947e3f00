package boltkv

import (
	"bytes"
	"fmt"
	"strings"

	"go.etcd.io/bbolt"

	"weed/internal/meta/kv"
)

// flush is one transaction of the file.
type flush struct {
	db      *file
	header  header // after the transaction
	seeds   [kv.Tables]seed
	scanned [passes]uint64 // what the transaction adds to the sum of each pass
	fill    float64        // page fill factor when a file is copied; otherwise 0
	added   [kv.Tables]additions
}

// additions counts the new rows of a table, and the gaps between old rows that they go into.
type additions struct {
	rows, gaps int
	gapEnd     []byte // the old key after the last new row; valid as long as the snapshot
}

func (a *additions) note(nextKey []byte) {
	if a.rows++; a.rows == 1 || !bytes.Equal(nextKey, a.gapEnd) {
		a.gaps, a.gapEnd = a.gaps+1, nextKey
	}
}

// areOrdered reports whether the rows come in long runs, as names do that count up or begin with a time. No later row goes between
// such rows, so a page that is split in the middle would stay half empty.
func (a *additions) areOrdered() bool {
	const leastRun = 16
	return a.rows > leastRun*a.gaps
}

// apply writes rows into the file in one transaction. to is the file's new point, or nil to keep the current point.
func (f *file) apply(writes []kv.Write, to *kv.Point, fill float64) error {
	if err := f.knownDamage(); err != nil {
		return err
	}
	f.stepping.Lock()
	defer f.stepping.Unlock()
	w := &flush{db: f, fill: fill}
	if err := f.inspect(func(s *snapshot) error { return w.prepare(s, writes) }); err != nil {
		return err
	}
	if to != nil {
		w.header.Point = *to
	}
	if err := f.Update(func(tx *bbolt.Tx) error { return w.write(tx, writes) }); err != nil {
		return err
	}
	for i, sum := range w.scanned {
		f.passes[i].sum += sum
	}
	if f.copy != nil {
		f.copy.follow(writes)
	}
	return nil
}

// prepare checks the pages that bbolt is about to rewrite, because bbolt would turn a damaged page into a valid page that lacks rows. It also
// subtracts the replaced rows from the summaries.
func (w *flush) prepare(s *snapshot, writes []kv.Write) error {
	if w.header, w.seeds = s.header, s.seeds; w.db.legacy && w.fill != 0 {
		return nil // rows of an unfinished copy refer to later rows, which the legacy checks would report as damage
	}
	pages := s.pages
	pages.thorough = true
	var c *rowCursor
	for _, row := range writes {
		if c == nil || c.table != row.Table {
			c = s.walk(row.Table, pages)
		}
		if c.seek(row.Key); string(c.key) == row.Key {
			if !w.db.legacy {
				w.count(row, -uint64(rowSumOf(c.treeCursor.value)))
			}
			if row.Value == nil {
				c.checkSiblings()
			}
		} else if row.Value != nil {
			w.added[row.Table].note(c.key)
		}
		if c.err != nil {
			return c.err
		}
	}
	return nil
}

func (w *flush) count(row kv.Write, sum uint64) {
	w.header.tables[row.Table].sum += sum
	for i := range w.scanned {
		if p := &w.db.passes[i]; row.Table == p.table && row.Key < p.from {
			w.scanned[i] += sum
		}
	}
}

func (w *flush) write(tx *bbolt.Tx, writes []kv.Write) error {
	w.db.listPages(w.db.listed)
	var tables [kv.Tables]*bbolt.Bucket
	for _, row := range writes {
		if tables[row.Table] == nil {
			tables[row.Table] = tx.Bucket([]byte(row.Table.String()))
			if row.Table == kv.Bodies {
				tables[row.Table].FillPercent = 1 // bodies are added at the end, and never grow
			} else if w.fill != 0 {
				tables[row.Table].FillPercent = w.fill
			} else if w.added[row.Table].areOrdered() {
				tables[row.Table].FillPercent = copyFill
			}
		}
		if err := w.writeRow(tables[row.Table], row); err != nil {
			return fmt.Errorf("key %.40q: %w", strings.ToValidUTF8(row.Key, "?"), err)
		}
	}
	if w.db.legacy {
		return putLegacyHeader(tx, w.header.Point)
	}
	for t, b := range tables {
		if b != nil {
			first, last := ends(b)
			w.header.tables[t].first, w.header.tables[t].last = keySumOrZero(first), keySumOrZero(last)
		}
	}
	return putHeader(tx, &w.header)
}

func (w *flush) writeRow(b *bbolt.Bucket, row kv.Write) error {
	key := []byte(row.Key)
	switch {
	case row.Value == nil:
		return b.Delete(key)
	case w.db.legacy:
		return b.Put(key, row.Value)
	}
	stored := w.seeds[row.Table].seal(key, row.Value)
	w.count(row, uint64(rowSumOf(stored)))
	return b.Put(key, stored)
}

// ends returns the first and the last value of a table, or nil twice.
func ends(b *bbolt.Bucket) (first, last []byte) {
	// Call First before Last: bbolt's Last never returns if the transaction has emptied all leaves.
	if _, first = b.Cursor().First(); first != nil {
		_, last = b.Cursor().Last()
	}
	return first, last
}
