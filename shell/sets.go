package shell

import (
	"weed/client"
)

// This file tells check and disk.giveup what the sets of columns can bear.

func isColumn(v *client.Volume) bool { return v.Column.Set != 0 }

func isOnWorkingDisk(at client.VolumeCopy) bool {
	return !at.Stray && !at.BrokenDisk
}

func isParity(v *client.Volume) bool {
	return isColumn(v) && v.ID-v.Column.First >= uint32(v.Column.Data)
}

// The kinds of volume.list.
const kindVolume, kindColumn = "volume", "column"

func kindOf(v *client.Volume) string {
	if isColumn(v) {
		return kindColumn
	}
	return kindVolume
}

// columnsUp counts the columns of each set that a server has.
type columnsUp map[uint64]int

func countColumns(all []client.Volume) columnsUp {
	up := columnsUp{}
	for i := range all {
		if v := &all[i]; isColumn(v) && copiesOf(v) > 0 {
			up[v.Column.Set]++
		}
	}
	return up
}

// isLost reports whether some blobs of a volume can neither be read nor computed now.
func (up columnsUp) isLost(v *client.Volume) bool {
	return isLost(v) && (!isColumn(v) || up[v.Column.Set] < int(v.Column.Data))
}

func repairableText(fragments int64) string {
	return count(int(fragments), "fragment is", "fragments are") + " missing or damaged. Reads compute the data from the other disks until the repair has ended."
}
