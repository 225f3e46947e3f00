package plan

import (
	"slices"

	"weed/internal/blob"
	"weed/internal/wire"
	"weed/master/internal/node"
	"weed/master/internal/place"
	"weed/master/state"
)

// decision collects the steps of one unit.
type decision struct {
	*Facts
	Outlook
	record state.Erasure
}

// Decide returns what can be done for a unit now, and how it stands. It changes nothing.
func Decide(f *Facts) Outlook {
	d := &decision{Facts: f, record: f.Volume.Coding()}
	if !f.Blind {
		d.tendCode()
		d.noteCodeBacklog()
	}
	ofCode := d.Steps
	if d.Steps = nil; f.Volume != nil && node.Served(f.Volume) {
		d.tendCopies()
		d.noteCopiesBacklog()
	} else if f.copying() {
		d.end(nil)
	}
	d.Steps = append(d.Steps, ofCode...)
	unlisted := func(name state.ServerID) bool { return f.Server(name).Presence == place.Unknown }
	d.Unsure = !f.Blind && (slices.ContainsFunc(d.record.Code.Holders, unlisted) ||
		slices.ContainsFunc(f.Shards, func(s Shard) bool { return unlisted(s.On) }) || d.Waits != "" && f.AwaitsLists())
	if d.Urgency = (Urgency{lacks: f.Volume != nil && (d.Missing > 0 || f.lacksMember()), begun: d.record.Sealed}); d.Urgency.lacks {
		_, d.Urgency.margin = f.survives()
	}
	if f.Tight {
		d.Urgency.gainBytes = f.gainBytes()
	}
	return d.Outlook
}

// tendCode takes the log towards the shards that its policy wants, or back to plain copies.
func (d *decision) tendCode() {
	v, draft := d.Volume, d.Memory.Draft
	switch {
	case draft != nil && (v == nil || v.State == state.Deleting || draft.revision != d.record.Revision):
		d.add(Step{Action: Abandon, Doing: "giving up the encoding"})
	case v == nil || v.State == state.Deleting:
		d.deleteShards()
	case v.State == state.Creating:
	case d.foreignCode() != nil:
		d.adopt(d.foreignCode())
	case d.record.Code.ID != 0:
		d.tendLateMembers()
		newCoded(d).tend()
	case draft != nil:
		d.frees = true
		d.continueDraft(draft)
	default:
		d.tendLateMembers()
		d.deleteShards()
		d.encode()
	}
}

// write adds the step that replaces the record. The step fails if the record or the group has changed since this decision.
func (d *decision) write(next state.Erasure, placement blob.Placement, doing string) {
	change := d.Volume.ChangeErasure(next)
	change.Request = placement
	d.add(Step{Action: Write, Change: change, Doing: doing})
}

// writeCode is write for a change of the code alone.
func (d *decision) writeCode(code state.Code, doing string) {
	next := d.record
	next.Sealed, next.Code = true, code
	d.write(next, d.Volume.Wanted(), doing)
}

// order returns an order about a code.
func (d *decision) order(kind wire.ErasureStep, code *state.Code) wire.ErasureOrder {
	return wire.ErasureOrder{Step: kind, ID: uint32(d.ID), Code: code.ID, Data: code.Scheme.Data, Parity: code.Scheme.Parity,
		Floor: code.Floor, Revision: code.Revision, Holders: names(code.Holders)}
}

// foreignCode returns a member that reads from a code which is not on record, if no member reads from the recorded code. The masters
// have then lost their records, or were recovered from older records.
func (d *decision) foreignCode() *Member {
	if id := d.record.Code.ID; id != 0 && d.first(func(m *Member) bool { return m.Code == id }) != nil {
		return nil
	}
	// A member that has missed a compaction may have a retired code. It follows the others instead.
	return d.first(func(m *Member) bool {
		return m.Code != 0 && d.current(m) && d.first(func(other *Member) bool { return d.current(other) && other.after(m) }) == nil
	})
}

// codeOf returns the code of a member, with the scheme and the holders from the servers' lists. Without any shard, the scheme is zero.
func (f *Facts) codeOf(m *Member) state.Code {
	code := state.Code{ID: m.Code, Floor: m.CompactFloor, Revision: m.CompactRevision}
	found := slices.DeleteFunc(slices.Clone(f.Shards), func(s Shard) bool { return s.Code != code.ID })
	for _, s := range found {
		if scheme := (state.Scheme{Data: s.Data, Parity: s.Parity}); scheme.Check() == nil {
			code.Scheme = scheme
		}
	}
	code.Holders = make([]state.ServerID, code.Scheme.Shards())
	for _, damaged := range []bool{false, true} {
		for _, s := range found {
			if s.Damaged == damaged && s.Number >= 0 && s.Number < len(code.Holders) && code.Holders[s.Number] == "" && !slices.Contains(code.Holders, s.On) {
				code.Holders[s.Number] = s.On
			}
		}
	}
	return code
}

// adopt records the code of a member.
func (d *decision) adopt(m *Member) {
	switch code := d.codeOf(m); {
	case d.AwaitsLists():
		d.Waits = "some volume servers have not listed their shards yet"
	case code.Scheme.Data == 0:
		d.Margin, d.Trouble.Kind = -1, wire.TroubleTooFewShards
		d.Trouble.Reason = "its blobs are in shards, but no volume server that is up has any of them: start the servers that held them"
	default:
		d.writeCode(code, "recording the shards that its members use")
	}
}

// tendLateMembers is for members that have missed a compaction, and whose code is not on record. Nobody repairs their shards, so they
// follow the others at once.
func (d *decision) tendLateMembers() {
	for i := range d.Members {
		m := &d.Members[i]
		if m.Code == 0 || m.Code == d.record.Code.ID || !d.current(m) {
			continue
		}
		c := &coded{decision: d, code: new(d.codeOf(m))}
		found := slices.DeleteFunc(slices.Clone(c.code.Holders), func(name state.ServerID) bool { return name == "" })
		switch {
		case len(found) < max(c.code.Scheme.Data, 1):
		case !c.knowsHolders(m):
			c.use(m, "telling %s where the shards are")
		case d.settled():
			d.compact("completing a compaction")
		}
	}
}

// compact adds a compaction of all copies, if it is the volume's turn.
func (d *decision) compact(doing string) {
	if d.hasTurn() {
		d.add(Step{Action: Compact, Turn: true, Claims: d.copyClaims(), Doing: doing})
	}
}

func (d *decision) hasTurn() bool {
	if !d.Turn {
		d.Waits, d.Wait = "other volumes are being encoded", ForTurn
	}
	return d.Turn
}

// The texts of Outlook.Waits for a group that must not be disturbed.
const (
	waitsForGroup  = "a copy is missing, or is being created or moved"
	waitsForChange = "its replication is being changed"
)

// waitsForDisks is the text of Outlook.Waits while the cluster is growing.
const waitsForDisks = "a disk has just joined, and more may follow"
