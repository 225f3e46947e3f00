package redundancy

import (
	"slices"

	"weed/internal/wire"
	"weed/master/internal/plan"
)

// AwaitUpgrade reports whether only the format of a metadata store keeps its large objects from being stripes.
func (o *Openings) AwaitUpgrade(stores []wire.StoreStatus) bool {
	return slices.ContainsFunc(stores, func(s wire.StoreStatus) bool { return s.BeforeStripes }) && plan.WantsStripes(o.sets.c.look())
}
