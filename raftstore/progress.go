package raftstore

import (
	"cmp"
	"time"
)

// A member may respond to every roll call and still get no entries. It is then no copy that the others can count on.

const (
	// stuckRounds is the number of roll calls in which a member that is behind must move. Rounds do not pass while this process is paused.
	stuckRounds = 10
	stuckText   = "makes no progress: it responds, but its log does not follow the leader's log: check its disk and the network, and restart it"
)

// progress is how a member has moved from one roll call to the next.
type progress struct {
	position position
	goal     uint64 // the end of the leader's log in the last round
	reached  bool   // it has reached the goal of the round before
	still    int    // rounds in which it was behind, and has not moved
}

// position changes while a member makes progress.
type position struct{ lastIndex, received uint64 }

// next returns the progress after a reply. goal is the end of the leader's log, or 0 if there is no leader.
func (p progress) next(reply *admitReply, goal uint64) progress {
	// The leader's log may grow during a round. So a member only has to reach the goal of the last round.
	due := goal
	if p.goal != 0 {
		due = min(p.goal, goal)
	}
	behind := reply.LastIndex < due && reply.Version > 0 // the first release does not report its log
	now := progress{position: position{reply.LastIndex, reply.Received}, goal: goal, reached: goal > 0 && !behind}
	if behind && now.position == p.position {
		now.still = p.still + 1
	}
	return now
}

// noteProgress judges the replies of a roll call, of which own is one. The caller holds a.mu.
func (a *attendance) noteProgress(heard map[string]admitReply, own admitReply) {
	replies := map[string]*admitReply{own.ID: &own}
	for id, reply := range heard {
		replies[id] = &reply
	}
	var goal uint64
	for id, reply := range replies {
		if reply.Leader == id {
			goal = max(goal, reply.LastIndex)
		}
	}
	moved, troubled := map[string]progress{}, map[string]absence{}
	a.level = map[string]bool{}
	for id, reply := range replies {
		moved[id] = a.progress[id].next(reply, goal)
		a.level[id] = moved[id].reached
		if reply.Trouble != "" || moved[id].still >= stuckRounds {
			troubled[id] = absence{cmp.Or(a.troubled[id].since, time.Now()), cmp.Or(reply.Trouble, stuckText)}
		}
	}
	a.progress, a.troubled = moved, troubled
	a.caughtUp.Store(moved[own.ID].reached)
	a.stuck.Store(moved[own.ID].still >= stuckRounds)
}

// isLevel reports whether a member had, in the last roll call, the log that the leader had a moment before.
func (a *attendance) isLevel(id string) bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.level[id]
}

// troubleOf returns since when a member that responds is of no use and why, or the zero value.
func (a *attendance) troubleOf(id string) absence {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.troubled[id]
}

// lackOf returns since when a member is missing or troubled, or the zero time.
func (a *attendance) lackOf(id string) time.Time {
	if since := a.of(id).since; !since.IsZero() {
		return since
	}
	return a.troubleOf(id).since
}

// tellOfTroubles logs when a trouble begins and ends: the leader for all members, and the others for themselves.
func (a *attendance) tellOfTroubles() {
	now := map[string]string{}
	for _, m := range a.store.Members() {
		switch told := a.unwell[m.ID]; {
		case m.ID != a.cfg.ID && !a.store.IsLeader():
		case m.Trouble != "":
			if now[m.ID] = m.Trouble; told == "" {
				a.logger.Warn("raft: "+m.ID+" "+m.Trouble, a.words.server, m.ID)
			}
		case told != "" && m.MissingSince.IsZero():
			a.logger.Info("raft: a "+a.words.server+" works again", a.words.server, m.ID)
		}
	}
	a.unwell = now
}
