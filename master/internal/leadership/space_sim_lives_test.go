//go:build integration && long

package leadership

import "testing"

// These lives once failed with the default flags. Unlike kept histories, they also run beside new seeds.
func TestLivesOfUnequalStores(t *testing.T) {
	t.Parallel()
	for name, seed := range map[string]uint64{
		"a small sixth disk lowers the capacity":             34,
		"a restored volume has no scheme":                    37,
		"a vacuumed volume has no space, and stops vacuums":  41,
		"the twins of a drain lack a third disk":             50,
		"shards take the reserves, and nothing is vacuumed":  79,
		"a drain pauses when columns make the reserves grow": 154,
		"a drain fits in the end, and has no first step":     465,
		"a drain counts its running moves twice":             269804416,
	} {
		t.Run(name, func(t *testing.T) { liveRandomly(t, seed) })
	}
}
