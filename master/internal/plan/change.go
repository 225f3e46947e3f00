package plan

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"weed/client"
	"weed/internal/blob"
	"weed/internal/wire"
	"weed/master/internal/node"
	"weed/master/internal/place"
)

// change takes the next step towards the placement that the record wants, and returns a lasting obstacle. These are the steps:
//
//  1. Copies are added until some members hold the wanted placement. The old placement is still in force, so puts go on.
//  2. The record switches to the wanted placement, in a new epoch.
//  3. Each member writes the placement into its superblock.
//  4. Members that are not needed are left out, and their copies are deleted.
//  5. The record says that the change is finished.
func (d *decision) change() error {
	d.Unfinished = true
	if m := d.first(func(m *Member) bool { return d.ByName[m.Name] == nil }); m != nil { // its rack is not known
		return fmt.Errorf("%s has not reported since the masters lost their records", m.Name)
	}
	v, keep := d.Volume, d.keepers(d.Volume.Change.Wanted)
	if len(keep) < v.Change.Wanted.Copies() {
		return d.addFor(place.Wish{Spread: v.Change.Wanted, Beside: keep})
	}
	keeper := func(is func(*Member) bool) *Member {
		return d.first(func(m *Member) bool { return is(m) && slices.Contains(keep, d.Server(m.Name).Location()) })
	}
	switch down := d.first(func(m *Member) bool { return !d.Server(m.Name).Up }); {
	case down != nil:
		return fmt.Errorf("%s does not respond", d.Server(down.Name).Address)
	case d.lagging("") != nil:
		// With all members in sync, the primary of this epoch has been active. To the group a Switch is then the same as a request of that
		// primary which arrives late, and no member misses an epoch.
	case keeper((*Member).isDamaged) != nil:
		return d.areSound(0, "")
	case d.Older:
		return errOlder
	case v.Placement != v.Change.Wanted:
		d.add(Step{Action: SwitchPlacement})
	case keeper(d.hasOldPlacement) != nil:
		// Masters without records would find the old placement, so no member goes yet.
	case len(v.Members) > len(keep):
		return d.shrink(forChange)
	default:
		return d.finishChange()
	}
	return nil
}

// finishChange waits while a copy is still to be deleted, or has not said yet whether it was a member.
func (d *decision) finishChange() error {
	v := d.Volume
	for i := range d.Orphans {
		o := &d.Orphans[i]
		if why := d.noteOn(o).whyKept(); why != nil && d.isLeftOver(o) {
			return fmt.Errorf("the copy on %s stays: %w", o.At.URL, why)
		}
		layout, ok := RecordLayout(&o.Info)
		if d.isLeftOver(o) && d.Owns(o) && !Newer(&o.Info, v) || ok && v.Matches(layout) && o.Info.CopyEpoch < v.Epoch && o.Info.CopyEpoch >= v.Change.Since {
			return nil
		}
	}
	d.add(Step{Action: FinishChange})
	return nil
}

// hasOldPlacement reports whether a member has yet to write the placement of the record into its superblock.
func (f *Facts) hasOldPlacement(m *Member) bool {
	if !m.Reported || !f.Volume.Change.Exists() {
		return false
	}
	layout, _ := RecordLayout(&m.VolumeInfo)
	return layout.Placement != f.Volume.Placement
}

// addFor begins one more copy for the wanted placement.
func (d *decision) addFor(w place.Wish) error {
	switch primary := &d.Members[0]; {
	case d.Warming && !primary.Reported:
		return nil
	case d.whyNoSource() != nil:
		return d.whyNoSource()
	case primary.Causes().Has(wire.ReadOnlyFiles):
		return errors.New("its files can't be written: volume.list shows what to do")
	case d.Volume.DiskVersion != 3: // a new copy has the current version, and can't take other records
		return fmt.Errorf("SeaweedFS wrote it in version %d, which is not copied: upload its blobs again, and give it its former replication", d.Volume.DiskVersion)
	}
	places, err := d.placesForCopy(w)
	if err == nil {
		d.add(d.begin(Transfer{Why: forChange}, places...))
	}
	if err == nil || d.Warming {
		return nil
	}
	if i := slices.IndexFunc(d.Servers, func(s *place.Server) bool { return d.hasFailedOn(s.Name) }); i >= 0 {
		return fmt.Errorf("a copy to %s has failed, and is tried again within %s: see the master's log", d.Servers[i].Address, avoidTime)
	}
	return d.explainNoPlace(err, w)
}

// RehearseChange adds a volume's way to a placement to a plan. The error is ErrRefused if a new copy has no place.
func (f *Facts) RehearseChange(p blob.Placement, sum *client.CopiesPlan) error {
	now, w := f.Volume.Placement, place.Wish{Spread: p, Beside: f.keepers(p)}
	sum.Volumes++
	sum.CopyBytes += uint64(f.CopyBytes()) * uint64(p.Copies()-len(w.Beside))
	sum.FreeBytes += uint64(f.CopyBytes()) * uint64(len(f.Members)-len(w.Beside))
	if f.Volume.Wanted() == p { // it was checked and confirmed when it was requested
		return nil
	}
	if p.DataCenters < now.DataCenters || p.DataCenters+p.Racks < now.DataCenters+now.Racks || p.Copies() < now.Copies() {
		sum.Weakened++
	}
	for next := w; len(next.Beside) < p.Copies(); {
		places, err := f.placesForCopy(next)
		if err != nil {
			return fmt.Errorf("%w: volume %d: %w. Nothing was changed", node.ErrRefused, f.ID, f.explainNoPlace(err, w))
		}
		f.assume(piece{on: nowhere}, places[0])
		next.Beside = append(slices.Clip(next.Beside), places[0].Location())
	}
	return nil
}

// explainNoPlace says what to do about an error of placesForCopy.
func (f *Facts) explainNoPlace(err error, w place.Wish) error {
	if errors.Is(err, node.ErrNoSpace) {
		return errors.New("the disks that may take the new copies have too little free space: add a disk or a volume server, or delete data and wait for its vacuum")
	}
	p := w.Spread
	var needs []string
	if p.DataCenters > 0 {
		needs = append(needs, fmt.Sprintf("in %d data centers", p.DataCenters+1))
	}
	if p.Racks > 0 {
		needs = append(needs, fmt.Sprintf("in %d racks of one data center", p.Racks+1))
	}
	if p.Servers > 0 {
		needs = append(needs, fmt.Sprintf("on %d servers of one rack", p.Servers+1))
	}
	var has []string
	for _, at := range w.Beside {
		has = append(has, fmt.Sprintf("%s (%s/%s)", at.URL, at.DataCenter, at.Rack))
	}
	advice := ". Start more volume servers (-dataCenter, -rack), raise their -max, or volume.move the volume"
	if hint := f.MachineHint(w); hint != "" {
		advice = ": " + hint
	}
	if len(f.Orphans) > 0 {
		advice += fmt.Sprintf(". %s has an orphan replica with this id: volume.list shows what to do", f.Orphans[0].At.URL)
	}
	return fmt.Errorf("replication %s needs copies %s, and too few servers with a free slot fit beside %s%s", p, strings.Join(needs, " and "),
		strings.Join(has, ", "), advice)
}
