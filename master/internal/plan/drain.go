package plan

import (
	"cmp"
	"errors"
	"fmt"
	"iter"
	"maps"
	"slices"
	"strings"

	"weed/internal/cluster/space"
	"weed/internal/text/amount"
	"weed/master/internal/node"
	"weed/master/internal/place"
	"weed/master/state"
)

// Rehearse makes a cluster the stage for many steps, which may use all disks of a server.
func (c *Cluster) Rehearse() *Cluster {
	c.rehearsal = true
	for _, s := range c.Servers {
		if s.Free = s.Free.Pooled(s.Disks); s.Presence == place.Unknown { // that lasts only for a moment
			s.Presence = place.Ready
		}
	}
	return c
}

// A drainCheck counts what a rehearsal leaves on the draining servers.
type drainCheck struct {
	volumes, homeless int
	lacking           int64                   // bytes of the pieces that lack only space
	on                []string                // the addresses of the servers
	example, advice   string                  // for the first piece without a place
	failed, narrows   map[state.ServerID]bool // the servers with such pieces, and with shards that need a narrower scheme
	recoded           []*Facts                // the volumes with such shards
}

// CheckDrain rehearses the repairs and then the drains of some units. It returns ErrNoSpace or ErrRefused unless all pieces on the draining
// servers fit elsewhere, if necessary with narrower schemes. A drain that has begun needs no margin, so that it does not pause at once.
// Paused drains are left out. failed has the servers whose drains can't finish.
func (c *Cluster) CheckDrain(units []*Facts, sets []*SetFacts, all iter.Seq[*Facts], begun bool) (failed map[state.ServerID]bool, err error) {
	check := drainCheck{failed: map[state.ServerID]bool{}, narrows: map[state.ServerID]bool{}}
	if !begun {
		c.growReserves(units, sets)
	}
	for _, f := range units {
		copies, shards := f.layers(nil)
		for _, p := range slices.Concat(copies.pieces, shards.pieces) {
			if p.state >= absent && !p.on.Draining {
				if places, err := f.placesFor(p); err == nil {
					f.assume(p, places[0])
				}
			}
		}
	}
	for _, f := range sets {
		f.rehearseRepairs()
	}
	for _, f := range sets {
		check.drainSet(f, begun)
	}
	for _, f := range units {
		check.drain(f)
	}
	if err = check.narrowing(c, all, sets, begun); err != nil {
		maps.Copy(check.failed, check.narrows)
	}
	if check.homeless > 0 {
		if check.advice == "" {
			check.advice = fmt.Sprintf("the other disks lack %s. Add a disk, or delete data", amount.Bytes(uint64(check.lacking)))
		}
		err = fmt.Errorf("%w for %d of the %d volumes on %s, such as %s: %s", node.ErrNoSpace, check.homeless, check.volumes, strings.Join(check.on, ", "), check.example, check.advice)
	}
	return check.failed, err
}

// growReserves allows for the reserve of an empty disk, which grows with its first coded volume or column. Otherwise a drain would pause just then.
func (c *Cluster) growReserves(units []*Facts, sets []*SetFacts) {
	var largest uint64
	for _, f := range sets { // the reserve for a column is its size, and for a coded volume half as much again
		largest = max(largest, uint64(f.ColumnBytes())*2/3)
	}
	for _, f := range units {
		if f.Volume.Coding().Code.ID != 0 {
			largest = max(largest, f.liveBytes())
		}
	}
	for _, s := range c.Servers {
		s.Free.Spare -= space.ReserveGrowth(s.Disks, largest)
	}
}

func (check *drainCheck) narrowing(c *Cluster, all iter.Seq[*Facts], sets []*SetFacts, begun bool) error {
	if len(check.narrows) == 0 {
		return nil
	}
	if c.Units() < 2*c.Losses+1 {
		return fmt.Errorf("%w: without %s, the store has %d disks or machines, and needs %d to survive the loss of %d. Add a disk first, or lower "+
			"that number with weed disk survive", node.ErrRefused, strings.Join(check.on, ", "), c.Units(), 2*c.Losses+1, c.Losses)
	}
	u, margin := &future{from: c.Default, to: c.Default}, c.VolumeBytes
	var drafts uint64
	if begun {
		margin = 0
		for _, f := range sets { // twins and shards take space before any report names them
			if f.MustDissolve() && (f.Set.Dissolves() || f.count(func(i int) bool { return f.condition(i) == intact && f.needsSuccessor(i) }) > 0) {
				drafts += uint64(f.ColumnBytes()) * uint64(len(f.Set.Columns))
			}
		}
	}
	if !c.Flag.Encodes() { // volumes with a policy of their own are narrowed all the same
		c.Flag = state.Policy{Mode: state.Auto}
	}
	if u.foresee(c, all, sets); u.lacking(margin) > drafts {
		return fmt.Errorf("%w for the shards on %s: they need a narrower scheme, and the other disks lack %s for that. Add a disk, or delete data",
			node.ErrNoSpace, strings.Join(check.on, ", "), amount.Bytes(u.lacking(margin)))
	}
	// The forecast counts all old shards as free space. But the first volume needs the space for its larger shards before any of those are deleted.
	mayBegin := func(f *Facts) bool {
		_, err := f.choose()
		return mayFit(err)
	}
	if !begun && len(check.recoded) > 0 && !slices.ContainsFunc(check.recoded, mayBegin) {
		return fmt.Errorf("%w for the shards on %s: they need a narrower scheme, and too many of the other disks are full. Add a disk, or delete data",
			node.ErrNoSpace, strings.Join(check.on, ", "))
	}
	return nil
}

func (check *drainCheck) drain(f *Facts) {
	copies, shards := f.layers(nil)
	scheme, surplus := f.Volume.Coding().Code.Scheme, len(f.Members)-f.Volume.Copies()
	concerned, homeless := 0, 0
	for _, p := range slices.Concat(copies.pieces, shards.pieces) {
		if !p.on.Draining || p.on.Paused {
			continue
		}
		if concerned = 1; !slices.Contains(check.on, p.on.Address) {
			check.on = append(check.on, p.on.Address)
		}
		places, err := f.placesFor(p)
		var advice string
		switch {
		case p.code == 0 && surplus > 0: // its successor is a member already
			surplus--
			continue
		case err == nil:
			f.assume(p, places[0])
			continue
		case errors.Is(err, node.ErrNoSpace), p.code != 0 && f.request().HasServersFor(scheme) && !f.Depleted:
			check.lacking += p.bytes
		case p.code == 0:
			advice = cmp.Or(f.MachineHint(f.replacing(p.on.Name)), "add servers or slots")
		case f.request().HasServersFor(scheme):
			advice = err.Error()
		case f.mayNarrow():
			check.narrows[p.on.Name], check.recoded = true, append(check.recoded, f)
			continue
		default:
			advice = fmt.Sprintf("each of the %d shards of %s needs a volume server of its own. Add a server, or give the volumes a smaller scheme "+
				"with erasure.set", scheme.Shards(), scheme)
		}
		if homeless, check.failed[p.on.Name] = 1, true; check.example == "" {
			check.example, check.advice = fmt.Sprintf("volume %d of replication %s", f.ID, f.Volume.Asked()), advice
		}
	}
	check.volumes, check.homeless = check.volumes+concerned, check.homeless+homeless
}
