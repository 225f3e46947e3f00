package plan

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"time"

	"weed/internal/cluster/trustedtime"
	"weed/internal/disk/iosched"
	"weed/internal/wire"
	"weed/master/internal/place"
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
	policy, _ := d.PolicyOf(d.Volume)
	// A volume that has had a code is encoded again after a vacuum, even if no new volumes are encoded.
	wanted := policy.Encodes() || policy.Mode == state.Off && d.record.Code.Scheme.Data != 0
	empty := d.all(func(m *Member) bool { return m.FileCount == 0 })
	switch {
	case d.record.Sealed && (!wanted || empty || d.nearlyEmpty() && !d.full()):
		d.unseal(empty)
		return
	case !wanted || empty || !d.due():
		return
	}
	d.Waits = cmp.Or(d.obstacle(), d.heldBySnapshots(d.Volume.Members))
	if d.frees = d.Waits == ""; !d.frees || !d.hasTurn() {
		return
	}
	code, ok := d.fit()
	primary := &d.Members[0]
	dirty := float64(primary.DeletedByteCount) > mostKeptGarbage*float64(primary.SizeBytes) || primary.tailBytes() > primary.SizeBytes/slack
	switch {
	case !ok: // other volumes would otherwise put their shards into the reserve, and count on space that never comes
		d.frees = d.Wait != ForOperator
	case d.heldBySnapshots(code.Holders) != "":
		d.Waits, d.frees = d.heldBySnapshots(code.Holders), false
	case !d.record.Sealed:
		d.writeCode(d.record.Code, "sealing it for the scheme "+code.Scheme.String())
		d.Steps[len(d.Steps)-1].Turn = true
	case primary.CompactFloor == 0 || !d.alike() || dirty && !d.Memory.compacted:
		s := Step{Action: Compact, Turn: true, KeepBytes: d.harmlessGarbage(), Doing: "compacting it before the encoding"}
		if int64(primary.DeletedByteCount) > s.KeepBytes {
			s.Claims = d.copyClaims()
		}
		d.add(s)
	default:
		code.ID, code.Floor, code.Revision = d.NewCode, primary.CompactFloor, primary.CompactRevision
		last, cramped := d.record.Code.Scheme, slices.ContainsFunc(d.rule().Before(code.Scheme), d.request().HasServersFor)
		if d.Depleted || last.Data != 0 && last != code.Scheme || last.Data == 0 && cramped {
			code.ID-- // see provisional
		}
		// The primary has surveyed the log, and so plans without reading it again. After a failure another member gets its chance.
		source := d.Members[d.Memory.failures%len(d.Members)].Name
		d.add(Step{Action: Send, Server: source, Order: d.encodingOrder(wire.StepPlan, &code), Turn: true, Doing: "planning the shards of " + code.Scheme.String(),
			Claims: d.shardClaims(&code), Begins: &Draft{code: code, source: source, revision: d.record.Revision}})
	}
}

// heldBySnapshots says why a first encoding must not write to some servers, or returns "". Its shards would fill a disk that gets no space
// back. A volume that has had a code goes on, because a vacuum has just written its copies. So does a volume that an operator has named.
func (d *decision) heldBySnapshots(servers []state.ServerID) string {
	if d.record.Code.Scheme.Data != 0 || d.record.Wish.Encodes() {
		return ""
	}
	for _, name := range servers {
		if s := d.Server(name); s.IsHeld() {
			return fmt.Sprintf("%s is nearly full, and removed files free no space there: delete its snapshots and reflink copies", s.Address)
		}
	}
	return ""
}

// harmlessGarbage returns how much garbage may go into the shards. To drop it, each copy would be read and written once more, which
// costs more than the encoding itself. The garbage must stay well below the threshold, or a vacuum would follow at once. But without
// the space for a compacted copy, all garbage stays: the encoding frees the space for that vacuum.
func (f *Facts) harmlessGarbage() int64 {
	if f.lacksCopy() != nil {
		return int64(f.sizeBytes())
	}
	if f.Memory.rewrites {
		return 0
	}
	return int64(float64(f.Members[0].SizeBytes) * min(mostKeptGarbage, f.GarbageThreshold/2))
}

// EncodingClass returns the class that the orders of an encoding name.
func (c *Cluster) EncodingClass() string {
	if c.Tight {
		return iosched.Urgent.String()
	}
	return ""
}

func (d *decision) encodingOrder(kind wire.ErasureStep, code *state.Code) wire.ErasureOrder {
	order := d.order(kind, code)
	order.Class = d.EncodingClass()
	return order
}

