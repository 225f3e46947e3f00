package vacuum

import (
	"cmp"
	"slices"

	"weed/internal/blob"
	"weed/internal/cluster/space"
	"weed/master/internal/compaction"
)

const (
	// lateShare is the garbage from which a vacuum is worth its work while clients write. It then copies one byte for three that it frees.
	lateShare = 0.75
	// leastShare is the garbage below which only a full disk causes a vacuum.
	leastShare = 1.0 / 16
	// A server has ample space with so many full volumes, and with the inverse of ampleShare of a disk. Repairs and bursts of writes need that.
	ampleVolumes, ampleShare = 3, 20
)

// A server is what the choice of vacuums needs to know of a volume server.
type server struct {
	space.Free
	diskBytes int64 // of its largest disk
	written   bool  // clients write to it
}

func (s server) ample() int64 { return max(ampleVolumes*s.Volume, s.diskBytes/ampleShare) }

// least returns the space below which writers may have to wait.
func (s server) least() int64 { return s.Volume / 4 }

// isPressed reports whether its writers depend on vacuums.
func (s server) isPressed() bool { return s.written && s.Spare < s.ample() }

// A candidate is a volume with garbage that can be vacuumed.
type candidate struct {
	compaction.Volume
	holders []string // of its copies, or of its shards
	gain    int64    // for each holder
	dying   bool     // its blobs are being deleted
	retried bool     // see space.Vacuums
}

// rank is higher for the better vacuum. Much of what a vacuum would copy from a dying volume is garbage soon after.
func (c *candidate) rank() float64 {
	if c.dying {
		return c.Share() * c.Share()
	}
	return c.Share()
}

// choose decides which vacuums run now, and sorts the best candidates first. With late, a server that clients write to passes the threshold over.
//
// The later a volume is vacuumed, the less is left to copy. So a server gets only as many vacuums as its space asks for.
func choose(servers map[string]server, all []candidate, threshold float64, late bool) space.Vacuums {
	v := space.Vacuums{Late: map[string]bool{}, Chosen: map[blob.VolumeID]bool{}, Retried: map[blob.VolumeID]bool{}, Freeing: map[string]bool{}}
	garbage, freed := map[string]int64{}, map[string]int64{}
	for i := range all {
		for _, name := range all[i].holders {
			if c := &all[i]; !c.Coded && c.Share() >= leastShare {
				garbage[name] += c.gain
			}
		}
	}
	for name, s := range servers {
		if v.Late[name] = late && s.written; s.isPressed() && garbage[name] > max(-s.Spare, 0) {
			v.Freeing[name] = true
		}
	}
	slices.SortFunc(all, func(a, b candidate) int { return cmp.Or(cmp.Compare(b.rank(), a.rank()), cmp.Compare(a.ID, b.ID)) })
	for i := range all {
		c := &all[i]
		needs := func(name string) bool {
			s, up := servers[name]
			spare := s.Spare + freed[name]
			if !up || spare >= s.ample() {
				return false
			}
			if c.Share() >= threshold && (!c.dying || c.Coded || !v.Freeing[name]) {
				return true
			}
			// Poorer vacuums keep only a third of the slack free. More would leave the garbage no space to gather in.
			return v.Freeing[name] && !c.Coded && c.Share() >= leastShare && spare < max((s.Spare+garbage[name])/3, s.least())
		}
		ripe := v.Due(c.ID, c.Primary, c.Share(), threshold) || c.Share() >= max(lateShare, threshold) && !c.dying
		if !ripe && !slices.ContainsFunc(c.holders, needs) {
			continue
		}
		v.Chosen[c.ID] = true
		for _, name := range c.holders {
			if !c.Coded || !servers[name].Tight() { // a coded volume may wait for space itself, and must not hold up the others
				freed[name] += c.gain
			}
		}
	}
	return v
}
