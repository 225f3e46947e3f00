package boltkv

import (
	"cmp"
	"encoding/binary"
	"fmt"
	"hash/crc32"

	"go.etcd.io/bbolt"

	"weed/internal/meta/kv"
)

// trailerBytes follow each value in the file: a checksum of the key, and a checksum of key and value. A lookup that finds nothing must verify the
// keys on both sides of the gap. With the first checksum it need not read their values.
const trailerBytes = 8

// seed is the start of the checksums of one table. A row is not valid in another table or file.
type seed uint32

func newSeed(salt uint64, t kv.Table) seed { return seed(checksum(salt, []byte{byte(t)})) }

func (s seed) keySum(key []byte) uint32 { return crc32.Update(uint32(s), castagnoli, key) }

// seal returns a value with its trailer.
func (s seed) seal(key, value []byte) []byte {
	sum := s.keySum(key)
	stored := append(make([]byte, 0, len(value)+trailerBytes), value...)
	return binary.BigEndian.AppendUint32(binary.BigEndian.AppendUint32(stored, sum), crc32.Update(sum, castagnoli, value))
}

func (s seed) isKey(key, stored []byte) bool {
	return len(stored) >= trailerBytes && keySumOf(stored) == s.keySum(key)
}

// unseal returns the value of a row whose key is intact, or nil if the value is damaged.
func unseal(stored []byte) []byte {
	value := stored[: len(stored)-trailerBytes : len(stored)-trailerBytes]
	if crc32.Update(keySumOf(stored), castagnoli, value) != rowSumOf(stored) {
		return nil
	}
	return value
}

func keySumOf(stored []byte) uint32 { return binary.BigEndian.Uint32(stored[len(stored)-8:]) }
func rowSumOf(stored []byte) uint32 { return binary.BigEndian.Uint32(stored[len(stored)-4:]) }

// snapshot is a read transaction of the file, for one reader at a time.
type snapshot struct {
	*layout
	db        *file
	tx        *bbolt.Tx
	writes    uint64                // the file's write count before the transaction began
	spare     [kv.Tables]*rowCursor // see take
	bucketIDs map[uint64]bool       // see hasBucket
}

func (s *snapshot) end() { _ = s.tx.Rollback() } // it has only read

// walk returns a new cursor over a table. Its first move must be a seek.
func (s *snapshot) walk(t kv.Table, pages pageFile) *rowCursor {
	c := &rowCursor{snap: s, table: t, treeCursor: &treeCursor{broken: s.errs[t]}}
	if s.errs[t] == nil {
		c.treeCursor = newTreeCursor(pages, s.roots[t])
	}
	return c
}

// take is like walk, but reuses a cursor that was returned with put.
func (s *snapshot) take(t kv.Table) *rowCursor {
	c := s.spare[t]
	if s.spare[t] = nil; c != nil && !s.db.mayFault.Load() { // a fault may have left the cursor on a page that can't be read
		return c
	}
	pages := s.pages
	pages.thorough = s.db.legacy
	return s.walk(t, pages)
}

func (s *snapshot) put(c *rowCursor) { s.spare[c.table] = c }

// get returns a value, or nil if the file is proven not to have the key.
func (s *snapshot) get(t kv.Table, key string) (value []byte, err error) {
	c := s.take(t)
	if c.seek(key); c.key != nil && string(c.key) == key { // the end of a table is not the empty key
		value = c.value()
	}
	if err = c.err; err == nil {
		s.put(c)
		return value, nil
	}
	// Damage next to a row does not make the row itself wrong.
	if s.errs[t] == nil && errorIn(&s.db.misplaced) == nil {
		if value = s.pages.rescue(s.roots[t], key, 0); value != nil && !s.db.legacy {
			value = s.verified(t, []byte(key), value)
		}
	}
	if value != nil {
		return value, nil
	}
	return nil, err
}

// verified returns the value of a stored row, or nil if the row is damaged.
func (l *layout) verified(t kv.Table, key, stored []byte) []byte {
	if !l.seeds[t].isKey(key, stored) {
		return nil
	}
	return unseal(stored)
}

// rowCursor walks the rows of a table, and verifies every key that it meets. That includes the key before a seek and the key that
// ends a scan: a flipped bit may have moved a key out of the range that is read.
type rowCursor struct {
	*treeCursor
	snap  *snapshot
	table kv.Table
}

// seek moves to the first key that is not less than from.
func (c *rowCursor) seek(from string) {
	if err := errorIn(&c.snap.db.misplaced); err != nil {
		c.fail(err)
		return
	}
	c.seekBefore(from)
	c.verifyKey()
	c.next()
}

func (c *rowCursor) next() {
	before := c.treeCursor.value
	c.treeCursor.next()
	if c.verifyKey(); c.err != nil || c.snap.db.legacy {
		return
	}
	// A wrong reference to the root page would hide rows at one end of the table.
	want := &c.snap.tables[c.table]
	if before == nil && keySumOrZero(c.treeCursor.value) != want.first || c.key == nil && keySumOrZero(before) != want.last {
		c.fail(c.snap.db.distrust(fmt.Sprintf("table %s has lost its first or last rows", c.table)))
	}
}

func keySumOrZero(stored []byte) uint32 {
	if stored == nil {
		return 0
	}
	return keySumOf(stored)
}

func (c *rowCursor) verifyKey() {
	switch {
	case c.key == nil:
	case c.snap.db.legacy:
		if err := c.snap.checkLegacyRow(c.table, c.key, c.treeCursor.value); err != nil {
			c.fail(err)
		}
	case !c.snap.seeds[c.table].isKey(c.key, c.treeCursor.value):
		c.fail(c.snap.db.damaged(fmt.Sprintf("key %.80q in table %s has a wrong checksum", c.key, c.table)))
	}
}

// value verifies the current value and returns it. It returns nil after an error.
func (c *rowCursor) value() []byte {
	if c.snap.db.legacy {
		return c.treeCursor.value
	}
	value := unseal(c.treeCursor.value)
	if value == nil {
		c.fail(c.snap.db.damaged(fmt.Sprintf("the value of key %.80q in table %s has a wrong checksum", c.key, c.table)))
	}
	return value
}

func (c *rowCursor) fail(err error) { c.key, c.treeCursor.value, c.err = nil, nil, cmp.Or(c.err, err) }
