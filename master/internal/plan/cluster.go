package plan

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"weed/internal/blob"
	"weed/internal/cluster/space"
	"weed/internal/wire"
	"weed/master/internal/node"
	"weed/master/state"
	"weed/topology"
)

// Presence says whether a server can be used.
type Presence uint8

const (
	Gone    Presence = iota // down for longer than the repair delay, or unknown
	Away                    // down, but expected back
	Unknown                 // up, but the leader lacks its current list of shards
	Ready
)

// Server is what decisions need to know of a volume server.
type Server struct {
	Name             state.ServerID
	Address          string
	DataCenter, Rack string
	Machine          string // within the rack; "" for a machine of its own
	Presence         Presence
	Codes            bool // it can hold shards
	Columns          bool // it can hold columns
	Outdated         bool // it lacks wire.Shards.Feeds
	Draining         bool
	Paused           bool // its drain would be refused now
	Replaced         bool // it is down, and another server has its address
	Loss             node.Loss
	Slots, FreeSlots int
	Up               bool        // it has reported, or a new leader still expects its report
	Free             space.Free  // without the claims of jobs: see Facts.free
	Disks            []wire.Disk // as it has last reported them
}

// Cluster is all servers and settings, as they are in one round.
type Cluster struct {
	Servers []*Server // in the order of their names
	byName  map[state.ServerID]*Server
	Disks   int // that work
	Turns   int // how many volumes are compacted or encoded at a time
	// Machines is nil unless a server names its machine. Growing says that such a server has just joined, so more may follow.
	Machines *topology.Machines
	Growing  bool
	// Depleted says that a server or a disk is missing, and has not been drained. A scheme that fits now may be worse than the cluster allows.
	Depleted bool
	Wide     bool // allows widestScheme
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
	SizeLimitBytes   uint64
	GarbageThreshold float64
	Vacuums          space.Vacuums
}

// Server never returns nil. An unknown server is gone, and has a data center of its own.
func (c *Cluster) Server(name state.ServerID) *Server {
	if s := c.byName[name]; s != nil {
		return s
	}
	return &Server{Name: name, Address: string(name), DataCenter: string(name), Free: space.Free{Volume: int64(c.SizeLimitBytes)}}
}

// PolicyOf returns the policy in force for a volume. recorded is false if it comes from the flag, which may differ between masters.
func (c *Cluster) PolicyOf(v *state.Volume) (p state.Policy, recorded bool) {
	if wish := v.Coding().Wish; wish.Mode != state.Inherit {
		return wish, true
	}
	if p, ok := c.Policies[v.Collection]; ok {
		return p, true
	}
	return c.Flag, false
}

// SetServers completes a cluster whose settings are filled in.
func (c *Cluster) SetServers(byName map[state.ServerID]*Server) {
	c.byName = byName
	c.Servers = slices.SortedFunc(maps.Values(byName), func(a, b *Server) int { return cmp.Compare(a.Name, b.Name) })
	for _, s := range c.Servers {
		if s.Presence >= Unknown {
			c.Disks += s.workingDisks()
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
	return slices.ContainsFunc(c.Servers, func(s *Server) bool { return s.Presence == Unknown })
}

// Resembles reports whether a unit at rest in one cluster is also at rest in another, unless it MayBecomeDue.
func (c *Cluster) Resembles(other *Cluster) bool {
	return c.Flag == other.Flag && c.Growing == other.Growing && c.Refusing == other.Refusing && c.Blind == other.Blind &&
		c.Warming == other.Warming && c.Machines.Equal(other.Machines) &&
		slices.EqualFunc(c.Servers, other.Servers, func(a, b *Server) bool { return a.Resembles(b) && a.Free.Full() == b.Free.Full() })
}

// Resembles reports whether a server has kept its place and its state. It ignores that a list is unknown for a moment after each change.
func (s *Server) Resembles(other *Server) bool {
	return s.location() == other.location() && min(s.Presence, Unknown) == min(other.Presence, Unknown) && s.Draining == other.Draining &&
		s.Paused == other.Paused
}

// MayBecomeDue reports whether time or free space alone may give a volume something to do.
func (c *Cluster) MayBecomeDue(v *state.Volume) bool {
	policy, _ := c.PolicyOf(v)
	code := v.Coding().Code
	return policy.Encodes() && (code.ID == 0 || provisional(&code)) || code.ID != 0 && c.Tight
}

func (s *Server) location() topology.Location {
	return topology.Location{Name: string(s.Name), URL: s.Address, DataCenter: s.DataCenter, Rack: s.Rack, Machine: s.Machine}
}

// workingDisks counts the disks that can take part in a job. A server that reports none counts as one disk.
func (s *Server) workingDisks() (n int) {
	for i := range s.Disks {
		if !s.Disks[i].IsBroken() && s.Disks[i].Use == "" {
			n++
		}
	}
	return max(n, 1)
}

// isBroken reports whether all disks of a server are out of service.
func (s *Server) isBroken() bool {
	return len(s.Disks) > 0 && !slices.ContainsFunc(s.Disks, func(d wire.Disk) bool { return !d.IsBroken() && d.Use != wire.DiskForgotten })
}

// isForgotten reports whether an operator has given up all disks of a server, or has put another server in its place.
func (s *Server) isForgotten() bool {
	return s.Replaced || s.Loss != node.NotLost || len(s.Disks) > 0 && !slices.ContainsFunc(s.Disks, func(d wire.Disk) bool { return d.Use != wire.DiskForgotten })
}
