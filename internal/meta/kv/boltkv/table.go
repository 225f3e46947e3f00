package boltkv

import (
	"math/bits"
	"math/rand/v2"
)

// maxHeight of a node: enough for some ten million entries of a table.
const maxHeight = 12

// table is an ordered map of the changed rows of one kv.Table. The zero value is empty. It is a skip list for the order, and also a
// map, because most look-ups are for one key.
type table struct {
	byKey map[string]*node
	heads [maxHeight]*node
}

// node is a changed row.
type node struct {
	key string
	version
	next  *node
	tower []*node // the next nodes of height 2 and more
}

// version is the value of a row from a position on.
type version struct {
	value    []byte // nil if the row is deleted
	position uint64
	older    *version
}

// valueAt returns the value at a position. ok is false if the row was first changed later.
func (n *node) valueAt(position uint64) (value []byte, ok bool) {
	for v := &n.version; v != nil; v = v.older {
		if v.position <= position {
			return v.value, true
		}
	}
	return nil, false
}

func (n *node) at(level int) *node {
	if level == 0 {
		return n.next
	}
	return n.tower[level-1]
}

// seek returns the first entry whose key is not less than from.
func (t *table) seek(from string) *node {
	var before *node // nil stands for the heads
	for level := maxHeight - 1; level >= 0; level-- {
		before = t.last(before, level, from)
	}
	return t.after(before, 0)
}

// last follows a level from node n, and returns the last node whose key is less than key.
func (t *table) last(n *node, level int, key string) *node {
	for {
		next := t.after(n, level)
		if next == nil || next.key >= key {
			return n
		}
		n = next
	}
}

func (t *table) after(n *node, level int) *node {
	if n == nil {
		return t.heads[level]
	}
	return n.at(level)
}

// set replaces the newest value of a row, and returns the previous value.
func (t *table) set(key string, value []byte, position uint64) (old []byte, existed bool) {
	if n := t.byKey[key]; n != nil {
		old, n.value, n.position = n.value, value, position
		return old, true
	}
	n := &node{key: key, version: version{value: value, position: position}}
	if height := drawHeight(); height > 1 {
		n.tower = make([]*node, height-1)
	}
	t.insert(n)
	return nil, false
}

// insert links a node whose key is new.
func (t *table) insert(n *node) {
	if t.byKey == nil {
		t.byKey = make(map[string]*node, enough) // a transaction's table need not grow
	}
	t.byKey[n.key] = n
	var before *node
	for level := maxHeight - 1; level >= 0; level-- {
		if before = t.last(before, level, n.key); level <= len(n.tower) {
			t.link(n, level, t.after(before, level))
			t.link(before, level, n)
		}
	}
}

// remove unlinks the node of a key.
func (t *table) remove(key string) {
	n := t.byKey[key]
	delete(t.byKey, key)
	var before *node
	for level := maxHeight - 1; level >= 0; level-- {
		if before = t.last(before, level, key); level <= len(n.tower) {
			t.link(before, level, n.at(level))
		}
	}
}

func (t *table) link(n *node, level int, next *node) {
	switch {
	case n == nil:
		t.heads[level] = next
	case level == 0:
		n.next = next
	default:
		n.tower[level-1] = next
	}
}

// drawHeight picks a random height for a node. Each further level has a probability of one in four.
func drawHeight() int { return min(1+bits.TrailingZeros32(rand.Uint32())/2, maxHeight) }
