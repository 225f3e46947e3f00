package plan

import (
	"cmp"
	"errors"
	"fmt"
	"slices"

	"weed/internal/blob"
	"weed/master/internal/node"
	"weed/master/internal/place"
	"weed/master/state"
	"weed/topology"
)

// This file judges what operators ask for. A transfer of theirs counts against the capacity, but does not wait for it.

// MoveCopy returns the step that begins a move, or nil if the move is done.
func (f *Facts) MoveCopy(from, to state.ServerID) (*Step, error) {
	isFrom, isTo := f.isMember(from), f.isMember(to)
	switch {
	case from == to:
		return nil, fmt.Errorf("%w: from and to are the same server", node.ErrRefused)
	case isTo && !isFrom && f.OrphanOn(from) == nil:
		return nil, nil
	case isTo && isFrom && len(f.Members) <= f.Volume.Copies():
		return nil, fmt.Errorf("%w: both servers have a copy that it needs", node.ErrRefused)
	case !isTo && !isFrom:
		return nil, fmt.Errorf("%w: %s has no copy of it", node.ErrRefused, f.Server(from).Address)
	case f.Older:
		return nil, errOlder
	case !isTo:
		if err := f.mayReplace(from, f.Server(to)); err != nil {
			return nil, err
		}
	}
	return new(f.begin(Transfer{From: from, Why: forMove}, f.Server(to))), nil
}

// mayReplace returns an error if a server can't take over the copy of a member.
func (f *Facts) mayReplace(from state.ServerID, to *place.Server) error {
	w := f.replacing(from)
	switch w.Named = to; {
	case !to.Up:
		return topology.ErrUnknownNode
	case !f.Machines.Admits(w.Spread, w.Beside, new(to.Location())):
		return fmt.Errorf("%w: the machine %s of %s has its share of the copies of replication %s: choose a server of another machine", node.ErrRefused,
			to.Machine, to.Address, w.Spread)
	case f.Fitting(w, []*place.Server{to}, func(s *place.Server) bool { return w.Only == nil || w.Only(s) }) == nil:
		return fmt.Errorf("%w: its replication %s does not allow a copy on %s", node.ErrRefused, w.Spread, to.Address)
	case to.Draining:
		return fmt.Errorf("%w: %s is being drained", node.ErrRefused, to.Address)
	case f.OrphanOn(to.Name) != nil: // the primary merges it
		return nil
	case to.FreeSlots == 0:
		return fmt.Errorf("%w on %s", node.ErrNoSpace, to.Address)
	}
	_, err := f.placesForCopy(w)
	return err
}

// Replicate returns the step that begins a missing copy, on any server if to is "". It returns nil if no copy is missing.
func (f *Facts) Replicate(to state.ServerID) (*Step, error) {
	if !f.lacksMember() {
		return nil, nil
	}
	if to == "" {
		s, err := f.addMissing(forReplica)
		return &s, err
	}
	w := f.replacing("")
	w.Named = f.Server(to)
	_, err := f.placesForCopy(w)
	return new(f.begin(Transfer{Why: forReplica}, w.Named)), cmp.Or(f.whyNoSource(), err)
}

// Adopt returns the step that makes a server with an orphan replica a member.
func (f *Facts) Adopt(server state.ServerID) *Step {
	return new(f.begin(Transfer{Why: forAdopt}, f.Server(server)))
}

// AfterReclaim says what becomes of an orphan replica whose records the volume has taken over. Unless it joins, Decide deletes it.
func (f *Facts) AfterReclaim(o *topology.Stray) (joins bool, doing string, err error) {
	switch {
	case f.first((*Member).isDamaged) != nil:
		return false, "", fmt.Errorf("%w: a member is damaged, so the orphan replica stays: volume.list says what to do", node.ErrRefused)
	case f.copying() || f.lagging("") != nil:
		return false, "its members are catching up", nil
	}
	return f.lacksMember() && !Newer(&o.Info, f.Volume), o.At.URL + " deletes its copy", nil
}

// MoveShard returns how far a move is, and the bytes that it has to write. The error is ErrRefused or ErrBusy.
func (f *Facts) MoveShard(m Move) (bytes int64, done bool, err error) {
	code, at := f.Volume.Coding().Code, f.Server(m.To)
	switch {
	case code.ID == 0:
		err = fmt.Errorf("%w: volume %d has no shards", node.ErrRefused, f.ID)
	case m.Number < 0 || m.Number >= len(code.Holders):
		err = fmt.Errorf("%w: volume %d has the shards 0 to %d", node.ErrRefused, f.ID, len(code.Holders)-1)
	case code.Holders[m.Number] == m.To:
		done = !slices.ContainsFunc(f.Shards, func(s Shard) bool { return s.Code == code.ID && s.Number == m.Number && s.On != m.To })
	case f.Memory.Move != nil && *f.Memory.Move != m:
		err = fmt.Errorf("another shard of volume %d %w: try again later", f.ID, node.ErrBusy)
	case at.Presence != place.Unknown && !f.mayTake(&code, m.Number, at):
		err = fmt.Errorf("%w: %s can't take shard %d of volume %d. It must be up, upgraded and not being drained, have free space and no "+
			"other shard of the volume, and keep the limits for machines, racks and data centers", node.ErrRefused, at.Address, m.Number, f.ID)
	default:
		bytes = max(int64(f.shardBytes(&code)), 1)
	}
	return bytes, done, err
}

// Check returns why a volume can't have a policy, or nil. A server that is briefly down is no reason.
func (f *Facts) Check(p state.Policy) error {
	record := f.Volume.Coding()
	if !p.Encodes() || record.Code.ID != 0 && (p.Mode == state.Auto || p.Scheme == record.Code.Scheme) {
		return nil
	}
	wished, v := *f, *f.Volume
	record.Wish, v.Erasure, wished.Volume = p, &record, &v
	if _, err := wished.choose(); !mayFit(err) {
		return fmt.Errorf("%w: volume %d: %w", node.ErrRefused, v.ID, err)
	}
	return nil
}

// CheckScheme returns ErrRefused unless a scheme fits a new volume with the default placement, in some data center.
func (c *Cluster) CheckScheme(scheme state.Scheme) error {
	err, checked := errors.New("there is no volume server"), map[string]bool{}
	for _, s := range c.Servers {
		if !checked[s.DataCenter] {
			checked[s.DataCenter] = true
			r := c.Rule(c.Default).Request(s.DataCenter, nil)
			if _, err = r.Holders(scheme, r.Offered()); mayFit(err) {
				return nil
			}
		}
	}
	return fmt.Errorf("%w: %w", node.ErrRefused, err)
}

// CheckShards returns ErrRefused if the shards or the members of a coded volume would survive fewer losses than they must with a placement.
func (c *Cluster) CheckShards(v *state.Volume, p blob.Placement) error {
	record := v.Coding()
	if code := &record.Code; !(record.Raised && record.Before == p) && code.ID != 0 &&
		(p.Copies() <= code.Scheme.Parity || c.Rule(p).Excess(code.Scheme, code.Holders) > 0) {
		return fmt.Errorf("%w: volume %d is erasure-coded, and its shards of %s don't match the replication %s. Turn it back "+
			"into copies first with erasure.set, or name other volumes. Nothing was changed", node.ErrRefused, v.ID, code.Scheme, p)
	}
	return nil
}
