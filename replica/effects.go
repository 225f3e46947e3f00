package replica

import (
	"context"
	"encoding/json"
	"slices"

	"weed/replica/link"
	"weed/replication"
	"weed/storage"
)

// carryOut does what the decider asks for, in order. It is called in a turn.
func (v *Volume) carryOut(effects []replication.Effect) {
	m := v.Member()
	if m == nil {
		for i := range effects {
			if err := v.Do(&effects[i]); err != nil {
				v.fail(err)
			}
		}
		return
	}
	m.stir()
	var failure error
	for i := range effects {
		e := &effects[i]
		if v.evicted.Load() {
			return // as after a crash
		}
		if m.disk == givenUp && writes(e.Kind) {
			continue // as after a crash, until it is restarted
		}
		if failure == nil { // what follows may depend on what was not done
			failure = m.do(e)
		}
		m.unsaved = m.unsaved || failure != nil && e.Kind == replication.EffectSave
	}
	m.publish()
	if failure != nil {
		m.fail(failure)
	}
}

// writes reports whether an effect changes what is on the disk.
func writes(kind replication.EffectKind) bool {
	switch kind {
	case replication.EffectWrite, replication.EffectCut, replication.EffectReset, replication.EffectSave:
		return true
	}
	return false
}

// Do does one thing that the decider asks for, as far as it is about the log of this copy. It is called in a turn.
func (v *Volume) Do(e *replication.Effect) (err error) {
	switch e.Kind {
	case replication.EffectWrite:
		// What comes while this copy catches up has been on another one's disk for a while.
		m := v.Member()
		err = v.log.Replicate(e.Offset, e.Bytes, m != nil && !m.Status().InSync)
		switch {
		case err != nil:
		case e.Sync:
			v.unsynced = toSync
		default:
			v.unsynced = max(v.unsynced, written)
		}
	case replication.EffectCut:
		err = v.truncate(e.Offset)
	case replication.EffectDoubt:
		v.doubtTruncated()
	case replication.EffectReset:
		err = v.reset(storage.Origin(e.Origin))
	case replication.EffectCommit:
		before := v.ReadOnly()
		v.publish(e.Offset)
		// A copy that follows can't refuse puts. So the masters must learn at once that the copy or its disk has become full.
		if m := v.Member(); m != nil && v.ReadOnly()&^before != 0 && m.set.cfg.Changed != nil {
			m.set.cfg.Changed(m.id)
		}
	}
	return err // EffectReady needs nothing: operations that wait are looked at again after each message
}

// do is Volume.Do for a group, which has other things to ask for, too.
func (m *Member) do(e *replication.Effect) (err error) {
	switch e.Kind {
	case replication.EffectSend:
		m.set.cfg.Links.Send(e.To, link.Frame{Volume: m.id, Message: e.Message})
	case replication.EffectSave:
		err = m.save(&e.Durable)
	case replication.EffectConfigure:
		m.configure(e.Config)
	default:
		err = m.v.Do(e)
		if e.Kind != replication.EffectCommit {
			m.group.Whole(m.v.log.Whole())
		}
	}
	return err
}

func (m *Member) save(d *replication.Durable) error {
	next := stored{Durable: *d}
	if cluster := m.set.cfg.Cluster; cluster != nil && d.Config.Has(m.set.cfg.Self) && d.History.Last().Epoch == d.Config.Epoch {
		next.Cluster = cluster() // the log is the primary's log
	} else {
		_, next.Cluster = m.v.StoredHistory()
	}
	text, err := json.Marshal(next)
	if err == nil {
		err = m.v.log.Save(text, slices.ContainsFunc(d.Config.Members, m.isOther))
	}
	if len(d.Config.Members) < d.Config.Copies {
		m.v.lonely()
	}
	if d.Config.Primary != m.set.cfg.Self {
		m.v.outlived()
	}
	return err
}

func (m *Member) isOther(s replication.Server) bool { return s != m.set.cfg.Self }

// configure asks the masters, beside the turns.
func (m *Member) configure(c replication.Config) {
	if m.asking {
		return
	}
	m.asking = true
	status := m.Status()
	status.Length = m.group.Status().Length // the request tells the masters how long the log is
	m.status.Store(&status)
	n := m.set
	n.call(func() {
		select {
		case n.asking <- struct{}{}:
		case <-n.ctx.Done():
			return
		}
		ctx, cancel := context.WithTimeout(n.ctx, n.cfg.GiveUp/2)
		inForce, err := n.cfg.Masters.Configure(ctx, m.id, c)
		cancel()
		<-n.asking
		m.v.Post(func() {
			m.asking = false
			if err != nil { // it is tried again
				m.v.carryOut(m.group.ConfigureFailed(n.now()))
				return
			}
			m.adopt(inForce)
		})
	})
}

// publish shows the state of the group to others, and the masters what is new for them.
func (m *Member) publish() {
	old := m.status.Load()
	if old != nil && m.group.Stands(old) {
		return
	}
	s := m.group.Status()
	m.status.Store(&s)
	if m.disk == writable {
		m.v.DropAsideIfWhole()
	}
	if old == nil || old.Config.Epoch == s.Config.Epoch && old.InSync == s.InSync {
		return
	}
	m.set.cfg.Logger.Info("replication", "volume", m.id, "epoch", s.Config.Epoch, "primary", s.Config.Primary,
		"members", s.Config.Members, "inSync", s.InSync)
	if m.set.cfg.Changed != nil {
		m.set.cfg.Changed(m.id)
	}
}
