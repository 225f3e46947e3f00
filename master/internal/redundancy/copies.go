package redundancy

import (
	"errors"
	"fmt"
	"net/http"
	"slices"

	"weed/client"
	"weed/internal/blob"
	"weed/internal/cluster/space"
	"weed/internal/task/outage"
	"weed/internal/text/amount"
	"weed/internal/wire"
	"weed/master/internal/async"
	"weed/master/internal/node"
	"weed/master/internal/plan"
	"weed/master/internal/term"
	"weed/master/state"
)

var notCopied = outage.Kind{Began: "a copy of a volume could not be created or removed"}

// noteCopies takes in the result of a step for the copies. A transfer has its capacity, space and slot from its beginning to its end.
// It needs c.mu.
func (c *Controller) noteCopies(f *plan.Facts, s *plan.Step, err error) {
	t, u := c.term, c.unitOf(volumeKey(f.ID))
	if u.failure[plan.OfCopies] = ""; err != nil && !errors.Is(err, errSkipped) {
		if u.failure[plan.OfCopies] = err.Error(); s.Action != plan.Command { // a step that hangs for longer than an interval must not starve the others
			u.tried = append(u.tried, s.Attempt())
		}
	}
	over, one := u.memory.NoteCopies(s, err, t.Now()), u.memory.Transfer
	if !over && s.Action != plan.Begin {
		return
	}
	log := t.Log.With("volume", uint32(f.ID), "why", string(one.Why), "to", t.AddressOf(one.To), "from", t.AddressOf(one.From))
	if t.Ledger.Set(space.Copying, f.ID, s.Claims); !over {
		u.tried, u.release = append(u.tried, s.Attempt()), f.Take(s.Need, one.To)
		if delete(c.failed, f.ID); s.Claims != nil { // a disk that lends its reserve may offer no slot
			u.slot, _ = t.Tree.ReserveCopy(node.GroupOf(f.Volume).Key, nil, 0, func(name string) bool { return name != string(one.To) })
			f.Server(one.To).FreeSlots--
		}
		log.Info("the copies of a volume are being changed")
		return
	}
	if u.release(); u.slot != nil {
		t.Tree.Release(u.slot)
	}
	u.memory.Transfer, u.slot = plan.Transfer{}, nil
	u.tried = slices.DeleteFunc(u.tried, func(a plan.Attempt) bool { return a.Action != plan.Begin })
	t.Troubles.Note(&notCopied, term.CopyKey{Volume: f.ID, Server: one.To}, one.Failure, "volume", uint32(f.ID), "why", string(one.Why), "to", t.AddressOf(one.To))
	if one.Failure != nil {
		c.failed[f.ID] = one
	} else if one.Withdrawn {
		log.Info("the change of a volume's copies is given up")
	} else {
		log.Info("a volume has the right copies", "seconds", int(t.Now().Sub(one.Began).Seconds()))
	}
	async.Kick(c.news.due) // other units may wait for the capacity
}

// update changes a unit from within one of its steps.
func (c *Controller) update(id blob.VolumeID, change func(*unit)) {
	c.mu.Lock()
	defer c.mu.Unlock()
	change(c.unitOf(volumeKey(id)))
}

func (c *Controller) takeForCopies(f *plan.Facts, s *plan.Step) error {
	switch v := f.Volume; s.Action {
	case plan.CreateCopy:
		return c.createCopy(f, s.Server)
	case plan.Command:
		return c.command(f, s.Copies)
	case plan.Withdraw:
		return c.command(f, wire.ChangeCopies{ID: uint32(v.ID), Forget: string(s.Server)})
	case plan.HandOver:
		if c.handovers.claim(c.term.Machine.View(), v, s.Server) { // after a failure the primary stays, which costs only some forwarding
			return c.command(f, wire.ChangeCopies{ID: uint32(v.ID), Lead: string(s.Server)})
		}
	case plan.Compare:
		return c.compare(f, f.OrphanOn(s.Server))
	case plan.DeleteCopy:
		return c.deleteCopy(f, s)
	case plan.TellPlacement:
		return c.tellPlacement(v, s.Server)
	case plan.SwitchPlacement:
		return c.term.ChangePlacements([]state.PlacementStep{{ID: v.ID, Epoch: v.Epoch, Step: state.Switch, Placement: v.Wanted()}})
	case plan.FinishChange:
		c.term.Log.Info("a volume has its new replication", "volume", uint32(v.ID), "replication", v.Wanted().String(), "members", c.term.AddressesOf(v.Members))
		return c.term.ChangePlacements([]state.PlacementStep{{ID: v.ID, Epoch: v.Epoch, Step: state.Finish, Placement: v.Wanted()}})
	}
	return nil
}

