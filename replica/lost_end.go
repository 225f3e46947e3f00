package replica

import (
	"errors"
	"fmt"

	"weed/replication"
	"weed/storage"
)

// errLostEnd keeps other servers from a log that has lost its end. They would serve what is outdated in it, and one that has
// more would truncate that.
var errLostEnd = fmt.Errorf("%w: its log has lost its end, and is not copied", storage.ErrReadOnly)

// AllowRenewal lets a primary replace a copy that was opened damaged, and that a scrub could not repair.
func (v *Volume) AllowRenewal() { v.renewable.Store(true) }

func (v *Volume) isBeyondRepair() bool {
	return v.LostEnd() || v.renewable.Load() && v.DamagedWhenOpened()
}

// beginAnew replaces a copy that is beyond repair by an empty one. It is called when a primary offers its log. If the others
// have left this copy out, that log has all that was acknowledged. The primary repeats its offer, and the empty copy takes it.
func (m *Member) beginAnew() {
	if m.Status().Role != replication.Outside {
		return
	}
	s := m.set
	s.call(func() {
		if _, err := s.reopen(m.id, (*Volume).isBeyondRepair, s.SetAside); err != nil {
			if !errors.Is(err, storage.ErrNoVolume) { // else an earlier offer has done it
				s.cfg.Logger.Error("a damaged copy can't be set aside", "volume", m.id, "err", err)
			}
			return
		}
		s.cfg.Logger.Warn("a damaged copy is fetched again; its files end in .damaged until that is done", "volume", m.id)
	})
}

// DropAsideIfWhole removes the files of the copy that this one has replaced, once they can have nothing that this copy lacks. That may take
// seconds, so it is done in the background.
func (v *Volume) DropAsideIfWhole() {
	m := v.Member()
	if m == nil || !v.HasAside() || v.HasMarks() || v.Unwritable() != nil || !m.Status().InSync || len(m.Status().Config.Members) < 2 {
		return
	}
	m.set.call(func() {
		if err := m.v.DropAside(); err != nil {
			m.set.cfg.Logger.Warn("the files of a damaged copy are left: remove them", "volume", m.id, "err", err)
		}
	})
}
