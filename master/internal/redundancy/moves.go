package redundancy

import (
	"cmp"
	"fmt"

	"weed/internal/blob"
	"weed/master/internal/node"
	"weed/master/internal/plan"
	"weed/master/state"
)

// Progress is a transfer, or the move of a shard, as reports show it.
type Progress struct {
	VolumeID blob.VolumeID `json:"volumeId"`
	From     string        `json:"from,omitempty"` // host:port, as is To
	To       string        `json:"to,omitempty"`
	Why      plan.Purpose  `json:"why,omitempty"`
	Doing    string        `json:"doing,omitempty"`
	Bytes    int64         `json:"bytes"` // of the log that have arrived
	Of       int64         `json:"of"`
	Done     bool          `json:"done"`
}

func (c *Controller) progressOf(u *unit) Progress {
	t := &u.memory.Transfer
	return Progress{VolumeID: u.id, From: c.term.AddressOf(t.From), To: c.term.AddressOf(t.To), Why: t.Why, Bytes: t.Bytes, Of: t.Of,
		Doing: string(t.Why) + ": " + cmp.Or(u.outlook.TransferWaits, t.Doing)}
}

// TransferOf returns the progress of a volume's transfer, or nil.
func (c *Controller) TransferOf(id blob.VolumeID) *Progress {
	if u := c.peek(volumeKey(id)); u.memory.Transfer.IsOpen() {
		return new(c.progressOf(&u))
	}
	return nil
}

// Target returns the server that is becoming a member of a volume, "" if none is. fresh says that its copy was created for this.
func (c *Controller) Target(id blob.VolumeID) (to state.ServerID, fresh bool) {
	t := c.peek(volumeKey(id)).memory.Transfer
	return t.To, t.Made
}

// request begins the transfer that an operator asks for, unless the volume has a transfer. Without a step, there is nothing left to do.
func (c *Controller) request(id blob.VolumeID, judge func(*plan.Facts) (*plan.Step, error)) (done bool, err error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	f := c.gather(c.survey(), id)
	if f.Volume == nil {
		return false, node.ErrNotFound
	}
	s, err := judge(f)
	// The step in progress may be the deletion of that very copy. The caller repeats its request.
	if u := c.unitOf(volumeKey(id)); err == nil && s != nil && !u.memory.Transfer.IsOpen() && !u.runs(plan.DeleteCopy) {
		f.Load = &c.load
		c.noteCopies(f, s, nil)
	}
	c.touch(id)
	return s == nil && err == nil, err
}

// MoveCopy begins to move a copy, or reports that the move is done.
func (c *Controller) MoveCopy(id blob.VolumeID, from, to state.ServerID) (done bool, err error) {
	c.term.AwaitServers()
	return c.request(id, func(f *plan.Facts) (*plan.Step, error) { return f.MoveCopy(from, to) })
}

// Repair begins to create a missing copy now, on any server if to is "", or reports that no copy is missing.
func (c *Controller) Repair(id blob.VolumeID, to state.ServerID) (done bool, err error) {
	c.term.AwaitServers()
	return c.request(id, func(f *plan.Facts) (*plan.Step, error) { return f.Replicate(to) })
}

// BringIn begins to make a server with an existing copy a member.
func (c *Controller) BringIn(id blob.VolumeID, server state.ServerID) (done bool, err error) {
	return c.request(id, func(f *plan.Facts) (*plan.Step, error) { return f.Adopt(server), nil })
}

// A CopyError says that a transfer was begun and has failed.
type CopyError struct{ error }

// Follow returns the progress of the transfer between two servers, and calls begin unless that transfer is running. to may be "" for any
// server. A *CopyError is returned once, and the next call begins again.
func (c *Controller) Follow(id blob.VolumeID, from, to state.ServerID, begin func() (done bool, err error)) (p Progress, err error) {
	asked := func(t plan.Transfer) bool { return t.IsOpen() && t.From == from && (to == "" || t.To == to) }
	u := c.peek(volumeKey(id))
	c.mu.Lock()
	failed := c.failed[id]
	if asked(failed) {
		delete(c.failed, id)
	}
	c.mu.Unlock()
	p = Progress{VolumeID: id, From: c.term.AddressOf(from), To: c.term.AddressOf(to)}
	switch open := u.memory.Transfer; {
	case asked(failed):
		return p, &CopyError{fmt.Errorf("volume %d: %w", id, failed.Failure)}
	case asked(open), open.Removes: // a new leader may be ending this very move
		return c.progressOf(&u), nil
	case open.IsOpen():
		return p, fmt.Errorf("volume %d %w to %s: try again later", id, node.ErrBusy, c.term.AddressOf(open.To))
	}
	if p.Done, err = begin(); err != nil {
		return p, fmt.Errorf("volume %d: %w", id, err)
	}
	return *cmp.Or(c.TransferOf(id), &p), nil
}

// MoveShard marks a shard as leaving for a server, or reports how far that move is. A new leader forgets the mark, so the caller repeats
// the call until it is done. The error is ErrRefused or ErrBusy.
func (c *Controller) MoveShard(id blob.VolumeID, number int, to state.ServerID) (p Progress, err error) {
	c.term.AwaitServers()
	c.mu.Lock()
	defer c.mu.Unlock()
	defer c.touch(id)
	f, u, move := c.gather(c.survey(), id), c.unitOf(volumeKey(id)), plan.Move{Number: number, To: to}
	p = Progress{VolumeID: id, To: f.Server(to).Address, Doing: "deleting the shard at its old place"}
	if p.Of, p.Done, err = f.MoveShard(move); p.Of == 0 {
		return p, err
	}
	if failure := u.failure[plan.OfShards]; u.memory.Move == nil && failure != "" && u.memory.Avoids(to) {
		u.failure[plan.OfShards] = ""
		return p, fmt.Errorf("%w: volume %d: %s", node.ErrRefused, id, failure)
	}
	u.memory.Move = &move
	p.From, p.Doing, p.Bytes = f.Server(f.Volume.Erasure.Code.Holders[number]).Address, cmp.Or(u.doing(), u.outlook.Waits, "the move begins"), u.bytes
	return p, nil
}

// mark marks a shard or a column as leaving. A move that has become impossible loses its mark with the next decision. It needs c.mu.
func (c *Controller) mark(k key, m plan.Move) {
	c.unitOf(k).memory.Move, c.agenda.stale[k] = &m, true
	c.touch()
}
