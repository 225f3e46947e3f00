package erasure

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"weed/internal/cluster/trustedtime"
	"weed/internal/disk/iosched"
	"weed/internal/wire"
	"weed/master/state"
)

const (
	// slack is the inverse of the share of a log that is not worth a compaction: of its tail before an encoding, or of garbage on a full disk.
	slack = 16
	// mostKeptGarbage is the share of garbage with which a log is encoded as it is.
	mostKeptGarbage = 0.1
)

// encode takes a volume without a code towards a draft, or back to being an ordinary volume.
func (d *decision) encode() {
	policy, _ := d.policyOf(d.volume)
	// A volume that has had a code is encoded again after a vacuum, even if no new volumes are encoded.
	wanted := policy.Encodes() || policy.Mode == state.Off && d.record.Code.Scheme.Data != 0
	empty := d.all(func(m *member) bool { return m.FileCount == 0 })
	switch {
	case d.record.Sealed && (!wanted || empty || d.nearlyEmpty() && !d.full()):
		d.unseal(empty)
		return
	case !wanted || empty || !d.due():
		return
	}
	d.waits = d.obstacle()
	if d.frees = d.waits == ""; !d.frees || !d.hasTurn() {
		return
	}
	code, ok := d.fit()
	primary := &d.members[0]
	dirty := float64(primary.DeletedByteCount) > mostKeptGarbage*float64(primary.SizeBytes) || primary.tailBytes() > primary.SizeBytes/slack
	switch {
	case !ok:
	case !d.record.Sealed:
		d.writeCode(d.record.Code, "sealing it for the scheme "+code.Scheme.String())
		d.steps[len(d.steps)-1].turn = true
	case primary.CompactFloor == 0 || !d.alike() || dirty && !d.memory.compacted:
		s := step{action: compact, turn: true, keepBytes: d.harmlessGarbage(), doing: "compacting it before the encoding"}
		if int64(primary.DeletedByteCount) > s.keepBytes {
			s.claims = d.copyClaims()
		}
		d.add(s)
	default:
		code.ID, code.Floor, code.Revision = d.newCode, primary.CompactFloor, primary.CompactRevision
		if last := d.record.Code.Scheme; d.depleted || last.Data != 0 && last != code.Scheme || last.Data == 0 && d.isCramped(code.Scheme) {
			code.ID-- // see provisional
		}
		// The primary has surveyed the log, and so plans without reading it again. After a failure another member gets its chance.
		source := d.members[len(d.memory.avoid)%len(d.members)].name
		d.add(step{action: send, server: source, order: d.encodingOrder(wire.StepPlan, &code), turn: true, doing: "planning the shards of " + code.Scheme.String(),
			claims: d.shardClaims(&code), begins: &draft{code: code, source: source, revision: d.record.Revision}})
	}
}

// harmlessGarbage returns how much garbage may go into the shards. To drop it, each copy would be read and written once more, which
// costs more than the encoding itself. The garbage must stay well below the threshold, or a vacuum would follow at once. But without
// the space for a compacted copy, all garbage stays: the encoding frees the space for that vacuum.
func (f *facts) harmlessGarbage() int64 {
	if f.lacksCopy() != nil {
		return int64(f.sizeBytes())
	}
	if f.memory.rewrites {
		return 0
	}
	return int64(float64(f.members[0].SizeBytes) * min(mostKeptGarbage, f.garbageThreshold/2))
}

// encodingClass returns the class that the orders of an encoding name.
func (c *cluster) encodingClass() string {
	if c.tight {
		return iosched.Urgent.String()
	}
	return ""
}

func (d *decision) encodingOrder(kind wire.ErasureStep, code *state.Code) wire.ErasureOrder {
	order := d.order(kind, code)
	order.Class = d.encodingClass()
	return order
}

// fit chooses a scheme and holders. If there are none, it notes why.
func (d *decision) fit() (state.Code, bool) {
	if d.growing {
		d.waits = waitsForDisks
		return state.Code{}, false
	}
	code, err := d.choose()
	for _, name := range slices.Concat(code.Holders, d.volume.Members) {
		if at := d.server(name); at.outdated && err == nil {
			err = fmt.Errorf("the volume server %s runs 0.5.0 or older, and can't take part in an encoding: upgrade it", at.address)
		}
	}
	if err != nil {
		d.waits, d.unfit, d.cramped = err.Error(), !mayFit(err), errors.Is(err, errSpaceTaken)
		d.queued = d.cramped
	}
	return code, err == nil
}

