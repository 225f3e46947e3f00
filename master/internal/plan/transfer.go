package plan

import (
	"cmp"
	"errors"
	"fmt"
	"time"

	"weed/internal/blob"
	"weed/internal/cluster/space"
	"weed/internal/wire"
	"weed/master/internal/node"
	"weed/master/internal/place"
	"weed/master/state"
	"weed/topology"
)

const (
	// StallTimeout is how long a copy may make no progress before it is tried elsewhere.
	StallTimeout = 2 * time.Minute
	// avoidTime is how long a server gets no new copy of a volume after such a copy has failed there.
	avoidTime = 10 * time.Minute
)

// Purpose is why a transfer was begun. Reports show it.
type Purpose string

// The purposes.
const (
	ForRepair  Purpose = "repair"  // a copy has been missing for too long
	ForReturn  Purpose = "return"  // a server holds a copy that is missing
	forAdopt   Purpose = "adopt"   // like ForReturn, at an operator's request
	forMove    Purpose = "move"    // an operator wants it elsewhere
	ForDrain   Purpose = "drain"   // a server is to be emptied
	forReplica Purpose = "replica" // an operator does not want to wait for the repair
	forChange  Purpose = "change"  // the volume is to have another placement
	forSpread  Purpose = "spread"  // the masters want it elsewhere, or not at all
)

// A Transfer makes a server a member of a volume, and then removes the member that is leaving, if any. Each step may be repeated. A
// new leader begins another transfer, which finds the copies of this one.
type Transfer struct {
	To, From state.ServerID
	Why      Purpose
	wanted   blob.Placement // when it began
	lacks    int            // copies that were missing already when a move began
	Removes  bool           // To was a member from the start
	leftRack place.Site     // see Memory

	Began, Moved time.Time // Moved is the time of the last progress
	Made         bool      // this transfer has created the copy
	Compared     bool      // the copy that was there may be overwritten
	Tried        bool      // the server has had its chance
	Withdrawn    bool      // the primary no longer fills the copy
	Bytes, Of    int64     // bytes of the log that have arrived, and its length
	Counted      int64     // bytes of the copy's file that have arrived
	Doing        string
	Failure      error
}

// IsOpen is false for the zero value.
func (t *Transfer) IsOpen() bool { return t.To != "" }

// Repairs reports whether the transfer is for a missing copy.
func (t *Transfer) Repairs() bool { return t.From == "" && t.Why != forChange }

// yields reports whether the transfer can wait without a risk.
func (t *Transfer) yields() bool { return t.Why == forChange || t.Why == forSpread }

// begin returns the step that begins a transfer to one of some servers.
func (f *Facts) begin(t Transfer, places ...*place.Server) Step {
	need := &Need{units: CopyUnits, yields: t.yields(), source: f.Volume.Primary, mayStall: f.hasBrokenSource()}
	if o := f.OrphanOn(places[0].Name); o != nil {
		if has, all := topology.ExtentOf(&o.Info), topology.ExtentOf(&f.Members[0].VolumeInfo); has.SameFile(all) && has.Length+littleBytes >= all.Length {
			need.units, places = 1, places[:1]
		}
	}
	to := f.pick(places, need)
	t.To, t.wanted, t.Removes, t.Began, t.Moved, t.Doing = to.Name, f.Volume.Wanted(), f.isMember(to.Name), f.Now, f.Now, "begins"
	t.lacks = max(f.Volume.Copies()-len(f.Members), 0)
	s := Step{Action: Begin, Server: t.To, Transfer: &t, Need: need}
	if t.Removes {
		s.Need = &Need{yields: true}
	} else if f.OrphanOn(t.To) == nil {
		s.Claims = space.Claims{string(t.To): {Takes: f.CopyBytes()}}
	}
	return s
}

func (f *Facts) hasFailedOn(name state.ServerID) bool {
	failed := f.Memory.Notes[name].failed
	return !failed.IsZero() && f.Now.Sub(failed) <= avoidTime
}

// isUnfinished reports whether the transfer has created its copy, and that copy was never a member.
func (f *Facts) isUnfinished() bool {
	o := f.OrphanOn(f.Memory.Transfer.To)
	return f.Memory.Transfer.Made && (o == nil || o.Info.WholeIn == 0)
}

func (d *decision) end(failure error) { d.add(Step{Action: End, Failure: failure}) }

func (d *decision) command(order wire.ChangeCopies) {
	order.ID = uint32(d.ID)
	d.add(Step{Action: Command, Copies: order})
}

func (d *decision) continueTransfer() {
	t := &d.Memory.Transfer
	switch {
	case !d.isMember(t.To):
		d.bring(t)
	case t.From != "":
		d.takeOut(t)
	case t.Why != ForReturn || !TakesWrites(d.Volume) || d.Volume.Primary == t.To:
		d.end(nil)
	case d.lagging("") == nil:
		d.add(Step{Action: HandOver, Server: t.To})
	case d.Now.Sub(t.Moved) > d.Pulse: // the volume has its copy, which is what the transfer is for
		d.end(nil)
	default:
		d.TransferWaits = d.lagging("").Error()
	}
}

