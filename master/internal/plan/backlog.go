package plan

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"weed/internal/wire"
	"weed/master/internal/node"
	"weed/master/state"
	"weed/topology"
)

// Backlog is work that a unit waits for.
type Backlog struct {
	Kind  wire.WorkKind
	Bytes uint64
	Stuck string // why that work can't go on, and what helps
}

// stuckAfter is how long a transfer may make no progress before its work is reported as stuck.
const stuckAfter = 30 * time.Second

func (d *decision) noteCodeBacklog() {
	if d.Volume == nil {
		return
	}
	code, idle := &d.record.Code, len(d.Steps) == 0
	policy, _ := d.PolicyOf(d.Volume)
	d.Expanded = code.Scheme.Data != 0 && policy.Mode != state.Copies && d.first(func(m *Member) bool { return m.Reported && m.Code == 0 }) != nil
	d.Encodes = d.Wait != ForOperator && (slices.ContainsFunc(d.Steps, IsCompaction) ||
		d.Trouble.Reason == "" && (!idle || d.Wait.IsQueued() || d.record.Sealed && code.ID == 0 && d.Waits != waitsForGroup))
	if d.frees {
		d.Frees = d.plainClaims()
	}
	b := Backlog{Kind: wire.WorkEncoding, Bytes: d.liveBytes()}
	switch blocked := d.Wait == ForOperator || d.Wait == ForMemberSpace && idle; {
	case code.ID != 0 && d.Trouble.Reason != "":
		if b.Kind, b.Bytes = wire.WorkRepair, uint64(d.Missing)*d.shardBytes(code); d.Margin < 0 && idle {
			b.Stuck = "too few of its shards are left: bring back the missing disks or servers"
		} else if d.stuck {
			b.Stuck = d.noPlace
		}
	case code.ID != 0 && code.Scheme.Parity < d.Volume.Asked().Copies()-1: // as after the store was set to survive more
		if blocked {
			b.Stuck = "it needs more parity shards, but " + d.Waits
		}
	case d.anyDraining(code.Holders):
		if b = (Backlog{Kind: wire.WorkDrain}); blocked || d.noPlace != "" && idle && !d.Wait.IsQueued() {
			b.Stuck = cmp.Or(d.noPlace, d.Waits)
		}
	case code.ID == 0 && (d.Wait.IsQueued() || d.Memory.Draft != nil || slices.ContainsFunc(d.Steps, func(s Step) bool { return s.Turn })):
	default:
		return
	}
	d.Backlog = append(d.Backlog, b)
}

func (d *decision) noteCopiesBacklog() {
	t, idle := &d.Memory.Transfer, ""
	if t.IsOpen() && d.Now.Sub(t.Moved) >= stuckAfter {
		idle = fmt.Sprintf("there is no progress (%s: %s): check the disk and the network of %s", t.Why, cmp.Or(d.TransferWaits, t.Doing), d.Server(t.To).Address)
		if d.hasBrokenSource() {
			idle = fmt.Sprintf("the last copy can't be fetched from the broken disk of %s: keep that disk, repair its file system, and mount it again",
				d.Server(d.Volume.Primary).Address)
		}
	}
	if d.lacksMember() {
		missing := int64(d.Volume.Copies()-len(d.Members)) * d.CopyBytes()
		b := Backlog{wire.WorkRepair, uint64(max(missing-t.Counted, 0)), cmp.Or(idle, WithRemedy(d.RepairStuck))}
		if b.Stuck == "" && d.Starved && !t.IsOpen() {
			b.Stuck = "its other copy can't catch up on a full disk: free some space there"
		}
		d.Backlog = append(d.Backlog, b)
	}
	if d.anyDraining(d.Volume.Members) {
		d.Backlog = append(d.Backlog, Backlog{Kind: wire.WorkDrain, Stuck: cmp.Or(idle, WithRemedy(d.LeaveStuck))})
	}
	d.Unfinished = d.Unfinished || d.anyOrphan(d.Owns)
}

// WithRemedy returns why a copy can't be created, and what helps. It returns "" for nil.
func WithRemedy(err error) string {
	switch err { // a wrapped error has its remedy already
	case nil:
		return ""
	case topology.ErrCannotPlace, topology.ErrNoFreeSlots:
		return err.Error() + ": start another volume server, or raise -max"
	case node.ErrNoPrimary:
		return err.Error() + ": bring back the disk or the server that has the volume"
	}
	return err.Error()
}

// WorkOf returns the work that an order belongs to, or "", and the bytes that count when the order is done.
func (f *Facts) WorkOf(order *wire.ErasureOrder) (wire.WorkKind, uint64) {
	switch code := f.Volume.Coding().Code; {
	case order.Step == wire.StepPlan || order.Step == wire.StepProve:
		return wire.WorkEncoding, 0
	case order.Step != wire.StepBuild:
		return "", 0
	case code.ID == 0:
		return wire.WorkEncoding, f.liveBytes() / uint64(order.Data+order.Parity)
	case f.condition(&code, order.Number) != intact:
		return wire.WorkRepair, f.shardBytes(&code)
	case f.Server(code.Holders[order.Number]).Draining:
		return wire.WorkDrain, f.shardBytes(&code)
	default:
		return wire.WorkBalance, f.shardBytes(&code)
	}
}
