package plan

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
func (f *Facts) choose() (state.Code, error) {
	policy, recorded := f.PolicyOf(f.Volume)
	var schemes []state.Scheme
	if last := f.Volume.Coding().Code.Scheme; last.Data != 0 && (policy.Mode != state.Named || !recorded) {
		schemes = append(schemes, last)
	}
	if policy.Mode == state.Named {
		schemes = slices.Insert(schemes, 0, policy.Scheme)
	} else {
		schemes = append(schemes, f.autoSchemesFor(f.Volume.Asked())...)
	}
	var why error // of the named scheme, or of the scheme with the fewest shards
	fewest := 0
	for _, scheme := range schemes {
		holders, err := f.place(scheme, false)
		if !mayFit(err) && f.isExpanded() && scheme == f.Volume.Coding().Code.Scheme {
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
func (f *Facts) betterScheme(code *state.Code) (better state.Scheme, ok bool) {
	if policy, _ := f.PolicyOf(f.Volume); policy.Mode != state.Auto || !provisional(code) {
		return better, false
	}
	schemes := f.autoSchemesFor(f.Volume.Asked())
	for _, scheme := range schemes[:max(slices.Index(schemes, code.Scheme), 0)] {
		if _, err := f.place(scheme, false); mayFit(err) {
			return scheme, true
		}
	}
	return better, false
}

// offers reports whether a server may get a shard, now or when it is back, if it has the space.
func (f *Facts) offers(s *Server) bool {
	// Without copies in other data centers, no read should have to cross to another data center.
	near := f.Volume.Asked().DataCenters > 0 || s.DataCenter == f.Server(f.Volume.Primary).DataCenter
	return near && s.Presence != Gone && s.Codes && !s.Draining
}

// offered returns the servers that may get a shard, and have some property.
func (f *Facts) offered(has func(*Server) bool) []*Server {
	return slices.DeleteFunc(slices.Clone(f.Servers), func(s *Server) bool { return !f.offers(s) || !has(s) })
}

// place returns the holders for a scheme, or says why the scheme does not fit. With borrows, shards may stay in the reserves of disks.
func (f *Facts) place(scheme state.Scheme, borrows bool) ([]state.ServerID, error) {
	bytes := f.nextShardBytes(scheme)
	now := f.offered(func(s *Server) bool { return (borrows || f.keepsShard(s, bytes)) && f.buildsShard(s, bytes, borrows) })
	holders, err := f.placeAmong(scheme, now)
	if mayFit(err) || f.Impatient {
		return holders, err
	}
	// A narrower scheme would take more space for ever. So the volume waits if the space is only taken for a while.
	if later := f.offered(func(s *Server) bool { return f.mayKeepShard(s, bytes, borrows) }); len(later) > len(now) {
		if _, laterErr := f.placeAmong(scheme, later); mayFit(laterErr) {
			return nil, errSpaceTaken
		}
	}
	return nil, err
}

// hasServersFor reports whether a scheme would fit if the disks had space.
func (f *Facts) hasServersFor(scheme state.Scheme) bool {
	_, err := f.placeAmong(scheme, f.offered(func(*Server) bool { return true }))
	return mayFit(err)
}

// isCramped reports whether auto would choose an earlier scheme if the disks had space.
func (f *Facts) isCramped(scheme state.Scheme) bool {
	schemes := f.autoSchemesFor(f.Volume.Asked())
	return slices.ContainsFunc(schemes[:max(slices.Index(schemes, scheme), 0)], f.hasServersFor)
}

// placeAmong is place among the servers that have space.
func (f *Facts) placeAmong(scheme state.Scheme, offered []*Server) ([]state.ServerID, error) {
	asked := f.Volume.Asked()
	if scheme.Parity < asked.Copies()-1 {
		return nil, fmt.Errorf("the replication %s survives the loss of %d servers, and %s only of %d: choose a scheme with more parity shards",
			asked, asked.Copies()-1, scheme, scheme.Parity)
	}
	if len(offered) < scheme.Shards() && f.Machines != nil {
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
	if members := scheme.Parity + 1; f.Volume.Wanted().Copies() < members {
		if _, ok := f.raised(members); !ok {
			return nil, fmt.Errorf("%s does not fit: %w", scheme, errNoMembers(members))
		}
	}
	up := slices.DeleteFunc(slices.Clone(offered), func(s *Server) bool { return s.Presence == Away })
	for _, among := range [][]*Server{up, offered} {
		if !f.machinesMayHold(scheme, among) {
			continue
		}
		for _, membersFirst := range []bool{true, false} {
			holders := f.spread(scheme, among, membersFirst)
			if slices.ContainsFunc(holders, func(name state.ServerID) bool { return f.Server(name).Presence != Ready }) {
				return nil, errNotReady
			} else if holders != nil {
				return holders, nil
			}
		}
	}
	if f.Machines.Survived(asked) > int(asked.DataCenters+asked.Racks) {
		return nil, f.errMachines(scheme)
	}
	return nil, fmt.Errorf("the replication %s survives the loss of %d data centers or %d racks, so these may hold at most %d of the %d shards of %s: "+
		"add volume servers in other racks or data centers", asked, asked.DataCenters, asked.DataCenters+asked.Racks, scheme.Parity, scheme.Shards(), scheme)
}

// spread picks one holder after the other, and returns nil if that breaks the rule for machines, racks and data centers. Members get data shards,
// so that they read those from their own disks.
func (f *Facts) spread(scheme state.Scheme, among []*Server, membersFirst bool) (holders []state.ServerID) {
	for len(holders) < scheme.Shards() {
		best := f.best(among, holders, membersFirst, func(s *Server) bool {
			return !slices.Contains(holders, s.Name) && f.excess(scheme, append(slices.Clone(holders), s.Name)) == 0
		})
		if best == nil {
			return nil
		}
		holders = append(holders, best.Name)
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
func (f *Facts) best(among []*Server, holders []state.ServerID, membersFirst bool, suits func(*Server) bool) (best *Server) {
	rank := f.ranking(holders, membersFirst)
	for _, s := range among {
		if (best == nil || cmp.Or(rank(s, best), f.bySpace(s, best)) < 0) && suits(s) {
			best = s
		}
	}
	return best
}

func (f *Facts) bySpace(a, b *Server) int {
	return cmp.Compare(f.freeAfter(b).Final(), f.freeAfter(a).Final())
}

// ranking returns the order of servers for one more shard beside some holders, apart from their space.
func (f *Facts) ranking(holders []state.ServerID, membersFirst bool) func(a, b *Server) int {
	centers, racks := f.tally(holders)
	var machines map[machine]int
	if f.Machines != nil {
		machines = f.byMachine(holders)
	}
	return func(a, b *Server) int {
		return cmp.Or(
			firstIf(!f.Memory.Avoids(a.Name), !f.Memory.Avoids(b.Name)),
			firstIf(membersFirst && f.isMember(a.Name), membersFirst && f.isMember(b.Name)),
			cmp.Compare(centers[place{dataCenter: a.DataCenter}], centers[place{dataCenter: b.DataCenter}]),
			cmp.Compare(racks[a.rack()], racks[b.rack()]),
			cmp.Compare(machines[a.machineOf()], machines[b.machineOf()]))
	}
}

// place is a rack, or without a rack a data center.
type place struct{ dataCenter, rack string }

// tally counts some servers by data center and by rack.
func (c *Cluster) tally(servers []state.ServerID) (centers, racks map[place]int) {
	centers, racks = map[place]int{}, map[place]int{}
	for _, name := range servers {
		if s := c.Server(name); name != "" {
			centers[place{dataCenter: s.DataCenter}]++
			racks[place{s.DataCenter, s.Rack}]++
		}
	}
	return centers, racks
}

// excess returns how many shards too many are lost in the failures that the asked placement survives. The placement xyz survives the
// loss of x data centers, of x+y racks, or of x+y+z servers or machines.
func (f *Facts) excess(scheme state.Scheme, holders []state.ServerID) int {
	return f.excessUnder(f.Volume.Asked(), scheme, holders)
}

func (c *Cluster) excessUnder(p blob.Placement, scheme state.Scheme, holders []state.ServerID) int {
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
func (f *Facts) noWorse(code *state.Code, holders []state.ServerID) bool {
	excess := f.excess(code.Scheme, holders)
	return excess == 0 || excess <= f.excess(code.Scheme, code.Holders)
}

// mayTake reports whether a shard of a code may be built on a server now.
func (f *Facts) mayTake(code *state.Code, number int, s *Server) bool {
	holders := slices.Clone(code.Holders)
	holders[number] = ""
	if s.Presence != Ready || slices.Contains(holders, s.Name) ||
		slices.ContainsFunc(f.Shards, func(other Shard) bool { return other.On == s.Name && other.Code == code.ID && other.Number != number }) {
		return false
	}
	holders[number] = s.Name
	return f.offers(s) && f.takesShard(code, number, s) && f.noWorse(code, holders)
}

// movedTo returns the server to which an intact shard is to move, or nil. Either an operator or the balance wants it there, or too many shards are in
// its machine, rack or data center. That happens if machines are added, if servers get other racks, or if shards turn up after a loss.
func (f *Facts) movedTo(code *state.Code, number int) *Server {
	if move := f.Memory.Move; move != nil && move.Number == number && move.To != code.Holders[number] && f.mayTake(code, number, f.Server(move.To)) {
		return f.Server(move.To)
	}
	excess := f.excess(code.Scheme, code.Holders)
	if excess == 0 || f.condition(code, number) != intact || f.outgrown(code.Scheme) {
		return nil
	}
	others := slices.Delete(slices.Clone(code.Holders), number, number+1)
	improves := func(s *Server) bool {
		return f.mayTake(code, number, s) && f.excess(code.Scheme, append(slices.Clip(others), s.Name)) < excess
	}
	for _, s := range f.Shards {
		if s.Code == code.ID && s.Number == number && improves(f.Server(s.On)) {
			return f.Server(s.On)
		}
	}
	return f.best(f.Servers, others, false, improves)
}

// placesForShard returns the servers for a shard of the recorded code that are equally good, apart from their space.
func (f *Facts) placesForShard(code *state.Code, number int) ([]*Server, error) {
	if to := f.movedTo(code, number); to != nil {
		return []*Server{to}, nil
	}
	holder, whole := f.Server(code.Holders[number]), f.condition(code, number) == intact
	rank := f.ranking(slices.Delete(slices.Clone(code.Holders), number, number+1), number < code.Scheme.Data)
	for _, inReserve := range []bool{false, true} { // a repair uses the reserve of a disk only if no other disk has space
		suits := func(s *Server) bool {
			return (inReserve || f.free(s).Takes(int64(f.shardBytes(code)))) && (!whole || s != holder) && f.mayTake(code, number, s)
		}
		if suits(holder) && !f.Memory.Avoids(holder.Name) {
			return []*Server{holder}, nil // the members need not learn a new holder
		}
		var places []*Server
		for _, s := range f.Servers {
			switch {
			case places != nil && rank(s, places[0]) > 0 || !suits(s):
			case places != nil && rank(s, places[0]) == 0:
				places = append(places, s)
			default:
				places = append(places[:0], s)
			}
		}
		if slices.SortStableFunc(places, f.bySpace); places != nil {
			return places, nil
		}
	}
	if f.Machines != nil {
		return nil, fmt.Errorf("no disk can take shard %d of %s: each shard needs a disk of its own with free space, within the limits for machines, "+
			"racks and data centers. Add or replace a disk, or start the machine that is down", number, code.Scheme)
	}
	return nil, fmt.Errorf("no volume server can take shard %d of %s: each shard needs a server of its own with free space, within the limits "+
		"for racks and data centers. Start another volume server, or choose a smaller scheme", number, code.Scheme)
}
