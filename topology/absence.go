package topology

import (
	"maps"
	"slices"
	"time"

	"weed/internal/blob"
)

// Absence is what is known of a server that was in the tree and is not any more. It never changes.
type Absence struct {
	Since time.Time
	// Earlier says that it may be away for longer: it has never reported to this tree, which was told of it.
	Earlier bool
	Held    []blob.VolumeID // what it had copies of, strays included
	// seen is when it was heard of last; zero for one that said goodbye.
	seen time.Time
	// address is where it was. replaced says that a server without volumes has first reported from there since.
	address  string
	replaced bool
}

// lose takes out a server that has said goodbye, has fallen silent, or whose address another one has.
func (t *Tree) lose(now time.Time, n *node, goodbye bool) {
	a := Absence{Since: now, Earlier: !n.heard, Held: slices.AppendSeq(slices.Collect(maps.Keys(n.volumes)), maps.Keys(n.strays))}
	a.address = n.at.URL
	if !goodbye {
		a.seen = n.seen
		if n.heard {
			a.Since = n.seen
		}
	}
	t.detach(n)
	t.absent[n.at.Name] = a
}

// replaceAt notes that a new, empty server stands in for the absent servers of an address.
func (t *Tree) replaceAt(address string) {
	for server, a := range t.absent {
		if a.address == address {
			a.replaced = true
			t.absent[server] = a
		}
	}
}

// AbsenceOf returns since when a server is away; false for one that is here, and for one that never was.
func (t *Tree) AbsenceOf(server string) (Absence, bool) {
	t.mu.RLock()
	defer t.mu.RUnlock()
	a, ok := t.absent[server]
	return a, ok
}

// AnyAbsent reports whether CountAbsent is above 0.
func (t *Tree) AnyAbsent() bool { return t.CountAbsent() > 0 }

// CountAbsent counts the servers that have gone away, were not being drained, and were not replaced.
func (t *Tree) CountAbsent() (n int) {
	t.mu.RLock()
	defer t.mu.RUnlock()
	for server, a := range t.absent {
		if !t.draining[server] && !a.replaced {
			n++
		}
	}
	return n
}
