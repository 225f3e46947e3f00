package bolt

import "fmt"

// maxDepth is more than any B+tree has. A deeper one has a page that refers to its own ancestor.
const maxDepth = 64

// treeCursor walks a B+tree of the file in key order. It fails at the first damaged page, so it never skips a key.
type treeCursor struct {
	pages pageFile
	path  []*step         // from the root down; steps below depth keep their memory for reuse
	depth int             // index of the current leaf in path
	visit func(*treePage) // called for each page below the root when it is read; may be nil

	// The current entry, valid until the cursor moves. key is nil at the end and after an error.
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
	c := &treeCursor{pages: pages, path: []*step{{treePage: *root}}}
	if !root.isOrdered(nil, nil) {
		c.err = c.disorder(root)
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
	c.key, c.value = nil, nil
	for c.depth = 0; c.err == nil; c.descend() {
		s := c.path[c.depth]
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
	s := c.path[c.depth]
	c.key, c.value = s.key(s.at), s.value(s.at)
}

// descend moves to the first element of the current branch's current child.
func (c *treeCursor) descend() {
	parent := c.path[c.depth]
	if c.depth++; c.depth == maxDepth {
		c.err = c.pages.damaged(parent.id, "refers to itself")
		return
	}
	if c.depth == len(c.path) {
		c.path = append(c.path, &step{})
	}
	s, id := c.path[c.depth], parent.child(parent.at)
	if s.at, s.limit = 0, parent.limit; parent.at+1 < parent.count {
		s.limit = parent.key(parent.at + 1)
	}
	// A seek nearby finds its page here already, and in order.
	if s.id == id && id != 0 && string(s.key(0)) == string(parent.key(parent.at)) {
		return
	}
	if c.err = c.pages.read(id, &s.treePage); c.err != nil {
		return
	}
	if !s.isOrdered(parent.key(parent.at), s.limit) {
		c.err = c.disorder(&s.treePage)
	} else if c.visit != nil {
		c.visit(&s.treePage)
	}
}

// rescue looks a key up in a damaged tree. It does not rely on the order inside a leaf, so a flipped key does not hide its neighbours.
func (f pageFile) rescue(p *treePage, key []byte, depth int) []byte {
	for i := range p.count {
		switch {
		case p.leaf && string(p.key(i)) == string(key):
			return p.value(i)
		case p.leaf || depth == maxDepth:
		case string(p.key(i)) <= string(key) && (i+1 == p.count || string(key) < string(p.key(i+1))):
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

// root returns the root page of a bucket.
func (s *snapshot) root(name []byte) (*treePage, error) {
	if p := s.roots[string(name)]; p != nil {
		return p, nil
	}
	c, err := s.tables()
	if err != nil {
		return nil, err
	}
	if c.seek(string(name)); c.err != nil {
		return nil, c.err
	}
	if string(c.key) != string(name) {
		return nil, s.db.damaged(fmt.Sprintf("table %q is missing", name))
	}
	p, err := s.pages().bucketRoot(name, c.value)
	if err != nil {
		return nil, err
	}
	if s.roots == nil {
		s.roots = make(map[string]*treePage)
	}
	s.roots[string(name)] = p
	return p, nil
}

// tables returns a cursor over the root bucket, whose entries are the buckets.
func (s *snapshot) tables() (*treeCursor, error) {
	var root treePage
	pages := s.pages()
	pages.flags = 1
	if err := pages.read(uint64(s.tx.Cursor().Bucket().Root()), &root); err != nil {
		return nil, err
	}
	return newTreeCursor(pages, &root), nil
}

// walk returns a cursor over a bucket. Its first move must be a seek.
func (s *snapshot) walk(b bucket) *treeCursor {
	if s.db.misplaced != nil {
		return &treeCursor{err: s.db.misplaced}
	}
	root, err := s.root(bucketNames[b])
	if err != nil {
		return &treeCursor{err: err}
	}
	return newTreeCursor(s.pages(), root)
}

func (s *snapshot) pages() pageFile {
	return pageFile{db: s.db, size: s.db.pageBytes, count: uint64(s.tx.Size()) / s.db.pageBytes}
}