// fit chooses a scheme and holders. If there are none, it notes why.
func (d *decision) fit() (state.Code, bool) {
	if d.Growing {
		d.Waits = waitsForDisks
		return state.Code{}, false
	}
	code, err := d.choose()
	for _, name := range slices.Concat(code.Holders, d.Volume.Members) {
		if at := d.Server(name); at.Outdated && err == nil {
			err = fmt.Errorf("the volume server %s runs 0.5.0 or older, and can't take part in an encoding: upgrade it", at.Address)
		}
	}
	if err != nil {
		if d.Waits = err.Error(); errors.Is(err, errSpaceTaken) {
			d.Wait = ForSpace
		} else if !mayFit(err) {
			d.Wait = ForOperator
		}
	}
	return code, err == nil
}

// unseal makes a volume with plain copies an ordinary volume again, with the placement that the operator has asked for.
func (d *decision) unseal(empty bool) {
	if !d.settled() {
		d.Waits = waitsForGroup
		return
	}
	next := state.Erasure{Wish: d.record.Wish}
	if empty && next.Wish.Encodes() { // or the first new blob would be encoded at once
		next.Wish = state.Policy{}
	}
	d.write(next, d.Volume.Asked(), "returning it to copies")
}

func (f *Facts) full() bool {
	return f.first(func(m *Member) bool {
		return m.SizeBytes >= f.SizeLimitBytes || m.Causes()&^wire.ReadOnlyNoSpace == wire.ReadOnlyFull
	}) != nil
}

// due reports whether a volume is sealed, full or quiet, or whether an operator or a lack of space wants it encoded now.
func (d *decision) due() bool {
	quiet := d.all(func(m *Member) bool {
		last := time.Unix(m.ModifiedAtSecond, 0)
		if last.Sub(d.Now) > trustedtime.MaxJump { // the time of a write with a wrong clock never falls, and must not stop the encoding for years
			last = d.TermBegan
		}
		return d.Now.Sub(last) >= d.After
	})
	if d.record.Sealed || d.record.Wish.Encodes() || d.full() || d.isDueEarly() {
		return true
	}
	if !quiet || d.nearlyEmpty() {
		return false
	}
	// A quiet volume still takes blobs. Without free slots, no new volume could take them instead.
	free := 0
	for _, s := range d.Servers {
		if s.FreeSlots > 0 && s.Presence != place.Gone {
			if free++; free == d.Volume.Copies() {
				return true
			}
		}
	}
	d.Waits, d.Wait = "it stays writable, because too few volume servers have a free slot for a new volume: raise their -max, or add a server", ForOperator
	return false
}

// obstacle says why the copies of a volume can't be encoded now, "" if they can.
func (f *Facts) obstacle() string {
	switch {
	case f.Volume.DiskVersion != 3:
		return fmt.Sprintf("SeaweedFS wrote it in version %d, which is not encoded: upload its blobs again", f.Volume.DiskVersion)
	case !f.settled():
		return waitsForGroup
	case f.Volume.Change.Pending():
		return waitsForChange
	}
	for i := range f.Members {
		at, reason := f.Server(f.Members[i].Name), f.Members[i].ReadOnlyReason
		switch {
		case !at.Codes:
			return fmt.Sprintf("the volume server %s is too old for erasure coding: upgrade it", at.Address)
		case f.Members[i].Causes().Has(wire.ReadOnlyAnyDamage | wire.ReadOnlyFiles | wire.ReadOnlyDisk):
			return fmt.Sprintf("the copy on %s is read-only, %s: volume.list shows what to do", at.Address, reason)
		}
	}
	return ""
}

// continueDraft builds and proves the shards of a draft, and then records its code.
func (d *decision) continueDraft(draft *Draft) {
	code := &draft.code
	policy, _ := d.PolicyOf(d.Volume)
	valid := policy.Mode != state.Copies && d.settled() && d.isMember(draft.source) && d.all(func(m *Member) bool { return m.in(code) }) &&
		!slices.ContainsFunc(code.Holders, func(name state.ServerID) bool { return d.Server(name).Presence < place.Unknown })
	switch {
	case !valid && draft.proven:
		// The code may have been proposed with an unknown outcome. Another revision keeps that proposal from taking effect after
		// the shards are deleted.
		d.write(d.record, d.Volume.Wanted(), "giving up the encoding")
	case !valid:
		d.add(Step{Action: Abandon, Doing: "giving up the encoding"})
	case draft.proven:
		d.writeCode(*code, "recording its shards of "+code.Scheme.String())
	case draft.built:
		// The holders take turns, because a server runs few proofs at a time.
		d.add(Step{Action: Send, Server: code.Holders[int(uint32(d.ID)%uint32(len(code.Holders)))], Order: d.encodingOrder(wire.StepProve, code),
			Doing: "checking the shards by a trial rebuild"})
	default:
		order := d.encodingOrder(wire.StepBuild, code)
		order.Fed, order.Source, order.Reserve = true, string(draft.source), true // place has judged the space
		d.add(Step{Action: Send, Order: order, Claims: d.shardClaims(code), Doing: "building the shards of " + code.Scheme.String()})
	}
}