// unseal makes a volume with plain copies an ordinary volume again, with the placement that the operator has asked for.
func (d *decision) unseal(empty bool) {
	if !d.settled() {
		d.waits = waitsForGroup
		return
	}
	next := state.Erasure{Wish: d.record.Wish}
	if empty && next.Wish.Encodes() { // or the first new blob would be encoded at once
		next.Wish = state.Policy{}
	}
	d.write(next, d.volume.Asked(), "returning it to copies")
}

func (f *facts) full() bool {
	return f.first(func(m *member) bool {
		return m.SizeBytes >= f.sizeLimitBytes || m.Causes()&^wire.ReadOnlyNoSpace == wire.ReadOnlyFull
	}) != nil
}

// due reports whether a volume is sealed, full or quiet, or whether an operator or a lack of space wants it encoded now.
func (d *decision) due() bool {
	quiet := d.all(func(m *member) bool {
		last := time.Unix(m.ModifiedAtSecond, 0)
		if last.Sub(d.now) > trustedtime.MaxJump { // the time of a write with a wrong clock never falls, and must not stop the encoding for years
			last = d.termBegan
		}
		return d.now.Sub(last) >= d.after
	})
	if d.record.Sealed || d.record.Wish.Encodes() || d.full() || d.isDueEarly() {
		return true
	}
	if !quiet || d.nearlyEmpty() {
		return false
	}
	// A quiet volume still takes blobs. Without free slots, no new volume could take them instead.
	free := 0
	for _, s := range d.servers {
		if s.freeSlot && s.presence != gone {
			if free++; free == d.volume.Copies() {
				return true
			}
		}
	}
	d.waits, d.unfit = "it stays writable, because too few volume servers have a free slot for a new volume: raise their -max, or add a server", true
	return false
}

// obstacle says why the copies of a volume can't be encoded now, "" if they can.
func (f *facts) obstacle() string {
	switch {
	case f.volume.DiskVersion != 3:
		return fmt.Sprintf("SeaweedFS wrote it in version %d, which is not encoded: upload its blobs again", f.volume.DiskVersion)
	case !f.settled():
		return waitsForGroup
	case f.volume.Change.Pending():
		return waitsForChange
	}
	for i := range f.members {
		at, reason := f.server(f.members[i].name), f.members[i].ReadOnlyReason
		switch {
		case !at.codes:
			return fmt.Sprintf("the volume server %s is too old for erasure coding: upgrade it", at.address)
		case f.members[i].Causes().Has(wire.ReadOnlyAnyDamage | wire.ReadOnlyFiles | wire.ReadOnlyDisk):
			return fmt.Sprintf("the copy on %s is read-only, %s: volume.list shows what to do", at.address, reason)
		}
	}
	return ""
}

// continueDraft builds and proves the shards of a draft, and then records its code.
func (d *decision) continueDraft(draft *draft) {
	code := &draft.code
	policy, _ := d.policyOf(d.volume)
	valid := policy.Mode != state.Copies && d.settled() && d.isMember(draft.source) && d.all(func(m *member) bool { return m.in(code) }) &&
		!slices.ContainsFunc(code.Holders, func(name state.ServerID) bool { return d.server(name).presence < unknown })
	switch {
	case !valid && draft.proven:
		// The code may have been proposed with an unknown outcome. Another revision keeps that proposal from taking effect after
		// the shards are deleted.
		d.write(d.record, d.volume.Wanted(), "giving up the encoding")
	case !valid:
		d.add(step{action: abandon, doing: "giving up the encoding"})
	case draft.proven:
		d.writeCode(*code, "recording its shards of "+code.Scheme.String())
	case draft.built:
		// The holders take turns, because a server runs few proofs at a time.
		d.add(step{action: send, server: code.Holders[int(uint32(d.id)%uint32(len(code.Holders)))], order: d.encodingOrder(wire.StepProve, code),
			doing: "checking the shards by a trial rebuild"})
	default:
		order := d.encodingOrder(wire.StepBuild, code)
		order.Fed, order.Source, order.Reserve = true, string(draft.source), true // place has judged the space
		d.add(step{action: send, order: order, claims: d.shardClaims(code), doing: "building the shards of " + code.Scheme.String()})
	}
}
