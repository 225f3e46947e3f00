package plan

import (
	"cmp"
	"errors"
	"fmt"
	"slices"

	"weed/master/internal/place"
	"weed/master/state"
)

// errSpaceTaken says that a scheme fits in the end, but that other volumes have to be encoded first.
var errSpaceTaken = errors.New("other volumes have to free the space for its shards first")

// mayFit reports whether a scheme fits, or fits after a wait.
func mayFit(err error) bool {
	return err == nil || errors.Is(err, place.ErrNotReady) || errors.Is(err, errSpaceTaken)
}

func (f *Facts) rule() place.Rule { return f.Rule(f.Volume.Asked()) }

// request asks for the places of the volume's shards.
func (f *Facts) request() *place.Request {
	return &place.Request{Rule: f.rule(), DataCenter: f.Server(f.Volume.Primary).DataCenter, Members: f.Volume.Members, Copies: f.Volume.Wanted().Copies(),
		Failed: f.Memory.failed, Space: func(s *place.Server) int64 { return f.freeAfter(s).Final() }}
}

// mayNarrow reports whether the volume's policy allows a scheme for which there are enough servers.
func (f *Facts) mayNarrow() bool {
	policy, _ := f.PolicyOf(f.Volume)
	return f.request().Allows(policy)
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
		schemes = append(schemes, f.rule().Schemes(policy)...)
	}
	var why error // of the named scheme, or of the scheme with the fewest shards
	fewest := 0
	for _, scheme := range schemes {
		holders, err := f.holdersFor(scheme, false)
		// Such a volume does not wait for other volumes, because they would take the space of its old shards.
		if (!mayFit(err) || errors.Is(err, errSpaceTaken)) && f.isExpanded() && scheme == f.Volume.Coding().Code.Scheme {
			holders, err = f.holdersFor(scheme, true)
		}
		if mayFit(err) {
			return state.Code{Scheme: scheme, Holders: holders}, err
		}
		if why == nil || policy.Mode != state.Named && scheme.Shards() < fewest {
			why, fewest = err, scheme.Shards()
		}
	}
	for i := 0; i < len(schemes) && f.isExpanded(); i++ { // any code takes less space than the copies
		if holders, err := f.holdersFor(schemes[i], true); mayFit(err) {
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

// betterScheme returns the scheme that auto prefers to a provisional code, or else the scheme of the code. outdone says that
// the better scheme fits now. Space that other volumes are to free may never come, and each attempt would encode the volume again.
func (f *Facts) betterScheme(code *state.Code) (better state.Scheme, outdone bool) {
	if policy, _ := f.PolicyOf(f.Volume); policy.Mode != state.Auto || !provisional(code) {
		return code.Scheme, false
	}
	for _, scheme := range f.rule().Before(code.Scheme) {
		if _, err := f.holdersFor(scheme, false); mayFit(err) {
			return scheme, !errors.Is(err, errSpaceTaken)
		}
	}
	return code.Scheme, false
}

// holdersFor returns the holders for a scheme, or says why the scheme does not fit. With borrows, shards may stay in the reserves of disks.
func (f *Facts) holdersFor(scheme state.Scheme, borrows bool) ([]state.ServerID, error) {
	r, bytes := f.request(), f.nextShardBytes(scheme)
	now := place.Where(r.Offered(), func(s *place.Server) bool {
		return (borrows && f.sparesRepair(s, bytes) || f.keepsShard(s, bytes)) && f.buildsShard(s, bytes, borrows)
	})
	holders, err := r.Holders(scheme, now)
	if mayFit(err) || f.Impatient {
		return holders, err
	}
	// A narrower scheme would take more space for ever. So the volume waits if the space is only taken for a while.
	if later := place.Where(r.Offered(), func(s *place.Server) bool { return f.mayKeepShard(s, bytes, borrows) }); len(later) > len(now) {
		if _, laterErr := r.Holders(scheme, later); mayFit(laterErr) {
			return nil, errSpaceTaken
		}
	}
	return nil, err
}

// noWorse reports whether other holders keep the rule for machines, racks and data centers at least as well as the holders of a code.
func (f *Facts) noWorse(code *state.Code, holders []state.ServerID) bool {
	excess := f.rule().Excess(code.Scheme, holders)
	return excess == 0 || excess <= f.rule().Excess(code.Scheme, code.Holders)
}

// mayTake reports whether a shard of a code may be built on a server now.
func (f *Facts) mayTake(code *state.Code, number int, s *place.Server) bool {
	holders := slices.Clone(code.Holders)
	holders[number] = ""
	if s.Presence != place.Ready || slices.Contains(holders, s.Name) ||
		slices.ContainsFunc(f.Shards, func(other Shard) bool { return other.On == s.Name && other.Code == code.ID && other.Number != number }) {
		return false
	}
	holders[number] = s.Name
	return f.request().Offers(s) && f.takesShard(code, number, s) && f.noWorse(code, holders)
}

// movedTo returns the server to which an intact shard is to move, or nil. Either an operator or the balance wants it there, or too many shards are in
// its machine, rack or data center. That happens if machines are added, if servers get other racks, or if shards turn up after a loss.
func (f *Facts) movedTo(code *state.Code, number int) *place.Server {
	if move := f.Memory.Move; move != nil && move.Number == number && move.To != code.Holders[number] && f.mayTake(code, number, f.Server(move.To)) {
		return f.Server(move.To)
	}
	excess := f.rule().Excess(code.Scheme, code.Holders)
	if excess == 0 || f.condition(code, number) != intact || f.rule().Outgrown(code.Scheme) {
		return nil
	}
	others := slices.Delete(slices.Clone(code.Holders), number, number+1)
	improves := func(s *place.Server) bool {
		return f.mayTake(code, number, s) && f.rule().Excess(code.Scheme, append(slices.Clip(others), s.Name)) < excess
	}
	for _, s := range f.Shards {
		if s.Code == code.ID && s.Number == number && improves(f.Server(s.On)) {
			return f.Server(s.On)
		}
	}
	return f.request().Best(f.Servers, others, false, improves)
}

// placesForShard returns the servers for a shard of the recorded code that are equally good, apart from their space.
func (f *Facts) placesForShard(code *state.Code, number int) ([]*place.Server, error) {
	if to := f.movedTo(code, number); to != nil {
		return []*place.Server{to}, nil
	}
	holder, whole := f.Server(code.Holders[number]), f.condition(code, number) == intact
	places := f.request().Fill(place.Vacancy{
		Beside: slices.Delete(slices.Clone(code.Holders), number, number+1), MembersFirst: number < code.Scheme.Data,
		Suits:  func(s *place.Server) bool { return (!whole || s != holder) && f.mayTake(code, number, s) },
		Takes:  func(s *place.Server) bool { return f.free(s).Takes(int64(f.shardBytes(code))) },
		Prefer: func(a, b *place.Server) int { return place.FirstIf(a.IsInPlaceOf(holder), b.IsInPlaceOf(holder)) },
	}, f.Servers)
	if places != nil {
		return places, nil
	}
	if f.Machines != nil {
		return nil, fmt.Errorf("no disk can take shard %d of %s: each shard needs a disk of its own with free space, within the limits for machines, "+
			"racks and data centers. Add or replace a disk, or start the machine that is down", number, code.Scheme)
	}
	return nil, fmt.Errorf("no volume server can take shard %d of %s: each shard needs a server of its own with free space, within the limits "+
		"for racks and data centers. Start another volume server, or choose a smaller scheme", number, code.Scheme)
}
