package boltkv

import (
	"sync"

	"weed/internal/meta/kv"
)

// generation holds the writes of consecutive commits. It keeps the older values of a row, too, so that a reader sees one position
// while commits are added. All these values are in one log, which bounds them.
type generation struct {
	kv.Point              // after its last commit
	mu       sync.RWMutex // only the committer writes
	tables   [kv.Tables]table
}

func (g *generation) isEmpty() bool {
	for i := range g.tables {
		if g.tables[i].heads[0] != nil {
			return false
		}
	}
	return true
}

// deletions counts the rows whose last change has deleted them. Nothing may be added meanwhile.
func (g *generation) deletions() (rows int) {
	for i := range g.tables {
		for n := g.tables[i].heads[0]; n != nil; n = n.next {
			if n.value == nil {
				rows++
			}
		}
	}
	return rows
}

// get returns the value that a row had at a position. ok is false if the generation is nil, or had not changed the row by then.
func (g *generation) get(t kv.Table, key string, position uint64) (value []byte, ok bool) {
	if g == nil {
		return nil, false
	}
	g.mu.RLock()
	defer g.mu.RUnlock()
	if n := g.tables[t].byKey[key]; n != nil {
		return n.valueAt(position)
	}
	return nil, false
}

// add moves the rows of the next commit into the generation. The commit's own generation must not be used again.
func (g *generation) add(next *generation) {
	g.mu.Lock()
	defer g.mu.Unlock()
	for i := range next.tables {
		t := &g.tables[i]
		for n := next.tables[i].heads[0]; n != nil; {
			after := n.next
			if old := t.byKey[n.key]; old != nil {
				older := old.version
				old.version = version{value: n.value, position: n.position, older: &older}
			} else {
				t.insert(n)
			}
			n = after
		}
	}
	g.Point = next.Point
}

// commit returns the newest values as one commit. Nothing may be added meanwhile.
func (g *generation) commit() kv.Commit {
	rows := 0
	for i := range g.tables {
		rows += len(g.tables[i].byKey)
	}
	writes := make([]kv.Write, 0, rows)
	for i := range g.tables {
		for n := g.tables[i].heads[0]; n != nil; n = n.next {
			writes = append(writes, kv.Write{Table: kv.Table(i), Key: n.key, Value: n.value})
		}
	}
	return kv.Commit{Point: g.Point, Writes: writes}
}

// layerCursor walks the rows that a generation had changed at a position.
type layerCursor struct {
	g        *generation
	position uint64
	node     *node // nil at the end
	value    []byte
}

func (c *layerCursor) start(g *generation, t kv.Table, from string, position uint64) {
	if c.g, c.position = g, position; g != nil {
		g.mu.RLock()
		c.stopAt(g.tables[t].seek(from))
		g.mu.RUnlock()
	}
}

func (c *layerCursor) next() {
	c.g.mu.RLock()
	c.stopAt(c.node.next)
	c.g.mu.RUnlock()
}

// stopAt moves to the first visible row from n on.
func (c *layerCursor) stopAt(n *node) {
	for c.node = n; c.node != nil; c.node = c.node.next {
		var visible bool
		if c.value, visible = c.node.valueAt(c.position); visible {
			return
		}
	}
}

// merge walks several generations together. If a key is in more than one, the first generation wins.
type merge [3]layerCursor

// peek returns the next row. key is "" at the end, and value is nil for a deleted row.
func (m *merge) peek() (key string, value []byte) {
	for i := range m {
		if c := &m[i]; c.node != nil && (key == "" || c.node.key < key) {
			key, value = c.node.key, c.value
		}
	}
	return key, value
}

// skip moves past key in every generation that is positioned at it.
func (m *merge) skip(key string) {
	for i := range m {
		if c := &m[i]; c.node != nil && c.node.key == key {
			c.next()
		}
	}
}
