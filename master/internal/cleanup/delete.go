package cleanup

import (
	"errors"
	"fmt"
	"slices"
	"sync"

	"weed/internal/blob"
	"weed/internal/task/outage"
	"weed/master/internal/async"
	"weed/master/internal/node"
	"weed/master/internal/term"
	"weed/master/state"
	"weed/topology"
)

// Claims are the volumes that this term is creating. No other controller may complete or delete these volumes.
type Claims struct {
	mu      sync.Mutex
	opening int // proposals of new volumes in flight, whose ids are not known yet
	ids     map[blob.VolumeID]struct{}
	created map[blob.VolumeID]struct{} // see exclude
}

// Open announces a proposal of new volumes. The caller passes the ids of the created volumes to the returned function.
func (c *Claims) Open() (opened func(state.VolumeIDRange)) {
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

// Drop releases a volume, whether it was created or not.
func (c *Claims) Drop(id blob.VolumeID) {
	c.mu.Lock()
	defer c.mu.Unlock()
	delete(c.ids, id)
}

// mayHave reports whether a volume is claimed, or may belong to a proposal in flight.
func (c *Claims) mayHave(id blob.VolumeID) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	_, has := c.ids[id]
	_, isCreated := c.created[id]
	return has || c.opening > 0 && !isCreated
}

// exclude states that a volume has been created, and so belongs to no proposal in flight. Other growths then do not delay its deletion.
func (c *Claims) exclude(id blob.VolumeID) (end func()) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.created == nil {
		c.created = map[blob.VolumeID]struct{}{}
	}
	c.created[id] = struct{}{}
	return func() {
		c.mu.Lock()
		defer c.mu.Unlock()
		delete(c.created, id)
	}
}

// Gone remembers which members of a volume in deletion no longer have a copy.
type Gone struct {
	mu      sync.Mutex
	members map[blob.VolumeID][]state.ServerID
}

func (g *Gone) has(id blob.VolumeID, member state.ServerID) bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	return slices.Contains(g.members[id], member)
}

// Add notes that a server has no copy of a volume to delete.
func (g *Gone) Add(id blob.VolumeID, member state.ServerID) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.members == nil {
		g.members = map[blob.VolumeID][]state.ServerID{}
	}
	g.members[id] = append(g.members[id], member)
}

func (g *Gone) forget(id blob.VolumeID) {
	g.mu.Lock()
	defer g.mu.Unlock()
	delete(g.members, id)
}

// finishDeletions resumes the deletions that are unfinished.
func (cl *Controller) finishDeletions() {
	var ids []blob.VolumeID
	for _, id := range cl.term.Records.Pending() {
		if v, ok := cl.term.Machine.Volume(id); ok && v.State == state.Deleting {
			ids = append(ids, id)
		}
	}
	async.Each(cl.term.Clock, len(ids), func(i int) { _ = cl.DeleteVolume(ids[i]) }) // the next pulse tries again
}

// copyLeft is logged for each volume and server.
var copyLeft = outage.Kind{Began: "a copy of a deleted volume is left", Over: "a copy of a deleted volume that was left is gone"}

// errLeft says that some copies of a volume in deletion are left.
var errLeft = errors.New("copies are left")

// DeleteVolume tells the members of a volume in deletion to delete their copies, and then removes the volume's record. It fails with errLeft
// while a member is down or can't delete its copy. Concurrent callers share the work.
func (cl *Controller) DeleteVolume(id blob.VolumeID) error {
	return cl.deletions.Start(id, func() error { return cl.tryDelete(id) }).Wait(cl.term.Ctx)
}

func (cl *Controller) tryDelete(id blob.VolumeID) error {
	v, ok := cl.term.Machine.Volume(id)
	if !ok || v.State != state.Deleting {
		return nil
	}
	if cl.Claims.mayHave(id) {
		return errLeft // commands to create copies are in flight
	}
	left := 0
	for _, member := range v.Members {
		if cl.Gone.has(id, member) || cl.term.LossOf(member) != node.NotLost { // if a lost server returns, its copy is an orphan replica
			continue
		}
		server := string(member)
		if !cl.term.Tree.Serves(server) {
			left++
			continue
		}
		err := cl.term.DeleteCopy(server, id, v.Collection)
		if cl.term.Ctx.Err() == nil {
			cl.term.Troubles.Note(&copyLeft, term.CopyKey{Volume: id, Server: member}, err, "server", cl.term.AddressOf(member), "volume", uint32(id))
		}
		if err != nil {
			left++
			continue
		}
		cl.Gone.Add(id, member)
		cl.term.Tree.Forget(id, server)
	}
	if left > 0 {
		return fmt.Errorf("volume %d: %d %w", id, left, errLeft)
	}
	_, err := state.Only(node.Propose(cl.term.Ctx, cl.term.Store, state.RemoveVolumes([]blob.VolumeID{id})))
	if err != nil {
		return fmt.Errorf("remove volume %d: %w", id, err)
	}
	cl.Gone.forget(id)
	cl.term.Records.Sync(id)
	return nil
}

