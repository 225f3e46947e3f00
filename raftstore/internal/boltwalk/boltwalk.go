// Package boltwalk reads a bbolt file without trusting it.
//
// bbolt checks only its two meta pages. Other damage makes it panic on a goroutine of its own, or silently hides rows. It also falls back
// from a damaged meta page to the previous transaction, and so forgets a commit. Walk finds all of this before bbolt opens the file.
package boltwalk

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/fnv"
	"io"
)

// ErrDamaged says that the file is not as bbolt has written it.
var ErrDamaged = errors.New("the file is damaged")

// A page is a header and its elements, and then their keys and values without gaps. Numbers have the machine's byte order.
//
//	header          id 8, flags 2, count 2, overflow 4
//	leaf element    flags 4, position 4, key bytes 4, value bytes 4
//	branch element  position 4, key bytes 4, child 8
//	meta            magic 4, version 4, page bytes 4, flags 4, root 8, sequence 8, free list 8, pages 8, transaction 8, checksum 8
//	bucket          root 8, sequence 8, and a page if root is 0
const (
	headerBytes, elementBytes, metaBytes, bucketBytes = 16, 16, 64, 16
	branchFlag, leafFlag, metaFlag                    = 1, 2, 4
	emptyFilePages                                    = 4 // two meta pages, a free list and an empty root
	bucketFlag                                        = 1
)

var native = binary.NativeEndian

type walker struct {
	file             io.ReaderAt
	pageBytes, pages uint64
	used             map[uint64]bool
}

// visitor gets the rows of one bucket in order.
type visitor func(flags uint32, key, value []byte) error

// Walk calls visit for each row of each bucket, in order. Buckets have no buckets in them. It returns the names of the buckets.
// Errors: ErrDamaged, those of visit, or those of the file.
func Walk(file io.ReaderAt, visit func(bucket string, key, value []byte) error) (buckets []string, err error) {
	w := &walker{file: file, used: map[uint64]bool{}}
	root, err := w.readMetas()
	if err != nil {
		return nil, err
	}
	err = w.tree(root, new([]byte), func(flags uint32, name, bucket []byte) error {
		if buckets = append(buckets, string(name)); flags != bucketFlag || len(bucket) < bucketBytes {
			return damaged("%.20q is no bucket", name)
		}
		row := func(flags uint32, key, value []byte) error {
			if flags != 0 {
				return damaged("the row %.20q has flags", key)
			}
			return visit(string(name), key, value)
		}
		if root := native.Uint64(bucket); root != 0 {
			return w.tree(root, new([]byte), row)
		}
		end, err := w.page(bucket[bucketBytes:], new([]byte), row)
		if err == nil && (end != uint64(len(bucket)-bucketBytes) || native.Uint64(bucket[bucketBytes:]) != 0) {
			return damaged("the bucket %.20q has a wrong header", name)
		}
		return err
	})
	return buckets, err
}

func damaged(format string, args ...any) error {
	return fmt.Errorf("%w: %s", ErrDamaged, fmt.Sprintf(format, args...))
}

func (w *walker) read(at, n uint64) ([]byte, error) {
	b := make([]byte, n)
	_, err := w.file.ReadAt(b, int64(at))
	if errors.Is(err, io.EOF) {
		return nil, damaged("it ends before byte %d", at+n)
	}
	return b, err
}

// readMetas wants both pages intact, because a damaged page does not tell whether it was the newer one. A crash tears neither: each is one sector.
func (w *walker) readMetas() (root uint64, err error) {
	var newest uint64
	for id := range uint64(2) {
		page, err := w.read(id*w.pageBytes, headerBytes+metaBytes)
		if err != nil {
			return 0, err
		}
		meta, sum := page[headerBytes:], fnv.New64a()
		_, _ = sum.Write(meta[:metaBytes-8]) // never fails
		if sum.Sum64() != native.Uint64(meta[metaBytes-8:]) || native.Uint64(page) != id || native.Uint16(page[8:]) != metaFlag {
			return 0, damaged("page %d has a wrong checksum", id)
		}
		w.pageBytes = uint64(native.Uint32(meta[8:]))
		if transaction := native.Uint64(meta[48:]); transaction >= newest {
			newest, root, w.pages = transaction, native.Uint64(meta[16:]), native.Uint64(meta[40:])
		}
	}
	return root, nil
}

// tree visits the rows below a page. last is the key before them, and then their last key.
func (w *walker) tree(id uint64, last *[]byte, visit visitor) error {
	if id < 2 || id >= w.pages {
		return damaged("a page refers to page %d of %d", id, w.pages)
	}
	page, err := w.read(id*w.pageBytes, w.pageBytes)
	if err != nil {
		return err
	}
	pages := 1 + uint64(native.Uint32(page[12:]))
	if native.Uint64(page) != id || pages > w.pages-id {
		return damaged("page %d has a wrong header", id)
	}
	for i := range pages {
		if w.used[id+i] {
			return damaged("page %d is used twice", id+i)
		}
		w.used[id+i] = true
	}
	if pages > 1 {
		if page, err = w.read(id*w.pageBytes, pages*w.pageBytes); err != nil {
			return err
		}
	}
	end, err := w.page(page, last, visit)
	if err == nil && (end+w.pageBytes-1)/w.pageBytes != pages {
		return damaged("page %d has a wrong length", id)
	}
	return err
}

// page visits the rows in and below a page, and returns where its content ends.
func (w *walker) page(page []byte, last *[]byte, visit visitor) (end uint64, err error) {
	if len(page) < headerBytes {
		return 0, damaged("a bucket has no page")
	}
	id, flags, count := native.Uint64(page), native.Uint16(page[8:]), uint64(native.Uint16(page[10:]))
	// Only an inline page, or the root of a new file, may be empty.
	if end = headerBytes + count*elementBytes; flags != leafFlag && (flags != branchFlag || id == 0) || end > uint64(len(page)) ||
		count == 0 && id != 0 && w.pages > emptyFilePages {
		return 0, damaged("page %d has a wrong header", id)
	}
	for i := range count {
		at := headerBytes + i*elementBytes
		e := page[at:]
		position, keyBytes, valueBytes := uint64(native.Uint32(e)), uint64(native.Uint32(e[4:])), uint64(0)
		if flags == leafFlag {
			position, keyBytes, valueBytes = keyBytes, uint64(native.Uint32(e[8:])), uint64(native.Uint32(e[12:]))
		}
		if at+position != end || keyBytes == 0 || end+keyBytes+valueBytes > uint64(len(page)) {
			return 0, damaged("element %d of page %d is misplaced", i, id)
		}
		key, value := page[end:end+keyBytes], page[end+keyBytes:end+keyBytes+valueBytes]
		if end += keyBytes + valueBytes; bytes.Compare(key, *last) <= 0 {
			return 0, damaged("the keys of page %d are out of order", id)
		}
		if flags == leafFlag {
			*last, err = key, visit(native.Uint32(e), key, value)
		} else {
			err = w.tree(native.Uint64(e[8:]), last, func(flags uint32, below, value []byte) error {
				if bytes.Compare(below, key) < 0 {
					return damaged("the keys below page %d are out of order", id)
				}
				return visit(flags, below, value)
			})
		}
		if err != nil {
			return 0, err
		}
	}
	return end, nil
}