// TakesWrites reports whether it matters which member leads a volume.
func TakesWrites(v *state.Volume) bool { return v.State == state.Writable && !v.Coding().Sealed }

func (d *decision) stalled(t *Transfer) error {
	if d.Now.Sub(t.Moved) <= StallTimeout {
		return nil
	}
	return fmt.Errorf("there is no progress: %s: %s", t.Why, cmp.Or(d.TransferWaits, t.Doing))
}

// bring creates an empty copy if necessary, and tells the primary to bring it up to date. Transient failures are retried until it stalls.
func (d *decision) bring(t *Transfer) {
	for _, s := range []*place.Server{d.Server(t.To), d.Server(d.Volume.Primary)} {
		if !s.Up {
			d.TransferWaits = s.Address + " does not respond"
		}
	}
	withdraw := func(failure error) { // a server that is down may come back with a new disk
		d.add(Step{Action: Withdraw, Server: t.To, Failure: failure, blames: failure != nil && t.Tried && d.Server(t.To).Up && !d.hasBrokenSource()})
	}
	switch o := d.OrphanOn(t.To); {
	case t.Withdrawn && d.Server(t.To).Up && d.mayDelete(d.copyOn(t.To)) == nil:
		d.add(Step{Action: DeleteCopy, Server: t.To})
	case t.Withdrawn || t.Removes:
		d.end(t.Failure)
	case t.Failure != nil || d.isNeedless(t):
		withdraw(t.Failure)
	case t.From == "" && d.Deserted && o == nil:
		d.end(nil) // Nothing is left to copy from. An empty copy would be in the way of a restore.
	case t.Why == ForReturn && d.isOnFullDisk(o) && d.Now.Sub(t.Moved) > starvedAfter:
		d.add(Step{Action: Withdraw, Server: t.To, starved: true})
	case d.stalled(t) != nil:
		withdraw(d.stalled(t))
	case d.hasLostTarget(t):
		withdraw(fmt.Errorf("%s is down", d.Server(t.To).Address))
	case d.TransferWaits != "":
	case d.lostEnd() && len(d.Members) == 1:
		withdraw(node.ErrLostEnd)
	case o == nil:
		d.add(Step{Action: CreateCopy, Server: t.To})
	case !d.isUnfinished() && !t.Compared:
		d.add(Step{Action: Compare, Server: t.To})
	case d.noteOn(o).whyKept() != nil:
		withdraw(d.noteOn(o).whyKept())
	default:
		d.command(wire.ChangeCopies{Add: string(t.To), Compare: !t.Made && NeverMember(&o.Info), Coded: o.Info.Code != 0})
	}
}

// hasLostTarget reports whether a transfer should stop waiting for a server that is down. An open transfer blocks other repairs. So a move
// does not wait while its volume lacks a member, as when the new member has died after the old member left.
func (d *decision) hasLostTarget(t *Transfer) bool {
	to := d.Server(t.To)
	return !to.Up && (to.Presence == place.Gone || t.From != "" && d.Volume.Copies()-len(d.Members) > t.lacks)
}

// isNeedless reports whether the reason for a new member has passed, or whether another server is the better choice now.
func (d *decision) isNeedless(t *Transfer) bool {
	up, o := d.Server(t.To).Up, d.OrphanOn(t.To)
	switch {
	case t.Repairs() && !d.lacksMember(), t.yields() && !up, t.Made && d.returning() != nil:
		return true
	case t.Why == ForReturn: // waiting for a server that is down again would block the repair
		return o == nil || d.Deserted || d.noteOn(o).whyKept() != nil
	case t.Why == forAdopt:
		return up && o == nil
	case t.Why == forChange:
		return !d.Volume.Change.Pending() || d.Volume.Wanted() != t.wanted
	}
	return t.Why == ForDrain && !d.Server(t.From).Draining
}

// takeOut has the primary leave out the member that is leaving, and then deletes its copy. A primary that leaves hands over first.
func (d *decision) takeOut(t *Transfer) {
	err := d.mayDelete(d.copyOn(t.From))
	if errors.Is(err, errLags) {
		d.TransferWaits = err.Error()
	}
	switch {
	case !d.isMember(t.From) && d.OrphanOn(t.From) == nil:
		d.end(nil)
	case d.stalled(t) != nil:
		d.end(d.stalled(t))
	case d.TransferWaits != "":
	case err != nil:
		d.add(Step{Action: End, Failure: fmt.Errorf("the copy on %s stays: %w", d.Server(t.From).Address, err),
			blames: d.first(func(m *Member) bool { return m.Name == t.To && m.isDamaged() }) != nil})
	case d.Volume.Primary == t.From:
		d.command(wire.ChangeCopies{Lead: string(t.To)})
	case d.isMember(t.From):
		d.command(wire.ChangeCopies{Drop: string(t.From)})
	default:
		d.add(Step{Action: DeleteCopy, Server: t.From})
	}
}
