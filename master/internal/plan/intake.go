package plan

import (
	"slices"

	"weed/internal/blob"
	"weed/internal/cluster/space"
	"weed/internal/wire"
	"weed/master/internal/place"
	"weed/master/state"
)

// measureIntake sets intake, tight and refusing, for new blobs with so many copies. They describe the whole store, so one small disk
// does not make it tight.
func (c *Cluster) measureIntake(copies int) {
	spare, servers, machines := c.Pool(func(s *place.Server) int64 { return s.Free.Spare })
	c.Intake = spare.Fits(space.Copies(copies, machines))
	var mean space.Free
	for _, s := range servers {
		mean.Volume += s.Free.Volume / int64(len(servers))
	}
	mean.Spare = c.Intake / int64(max(len(servers), 1)) * int64(copies)
	c.Tight, c.Refusing, c.VolumeBytes = mean.Tight(), c.Intake == 0, mean.Volume
}

// isDueEarly reports whether an open volume is closed and encoded to gain space.
func (f *Facts) isDueEarly() bool {
	fullBytes, onFull, onTight := int64(f.SizeLimitBytes), false, false
	for i := range f.Members {
		if s := f.Server(f.Members[i].Name); s.Presence >= place.Unknown {
			fullBytes, onFull, onTight = min(fullBytes, s.Free.Volume), onFull || s.Free.Full(), onTight || s.Free.Tight()
		}
	}
	if int64(f.liveBytes()) > fullBytes/shareOfFullSize {
		return onFull || onTight && f.Losses > 0
	}
	// A smaller volume gains little, and stays a volume with all its files and records. In a full store that would never end. But while
	// other disks have space, no more volumes come to the full disk.
	return onFull && f.Losses > 0 && !f.Tight && !f.nearlyEmpty()
}

// IntakeOf returns the bytes of new blobs that fit as stripes of a set's scheme.
func (c *Cluster) IntakeOf(set *state.Set) int64 {
	spare, _, _ := c.Pool(func(s *place.Server) int64 { return s.Free.Spare })
	return spare.Fits(c.Rule(set.Placement).Layout(set.Scheme))
}

// IsVacuumDue reports whether a volume or a column is to be vacuumed for its garbage now.
func (c *Cluster) IsVacuumDue(primary state.ServerID, info *wire.VolumeInfo) bool {
	return c.Vacuums.Due(blob.VolumeID(info.ID), string(primary), float64(info.DeletedByteCount)/float64(max(info.SizeBytes, 1)), c.GarbageThreshold)
}

// AwaitsVacuums reports whether a server lacks the space for a new column only until its vacuums have advanced.
func (c *Cluster) AwaitsVacuums() bool {
	return !c.Depleted && slices.ContainsFunc(c.Servers, func(s *place.Server) bool {
		return c.Vacuums.Freeing[string(s.Name)] && !s.Free.Takes(s.Free.Volume/shareOfFullSize)
	})
}
