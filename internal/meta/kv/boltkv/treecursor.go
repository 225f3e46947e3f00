package boltkv

import "bytes"

// maxDepth exceeds the depth of any valid B+tree. A deeper tree has a page that refers to its own ancestor.
const maxDepth = 64

// treeCursor walks a B+tree of the file in key order. It fails at the first damaged page, so it never skips a key.
type treeCursor struct {
	pages  pageFile
	path   []step          // from the root down; steps below depth are kept for the next seek
	depth  int             // index of the current leaf in path
	visit  func(*treePage) // called for each page below the root when it is read; may be nil
	broken error           // the error from reading the root
	ahead  readAhead
	// The current entry. key is nil at the end and after an error.
	key, value []byte
	err        error
}

// step is a page on the way from the root to the current entry.
type step struct {
	treePage
	at    int
	limit []byte // all keys are below it; nil if there is no limit
}

func newTreeCursor(pages pageFile, root *treePage) *treeCursor {
	c := &treeCursor{pages: pages, path: append(make([]step, 0, 5), step{treePage: *root})}
	if pages.thorough && !root.isOrdered(nil, nil) {
		c.broken = c.disorder(root)
	}
	return c
}

func (c *treeCursor) disorder(p *treePage) error {
	if p.id == 0 {
		return c.pages.db.damaged("the keys of a small table are out of order")
	}
	return c.pages.damaged(p.id, "has keys that are out of order")
}

// seekBefore moves to the last key that is less than from, so that next moves to the first key that is not. key is nil if no key is less.
func (c *treeCursor) seekBefore(from string) {
	c.key, c.value, c.err = nil, nil, c.broken
	for c.depth = 0; c.err == nil; c.descend() {
		s := &c.path[c.depth]
		if s.at = s.search(from) - 1; s.leaf {
			if s.at >= 0 {
				c.key, c.value = s.key(s.at), s.value(s.at)
			}
			return
		}
		s.at = max(s.at, 0)
	}
}

// seek moves to the first key that is not less than from.
func (c *treeCursor) seek(from string) {
	c.seekBefore(from)
	c.next()
}

// next moves to the next key.
func (c *treeCursor) next() {
	c.key, c.value = nil, nil
	if c.err != nil {
		return
	}
	up := c.depth
	for up >= 0 && c.path[up].at+1 >= c.path[up].count {
		up--
	}
	if up < 0 {
		return
	}
	c.path[up].at++
	for c.depth = up; !c.path[c.depth].leaf; {
		if c.descend(); c.err != nil {
			return
		}
	}
	s := &c.path[c.depth]
	c.key, c.value = s.key(s.at), s.value(s.at)
}

// descend moves to the first element of the current branch's current child.
func (c *treeCursor) descend() {
	if c.depth++; c.depth == maxDepth {
		c.err = c.pages.damaged(c.path[c.depth-1].id, "refers to itself")
		return
	}
	if c.depth == len(c.path) {
		c.path = append(c.path, step{})
	}
	parent, s := &c.path[c.depth-1], &c.path[c.depth]
	id, first := parent.child(parent.at), parent.key(parent.at)
	if s.at, s.limit = 0, parent.limit; parent.at+1 < parent.count {
		s.limit = parent.key(parent.at + 1)
	}
	// After a nearby seek, the page is already loaded and checked.
	if s.id == id && id != 0 && bytes.Equal(s.key(0), first) {
		return
	}
	if s.leaf { // all leaves have the same depth
		c.pages.prefetch(c.ahead.next(parent))
	}
	if c.err = c.pages.read(id, &s.treePage); c.err == nil {
		if s.count == 0 || !bytes.Equal(s.key(0), first) || c.pages.thorough && !s.isOrdered(first, s.limit) {
			c.err = c.disorder(&s.treePage)
		} else if c.visit != nil {
			c.visit(&s.treePage)
		}
	}
	if c.err != nil {
		s.id = 0
	}
}

// checkSiblings checks the headers of the pages beside the current path. After a deletion bbolt may merge them into its pages.
func (c *treeCursor) checkSiblings() {
	pages := c.pages
	pages.thorough = false
	for _, parent := range c.path[:c.depth] {
		for _, i := range []int{parent.at - 1, parent.at + 1} {
			if i < 0 || i == parent.count || c.err != nil {
				continue
			}
			var p treePage
			if c.err = pages.read(parent.child(i), &p); c.err == nil && (p.count == 0 || !bytes.Equal(p.key(0), parent.key(i))) {
				c.err = c.disorder(&p)
			}
		}
	}
}

// rescue looks a key up in a damaged tree. It does not rely on the order inside a leaf, so a flipped key does not hide its neighbours.
func (f pageFile) rescue(p *treePage, key string, depth int) []byte {
	for i := range p.count {
		switch {
		case p.leaf && string(p.key(i)) == key:
			return p.value(i)
		case p.leaf || depth == maxDepth:
		case string(p.key(i)) <= key && (i+1 == p.count || key < string(p.key(i+1))):
			var child treePage
			if f.read(p.child(i), &child) != nil {
				continue
			}
			if value := f.rescue(&child, key, depth+1); value != nil {
				return value
			}
		}
	}
	return nil
}
