package erasure

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"

	"weed/internal/blob"
	"weed/master/state"
)

// errNotReady says that a scheme fits, but that one of its servers is briefly down. A weaker scheme is not chosen for that reason.
var errNotReady = errors.New("a volume server that it needs is down, or has not listed its shards yet")

// errSpaceTaken says that a scheme fits in the end, but that other volumes have to be encoded first.
var errSpaceTaken = errors.New("other volumes have to free the space for its shards first")

// mayFit reports whether a scheme fits, or fits after a wait.
func mayFit(err error) bool {
	return err == nil || errors.Is(err, errNotReady) || errors.Is(err, errSpaceTaken)
}

// usualSchemes are those that auto tries first, in this order.
var usualSchemes = []state.Scheme{{Data: 6, Parity: 2}, {Data: 4, Parity: 2}, {Data: 3, Parity: 1}, {Data: 2, Parity: 1}}

// autoSchemes returns the schemes that auto tries for a volume with so many copies. Other schemes follow the usual schemes only if they
// take less space than the copies.
func autoSchemes(copies int) []state.Scheme {
	schemes := slices.DeleteFunc(slices.Clone(usualSchemes), func(s state.Scheme) bool { return s.Parity < copies-1 })
	for parity := max(2, copies-1); parity <= copies+1; parity++ {
		for data := max(6, parity); data >= parity; data-- {
			if s := (state.Scheme{Data: data, Parity: parity}); s.Check() == nil && s.Shards() < data*copies && !slices.Contains(schemes, s) {
				schemes = append(schemes, s)
			}
		}
	}
	return schemes
}

// choose returns the scheme and the holders of a volume's next code, or says why none fits.
func (f *facts) choose() (state.Code, error) {
	policy, recorded := f.policyOf(f.volume)
	var schemes []state.Scheme
	if last := f.volume.Coding().Code.Scheme; last.Data != 0 && (policy.Mode != state.Named || !recorded) {
		schemes = append(schemes, last)
	}
	if policy.Mode == state.Named {
		schemes = slices.Insert(schemes, 0, policy.Scheme)
	} else {
		schemes = append(schemes, f.autoSchemesFor(f.volume.Asked())...)
	}
	var why error // of the named scheme, or of the scheme with the fewest shards
	fewest := 0
	for _, scheme := range schemes {
		holders, err := f.place(scheme, false)
		if !mayFit(err) && f.isExpanded() && scheme == f.volume.Coding().Code.Scheme {
			holders, err = f.place(scheme, true)
		}
		if mayFit(err) {
			return state.Code{Scheme: scheme, Holders: holders}, err
		}
		if why == nil || policy.Mode != state.Named && scheme.Shards() < fewest {
			why, fewest = err, scheme.Shards()
		}
	}
	for i := 0; i < len(schemes) && f.isExpanded(); i++ { // any code takes less space than the copies
		if holders, err := f.place(schemes[i], true); mayFit(err) {
			return state.Code{Scheme: schemes[i], Holders: holders}, err
		}
	}
	if policy.Mode != state.Named {
		why = fmt.Errorf("no scheme fits, not even the smallest: %w", cmp.Or(why, errors.New("the volume has too many copies")))
	}
	return state.Code{}, why
}

// provisional reports whether a code was chosen while a server, a disk or space was missing. Such a code has an even id. So the mark needs no new
// kind of record, and masters that have lost their records find it again.
func provisional(code *state.Code) bool { return code.ID%2 == 0 }

// betterScheme returns the scheme that auto prefers to a provisional code, if that scheme fits now.
func (f *facts) betterScheme(code *state.Code) (better state.Scheme, ok bool) {
	if policy, _ := f.policyOf(f.volume); policy.Mode != state.Auto || !provisional(code) {
		return better, false
	}
	schemes := f.autoSchemesFor(f.volume.Asked())
	for _, scheme := range schemes[:max(slices.Index(schemes, code.Scheme), 0)] {
		if _, err := f.place(scheme, false); mayFit(err) {
			return scheme, true
		}
	}
	return better, false
}

// offers reports whether a server may get a shard, now or when it is back, if it has the space.
func (f *facts) offers(s *server) bool {
	// Without copies in other data centers, no read should have to cross to another data center.
	near := f.volume.Asked().DataCenters > 0 || s.dataCenter == f.server(f.volume.Primary).dataCenter
	return near && s.presence != gone && s.codes && !s.draining
}

// offered returns the servers that may get a shard, and have some property.
func (f *facts) offered(has func(*server) bool) []*server {
	return slices.DeleteFunc(slices.Clone(f.servers), func(s *server) bool { return !f.offers(s) || !has(s) })
}

