package bolt

import (
	"bytes"
	"context"
	"errors"
	"fmt"

	"weed/filer/store"
)

const (
	// A scan takes so many rows at first, and then up to so many.
	scanPiece, scanMaxPiece = 16, 1024
	// sweepFIDs is about how many chunks one sweep turns into drops.
	sweepFIDs = 16 << 10
)

// scan goes through rows in pieces. Changes wait only while a piece of what is not in the file yet is copied. Of what is
// changed meanwhile it may show the old or the new.
type scan struct {
	*reader // which holds no lock, but its layers
	s       *Store
	now     cursor
	piece   int // rows that the next piece has
	left    int // of this one
	last    string
}

// seek goes to the first key that is not less than from.
func (c *scan) seek(from string) {
	c.piece = scanPiece
	c.take(from)
}

func (c *scan) take(from string) {
	c.s.mu.RLock()
	m := c.merge(s3Rows, from)
	chain := m.copy(c.now.prefix, c.piece)
	c.s.mu.RUnlock()
	c.left = c.piece
	c.now.seek(from, merge{chain})
}

// next returns the next row.
func (c *scan) next() (key string, value []byte, ok bool) {
	if c.left == 0 {
		c.piece = min(4*c.piece, scanMaxPiece)
		c.take(c.last + "\x00")
	}
	c.left--
	c.last, value, ok = c.now.next()
	return c.last, value, ok
}

// whole returns a row as it is now, with its body: those of two versions don't fit. ok is false if the row has gone meanwhile.
func (c *scan) whole(key string) (row s3Row, body []byte, ok bool) {
	c.s.mu.RLock()
	defer c.s.mu.RUnlock()
	value := c.get(s3Rows, []byte(key))
	if value == nil {
		return row, nil, false
	}
	if row = parseS3Row(key, value); row.body != "" {
		body = bytes.Clone(c.body(row.body))
	}
	return row, body, true
}

// Rows implements store.Buckets.
func (s s3) Rows(ctx context.Context, bucket string, set store.Set, opts store.PageOptions) (page store.Page, err error) {
	err = s.view(ctx, func(r *reader) (err error) {
		page, err = s.rows(r, bucket, set, opts)
		return err
	})
	return page, err
}

func (s s3) rows(r *reader, bucket string, set store.Set, opts store.PageOptions) (page store.Page, err error) {
	b, err := r.bucket(bucket)
	r.begin() // together with the layers the snapshot has all that there is now
	r.release()
	if err != nil {
		return page, err
	}
	all := b.setKey(set)
	rows := &scan{reader: r, s: s.Store, now: cursor{r: r, bucket: s3Rows, prefix: all + store.PrefixText(opts.Prefix)}}
	from := rows.now.prefix
	if opts.From.Key != "" {
		from = max(from, all+opts.From.Text())
	}
	rows.seek(from)
	var heads slab
	for size := 0; ; {
		key, value, ok := rows.next()
		if !ok {
			page.Next = store.Name{}
			return page, nil
		}
		if len(page.Rows)+len(page.Prefixes) == opts.Limit || size > store.MaxPageBytes {
			page.More = true
			return page, nil
		}
		name, ok := store.ParseName(key[len(all):])
		if !ok {
			return page, r.snap.stray(s3Rows, []byte(key))
		}
		if common, ok := store.CommonPrefix(name.Key, opts.Prefix, opts.Delimiter); ok {
			page.Prefixes = append(page.Prefixes, common)
			page.Next = store.Name{Key: store.Behind(common)}
			rows.seek(store.Behind(all + store.PrefixText(common)))
			continue
		}
		found, body := parseS3Row(key, value), []byte(nil)
		if opts.Bodies && found.body != "" {
			if found, body, ok = rows.whole(key); !ok {
				continue
			}
		}
		row := store.Row{Name: name, Version: store.Version(found.version), Head: heads.clone(found.head), Body: body}
		size += len(row.Head) + len(row.Body)
		page.Rows = append(page.Rows, row)
		page.Next = store.Name{Key: name.Key, ID: name.ID + "\x00"}
	}
}

// slab is the memory that copies of small values share: one large piece costs less than one for each.
type slab []byte

// Pieces of a slab grow up to so many bytes, which hold the heads of some hundred rows.
const slabBytes = 32 << 10

func (s *slab) clone(b []byte) []byte {
	if len(b) > cap(*s)-len(*s) {
		*s = make([]byte, 0, max(len(b), min(4*cap(*s), slabBytes)))
	}
	at := len(*s)
	*s = append(*s, b...)
	return (*s)[at:len(*s):len(*s)]
}

// detach has the rows from one key up to, but without, another one swept.
func (t *txn) detach(from, to string) {
	t.put(s3Removed, string(key64(t.next())), encodeRun(from, to))
}

func encodeRun(from, to string) []byte {
	b := append(make([]byte, 0, 2+len(from)+len(to)), byte(len(from)>>8), byte(len(from)))
	return append(append(b, from...), to...)
}

func decodeRun(b []byte) (from, to string) {
	n := int(b[0])<<8 | int(b[1])
	return string(b[2 : 2+n]), string(b[2+n:])
}

// sweepRows takes up to limit detached rows away, and returns how many there were. unread names those whose chunks are
// unknown.
func (s *Store) sweepRows(t *txn, limit int) (n int, unread error) {
	for chunks := 0; n < limit && chunks < sweepFIDs && t.err == nil; {
		id, ok := t.first(s3Removed)
		if !ok {
			break
		}
		from, to := decodeRun(t.get(s3Removed, []byte(id)))
		var keys, bodies, fids []string
		for c := t.seek(s3Rows, "", from); n+len(keys) < limit && chunks+len(fids) < sweepFIDs; {
			key, value, ok := c.next()
			if !ok || key >= to {
				from = to
				break
			}
			row := parseS3Row(key, value)
			found, err := s.rowFIDs(t, row)
			if err != nil {
				unread = errors.Join(unread, fmt.Errorf("removed row %x: its chunks stay where they are: %w", key, err))
			}
			keys, bodies, fids = append(keys, key), append(bodies, row.body), append(fids, found...)
			from = key + "\x00"
		}
		for i, key := range keys {
			t.delete(s3Rows, key)
			if bodies[i] != "" {
				t.delete(s3Bodies, bodies[i])
			}
		}
		t.addDrops(fids)
		if n, chunks = n+len(keys), chunks+len(fids); from == to {
			t.delete(s3Removed, id)
		} else {
			t.put(s3Removed, id, encodeRun(from, to)) // what is gone is not gone over again
		}
	}
	return n, unread
}

// rowFIDs returns the chunks that a row refers to.
func (s *Store) rowFIDs(t *txn, row s3Row) ([]string, error) {
	fids, err := s.opts.FIDs(row.head)
	if err == nil && row.body != "" {
		var more []string
		more, err = s.opts.FIDs(t.body(row.body))
		fids = append(fids, more...)
	}
	return fids, err
}
