package plan

import (
	"cmp"
	"slices"

	"weed/internal/wire"
	"weed/topology"
)

// Needs reports whether stripes may be lost if a column on a broken disk is given up.
func (f *SetFacts) Needs(r *topology.Column) bool {
	own, k := int(r.ID-r.Column.First), f.Set.Scheme.Data
	if !f.isAt(r, own) || r.FileCount == 0 || f.countIntact() >= k {
		return false
	}
	// A dead disk has to make way for the rebuild, even if that rebuild depends on a read-only disk.
	readable := f.count(func(i int) bool { return f.isWhole(i) || f.isReported(i) && f.mayBeRead(i) && !hasGaps(f.Recorded(i)) })
	return readable < k || r == f.Recorded(own) && f.mayBeRead(own)
}

// TypicalColumn returns the report that shows best how much data a set has. It is the median, because a disk that returns as an older
// snapshot has deleted fragments again.
func (f *SetFacts) TypicalColumn() *wire.VolumeInfo {
	var all []*wire.VolumeInfo
	for position := range f.Set.Columns {
		// A column on a broken disk misses deletes and vacuums.
		if r := f.Recorded(position); r != nil && !r.Causes().Has(wire.ReadOnlyDisk) {
			all = append(all, &r.VolumeInfo)
		}
	}
	if all == nil {
		return &wire.VolumeInfo{}
	}
	slices.SortFunc(all, func(a, b *wire.VolumeInfo) int { return cmp.Compare(liveBytes(a), liveBytes(b)) })
	return all[len(all)/2]
}

func liveBytes(v *wire.VolumeInfo) uint64 { return v.SizeBytes - min(v.SizeBytes, v.DeletedByteCount) }

// storedBytes is DataBytes without the leaked fragments of a single column.
func (f *SetFacts) storedBytes() uint64 {
	return cmp.Or(liveBytes(f.TypicalColumn())*uint64(f.Set.Scheme.Data-f.count(f.isOrdinary)), f.DataBytes())
}