// place returns the holders for a scheme, or says why the scheme does not fit. With borrows, shards may stay in the reserves of disks.
func (f *facts) place(scheme state.Scheme, borrows bool) ([]state.ServerID, error) {
	bytes := f.nextShardBytes(scheme)
	now := f.offered(func(s *server) bool { return (borrows || f.keepsShard(s, bytes)) && f.buildsShard(s, bytes, borrows) })
	holders, err := f.placeAmong(scheme, now)
	if mayFit(err) || f.impatient {
		return holders, err
	}
	// A narrower scheme would take more space for ever. So the volume waits if the space is only taken for a while.
	if later := f.offered(func(s *server) bool { return f.mayKeepShard(s, bytes, borrows) }); len(later) > len(now) {
		if _, laterErr := f.placeAmong(scheme, later); mayFit(laterErr) {
			return nil, errSpaceTaken
		}
	}
	return nil, err
}

// hasServersFor reports whether a scheme would fit if the disks had space.
func (f *facts) hasServersFor(scheme state.Scheme) bool {
	_, err := f.placeAmong(scheme, f.offered(func(*server) bool { return true }))
	return mayFit(err)
}

// isCramped reports whether auto would choose an earlier scheme if the disks had space.
func (f *facts) isCramped(scheme state.Scheme) bool {
	schemes := f.autoSchemesFor(f.volume.Asked())
	return slices.ContainsFunc(schemes[:max(slices.Index(schemes, scheme), 0)], f.hasServersFor)
}

// placeAmong is place among the servers that have space.
func (f *facts) placeAmong(scheme state.Scheme, offered []*server) ([]state.ServerID, error) {
	asked := f.volume.Asked()
	if scheme.Parity < asked.Copies()-1 {
		return nil, fmt.Errorf("the replication %s survives the loss of %d servers, and %s only of %d: choose a scheme with more parity shards",
			asked, asked.Copies()-1, scheme, scheme.Parity)
	}
	if len(offered) < scheme.Shards() && f.machines != nil {
		return nil, fmt.Errorf("%s needs %d disks, each with a volume server of its own, and %d can take a shard: add or replace disks, and check that "+
			"they have free space and are not being drained", scheme, scheme.Shards(), len(offered))
	}
	if len(offered) < scheme.Shards() {
		where := " in the volume's data center"
		if asked.DataCenters > 0 {
			where = ""
		}
		return nil, fmt.Errorf("%s needs %d volume servers%s, and %d can take a shard: add servers, and check that they are upgraded, have free space "+
			"and are not being drained", scheme, scheme.Shards(), where, len(offered))
	}
	if members := scheme.Parity + 1; f.volume.Wanted().Copies() < members {
		if _, ok := f.raised(members); !ok {
			return nil, fmt.Errorf("%s does not fit: %w", scheme, errNoMembers(members))
		}
	}
	up := slices.DeleteFunc(slices.Clone(offered), func(s *server) bool { return s.presence == away })
	for _, among := range [][]*server{up, offered} {
		if !f.machinesMayHold(scheme, among) {
			continue
		}
		for _, membersFirst := range []bool{true, false} {
			holders := f.spread(scheme, among, membersFirst)
			if slices.ContainsFunc(holders, func(name state.ServerID) bool { return f.server(name).presence != ready }) {
				return nil, errNotReady
			} else if holders != nil {
				return holders, nil
			}
		}
	}
	if f.machines.Survived(asked) > int(asked.DataCenters+asked.Racks) {
		return nil, f.errMachines(scheme)
	}
	return nil, fmt.Errorf("the replication %s survives the loss of %d data centers or %d racks, so these may hold at most %d of the %d shards of %s: "+
		"add volume servers in other racks or data centers", asked, asked.DataCenters, asked.DataCenters+asked.Racks, scheme.Parity, scheme.Shards(), scheme)
}

// spread picks one holder after the other, and returns nil if that breaks the rule for machines, racks and data centers. Members get data shards,
// so that they read those from their own disks.
func (f *facts) spread(scheme state.Scheme, among []*server, membersFirst bool) (holders []state.ServerID) {
	for len(holders) < scheme.Shards() {
		best := f.best(among, holders, membersFirst, func(s *server) bool {
			return !slices.Contains(holders, s.name) && f.excess(scheme, append(slices.Clone(holders), s.name)) == 0
		})
		if best == nil {
			return nil
		}
		holders = append(holders, best.name)
	}
	slices.SortStableFunc(holders, func(a, b state.ServerID) int { return firstIf(f.isMember(a), f.isMember(b)) })
	return holders
}

// firstIf orders true before false.
func firstIf(a, b bool) int {
	switch {
	case a == b:
		return 0
	case a:
		return -1
	}
	return 1
}

// best returns the best server for one more shard beside some holders, among the servers that suit. It returns nil if none suits.
func (f *facts) best(among []*server, holders []state.ServerID, membersFirst bool, suits func(*server) bool) (best *server) {
	centers, racks := f.tally(holders)
	var machines map[machine]int
	if f.machines != nil {
		machines = f.byMachine(holders)
	}
	for _, s := range among {
		if (best == nil || cmp.Or(
			firstIf(!slices.Contains(f.memory.avoid, s.name), !slices.Contains(f.memory.avoid, best.name)),
			firstIf(membersFirst && f.isMember(s.name), membersFirst && f.isMember(best.name)),
			cmp.Compare(centers[place{dataCenter: s.dataCenter}], centers[place{dataCenter: best.dataCenter}]),
			cmp.Compare(racks[place{s.dataCenter, s.rack}], racks[place{best.dataCenter, best.rack}]),
			cmp.Compare(machines[s.machineOf()], machines[best.machineOf()]),
			cmp.Compare(f.freeAfter(best).Final(), f.freeAfter(s).Final())) < 0) && suits(s) {
			best = s
		}
	}
	return best
}