// createCopy has a server create an empty copy. If the server has a copy that it has not reported yet, the transfer waits for the
// report: that copy may be good.
func (c *Controller) createCopy(f *plan.Facts, on state.ServerID) error {
	v, address := f.Volume, c.term.AddressOf(on)
	// Without a size, the server would take the copy of a volume that is being moved for a new volume.
	order := wire.CreateVolume{ID: uint32(v.ID), Collection: v.Collection, Replication: v.Placement.String(), TTL: v.TTL.String(),
		Bytes: uint64(max(f.CopyBytes(), 1)), Reserve: f.MayBorrow()}
	var info wire.VolumeInfo
	err := c.term.CreateCopy(string(on), order, &info)
	switch refused, _ := errors.AsType[*client.StatusError](err); {
	case err == nil:
		c.update(v.ID, func(u *unit) {
			if u.memory.Transfer.Made = true; u.slot != nil {
				c.term.Tree.Settle(c.term.Now(), u.slot, []wire.VolumeInfo{info})
			}
		})
		return nil
	case refused == nil:
		return fmt.Errorf("%s does not respond", address)
	case refused.Status == http.StatusConflict:
		return fmt.Errorf("%s has a copy that it has yet to report", address)
	}
	err = fmt.Errorf("%s does not create the copy: %s", address, reasonOf(err))
	c.update(v.ID, func(u *unit) { u.memory.Transfer.Tried, u.memory.Transfer.Failure = true, err })
	return err
}

// command sends a command to the primary. A server becomes a member when the primary has brought it up to date, and asks for that.
func (c *Controller) command(f *plan.Facts, order wire.ChangeCopies) error {
	var status wire.ReplicationStatus
	if err := c.term.Order(string(f.Volume.Primary), wire.PathVolumeCopies, order, &status); err != nil {
		return fmt.Errorf("the primary %s does not obey yet: %s", c.term.AddressOf(f.Volume.Primary), reasonOf(err))
	}
	bytes := status.Learners[order.Add]
	if slices.Contains(status.Members, order.Add) {
		bytes = status.Length
	}
	if order.Add != "" {
		c.update(f.ID, func(u *unit) { c.noteProgress(f, &u.memory.Transfer, bytes, status.Length) })
	}
	return nil
}

// noteProgress notes how many bytes of the log have arrived, and counts them for the rate of their kind of work.
func (c *Controller) noteProgress(f *plan.Facts, t *plan.Transfer, bytes, of int64) {
	now := c.term.Now()
	if bytes > t.Bytes {
		t.Moved = now
	}
	// The log offsets include what compactions have left out, and what is in shards. Only the end of the log is sent.
	arrived := max(f.CopyBytes()-(of-bytes)-t.Counted, 0)
	if t.Counted += arrived; !t.Made && !t.Tried { // the server had these bytes before
		arrived = 0
	}
	t.Bytes, t.Of, t.Tried = bytes, of, true
	t.Doing = fmt.Sprintf("%s has %s of %s", c.term.AddressOf(t.To), amount.Bytes(uint64(bytes)), amount.Bytes(uint64(of)))
	if t.Repairs() {
		c.term.Meters[wire.WorkRepair].Add(now, uint64(arrived))
	} else if t.Why == plan.ForDrain {
		c.term.Meters[wire.WorkDrain].Add(now, uint64(arrived))
	}
}

func (c *Controller) deleteCopy(f *plan.Facts, s *plan.Step) error {
	if err := c.term.DeleteCopy(string(s.Server), f.ID, f.Volume.Collection); err != nil {
		return fmt.Errorf("%s does not delete its copy: %s", c.term.AddressOf(s.Server), reasonOf(err))
	}
	c.term.Tree.Forget(f.ID, string(s.Server))
	c.term.Log.Info("deleted a copy that its volume does not need", "volume", uint32(f.ID), "server", c.term.AddressOf(s.Server))
	return nil
}

func (c *Controller) tellPlacement(v *state.Volume, member state.ServerID) error {
	err := c.term.Order(string(member), wire.PathVolumePlacement, wire.SetPlacement{Config: *node.ConfigOf(v), Replication: v.Placement.String()}, nil)
	switch address := c.term.AddressOf(member); {
	case err == nil:
		return nil
	case c.isTooOld(address):
		return tooOld([]string{address})
	default:
		return fmt.Errorf("%s refuses the new replication: %s", address, reasonOf(err))
	}
}

// reasonOf returns a server's error message, or says that the server did not respond.
func reasonOf(err error) string {
	var refused *client.StatusError
	if errors.As(err, &refused) {
		return refused.Message
	}
	return "it can't be reached"
}
