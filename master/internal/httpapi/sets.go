package httpapi

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/valyala/fasthttp"

	"weed/internal/blob"
	"weed/internal/http/httpx"
	"weed/internal/wire"
	"weed/master/internal/node"
	"weed/master/internal/plan"
	"weed/master/state"
	"weed/topology"
)

// serveStripeAssign answers wire.PathStripeAssign.
func (h internalRoutes) serveStripeAssign(ctx *fasthttp.RequestCtx) {
	var asked wire.AssignStripes
	if !h.api.cfg.Guard.Permit(ctx) || !h.api.readJSON(ctx, "request for stripes", &asked) {
		return
	}
	a, err := h.assignStripes(&asked)
	if err != nil {
		h.api.fail(ctx, err)
		return
	}
	httpx.JSON(ctx, fasthttp.StatusOK, &a)
}

func (h internalRoutes) assignStripes(asked *wire.AssignStripes) (none wire.StripeAssignment, err error) {
	w := plan.SetWish{Collection: asked.Collection, Placement: h.Term.DefaultPlacement()}
	if asked.Count < 1 || asked.Count > maxCount {
		return none, fmt.Errorf("%w count %d: give a number from 1 to %d", node.ErrMalformed, asked.Count, maxCount)
	}
	if err = blob.CheckCollection(w.Collection); err == nil && asked.Replication != "" {
		w.Placement, err = blob.ParsePlacement(asked.Replication)
	}
	if err != nil {
		return none, err
	}
	set, later := h.Redundancy.Openings.Pick(w, blob.VolumeID(asked.Failed))
	if set == nil {
		return wire.StripeAssignment{Later: later}, nil
	}
	target := &topology.Target{ID: set.First}
	for _, holder := range set.Holders() {
		target.Locations = append(target.Locations, &topology.Location{Name: string(holder)})
	}
	keys, err := h.Allocate.AssignTo(target, uint64(asked.Count))
	if err != nil {
		return none, err
	}
	pace, data := h.Redundancy.Openings.Pace(set), int64(set.Scheme.Data)
	return wire.StripeAssignment{Set: h.Term.LocateSet(set), FID: keys.FID().String(), Count: asked.Count,
		MostBytes: data * h.Allocate.RangeBytes(target, pace/data), BytesPerSecond: pace}, nil
}

// columnIDs returns the columns from one id to another, both included, that are on record or reported, in order.
func (h statusRoutes) columnIDs(from, to blob.VolumeID) (ids []blob.VolumeID) {
	for set := range h.Term.Machine.View().Sets() {
		for position := range set.Columns {
			ids = append(ids, set.VolumeID(position))
		}
	}
	h.Term.Tree.WalkColumns(func(info *wire.VolumeInfo) { ids = append(ids, blob.VolumeID(info.ID)) })
	ids = slices.DeleteFunc(ids, func(id blob.VolumeID) bool { return id < from || id > to })
	slices.Sort(ids)
	return slices.Compact(ids)
}

// reportColumn is reportCopy for a column.
func (h statusRoutes) reportColumn(server string, info wire.VolumeInfo) CopyReport {
	id, view := blob.VolumeID(info.ID), h.Term.Machine.View()
	r, set := CopyReport{VolumeInfo: info, Members: []string{}, State: "stray"}, view.SetOf(id)
	switch {
	case h.Term.SetIsRemoved(view, info.Column):
		r.State = state.Deleting.String()
		return r
	case set == nil || set.ID != info.Column.Set:
		r.Reason = "it holds pieces of large objects, and the masters have no record of them"
		return r
	}
	c := set.Columns[id-set.First]
	if r.Epoch, r.Copies = c.Epoch, 1; c.Holder != "" {
		r.Primary = h.Term.AddressOf(c.Holder)
		r.Members = []string{r.Primary}
	}
	if c.Holder != state.ServerID(server) || c.Epoch != info.Column.Epoch && info.Column.Epoch <= c.Promised {
		if c.Holder == state.ServerID(server) { // clients tell an orphan replica by the members
			r.Members = []string{}
		}
		r.Reason = "it has been replaced. The masters delete it when it has no piece that is still needed"
		return r
	}
	trouble, doing := h.Redundancy.Sets.Diagnose(set.First)
	r.State, r.Reason, r.Doing = set.State.String(), trouble.Reason, doing
	return r
}

// appendMissingColumn appends the report of a volume if it is a column that its holder does not report.
func (h statusRoutes) appendMissingColumn(away []CopyReport, id blob.VolumeID) []CopyReport {
	set := h.Term.Machine.View().SetOf(id)
	if set == nil || set.State == state.Creating || set.Columns[id-set.First].Ordinary {
		return away
	}
	f, position := plan.SetFacts{Set: set, Reports: h.Term.Tree.Columns(set.First)}, int(id-set.First)
	if f.Recorded(position) != nil {
		return away
	}
	c := set.Columns[position]
	return append(away, h.reportColumn(string(c.Holder), wire.VolumeInfo{ID: uint32(id), Collection: set.Collection, Version: node.DiskVersion,
		Column: node.ColumnOf(set, c.Epoch, wire.ColumnClosed)}))
}

// addSet adds the columns of a set to their servers, and its data without parity to its collection.
func (u *usage) addSet(f *plan.SetFacts) {
	typical := f.TypicalColumn()
	for i := range f.Reports {
		r := &f.Reports[i]
		on := u.of(state.ServerID(r.Server))
		on.Add(&r.VolumeInfo)
		if r.Causes().Has(wire.ReadOnlyDisk) && r.Disk >= 0 && r.Disk < len(on.Disks) {
			on.Disks = slices.Clone(on.Disks) // they may be those of the topology
			if f.Needs(r) {
				on.Disks[r.Disk].Needed++
			} else {
				on.Disks[r.Disk].Computable++
			}
		}
	}
	for position := range f.Set.Columns {
		info := &cmp.Or(f.Recorded(position), &topology.Column{}).VolumeInfo
		if info.Causes().Has(wire.ReadOnlyDisk) { // it misses deletes and vacuums
			continue
		}
		if share := garbageShare(info); share >= u.GarbageThreshold {
			u.DueBytes += info.DeletedByteCount
		}
		if f.IsVacuumDue(f.Set.Columns[position].Holder, info) {
			u.vacuumBytes += info.SizeBytes
		}
	}
	sum := u.Collections[f.Set.Collection]
	for _, c := range f.Set.Columns[:f.Set.Scheme.Data] {
		if !c.Ordinary {
			sum.Add(typical)
		}
	}
	u.Collections[f.Set.Collection] = sum
	if typical.FileCount > 0 && max(f.Set.Scheme.Parity, f.Set.Placement.Copies()-1) < u.losses && !slices.Contains(u.Weaker, f.Set.Collection) && len(u.Weaker) < maxWeaker {
		u.Weaker = append(u.Weaker, f.Set.Collection)
	}
}
