package place

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"

	"weed/master/state"
)

// ErrNotReady says that a scheme fits, but that one of its servers is briefly down. A weaker scheme is not chosen for that reason.
var ErrNotReady = errors.New("a volume server that it needs is down, or has not listed its shards yet")

// Failures counts how often each server has failed to take a piece of one unit. It is replaced, and never changed.
type Failures map[state.ServerID]int

// With returns the counts after one more failure.
func (f Failures) With(name state.ServerID) Failures {
	next := Failures{}
	maps.Copy(next, f)
	next[name]++
	return next
}

// Refuses reports whether a server keeps failing. Any other place is then better, even the reserve of a disk.
func (f Failures) Refuses(s *Server) bool { return f[s.Name] >= 2 }

// A Request asks where the shards of one volume, or the columns of one set, may go.
type Request struct {
	Rule
	DataCenter string              // of the unit
	Members    []state.ServerID    // that have copies of the volume
	Copies     int                 // that the volume is to have
	Failed     Failures            // the servers with the fewest come first, so servers that all fail take turns
	Space      func(*Server) int64 // what is finally free for this unit
}

// Request returns the request of a unit that has no pieces yet.
func (r Rule) Request(dataCenter string, failed Failures) *Request {
	return &Request{Rule: r, DataCenter: dataCenter, Copies: r.Asked.Copies(), Failed: failed, Space: func(s *Server) int64 { return s.Free.Final() }}
}

func (r *Request) isMember(name state.ServerID) bool { return slices.Contains(r.Members, name) }

// Offers reports whether a server may get a shard, now or when it is back, if it has the space.
func (r *Request) Offers(s *Server) bool {
	// Without copies in other data centers, no read should have to cross to another data center.
	return (r.Asked.DataCenters > 0 || s.DataCenter == r.DataCenter) && s.Presence != Gone && s.Codes && !s.Draining
}

// Offered returns all those servers.
func (r *Request) Offered() []*Server { return Where(r.Servers, r.Offers) }

// HasServersFor reports whether a scheme would fit if the disks had space.
func (r *Request) HasServersFor(scheme state.Scheme) bool {
	_, err := r.Holders(scheme, r.Offered())
	return err == nil || errors.Is(err, ErrNotReady)
}

// Allows reports whether a policy has a scheme for which there are enough servers.
func (r *Request) Allows(policy state.Policy) bool {
	return slices.ContainsFunc(r.Schemes(policy), r.HasServersFor)
}

