// Package capacity judges whether the data of a restore, an import or a mirror fits into a store.
package capacity

import (
	"fmt"

	"weed/internal/cluster/problems"
	"weed/internal/text/amount"
	"weed/internal/wire"
)

// Demand compares new data with the usable space that weed status reports. Neither figure counts copies or parity.
type Demand struct{ NeedBytes, UsableBytes uint64 }

// Usable returns how much more data a store takes.
func Usable(o *wire.Overview) uint64 { return problems.SpaceOf(o).UsableBytes }

// IsDoubtful reports whether the data is larger than the usable space.
func (d Demand) IsDoubtful() bool { return d.NeedBytes > d.UsableBytes }

// IsHopeless reports whether the data can't fit. The usable space is an estimate that may be wrong by a tenth, and that must not keep the
// data of a full store off equal disks.
func (d Demand) IsHopeless() bool {
	return d.IsDoubtful() && d.NeedBytes-d.UsableBytes > d.UsableBytes/10
}

// String names the missing bytes.
func (d Demand) String() string {
	return fmt.Sprintf("%s are needed, and about %s are usable, so %s are missing", amount.Bytes(d.NeedBytes), amount.Bytes(d.UsableBytes),
		amount.Bytes(d.NeedBytes-min(d.NeedBytes, d.UsableBytes)))
}
