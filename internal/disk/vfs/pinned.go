package vfs

// sendfile and splice do not copy. A socket refers to the file's pages in the page cache until the receiver has read them, which can
// be long after the sender has closed the file and the socket, or has exited. The references pin those pages.
//
// Linux caches files in folios: aligned groups of one to several hundred pages. A hole or a truncation removes the folios that it
// covers completely from the file, and leaves their bytes unchanged. But a folio that it covers partly is zeroed in place, and so
// are the bytes in the socket.

// Pinned records which pages of a file may have been pinned when FindPinned was called. The zero value has no pages.
type Pinned struct {
	pages      []uint64 // one bit for each page; nil if no page is pinned
	pageBytes  int64
	folioBytes int64 // size of the largest folio, so no folio crosses a multiple of it
}

// Any reports whether any page is pinned.
func (p *Pinned) Any() bool { return p.pages != nil }

// Shrink returns the largest part of a hole whose ends are not inside a pinned folio. The result may be empty.
// The arguments and the results are multiples of HoleBytes.
func (p *Pinned) Shrink(from, to int64) (int64, int64) {
	for from < to && p.isInsideFolio(from) {
		from += HoleBytes
	}
	for from < to && p.isInsideFolio(to) {
		to -= HoleBytes
	}
	return from, to
}

// isInsideFolio reports whether the bytes on both sides of an offset may belong to the same pinned folio.
func (p *Pinned) isInsideFolio(offset int64) bool {
	return p.has(offset) && offset%p.folioBytes != 0 && p.has(offset-1)
}

func (p *Pinned) has(offset int64) bool {
	if !p.Any() {
		return false
	}
	page := offset / p.pageBytes
	return page/64 < int64(len(p.pages)) && p.pages[page/64]&(1<<(page%64)) != 0
}
