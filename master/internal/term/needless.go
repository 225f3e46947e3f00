package term

import (
	"sync/atomic"

	"weed/master/state"
)

// A ColumnName identifies a column in one epoch.
type ColumnName struct {
	Set, Epoch uint64
	ID         uint32
}

// Needless has the columns whose skipped keys no object needs. A new leader begins without any, which only delays deletions.
type Needless struct {
	columns atomic.Pointer[map[ColumnName]bool]
}

// Replace takes over a map, which must not change afterwards.
func (n *Needless) Replace(columns map[ColumnName]bool) { n.columns.Store(&columns) }

// In returns wire.ColumnCommand.Needless for a set.
func (n *Needless) In(set *state.Set) (ids []uint32) {
	columns := n.columns.Load()
	for position, c := range set.Columns {
		if id := uint32(set.VolumeID(position)); columns != nil && (*columns)[ColumnName{set.ID, c.Epoch, id}] {
			ids = append(ids, id)
		}
	}
	return ids
}