// place is a rack, or without a rack a data center.
type place struct{ dataCenter, rack string }

// tally counts some servers by data center and by rack.
func (c *cluster) tally(servers []state.ServerID) (centers, racks map[place]int) {
	centers, racks = map[place]int{}, map[place]int{}
	for _, name := range servers {
		if s := c.server(name); name != "" {
			centers[place{dataCenter: s.dataCenter}]++
			racks[place{s.dataCenter, s.rack}]++
		}
	}
	return centers, racks
}

// excess returns how many shards too many are lost in the failures that the asked placement survives. The placement xyz survives the
// loss of x data centers, of x+y racks, or of x+y+z servers or machines.
func (f *facts) excess(scheme state.Scheme, holders []state.ServerID) int {
	return f.excessUnder(f.volume.Asked(), scheme, holders)
}

func (c *cluster) excessUnder(p blob.Placement, scheme state.Scheme, holders []state.ServerID) int {
	over := func(shards map[place]int, places uint8) int {
		counts := slices.Sorted(maps.Values(shards))
		sum := 0
		for _, n := range counts[max(0, len(counts)-int(places)):] {
			sum += n
		}
		return max(0, sum-scheme.Parity)
	}
	excess := max(0, p.Copies()-1-scheme.Parity) + c.machineExcess(p, scheme, holders)
	if p.DataCenters+p.Racks == 0 { // the usual case, and each decision comes here many times
		return excess
	}
	centers, racks := c.tally(holders)
	return excess + over(centers, p.DataCenters) + over(racks, p.DataCenters+p.Racks)
}

// noWorse reports whether other holders keep the rule for machines, racks and data centers at least as well as the holders of a code.
func (f *facts) noWorse(code *state.Code, holders []state.ServerID) bool {
	return f.excess(code.Scheme, holders) <= f.excess(code.Scheme, code.Holders)
}

// mayTake reports whether a shard of a code may be built on a server now.
func (f *facts) mayTake(code *state.Code, number int, s *server) bool {
	holders := slices.Clone(code.Holders)
	holders[number] = ""
	if s.presence != ready || slices.Contains(holders, s.name) ||
		slices.ContainsFunc(f.shards, func(other shard) bool { return other.on == s.name && other.Code == code.ID && other.Number != number }) {
		return false
	}
	holders[number] = s.name
	return f.offers(s) && f.takesShard(code, number, s) && f.noWorse(code, holders)
}

// movedTo returns the server to which an intact shard is to move, or nil. Either an operator wants it there, or too many shards are in
// its machine, rack or data center. That happens if machines are added, if servers get other racks, or if shards turn up after a loss.
func (f *facts) movedTo(code *state.Code, number int) *server {
	if move := f.memory.move; move != nil && move.number == number && move.to != code.Holders[number] && f.mayTake(code, number, f.server(move.to)) {
		return f.server(move.to)
	}
	excess := f.excess(code.Scheme, code.Holders)
	if excess == 0 || f.condition(code, number) != intact || f.outgrown(code.Scheme) {
		return nil
	}
	others := slices.Delete(slices.Clone(code.Holders), number, number+1)
	improves := func(s *server) bool {
		return f.mayTake(code, number, s) && f.excess(code.Scheme, append(slices.Clip(others), s.name)) < excess
	}
	for _, s := range f.shards {
		if s.Code == code.ID && s.Number == number && improves(f.server(s.on)) {
			return f.server(s.on)
		}
	}
	return f.best(f.servers, others, false, improves)
}

// target returns the server on which a shard is to be built, nil if there is none.
func (f *facts) target(code *state.Code, number int) *server {
	holder := f.server(code.Holders[number])
	if to := f.movedTo(code, number); to != nil {
		return to
	}
	whole := f.condition(code, number) == intact
	others := slices.Delete(slices.Clone(code.Holders), number, number+1)
	for _, inReserve := range []bool{false, true} { // a repair uses the reserve of a disk only if no other disk has space
		suits := func(s *server) bool {
			return (inReserve || f.free(s).Takes(int64(f.shardBytes(code)))) && f.mayTake(code, number, s)
		}
		if !whole && suits(holder) && !slices.Contains(f.memory.avoid, holder.name) {
			return holder // the members need not learn a new holder
		}
		if to := f.best(f.servers, others, number < code.Scheme.Data, func(s *server) bool { return (!whole || s != holder) && suits(s) }); to != nil {
			return to
		}
	}
	return nil
}
