package topology

import (
	"cmp"
	"slices"

	"weed/internal/blob"
	"weed/internal/wire"
)

// The columns of sets take slots, but they are neither copies nor strays. So no layout has them, and nothing picks, moves or adopts one.

// maxColumns is the most columns of a set.
const maxColumns = 32

// Column is a column as its server has last reported it.
type Column struct {
	wire.VolumeInfo
	Server      string // its name
	Incarnation uint64 // of the server
	// Doubts counts how often the column has come back, or has been shorter than before, since TrustColumn. Short tells the latter.
	Doubts int
	Short  bool
}

type column struct {
	info  wire.VolumeInfo
	node  *node
	round uint32
}

// columnHistory is what is remembered of the latest epoch of a column, also while no server reports it.
type columnHistory struct {
	epochLength
	doubts int
	short  bool
}

func (t *Tree) putColumn(n *node, info *wire.VolumeInfo) {
	id := blob.VolumeID(info.ID)
	c := n.columns[id]
	if c == nil {
		t.forget(n, id)
		c = &column{node: n}
		n.columns[id], t.columns[id] = c, append(t.columns[id], c)
	}
	c.info, c.round = *info, n.round
	t.noteColumnLength(info)
}

func (t *Tree) noteColumnLength(info *wire.VolumeInfo) {
	id, now := blob.VolumeID(info.ID), epochLength{info.Column.Epoch, ExtentOf(info).Length}
	switch h := t.histories[id]; {
	case info.Column.Phase == wire.ColumnFormer: // after a loss of the records, its successor may have the same epoch
	case t.volumes[id] != nil: // the column has become that volume
	case h == nil || now.epoch > h.epoch:
		t.histories[id], t.advanced[id] = &columnHistory{epochLength: now}, struct{}{}
	case now.epoch < h.epoch:
	case now.length > h.length:
		h.length, t.advanced[id] = now.length, struct{}{}
	case now.length < h.length && !h.short: // the mark stays, because later appends hide the gap
		h.short, h.doubts = true, h.doubts+1
	}
}

// recallColumn takes over a length that an earlier tree knew.
func (t *Tree) recallColumn(r Reached) {
	if h := t.histories[r.ID]; h == nil || r.Epoch > h.epoch {
		t.histories[r.ID] = &columnHistory{epochLength: epochLength{r.Epoch, r.Extent.Length}}
	} else if r.Epoch == h.epoch {
		h.length = max(h.length, r.Extent.Length)
	}
	for _, c := range t.columns[r.ID] {
		t.noteColumnLength(&c.info)
	}
}

func (h *columnHistory) reached(id blob.VolumeID) Reached {
	return Reached{ID: id, Epoch: h.epoch, Extent: Extent{Length: h.length}, Column: true}
}

func (t *Tree) dropColumn(c *column) {
	id := blob.VolumeID(c.info.ID)
	delete(c.node.columns, id)
	if t.columns[id] = slices.DeleteFunc(t.columns[id], func(other *column) bool { return other == c }); len(t.columns[id]) == 0 {
		delete(t.columns, id)
	}
	if h := t.histories[id]; h != nil && h.epoch == c.info.Column.Epoch && c.info.Column.Phase != wire.ColumnFormer {
		h.doubts++
	}
}

// TrustColumn follows the comparison of a column with the other columns. A doubt that has come up since that report stays.
func (t *Tree) TrustColumn(compared *Column) {
	t.mu.Lock()
	defer t.mu.Unlock()
	id, epoch := blob.VolumeID(compared.ID), compared.Column.Epoch
	if h := t.histories[id]; h == nil || h.epoch != epoch || h.doubts == compared.Doubts {
		t.histories[id], t.advanced[id] = &columnHistory{epochLength: epochLength{epoch, ExtentOf(&compared.VolumeInfo).Length}}, struct{}{}
		for _, c := range t.columns[id] {
			t.noteColumnLength(&c.info)
		}
	}
}

// Columns returns the columns whose set begins with an id, ordered by id and server.
func (t *Tree) Columns(first blob.VolumeID) (all []Column) {
	t.mu.RLock()
	defer t.mu.RUnlock()
	for position := range blob.VolumeID(maxColumns) {
		for _, c := range t.columns[first+position] {
			if c.info.Column.First != uint32(first) {
				continue
			}
			one := Column{VolumeInfo: c.info, Server: c.node.at.Name, Incarnation: c.node.incarnation}
			if h := t.histories[first+position]; h != nil && h.epoch == c.info.Column.Epoch {
				one.Doubts, one.Short = h.doubts, h.short
			}
			all = append(all, one)
		}
	}
	slices.SortFunc(all, func(a, b Column) int { return cmp.Or(cmp.Compare(a.ID, b.ID), cmp.Compare(a.Server, b.Server)) })
	return all
}

// ColumnHolders returns the names of the servers that report a column with an id.
func (t *Tree) ColumnHolders(id blob.VolumeID) (names []string) {
	t.mu.RLock()
	defer t.mu.RUnlock()
	for _, c := range t.columns[id] {
		names = append(names, c.node.at.Name)
	}
	return names
}

// WalkColumns calls f for each reported column, in any order. f must not use the tree, and must not keep the report.
func (t *Tree) WalkColumns(f func(*wire.VolumeInfo)) {
	t.mu.RLock()
	defer t.mu.RUnlock()
	for _, same := range t.columns {
		for _, c := range same {
			f(&c.info)
		}
	}
}

// InReportedSet reports whether a volume belongs to a set of which any column is reported.
func (t *Tree) InReportedSet(id blob.VolumeID) bool {
	t.mu.RLock()
	defer t.mu.RUnlock()
	for i := range blob.VolumeID(2 * maxColumns) {
		for _, c := range t.columns[id+i-maxColumns] {
			if set := &c.info.Column; uint32(id)-set.First < uint32(set.Data)+uint32(set.Parity) {
				return true
			}
		}
	}
	return false
}
