package repair

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"weed/client"
	"weed/internal/blob"
	"weed/internal/cluster/space"
	"weed/internal/wire"
	"weed/master/internal/async"
	"weed/master/internal/node"
	"weed/master/internal/term"
	"weed/master/state"
	"weed/topology"
)

// Request records that volumes are to have a placement. With dry it only checks and counts. If one volume has no place for
// its copies, or a server is too old, the error is ErrRefused and nothing is recorded.
func (ch *Changes) Request(volumes []*state.Volume, p blob.Placement, dry bool) (client.CopiesPlan, error) {
	var plan client.CopiesPlan
	var steps []state.PlacementStep
	var fresh []*state.Volume
	for _, v := range volumes {
		if v.Placement == p && !v.Change.Pending() {
			plan.Unchanged++
			continue
		}
		keep := ch.keepers(v, p)
		plan.Volumes++
		plan.CopyBytes += copyBytes(ch.term.Tree, v) * uint64(p.Copies()-len(keep))
		plan.FreeBytes += copyBytes(ch.term.Tree, v) * uint64(len(v.Members)-len(keep))
		if v.Wanted() == p { // it was checked and confirmed when it was requested
			continue
		}
		if !spreadOf(p).Keeps(v.Placement) {
			plan.Weakened++
		}
		steps, fresh = append(steps, term.Request(v, p)), append(fresh, v)
	}
	if len(steps) == 0 {
		return plan, nil
	}
	if ch.term.CatchingUp() {
		return plan, node.ErrCatchingUp
	}
	if err := cmp.Or(ch.term.MastersKnowChanges(), ch.checkVersions(), ch.checkPlaces(fresh, p)); err != nil || dry {
		return plan, err
	}
	if err := ch.term.ChangePlacements(steps); err != nil {
		return plan, fmt.Errorf("record the replication %s: %w", p, err)
	}
	for _, v := range fresh {
		if c := ch.rp.Copies.Of(v.ID); c != nil && c.Why == forChange {
			ch.rp.Copies.cancel(c) // it is for the request before
		}
	}
	ch.term.Log.Info("the replication of volumes is being changed", "volumes", len(steps), "replication", p.String())
	async.Kick(ch.due)
	return plan, nil
}

// spreadOf returns how far apart a placement puts the copies.
func spreadOf(p blob.Placement) node.Spread {
	return node.Spread{DataCenters: int(p.DataCenters) + 1, Racks: int(p.DataCenters) + int(p.Racks) + 1, Servers: p.Copies()}
}

// checkVersions refuses a change while a running volume server is too old for it. Any server may get a copy.
func (ch *Changes) checkVersions() error {
	var addresses []string
	ch.term.Tree.WalkServers(func(s topology.ServerStatus) { addresses = append(addresses, s.URL) })
	async.Each(ch.term.Clock, len(addresses), func(i int) {
		if !ch.isTooOld(addresses[i]) {
			addresses[i] = ""
		}
	})
	if old := slices.DeleteFunc(addresses, func(address string) bool { return address == "" }); len(old) > 0 {
		return fmt.Errorf("%w yet: %w", node.ErrRefused, tooOld(old))
	}
	return nil
}

// questionTimeout bounds a question to a volume server.
const questionTimeout = 2 * time.Second

// isTooOld reports whether a volume server answers, and does not know wire.PathVolumePlacement.
func (ch *Changes) isTooOld(address string) bool {
	ctx, cancel := ch.term.Clock.WithTimeout(ch.term.Ctx, address, questionTimeout)
	defer cancel()
	var identity wire.ServerIdentity
	err := ch.term.Client.GetJSON(ctx, address, wire.PathIdentity, &identity)
	// The first release does not know the question.
	return err == nil && !identity.SetsPlacement || errors.Is(err, client.ErrNotFound) || errors.Is(err, client.ErrInvalid)
}

// maxNamed bounds the servers that a message names.
const maxNamed = 5

func tooOld(addresses []string) error {
	names := strings.Join(addresses[:min(len(addresses), maxNamed)], ", ")
	if more := len(addresses) - maxNamed; more > 0 {
		names += fmt.Sprintf(" and %d more", more)
	}
	return fmt.Errorf("these volume servers are too old to change a replication: %s. Upgrade them", names)
}

// checkPlaces reserves a slot for each new copy, and releases all of them again.
func (ch *Changes) checkPlaces(volumes []*state.Volume, p blob.Placement) error {
	var plans []*topology.Reservation
	defer func() {
		for _, plan := range plans {
			ch.term.Tree.Release(plan)
		}
	}()
	free := map[string]space.Free{} // less the copies that are planned
	ch.term.Tree.WalkServers(func(s topology.ServerStatus) { free[s.Name] = ch.term.FreeOf(s.Disks).Pooled(s.Disks) })
	anyFull := slices.ContainsFunc(slices.Collect(maps.Values(free)), space.Free.Full)
	for _, v := range volumes {
		size, isIndex := int64(copyBytes(ch.term.Tree, v)), v.Coding().Code.ID != 0
		keep := ch.keepers(v, p)
		for at := keep; len(at) < p.Copies(); {
			full := false
			plan, err := ch.reserve(v, p, at, func(server string) bool {
				fits := free[server].Takes(size) || isIndex && free[server].Lends(size)
				full = full || !fits
				return !fits
			})
			if err != nil && (full || anyFull) { // a full disk offers no slot, so it was not asked
				err = topology.ErrNoRoom
			}
			if err != nil {
				return fmt.Errorf("%w: volume %d: %w. Nothing was changed", node.ErrRefused, v.ID, ch.explainNoPlace(err, v, p, keep))
			}
			plans, at = append(plans, plan), append(slices.Clone(at), *plan.Servers[0])
			free[plan.Servers[0].Name] = free[plan.Servers[0].Name].With(space.Claim{Takes: size})
		}
	}
	return nil
}

// explainNoPlace says what to do about an error of topology.ReserveCopy.
func (ch *Changes) explainNoPlace(err error, v *state.Volume, p blob.Placement, keep []topology.Location) error {
	if errors.Is(err, topology.ErrNoRoom) {
		return errors.New("the disks that may take the new copies have too little free space: add a disk or a volume server, or delete data and wait for its vacuum")
	}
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
	for _, at := range keep {
		has = append(has, fmt.Sprintf("%s (%s/%s)", at.URL, at.DataCenter, at.Rack))
	}
	strays := ""
	if all := ch.term.Tree.Strays(v.ID); len(all) > 0 {
		strays = fmt.Sprintf(". %s has an orphan replica with this id: volume.list shows what to do", all[0].At.URL)
	}
	if hint := ch.term.MachineHint(p, keep); hint != "" {
		return fmt.Errorf("replication %s needs copies %s, and too few servers with a free slot fit beside %s: %s%s", p, strings.Join(needs, " and "),
			strings.Join(has, ", "), hint, strays)
	}
	return fmt.Errorf("replication %s needs copies %s, and too few servers with a free slot fit beside %s. Start more volume servers "+
		"(-dataCenter, -rack), raise their -max, or volume.move the volume%s", p, strings.Join(needs, " and "), strings.Join(has, ", "), strays)
}
