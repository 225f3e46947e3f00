package plan

import (
	"errors"
	"fmt"
	"maps"
	"slices"

	"weed/master/internal/place"
	"weed/master/state"
)

// checkUpgraded refuses new sets while a volume server runs a release up to 0.6.0. The other servers may be enough for a set, but
// the older server could not take a lost column, and the first set ends the masters' way back.
func checkUpgraded(c *Cluster) error {
	for _, s := range c.Servers {
		if s.Presence >= place.Unknown && !s.Columns {
			return fmt.Errorf("the volume server %s is too old for stripes: upgrade it", s.Address)
		}
	}
	return nil
}

// WantsStripes reports whether the settings and the size of the cluster give stripes to any collection with the default replication.
func WantsStripes(c *Cluster) bool {
	return !c.NoStripes && slices.ContainsFunc(slices.AppendSeq([]string{""}, maps.Keys(c.Policies)), func(collection string) bool {
		_, err := SetWish{collection, c.Default}.scheme(c, state.Scheme{})
		return !errors.Is(err, ErrNoStripes)
	})
}
