package boltkv

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"sort"

	"weed/internal/meta/badsector"
)

// bbolt trusts its pages. With one flipped bit its cursor skips keys, panics or never returns, and Tx.Check misses a wrong count
// and crashes on a wrong offset. So all reads go through the pages here, and check each page before they use it. FORMAT.md has the layout.
const (
	pageHeadBytes   = 16
	elementBytes    = 16
	bucketHeadBytes = 16 // of a value of the root bucket: the root page and the sequence
	branchPage      = 1
	leafPage        = 2
)

var native = binary.NativeEndian

// pageFile reads the pages of one snapshot.
type pageFile struct {
	db     *file
	size   uint64 // of a page
	count  uint64 // of pages
	mapped []byte // the whole file; nil if pages are read by system calls
	flags  uint32 // of every leaf element: 1 in the root bucket, whose entries are buckets, and otherwise 0
	// thorough checks every element of a page. Reads of rows with checksums need only the header: a wrong element gives a
	// wrong checksum, or a child page that does not begin with the parent's key.
	thorough bool
}

// forScrub returns a thorough reader that does not use the mapping, so that the file does not count as the process's memory.
func (f pageFile) forScrub() pageFile {
	f.mapped, f.thorough = nil, true
	return f
}

// treePage is a branch or a leaf of a B+tree, with its overflow pages.
type treePage struct {
	id    uint64 // 0 for the leaf of a small bucket, which is stored inside the root bucket
	data  []byte
	leaf  bool
	count int
}

func (f *pageFile) damaged(id uint64, what string) error {
	return f.db.damaged(fmt.Sprintf("page %d %s", id, what))
}

// read reads a page into p, and checks the layout.
func (f *pageFile) read(id uint64, p *treePage) (err error) {
	if p.data, err = f.bytes(id, 1); err != nil {
		return err
	}
	used, ok := p.parse(id, f.flags, f.thorough)
	overflow := uint64(native.Uint32(p.data[12:]))
	if !ok || overflow != (used-1)/f.size {
		return f.damaged(id, "has a wrong header")
	}
	if overflow > 0 {
		if p.data, err = f.bytes(id, 1+overflow); err != nil {
			return err
		}
	}
	// bbolt fills the rest of a page with zeros. Other bytes are left over from a count or a length that has become too small.
	if rest := p.data[used:]; (f.thorough || p.count == 0) && len(bytes.TrimLeft(rest[:min(len(rest), elementBytes)], "\x00")) > 0 {
		return f.damaged(id, "holds more than its header says")
	}
	p.id = id
	return nil
}

// bytes returns n pages. They are valid as long as the snapshot.
func (f *pageFile) bytes(id, n uint64) ([]byte, error) {
	const unreadable = "can't be read (input/output error)"
	if id >= f.count || n > f.count-id {
		return nil, f.damaged(id, "is referred to, but does not exist")
	}
	// A page fault at a bad sector holds up the whole process, and a system call does not.
	if start, end := id*f.size, (id+n)*f.size; f.mapped != nil && !f.db.mayFault.Load() {
		return f.mapped[start:end:end], nil
	}
	for page := id; page < id+n; page++ {
		if _, bad := f.db.badPages.Load(page); bad {
			return nil, f.damaged(page, unreadable)
		}
	}
	data := make([]byte, n*f.size)
	switch read, err := f.db.unmapped.ReadAt(data, int64(id*f.size)); {
	case errors.Is(err, io.EOF):
		return nil, f.damaged(id, "is beyond the end of the file")
	case badsector.In(f.db.raw, err):
		page := id + uint64(read)/f.size
		f.db.badPages.Store(page, nil)
		f.db.mayFault.Store(true)
		return nil, f.damaged(page, unreadable)
	case err != nil:
		return nil, err
	}
	return data, nil
}

// parse reads the header and returns how many bytes are in use. Keys and values must follow the elements without a gap.
// Unless it is thorough, parse checks that for the first element only, which proves the count.
func (p *treePage) parse(id uint64, flags uint32, thorough bool) (used uint64, ok bool) {
	if len(p.data) < pageHeadBytes {
		return 0, false
	}
	kind := native.Uint16(p.data[8:])
	p.leaf, p.count = kind == leafPage, int(native.Uint16(p.data[10:]))
	used = uint64(pageHeadBytes + p.count*elementBytes)
	if native.Uint64(p.data) != id || !p.leaf && (kind != branchPage || p.count == 0) || used > uint64(len(p.data)) {
		return 0, false
	}
	for i := range p.count {
		start, keyBytes, valueBytes := p.element(i)
		if start != used || keyBytes == 0 || p.leaf && native.Uint32(p.data[pageHeadBytes+i*elementBytes:]) != flags {
			return 0, false
		}
		if !thorough {
			start, keyBytes, valueBytes = p.element(p.count - 1)
			return start + keyBytes + valueBytes, true
		}
		used += keyBytes + valueBytes
	}
	return used, true
}

// element returns where key i starts, and the lengths of the key and of the value after it.
func (p *treePage) element(i int) (start, keyBytes, valueBytes uint64) {
	at := pageHeadBytes + i*elementBytes
	e := p.data[at : at+elementBytes]
	if p.leaf {
		e, valueBytes = e[4:], uint64(native.Uint32(e[12:]))
	}
	return uint64(at) + uint64(native.Uint32(e)), uint64(native.Uint32(e[4:])), valueBytes
}

func (p *treePage) key(i int) []byte {
	start, n, _ := p.element(i)
	return p.part(start, n)
}

func (p *treePage) value(i int) []byte {
	start, keyBytes, n := p.element(i)
	return p.part(start+keyBytes, n)
}

// An overrun is the panic for an element that points beyond the page with this id. Only damage causes it. It is no error value, because
// every comparison of a search would have to check that value.
type overrun uint64

func (o overrun) String() string {
	return fmt.Sprintf("an element of page %d ends beyond that page", uint64(o))
}

func (p *treePage) part(start, n uint64) []byte {
	if start+n > uint64(len(p.data)) {
		panic(overrun(p.id))
	}
	return p.data[start : start+n : start+n]
}

func (p *treePage) child(i int) uint64 { return native.Uint64(p.data[pageHeadBytes+i*elementBytes+8:]) }

// search returns the index of the first key that is not less than key.
func (p *treePage) search(key string) int {
	return sort.Search(p.count, func(i int) bool { return string(p.key(i)) >= key })
}

// isOrdered reports whether the keys ascend, begin with first, and stay below limit. A bound that is nil is not checked.
func (p *treePage) isOrdered(first, limit []byte) bool {
	if p.count == 0 {
		return first == nil
	}
	last := p.key(0)
	if first != nil && !bytes.Equal(first, last) {
		return false
	}
	for i := 1; i < p.count; i++ {
		key := p.key(i)
		if bytes.Compare(last, key) >= 0 {
			return false
		}
		last = key
	}
	return limit == nil || bytes.Compare(last, limit) < 0
}

// bucketRoot returns the root page of the bucket that a value of the root bucket describes.
func (f pageFile) bucketRoot(name, value []byte) (*treePage, error) {
	p := &treePage{}
	if len(value) == bucketHeadBytes {
		return p, f.read(native.Uint64(value), p)
	}
	if len(value) > bucketHeadBytes && native.Uint64(value) == 0 {
		p.data = bytes.Clone(value[bucketHeadBytes:])
		if used, ok := p.parse(0, 0, true); ok && p.leaf && used == uint64(len(p.data)) {
			return p, nil
		}
	}
	return nil, f.db.damaged(fmt.Sprintf("table %q has a wrong header", name))
}
