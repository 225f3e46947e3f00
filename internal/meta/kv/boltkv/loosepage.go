package boltkv

import "iter"

// readLoosely reads a page whose header may be damaged. It derives count and length from the elements, and guesses where they
// disagree. Checksums decide later what is a row. A page that can't be read is an empty leaf.
func (f pageFile) readLoosely(id uint64) *treePage {
	p := &treePage{id: id, leaf: true}
	if p.data, _ = f.bytes(id, 1); p.data == nil {
		p.data = make([]byte, f.size)
		return p
	}
	pages := 1 + uint64(native.Uint32(p.data[12:]))
	p.leaf = native.Uint16(p.data[8:]) != branchPage
	p.count = p.looseCount()
	if p.count > 0 && p.leaf {
		start, keyBytes, valueBytes := p.element(p.count - 1)
		if need := (start + keyBytes + valueBytes + f.size - 1) / f.size; need <= maxPageBytes/f.size && (need > pages || pages > maxPageBytes/f.size) {
			pages = need
		}
	}
	if pages > 1 && pages <= maxPageBytes/f.size {
		if data, _ := f.bytes(id, min(pages, f.count-id)); data != nil {
			p.data = data
		}
	}
	return p
}

// maxPageBytes is an upper bound for a page with its overflow pages. bbolt puts up to four values of any size into one leaf.
const maxPageBytes = 64 << 20

// looseCount returns the count in the header, or the count that the first element implies if that is higher.
func (p *treePage) looseCount() int {
	most := (len(p.data) - pageHeadBytes) / elementBytes
	if most < 1 {
		return 0
	}
	count := int(native.Uint16(p.data[10:]))
	start, _, _ := p.element(0)
	implied := int(min(start/elementBytes-1, uint64(most+1)))
	if start%elementBytes == 0 && implied <= most && (implied > count || count > most || !p.isElement(count-1)) {
		return implied
	}
	return min(count, most)
}

// isElement reports whether element i > 0 starts where the previous element ends.
func (p *treePage) isElement(i int) bool {
	if i <= 0 {
		return true
	}
	before, keyBytes, valueBytes := p.element(i - 1)
	start, _, _ := p.element(i)
	return start == before+keyBytes+valueBytes
}

// looseRows yields the entries of a leaf. An entry that points outside the page has a nil key.
func (p *treePage) looseRows() iter.Seq2[[]byte, []byte] {
	return func(yield func(key, value []byte) bool) {
		for i := 0; i < p.count && p.leaf; i++ {
			var key, value []byte
			if start, keyBytes, valueBytes := p.element(i); keyBytes > 0 && start+keyBytes+valueBytes <= uint64(len(p.data)) {
				key, value = p.key(i), p.value(i)
			}
			if !yield(key, value) {
				return
			}
		}
	}
}

// inlineLeaves returns the leaves of the small tables that are stored in the root page.
func (p *treePage) inlineLeaves() (leaves []*treePage) {
	for _, value := range p.looseRows() {
		if len(value) > bucketHeadBytes+pageHeadBytes {
			leaf := &treePage{data: value[bucketHeadBytes:], leaf: true}
			leaf.count = leaf.looseCount()
			leaves = append(leaves, leaf)
		}
	}
	return leaves
}
