package replica

import (
	"weed/replication"
	"weed/storage"
)

// recover goes back to work when the disk does: once the others go on without this copy, or, if it leads, soon, as there
// may be nobody who could do that in its place.
func (m *Member) recover() {
	unwritable := storage.CauseDamaged | storage.CauseFiles | storage.CauseDisk
	if m.Status().Role != replication.Primary { // who leads needs little room, and deletes go on
		unwritable |= storage.CauseNoSpace
	}
	if m.disk == writable || m.v.ReadOnly()&unwritable != 0 || m.set.now()-m.failedAt < m.set.cfg.Lease ||
		m.renew && m.Status().Role != replication.Outside {
		return
	}
	m.failedAt = m.set.now()
	done, err := m.restart()
	if err != nil {
		m.set.cfg.Logger.Error("this copy of a volume can't be written yet", "volume", m.id, "err", err)
	}
	if done {
		m.set.cfg.Logger.Info("this copy of a volume can be written again", "volume", m.id)
	}
}

// restart has the group begin anew with what is on the disk, as a restart of the server would.
func (m *Member) restart() (done bool, err error) {
	m.v.unsynced = nothing
	// Half a record may be the reason for the failure. The primary sends other bytes once it has found its damage.
	if log := m.v.log; m.Status().Role == replication.Outside && log.Whole() < log.End() {
		if err := log.Truncate(log.Whole()); err != nil {
			return false, err
		}
	}
	if err := m.v.log.Sync(); err != nil {
		return false, err
	}
	kept, err := decodeKept(m.v.Kept())
	if err != nil {
		return false, err
	}
	effects, done := m.group.Restart(kept, replication.Origin(m.v.Origin()), m.v.log.End(), m.v.log.Whole(), m.set.now())
	if !done {
		return false, nil
	}
	renew := m.renew
	m.disk, m.unsaved, m.renew = writable, false, false
	if m.v.carryOut(effects); m.disk != writable {
		m.renew = renew
		return false, nil
	}
	if renew {
		m.v.carryOut(m.group.Renew())
	}
	return true, nil
}

// Renew has this copy left out by the others, and fetched anew from them when it is made a member again. It does nothing
// where there is no other.
func (m *Member) Renew(why error) {
	m.v.Post(func() {
		if !m.alone() {
			m.renew = true
			m.fail(why)
		}
	})
}

// alone reports whether this is the only copy. A frozen copy stays that until its successor has taken over.
func (m *Member) alone() bool {
	s := m.Status()
	return s.Role == replication.Primary && (len(s.Config.Members) == 1 || s.Frozen)
}

func (m *Member) fail(err error) {
	if m.disk == writable {
		m.disk, m.failedAt = failed, m.set.now()
		m.set.cfg.Logger.Error("this copy of a volume has failed: the other copies continue without it", "volume", m.id, "err", err)
	}
	m.giveWay()
}

// giveWay tells the group that the log can't be written, as soon as there is another copy to go on with, or it takes for
// kept what is not. Until then it can still be read.
func (m *Member) giveWay() {
	if m.disk == failed && (m.unsaved || !m.alone()) {
		m.disk = givenUp
		m.v.carryOut(m.group.Failed(m.set.now()))
	}
}

// freeze lets the last copy on a broken disk pass its log on. Such a copy is never written again: its directory is reopened first.
func (m *Member) freeze() {
	if m.v.ReadOnly()&storage.CauseDisk != 0 {
		m.group.Freeze()
	}
}
