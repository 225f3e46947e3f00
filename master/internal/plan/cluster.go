package plan

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"weed/internal/blob"
	"weed/internal/cluster/space"
	"weed/master/internal/place"
	"weed/master/state"
)

// Cluster is all servers and settings, as they are in one round.
type Cluster struct {
	place.Map
	Disks   int  // that work
	Turns   int  // how many volumes are compacted or encoded at a time
	Growing bool // a server that names its machine has just joined, so more may follow
	// Depleted says that a server or a disk is missing, and has not been drained. A scheme that fits now may be worse than the cluster allows.
	Depleted bool
	Missing  int // the servers that are known to be away, or to have a broken disk
	// Tight says that the space for new copies is nearly used up. Encodings then get half of each busy disk, instead of an eighth.
	// Refusing says that none is left.
	Tight, Refusing bool
	Intake          int64 // the bytes of new blobs that fit as copies
	VolumeBytes     int64 // the mean size at which a volume is full

	// Warming says that servers may not have reported to this leader yet, and CatchingUp that its records may be older than the copies.
	// Blind includes both, and the wait for servers after a loss of the records.
	Warming, CatchingUp, Blind bool
	Load                       *Load // nil if capacity does not matter
	rehearsal                  bool  // recent failures do not matter either

	Overdue          time.Time // what has been missing since then is replaced now
	Pulse            time.Duration
	Losses           int // that the store is to survive
	Default          blob.Placement
	Now, TermBegan   time.Time
	Flag             state.Policy
	NoStripes        bool // no set takes new stripes
	Policies         map[string]state.Policy
	After            time.Duration
	GarbageThreshold float64
	Vacuums          space.Vacuums
}

// PolicyOf returns the policy in force for a volume. recorded is false if it comes from the flag, which may differ between masters.
func (c *Cluster) PolicyOf(v *state.Volume) (p state.Policy, recorded bool) {
	if wish := v.Coding().Wish; wish.Mode != state.Inherit {
		return wish, true
	}
	return c.PolicyIn(v.Collection)
}

// PolicyIn is PolicyOf for a collection.
func (c *Cluster) PolicyIn(collection string) (p state.Policy, recorded bool) {
	if p, ok := c.Policies[collection]; ok {
		return p, true
	}
	return c.Flag, false
}

// SetServers completes a cluster whose settings are filled in.
func (c *Cluster) SetServers(byName map[state.ServerID]*place.Server) {
	c.ByName = byName
	c.Servers = slices.SortedFunc(maps.Values(byName), func(a, b *place.Server) int { return cmp.Compare(a.Name, b.Name) })
	for _, s := range c.Servers {
		if s.Presence >= place.Unknown {
			c.Disks += s.WorkingDisks()
		}
	}
	// The source's disk does half of the work of an encoding, so two volumes keep about three disks busy.
	c.Turns = max(c.MostExpanded(), c.Disks*2/3)
	c.measureIntake(c.Default.Copies())
}

// MostExpanded returns how many volumes may wait as copies for their next encoding. That bounds the space which they take.
func (c *Cluster) MostExpanded() int { return max(2, c.Disks/4) }

// AwaitsLists reports whether the leader lacks the current list of shards of a server that is up.
func (c *Cluster) AwaitsLists() bool {
	return slices.ContainsFunc(c.Servers, func(s *place.Server) bool { return s.Presence == place.Unknown })
}

// Resembles reports whether a unit at rest in one cluster is also at rest in another, unless it MayBecomeDue.
func (c *Cluster) Resembles(other *Cluster) bool {
	return c.Flag == other.Flag && c.Growing == other.Growing && c.Refusing == other.Refusing && c.Blind == other.Blind &&
		c.Warming == other.Warming && c.Machines.Equal(other.Machines) && maps.Equal(c.Policies, other.Policies) &&
		slices.EqualFunc(c.Servers, other.Servers, func(a, b *place.Server) bool { return a.Resembles(b) && a.Free.Full() == b.Free.Full() })
}

// MayBecomeDue reports whether time or free space alone may give a volume something to do.
func (c *Cluster) MayBecomeDue(v *state.Volume) bool {
	policy, _ := c.PolicyOf(v)
	code := v.Coding().Code
	return policy.Encodes() && (code.ID == 0 || provisional(&code)) || code.ID != 0 && c.Tight
}

// FinalScheme returns the scheme that a new volume with the default placement gets in the end. It is zero if the volume keeps its copies.
func (c *Cluster) FinalScheme() state.Scheme {
	if !c.Flag.Encodes() {
		return state.Scheme{}
	}
	staying := place.Where(c.Servers, func(s *place.Server) bool { return !s.Draining && s.Presence != place.Gone && !s.IsForgotten() })
	return cmp.Or(c.Rule(c.Default).Possible(c.Flag, len(staying))...)
}
