package erasure

import (
	"fmt"
	"slices"

	"weed/internal/blob"
	"weed/internal/wire"
	"weed/master/state"
)

// decision collects the steps of one volume.
type decision struct {
	*facts
	outlook
	record state.Erasure
}

// decide returns what can be done for a volume now. It changes nothing.
func decide(f *facts) outlook {
	d := &decision{facts: f, record: f.volume.Coding()}
	v, draft := f.volume, f.memory.draft
	switch {
	case draft != nil && (v == nil || v.State == state.Deleting || draft.revision != d.record.Revision):
		d.add(step{action: abandon, doing: "giving up the encoding"})
	case v == nil && !f.removed, v != nil && v.State == state.Creating:
		// Masters that lost their records don't know the volume yet, but its shards may be all that is left of it.
	case v == nil || v.State == state.Deleting:
		for _, s := range f.shards {
			d.delete(s)
		}
	case d.foreignCode() != nil:
		d.adopt(d.foreignCode())
	case d.record.Code.ID != 0:
		newCoded(d).tend()
	case draft != nil:
		d.frees = true
		d.continueDraft(draft)
	default:
		d.deleteUnrecorded()
		d.encode()
	}
	return d.outlook
}

func (d *decision) add(s step) { d.steps = append(d.steps, s) }

// write adds the step that replaces the record. The step fails if the record or the group has changed since this decision.
func (d *decision) write(next state.Erasure, placement blob.Placement, doing string) {
	change := d.volume.ChangeErasure(next)
	change.Request = placement
	d.add(step{action: write, change: change, doing: doing})
}

// writeCode is write for a change of the code alone.
func (d *decision) writeCode(code state.Code, doing string) {
	next := d.record
	next.Sealed, next.Code = true, code
	d.write(next, d.volume.Wanted(), doing)
}

// order returns an order about a code.
func (d *decision) order(kind wire.ErasureStep, code *state.Code) wire.ErasureOrder {
	return wire.ErasureOrder{Step: kind, ID: uint32(d.id), Code: code.ID, Data: code.Scheme.Data, Parity: code.Scheme.Parity,
		Floor: code.Floor, Revision: code.Revision, Holders: names(code.Holders)}
}

func (d *decision) delete(s shard) {
	if at := d.server(s.on); at.presence == ready {
		d.add(step{action: send, server: s.on, confirm: d.volume != nil && d.volume.State != state.Deleting,
			doing: fmt.Sprintf("deleting an unused shard on %s", at.address),
			order: wire.ErasureOrder{Step: wire.StepDelete, ID: s.ID, Code: s.Code, Number: s.Number}})
	}
}

// deleteUnrecorded deletes the shards of retired codes and of lost drafts. No member can begin to use those codes: a draft was never
// announced to a member, and a retired code is of a generation that all members have left.
func (d *decision) deleteUnrecorded() {
	if !d.settled() {
		return
	}
	for _, s := range d.shards {
		if s.Code != d.record.Code.ID && d.all(func(m *member) bool { return m.Code != s.Code }) {
			d.delete(s)
		}
	}
}

// foreignCode returns a member that reads from a code which is not on record, if no member reads from the recorded code. The masters
// have then lost their records, or were recovered from older records.
func (d *decision) foreignCode() *member {
	if id := d.record.Code.ID; id != 0 && d.first(func(m *member) bool { return m.Code == id }) != nil {
		return nil
	}
	// A member that has missed a compaction may have a retired code. It follows the others instead.
	return d.first(func(m *member) bool {
		return m.Code != 0 && d.current(m) && d.first(func(other *member) bool { return d.current(other) && other.after(m) }) == nil
	})
}

// adopt records the code of a member. Its scheme and its holders come from the servers' lists.
func (d *decision) adopt(m *member) {
	code := state.Code{ID: m.Code, Floor: m.CompactFloor, Revision: m.CompactRevision}
	found := slices.DeleteFunc(slices.Clone(d.shards), func(s shard) bool { return s.Code != code.ID })
	for _, s := range found {
		if scheme := (state.Scheme{Data: s.Data, Parity: s.Parity}); scheme.Check() == nil {
			code.Scheme = scheme
		}
	}
	if slices.ContainsFunc(d.servers, func(s *server) bool { return s.presence == unknown }) {
		d.waits = "some volume servers have not listed their shards yet"
		return
	}
	if code.Scheme.Data == 0 {
		d.margin, d.trouble = -1, "its blobs are in shards, but no volume server that is up has any of them: start the servers that held them"
		return
	}
	code.Holders = make([]state.ServerID, code.Scheme.Shards())
	for _, damaged := range []bool{false, true} {
		for _, s := range found {
			if s.Damaged == damaged && s.Number >= 0 && s.Number < len(code.Holders) && code.Holders[s.Number] == "" && !slices.Contains(code.Holders, s.on) {
				code.Holders[s.Number] = s.on
			}
		}
	}
	d.writeCode(code, "recording the shards that its members use")
}

// compact adds a compaction of all copies, if it is the volume's turn.
func (d *decision) compact(doing string) {
	if d.hasTurn() {
		d.add(step{action: compact, turn: true, claims: d.copyClaims(), doing: doing})
	}
}

func (d *decision) hasTurn() bool {
	if !d.turn {
		d.waits, d.queued = "other volumes are being encoded", true
	}
	return d.turn
}

// The texts of outlook.waits for a group that must not be disturbed.
const (
	waitsForGroup  = "a copy is missing, or is being created or moved"
	waitsForChange = "its replication is being changed"
)

// waitsForDisks is the text of outlook.waits while the cluster is growing.
const waitsForDisks = "a disk has just joined, and more may follow"