// Holders returns the holders of a new code among the servers that have space, or says why the scheme does not fit.
func (r *Request) Holders(scheme state.Scheme, offered []*Server) ([]state.ServerID, error) {
	asked := r.Asked
	if scheme.Parity < asked.Copies()-1 {
		return nil, fmt.Errorf("the replication %s survives the loss of %d servers, and %s only of %d: choose a scheme with more parity shards",
			asked, asked.Copies()-1, scheme, scheme.Parity)
	}
	if len(offered) < scheme.Shards() && r.Machines != nil {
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
	if members := scheme.Parity + 1; r.Copies < members {
		if _, ok := r.Raised(members); !ok {
			return nil, fmt.Errorf("%s does not fit: %w", scheme, ErrNoMembers(members))
		}
	}
	up := Where(offered, func(s *Server) bool { return s.Presence != Away })
	for _, among := range [][]*Server{up, offered} {
		if !r.machinesMayHold(scheme, among) {
			continue
		}
		for _, membersFirst := range []bool{true, false} {
			holders := r.spread(scheme, among, membersFirst)
			if slices.ContainsFunc(holders, func(name state.ServerID) bool { return r.Server(name).Presence != Ready }) {
				return nil, ErrNotReady
			} else if holders != nil {
				return holders, nil
			}
		}
	}
	if r.Machines.Survived(asked) > int(asked.DataCenters+asked.Racks) {
		return nil, fmt.Errorf("the replication %s survives the loss of %d of the %d machines, so these may hold at most %d of the %d shards of %s: start all "+
			"machines, and add machines or disks", asked, r.Machines.Survived(asked), r.Machines.All(), scheme.Parity, scheme.Shards(), scheme)
	}
	return nil, fmt.Errorf("the replication %s survives the loss of %d data centers or %d racks, so these may hold at most %d of the %d shards of %s: "+
		"add volume servers in other racks or data centers", asked, asked.DataCenters, asked.DataCenters+asked.Racks, scheme.Parity, scheme.Shards(), scheme)
}

// spread picks one holder after the other, and returns nil if that breaks the rule for machines, racks and data centers. Members get data shards,
// so that they read those from their own disks.
func (r *Request) spread(scheme state.Scheme, among []*Server, membersFirst bool) (holders []state.ServerID) {
	for len(holders) < scheme.Shards() {
		best := r.Best(among, holders, membersFirst, func(s *Server) bool {
			return !slices.Contains(holders, s.Name) && r.Excess(scheme, append(slices.Clone(holders), s.Name)) == 0
		})
		if best == nil {
			return nil
		}
		holders = append(holders, best.Name)
	}
	slices.SortStableFunc(holders, func(a, b state.ServerID) int { return FirstIf(r.isMember(a), r.isMember(b)) })
	return holders
}

// Best returns the best server for one more shard beside some holders, among the servers that suit. It returns nil if none suits.
func (r *Request) Best(among []*Server, holders []state.ServerID, membersFirst bool, suits func(*Server) bool) (best *Server) {
	rank := r.ranking(holders, membersFirst)
	for _, s := range among {
		if (best == nil || cmp.Or(r.byFailures(s, best), rank(s, best), r.bySpace(s, best)) < 0) && suits(s) {
			best = s
		}
	}
	return best
}

// SpreadAnywhere returns the holders for a scheme among the servers that suit, in the best data center that has enough of them, or nil.
func (r *Request) SpreadAnywhere(scheme state.Scheme, suits func(*Server) bool) []state.ServerID {
	for left := Where(r.Servers, func(s *Server) bool { return !s.Draining && suits(s) }); len(left) >= scheme.Shards(); {
		center := r.Best(left, nil, false, suits).DataCenter
		near := func(s *Server) bool { return r.Asked.DataCenters > 0 || s.DataCenter == center }
		if holders := r.spread(scheme, Where(left, near), false); holders != nil {
			return holders
		}
		left = slices.DeleteFunc(left, near)
	}
	return nil
}

func (r *Request) bySpace(a, b *Server) int { return cmp.Compare(r.Space(b), r.Space(a)) }

func (r *Request) byFailures(a, b *Server) int {
	return cmp.Compare(r.Failed[a.Name], r.Failed[b.Name])
}

// ranking returns the order of servers for one more piece beside some holders, by their places alone.
func (r *Request) ranking(holders []state.ServerID, membersFirst bool) func(a, b *Server) int {
	centers, racks := r.tally(holders)
	var machines map[Machine]int
	if r.Machines != nil {
		machines = r.byMachine(holders)
	}
	return func(a, b *Server) int {
		return cmp.Or(
			FirstIf(membersFirst && r.isMember(a.Name), membersFirst && r.isMember(b.Name)),
			cmp.Compare(centers[Site{DataCenter: a.DataCenter}], centers[Site{DataCenter: b.DataCenter}]),
			cmp.Compare(racks[a.Site()], racks[b.Site()]),
			cmp.Compare(machines[a.MachineOf()], machines[b.MachineOf()]))
	}
}

// A Vacancy is a shard or a column that needs a server.
type Vacancy struct {
	Beside       []state.ServerID // the holders of the other pieces
	MembersFirst bool
	Suits        func(*Server) bool // it may take the piece, if necessary in its reserve
	Takes        func(*Server) bool // it has the space without its reserve
	Prefer       func(a, b *Server) int
}

// Fill returns the best of some servers for a vacancy. They differ only in their space, and the emptiest comes first.
func (r *Request) Fill(v Vacancy, among []*Server) (places []*Server) {
	apart := r.ranking(v.Beside, v.MembersFirst)
	rank := func(a, b *Server) int {
		if r.Failed.Refuses(a) || r.Failed.Refuses(b) {
			return r.byFailures(a, b)
		}
		return cmp.Or(FirstIf(v.Takes(a), v.Takes(b)), r.byFailures(a, b), v.Prefer(a, b), apart(a, b))
	}
	for _, s := range among {
		switch {
		case places != nil && rank(s, places[0]) > 0 || !v.Suits(s):
		case places != nil && rank(s, places[0]) == 0:
			places = append(places, s)
		default:
			places = append(places[:0], s)
		}
	}
	slices.SortStableFunc(places, r.bySpace)
	return places
}
