package topology

import (
	"cmp"
	"slices"
)

// rank is the place of a server among those of its rack that have free slots. The lot decides between equals; it is drawn anew
// whenever the slots change.
type rank struct {
	free int
	lot  uint64
}

func compareRanks(a, b rank) int {
	return cmp.Or(-cmp.Compare(a.free, b.free), cmp.Compare(a.lot, b.lot))
}

// rankNode keeps the rack's servers with free slots in order, those with the most first, so that a place is found without a look
// at all servers.
func (t *Tree) rankNode(n *node, free int) {
	if n.rank.free == free {
		return
	}
	r := n.rack
	find := func(at rank) int {
		i, _ := slices.BinarySearchFunc(r.open, at, func(n *node, at rank) int { return compareRanks(n.rank, at) })
		return i
	}
	if n.rank.free > 0 {
		i := find(n.rank)
		for r.open[i] != n { // two may have drawn one lot
			i++
		}
		r.open = slices.Delete(r.open, i, i+1)
	}
	n.rank = rank{free, t.rng.Uint64()}
	if free > 0 {
		r.open = slices.Insert(r.open, find(n.rank), n)
	}
}

// firstOpen returns the server of a rack with the most free slots that suits, nil for none.
func (t *Tree) firstOpen(r *rack, suits func(*node) bool) *node {
	for _, n := range r.open {
		t.looks++
		if suits(n) {
			return n
		}
	}
	return nil
}
