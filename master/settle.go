package master

import (
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"weed/internal/blob"
	"weed/internal/outage"
	"weed/master/state"
)

// claims are the volumes that a growth of this term makes: nobody else decides what becomes of them.
type claims struct {
	mu      sync.Mutex
	opening int // proposals of new volumes under way, whose ids are not known yet
	ids     map[blob.VolumeID]struct{}
}

// open announces a proposal of new volumes. The function that it returns names those that it made.
func (c *claims) open() (opened func(state.VolumeIDRange)) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.opening++
	return func(r state.VolumeIDRange) {
		c.mu.Lock()
		defer c.mu.Unlock()
		c.opening--
		if c.ids == nil {
			c.ids = map[blob.VolumeID]struct{}{}
		}
		for i := range r.Len() {
			c.ids[r.First+blob.VolumeID(i)] = struct{}{}
		}
	}
}

// drop gives a volume up, made or not.
func (c *claims) drop(id blob.VolumeID) {
	c.mu.Lock()
	defer c.mu.Unlock()
	delete(c.ids, id)
}

// mayHave reports whether a volume is claimed, or may be for all that is known.
func (c *claims) mayHave(id blob.VolumeID) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	_, has := c.ids[id]
	return has || c.opening > 0
}

// gone remembers which copies of volumes in deletion are known not to be there any more.
type gone struct {
	mu      sync.Mutex
	members map[blob.VolumeID][]state.ServerID
}

func (g *gone) has(id blob.VolumeID, member state.ServerID) bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	return slices.Contains(g.members[id], member)
}

func (g *gone) add(id blob.VolumeID, member state.ServerID) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.members == nil {
		g.members = map[blob.VolumeID][]state.ServerID{}
	}
	g.members[id] = append(g.members[id], member)
}

func (g *gone) forget(id blob.VolumeID) {
	g.mu.Lock()
	defer g.mu.Unlock()
	delete(g.members, id)
}

// everyPulse does work at each pulse and when it is asked for, until the term ends.
func (t *term) everyPulse(ask <-chan struct{}, work func()) {
	t.everyPulseOr(ask, func(bool) { work() })
}

// quickly is how long work may take that is done again as soon as it is asked for.
const quickly = 5 * time.Millisecond

// everyPulseOr is everyPulse for work that is told whether a pulse has passed. In a large cluster there is always somebody who
// asks: what takes long is done in a fifth of the time at most, or once in a pulse.
func (t *term) everyPulseOr(ask <-chan struct{}, work func(pulse bool)) {
	every := max(t.cfg.Pulse, time.Millisecond)
	tick := time.NewTicker(every)
	defer tick.Stop()
	for {
		pulse := false
		select {
		case <-t.ctx.Done():
			return
		case <-tick.C:
			pulse = true
		case <-ask:
		}
		began := time.Now()
		work(pulse)
		if took := time.Since(began); took > quickly {
			select {
			case <-time.After(min(4*took, every)):
			case <-t.ctx.Done():
			}
		}
	}
}

// kick asks for work; one that has been asked for and not begun is enough.
func kick(ask chan<- struct{}) {
	select {
	case ask <- struct{}{}:
	default:
	}
}

// finishDeletions goes on with the deletion of volumes that are not wholly deleted.
func (t *term) finishDeletions() {
	var ids []blob.VolumeID
	for _, id := range t.pending() {
		if v, ok := t.machine.Volume(id); ok && v.State == state.Deleting {
			ids = append(ids, id)
		}
	}
	each(len(ids), func(i int) { _ = t.deleteVolume(ids[i]) }) // the next pulse tries again
}

// copyLeft is of a volume on a server.
var copyLeft = outage.Kind{Began: "a copy of a deleted volume is left", Over: "a copy of a deleted volume that was left is gone"}

type copyPlace struct {
	volume blob.VolumeID
	server state.ServerID
}

// errLeft says that some copies of a volume in deletion are left.
var errLeft = errors.New("copies are left")

// deleteVolume has the members of a volume in deletion delete their copies, and removes its record when all
// have. It fails with errLeft while some have not: their servers are away, or can't. Callers at one time share
// the work.
func (t *term) deleteVolume(id blob.VolumeID) error {
	return t.deletions.start(id, func() error { return t.tryDelete(id) }).wait(t.ctx)
}

func (t *term) tryDelete(id blob.VolumeID) error {
	v, ok := t.machine.Volume(id)
	if !ok || v.State != state.Deleting {
		return nil
	}
	if t.claims.mayHave(id) {
		return errLeft // orders to make copies are under way
	}
	left := 0
	for _, member := range v.Members {
		if t.gone.has(id, member) {
			continue
		}
		server := string(member)
		if !t.tree.Serves(server) {
			left++
			continue
		}
		err := t.deleteCopy(server, id, v.Collection)
		if t.ctx.Err() == nil {
			t.troubles.Note(&copyLeft, copyPlace{id, member}, err, "server", t.addressOf(member), "volume", uint32(id))
		}
		if err != nil {
			left++
			continue
		}
		t.gone.add(id, member)
		t.tree.Forget(id, server)
	}
	if left > 0 {
		return fmt.Errorf("volume %d: %d %w", id, left, errLeft)
	}
	_, err := state.Only(propose(t.ctx, t.store, state.RemoveVolumes([]blob.VolumeID{id})))
	if err != nil {
		return fmt.Errorf("remove volume %d: %w", id, err)
	}
	t.gone.forget(id)
	t.sync(id)
	return nil
}

var unsettled = outage.Kind{Began: "could not settle a volume that was being made"}

// settleOrphans decides what becomes of volumes whose making an earlier leader left unfinished, or this one
// without learning of it: those of which every member reports a copy come about, the others are undone once
// the servers have had the time to report.
func (t *term) settleOrphans() {
	for _, id := range t.pending() {
		v, ok := t.machine.Volume(id)
		if !ok || v.State != state.Creating || t.claims.mayHave(id) {
			continue
		}
		whole, open := true, false
		for _, member := range v.Members {
			p := t.tree.Presence(id, string(member))
			whole = whole && p.Heard && p.Holds
			open = open || p.Here && !p.Heard
		}
		to := state.Deleting
		if whole {
			to = state.Writable
		} else if open || t.warming() {
			continue
		}
		err := t.setState(v, to)
		t.troubles.Note(&unsettled, id, err, "volume", uint32(id))
		if err != nil {
			continue
		}
		t.log.Info("settled a volume that was being made when the leader changed", "volume", uint32(id), "state", to.String())
		if to == state.Deleting {
			kick(t.deletionsDue)
		}
	}
}
