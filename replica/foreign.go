package replica

import (
	"weed/internal/blob"
	"weed/replication"
	"weed/storage"
)

// Unmerged reports whether this is one of several copies that SeaweedFS has written, and was never part of a group. It may have
// blobs that the others lack.
func (v *Volume) Unmerged() bool {
	m := v.Member()
	return v.Foreign() && v.Placement().Copies() > 1 && m != nil && m.Status().Role == replication.Outside && m.Status().WholeIn == 0
}

// Leads reports whether the volume is alone, or the primary of a group that has all of its log.
func (v *Volume) Leads() bool {
	m := v.Member()
	return m == nil || m.Status().Role == replication.Primary && m.Status().Active && m.Status().InSync
}

// Extend is storage.Store.Extend, for a volume that Leads. To its group that is a primary which restarts with writes that were not
// acknowledged: they count once it Leads again.
func (s *Set) Extend(id blob.VolumeID, a *storage.Additions) error {
	if err := a.Volume().CheckOrdinary(); err != nil {
		return err
	}
	_, err := s.reopen(id, func(v *Volume) bool { return v.Volume == a.Volume() }, func(blob.VolumeID) (*storage.Volume, error) {
		text := a.Volume().Kept() // for good, since its writer has ended
		kept, err := decodeKept(text)
		return s.Store.Extend(a, len(text) == 0 || err == nil && kept.Config.Primary == s.cfg.Self)
	})
	return err
}

// Yield replaces an Unmerged copy by an empty one, after the primary has taken what it needs. The files stay until it is filled.
func (s *Set) Yield(id blob.VolumeID) error {
	_, err := s.reopen(id, (*Volume).Foreign, s.SetAside)
	return err
}
