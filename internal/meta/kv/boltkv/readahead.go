package boltkv

import "weed/internal/disk/vfs"

const (
	// maxGapPages lets a leaf follow another although overflow pages, a branch or a page that was freed are between them.
	maxGapPages = 8
	// The distance to read ahead grows by aheadPerLeaf with each leaf of a run, so that a short scan reads little more than it needs.
	aheadPerLeaf, maxAheadPages = 8, 256
)

// readAhead follows the leaves that a cursor visits. The kernel does not read ahead in the mapping, because that would make each lookup
// expensive. And only the branches know whether the next pages of the file have the next keys.
type readAhead struct {
	last     uint64 // the leaf that was read last, or 0 if that was the last child of its branch
	run      uint64 // how many leaves in a row were read in the order of their keys
	from, to uint64 // the pages that were last asked for
}

// next comes before the current child of a branch is read. It returns the pages to read with one request, which are mostly none.
func (r *readAhead) next(parent *step) (from, to uint64) {
	leaf, before := parent.child(parent.at), uint64(0)
	if parent.at > 0 {
		before = parent.child(parent.at - 1)
	}
	if before != r.last {
		*r = readAhead{}
	}
	if r.last, r.run = leaf, r.run+1; parent.at+1 == parent.count {
		r.last = 0
	}
	if r.run <= 2 || r.from <= leaf && leaf < r.to { // any lookup may touch two leaves
		return 0, 0
	}
	end, limit := leaf, leaf+min(r.run*aheadPerLeaf, maxAheadPages)
	for i := parent.at + 1; i < parent.count && end < limit && parent.child(i) > end && parent.child(i)-end <= maxGapPages; i++ {
		end = parent.child(i)
	}
	if end == leaf {
		return 0, 0
	}
	r.from, r.to = leaf, end+1
	return r.from, r.to
}

// prefetch has the system read some pages. Nothing is read unasked from a disk with bad sectors, because each attempt may take seconds.
func (f *pageFile) prefetch(from, to uint64) {
	if from >= to || f.db.mayFault.Load() {
		return
	}
	if disk, ok := f.db.unmapped.(vfs.Prefetcher); ok {
		disk.Prefetch(int64(from*f.size), int64((to-from)*f.size))
	}
}