// emptyLogBytes is the size of a log that has only its superblock.
const emptyLogBytes = 8

var unsettled = outage.Kind{Began: "could not resolve a volume that was being created"}

// SettleOrphans decides on volumes whose creation is unfinished: an earlier leader began it, or this leader never learned the outcome. A
// volume becomes writable if every member reports a finished copy. Otherwise it is deleted, once the servers have had time to report.
//
// The records may be older than the disks, and the volume may have been in use since. So a volume with blobs becomes writable too, and a
// volume waits while all its members are down.
func (cl *Controller) SettleOrphans() {
	for _, id := range cl.term.Records.Pending() {
		v, ok := cl.term.Machine.Volume(id)
		if !ok || v.State != state.Creating || cl.Claims.mayHave(id) {
			continue
		}
		whole, open, heard := len(v.Members) >= v.Copies(), false, false // the primary drops a member that never got its copy
		used := slices.ContainsFunc(cl.term.Tree.Strays(id), func(s topology.Stray) bool { return s.Info.SizeBytes > emptyLogBytes })
		for _, member := range v.Members {
			p := cl.term.Presence(id, member)
			// A crash may have left the files of a copy without its membership. If that is so for all copies, none of them ever leads.
			isUnfinished := len(v.Members) > 1 && !p.InSync && p.SizeBytes <= emptyLogBytes
			whole = whole && p.Heard && p.Holds && !isUnfinished
			open, heard = open || p.Here && !p.Heard, heard || p.Heard
			used = used || p.Holds && p.SizeBytes > emptyLogBytes
		}
		to := state.Deleting
		if whole || used {
			to = state.Writable
		} else if open || !heard || cl.term.Warming() {
			continue
		}
		err := cl.term.Records.SetState(v, to)
		cl.term.Troubles.Note(&unsettled, id, err, "volume", uint32(id))
		if err != nil {
			continue
		}
		cl.term.Log.Info("resolved a volume that was being created when the leader changed", "volume", uint32(id), "state", to.String())
		if to == state.Deleting {
			async.Kick(cl.term.DeletionsDue)
		}
	}
}

// Retire marks all volumes of a collection for deletion and returns their ids. From then on lookups don't find these volumes, and their
// copies are deleted even if this master fails.
func (cl *Controller) Retire(collection string) (ids []blob.VolumeID, err error) {
	for {
		var changes []state.StateChange
		for v := range cl.term.Machine.View().VolumesIn(collection) {
			if v.State != state.Deleting {
				changes = append(changes, state.StateChange{ID: v.ID, Epoch: v.Epoch, From: v.State, To: state.Deleting})
			}
		}
		if len(changes) == 0 {
			return ids, nil
		}
		outcomes, err := term.ProposeBatch(cl.term, changes, state.SetStates)
		for i := range outcomes {
			cl.term.Records.Sync(changes[i].ID)
			if outcomes[i].Err == nil { // otherwise the volume has changed meanwhile, and the loop retries it
				ids = append(ids, changes[i].ID)
			}
		}
		if err != nil {
			return nil, fmt.Errorf("delete collection %s: %w", collection, err)
		}
	}
}

// DeleteLeftovers deletes empty copies of a deleted volume, which returning servers bring back. Copies that hold data are
// listed as orphan replicas and left to the operator.
func (cl *Controller) DeleteLeftovers(id blob.VolumeID, orphans []topology.Stray) {
	cl.deletions.Start(id, func() error {
		for _, s := range orphans {
			if s.Info.FileCount+s.Info.DeleteCount > 0 {
				continue
			}
			if err := cl.term.DeleteCopy(s.At.Name, id, s.Info.Collection); err != nil {
				return err // the next pulse tries again
			}
			cl.term.Log.Info("deleted an empty copy of a volume that was deleted", "server", s.At.URL, "volume", uint32(id))
			cl.term.Tree.Forget(id, s.At.Name)
		}
		return nil
	})
}
