package bolt

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"strings"
	"sync"

	boltErrors "go.etcd.io/bbolt/errors"

	"weed/filer/store"
)

// bucket is the number of a bucket, as the log names it.
type bucket byte

const (
	treeBucket bucket = iota
	removedBucket
	dropsBucket
	claimsBucket
	usedBucket
	settingsBucket
	s3Buckets // from here on: of S3 buckets
	s3Rows
	s3Bodies
	s3Removed
	buckets = iota
)

// bucketNames are those in the file.
var bucketNames = [buckets][]byte{[]byte("tree"), []byte("removed"), []byte("drops"), []byte("claims"), []byte("used"), []byte("settings"),
	[]byte("s3.buckets"), []byte("s3.rows"), []byte("s3.bodies"), []byte("s3.removed")}

// unlimited is the limit of a page that takes all.
const unlimited = math.MaxInt

// reader sees the store at one moment: the changes that are not in the file yet, newest first, over the file.
type reader struct {
	layers [3]*generation // nil where there is none
	db     *file
	snap   *snapshot     // borrowed when it is needed
	err    error         // of borrowing or reading it; what was read since is worth nothing
	locked *sync.RWMutex // keeps the committer waiting; nil if it does not
}

// view lets do read what is durable. Nothing changes until do returns or turns to a page, so that is to be soon.
func (s *Store) view(ctx context.Context, do func(*reader) error) error {
	if err := ctx.Err(); err != nil {
		return err
	}
	select {
	case <-s.quit:
		return store.ErrClosed
	default:
	}
	s.mu.RLock()
	r := &reader{layers: [3]*generation{s.active, s.frozen}, db: s.db, locked: &s.mu}
	defer r.close()
	err := s.db.guard(func() error { return do(r) })
	return closedOr(cmp.Or(r.err, err))
}

// closedOr returns store.ErrClosed if err says that the file is closed, and otherwise err.
func closedOr(err error) error {
	if errors.Is(err, boltErrors.ErrDatabaseNotOpen) {
		return store.ErrClosed
	}
	return err
}

func (r *reader) close() {
	if r.snap != nil {
		r.db.giveBack(r.snap)
		r.snap = nil
	}
	r.release()
}

func (r *reader) release() {
	if r.locked != nil {
		r.locked.RUnlock()
		r.locked = nil
	}
}

// begin takes the snapshot of the file, and reports whether that can be read.
func (r *reader) begin() bool {
	if r.snap == nil && r.err == nil {
		r.snap, r.err = r.db.borrow()
	}
	return r.err == nil
}

// get returns a value, nil if there is none. It is valid while the reader is open, and must not be changed.
func (r *reader) get(b bucket, key []byte) (value []byte) {
	for _, g := range r.layers {
		if g == nil {
			continue
		}
		if n := g.tables[b].get(key); n != nil {
			if n.gone {
				return nil
			}
			return n.value
		}
	}
	if r.begin() {
		value, r.err = r.snap.find(b, key)
	}
	return value
}

// body returns the body that a row refers to.
func (r *reader) body(key string) []byte {
	value := r.get(s3Bodies, []byte(key))
	if value == nil && r.err == nil {
		r.err = r.db.damaged(fmt.Sprintf("body %.80q of a row is missing", key))
	}
	return value
}

func (r *reader) merge(b bucket, from string) (m merge) {
	for i, g := range r.layers {
		if g != nil {
			m[i] = g.tables[b].seek(from)
		}
	}
	return m
}

// cursor goes through the entries with a prefix, in order of their keys. It is valid while the reader is open and the
// bucket is not changed. Damage ends it, and becomes the reader's error.
type cursor struct {
	r      *reader
	bucket bucket
	prefix string
	merge  merge
	file   *treeCursor // nil if the file can't be read
	taken  bool        // the file's current entry is used up
}

// seek returns a cursor at the first key that is not less than from.
func (r *reader) seek(b bucket, prefix, from string) *cursor {
	c := &cursor{r: r, bucket: b, prefix: prefix}
	c.seek(from, r.merge(b, from))
	return c
}

// seek moves to the first key that is not less than from. m holds the changes from there on.
func (c *cursor) seek(from string, m merge) {
	c.merge, c.taken = m, true
	if !c.r.begin() {
		return
	}
	if c.file == nil {
		c.file = c.r.snap.walk(c.bucket)
	}
	// The key before the walk is checked like the key after it: a flipped bit may have moved either out of the prefix.
	c.file.seekBefore(from)
	c.check()
}

// check checks the file's current entry.
func (c *cursor) check() {
	if c.r.err = c.file.err; c.file.key != nil {
		c.r.err = c.r.snap.checkRow(c.bucket, c.file.key, c.file.value)
	}
}

// page is seek for up to limit entries, and lets changes go on meanwhile, which the page does not show. Nothing else
// can be read afterwards.
func (r *reader) page(b bucket, prefix, from string, limit int) *cursor {
	m := r.merge(b, from)
	chain := m.copy(prefix, limit)
	r.begin()
	r.release()
	r.layers = [3]*generation{}
	c := r.seek(b, prefix, from)
	c.merge[0] = chain
	return c
}

// next returns the next entry. The value is valid until the cursor moves.
func (c *cursor) next() (key string, value []byte, ok bool) {
	for c.r.err == nil {
		if c.taken {
			c.file.next()
			c.check()
			c.taken = false
			continue
		}
		n, k := c.merge.peek(), c.file.key
		if k != nil && (n == nil || string(k) < n.key) {
			if len(k) < len(c.prefix) || string(k[:len(c.prefix)]) != c.prefix {
				break
			}
			c.taken = true
			return string(k), c.file.value, true
		}
		if n == nil || !strings.HasPrefix(n.key, c.prefix) {
			break
		}
		c.taken = k != nil && string(k) == n.key
		c.merge.skip(n.key)
		if !n.gone {
			return n.key, n.value, true
		}
	}
	return "", nil, false
}
