package replication

// Quiet reports whether time alone changes nothing for the group, so that it need not be called until it is told
// something, or a member's promise ends: see Readable. Outside the group's members there is nothing to wait for.
func (g *Group) Quiet() bool {
	switch g.role {
	case Outside:
		return true
	case Follower:
		if !g.inSync() {
			return false
		}
	case Primary:
		if g.stage != active || len(g.learners) > 0 || g.wishes != (wishes{}) || g.committed < g.length {
			return false
		}
		for i := range g.members {
			p := g.progress[g.members[i].server]
			if p == nil || p.phase != shipping || p.acked < g.length || p.known < g.committed {
				return false
			}
		}
	}
	for i := range g.members {
		if m := &g.members[i]; m.apart >= 0 || m.out() {
			return false
		}
	}
	return g.asking == nil && !g.failed
}

// InTouch reports whether a group that is quiet may go on resting: all members have promised something lately. It may be
// called concurrently with all other methods.
func (g *Group) InTouch(now Instant) bool {
	r := g.reading.Load()
	for i := range r.members {
		if m := &r.members[i]; !m.pair.inTouch(m.after, now, g.times) {
			return false
		}
	}
	return true
}

// Due returns when the group is to be called even if that is before the next tick; 0 for never.
func (g *Group) Due() Instant {
	if a := g.asking; a != nil && !a.sent {
		return a.after
	}
	return 0
}

// Stands reports whether a snapshot still tells the group's standing: all but its lengths and learners.
func (g *Group) Stands(s *Status) bool {
	return s.Config.Epoch == g.durable.Config.Epoch && s.Role == g.role && s.Active == (g.stage == active) &&
		s.InSync == g.inSync() && s.Returning == (g.stage == returning) && s.Failed == g.failed && s.WholeIn == g.wholeIn() &&
		s.Inherits == inherits(g) && s.Frozen == (g.frozen && !g.failed)
}
