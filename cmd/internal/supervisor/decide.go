package supervisor

import (
	"slices"
	"time"

	"weed/cmd/internal/diskset"
)

// A view is all that the decisions about seats depend on.
type view struct {
	seats []seat // of this machine
	// wanted is the number of seats that the machine should have. A machine with peers has one.
	wanted    int
	hasPeers  bool
	hasSpare  bool // a disk that takes writes has no seat
	moveAfter time.Duration
	// hasFastSpare says that the spare disk is a fast directory, and has worked for a while.
	hasFastSpare bool
	// hasAmpleSpare says that the spare disk has space for the metadata to double.
	hasAmpleSpare bool
	// hasLeftovers says that a disk which works has a directory that a seat has left.
	hasLeftovers bool
	layoutSaved  bool // the disks of all seats have the current layout

	// The fields below cost requests, so they are set only if they matter.
	groups []group // if a seat is due
	// seatsSynced says that the masters and the copies of the metadata that are to stay have caught up, also on the peers.
	seatsSynced bool
	ownSynced   bool // if there are leftovers: the cluster can count on all seats of this machine
	peersSynced bool // if a machine with peers shrinks: the cluster can count on the first seat of each machine
	hasTurn     bool // if a seat that works wants another disk: no other machine moves its seat now
}

type seat struct {
	address   string
	disk      diskState
	brokenFor time.Duration // with diskBroken
	fast      bool          // it is in a fast directory
	drained   bool          // the operator drains its disk
	runs      bool
	outdated  bool // its process was started when the machine had another number of seats
	settled   bool // see diskset.Seat.Settled
	retired   bool // its directory has learned that another directory has taken its place
	hasLeft   bool // it has left the metadata group, as it was asked to
}

type diskState int

const (
	diskWorks  diskState = iota
	diskFull             // it keeps its seat
	diskBroken           // it may come back
	diskGone             // it was replaced, or is not in the list
	diskNotYet           // the seat is new: the machine grows, or was recovered
)

// A group is what the members of one Raft group say about themselves. A member that does not respond has no entry.
type group struct {
	name    string
	members map[string]member // by address
	// hasStandbys says that a member may have the whole state without a vote. Otherwise each member votes as soon as it has caught up.
	hasStandbys bool
}

type member struct {
	leader      string   // "" if it knows none
	all, voters []string // as it knows them
	badDisk     bool
}

// A step is what the supervisor does next.
type step struct {
	do   action
	seat int
	// about names the group of awaitLeader, and the member of awaitFetch.
	about string
}

type action int

const (
	nothing action = iota
	renew          // give the seat an empty directory on its disk
	move           // give the seat an empty directory on a spare disk
	leave          // ask the seat to leave the metadata group
	drop           // take the seat out of the masters, and give it up
	sweep          // delete a directory that a seat has left
	grow           // add seats without disks to the layout
	restart        // start the seat again, so that it learns the number of seats
	settle         // record that all seats know each other

	// The actions below change nothing, and say why.
	awaitDisks  // a lone machine lacks the disks of a majority
	awaitLeader // the seat would move, but a group has no leader without it
	awaitFetch  // the seat would move, but another seat is still fetching its state
)

// decide returns the next step.
func decide(v *view) step {
	// A retired directory stays retired, even if no group has a leader: it has forgotten what its successor has acknowledged.
	if i := slices.IndexFunc(v.seats, func(s seat) bool { return s.retired }); i >= 0 {
		return step{do: renew, seat: i}
	}
	var wait step
	for i := range v.seats {
		if !v.isDue(i) {
			continue
		}
		next := v.tryMove(i)
		if next.do == move {
			return next
		}
		if wait.do == nothing {
			wait = next
		}
	}
	last := len(v.seats) - 1
	mayShrink := v.shrinks() && (v.peersSynced || !v.hasPeers && v.seatsSynced)
	switch {
	// A seat leaves both groups before it stops, so no majority depends on a seat that is gone. After a restart it joins again, and leaves again.
	case v.shrinks() && v.seats[last].hasLeft:
		return step{do: drop, seat: last}
	case mayShrink && v.seats[last].runs && v.seats[last].disk == diskWorks:
		return step{do: leave, seat: last}
	case mayShrink: // the seat can't act. The metadata group removes it, because it is no longer among the peers
		return step{do: drop, seat: last}
	case len(v.seats) < v.wanted && v.hasSpare:
		return step{do: grow}
	}
	if next := v.optionalStep(); next.do != nothing && v.seatsSynced && (next.do != move || v.hasTurn) {
		return next
	}
	switch {
	case v.hasLeftovers && v.ownSynced:
		return step{do: sweep}
	case v.lacksMajority():
		return step{do: awaitDisks}
	}
	return wait
}

// optionalStep returns a step that no failure asks for. Such a step may take a seat out of service, so it waits until all seats are in sync.
func (v *view) optionalStep() step {
	if v.shrinks() || !v.allDisksWork() {
		return step{}
	}
	if i := slices.IndexFunc(v.seats, func(s seat) bool { return s.outdated }); i >= 0 {
		return step{do: restart, seat: i}
	}
	if slices.ContainsFunc(v.seats, func(s seat) bool { return s.disk == diskNotYet }) {
		return step{}
	}
	if i := slices.IndexFunc(v.seats, func(s seat) bool { return s.drained }); i >= 0 && v.hasAmpleSpare {
		return step{do: move, seat: i}
	}
	if i := slices.IndexFunc(v.seats, func(s seat) bool { return !s.fast }); i >= 0 && v.hasFastSpare {
		return step{do: move, seat: i}
	}
	if len(v.seats) > diskset.FewSeats && slices.ContainsFunc(v.seats, func(s seat) bool { return !s.settled }) {
		return step{do: settle}
	}
	return step{}
}

func (v *view) allDisksWork() bool {
	return !slices.ContainsFunc(v.seats, func(s seat) bool { return s.disk == diskBroken || s.disk == diskGone })
}

// isDue reports whether a seat needs another disk, and could get one.
func (v *view) isDue(i int) bool {
	switch s := &v.seats[i]; {
	case !v.hasSpare || !v.hasPeers && i >= v.wanted:
		return false
	case s.disk == diskNotYet:
		// A leader removes a missing voter that is not among its peers. So every seat knows of the new one first, and so does its disk.
		return v.layoutSaved && v.allDisksWork() && !slices.ContainsFunc(v.seats, func(s seat) bool { return s.outdated })
	default:
		return s.disk == diskGone || s.disk == diskBroken && s.brokenFor >= v.moveAfter
	}
}

// shrinks reports whether the machine has yet to give up seats, because it has grown into a cluster, or is to survive fewer losses.
func (v *view) shrinks() bool { return len(v.seats) > v.wanted }

func (v *view) lacksMajority() bool {
	lost := 0
	for _, s := range v.seats {
		if s.disk == diskBroken || s.disk == diskGone {
			lost++
		}
	}
	return !v.hasPeers && lost > len(v.seats)/2
}

// tryMove decides on a seat that is due. A move gives up the old directory for good, and that directory may be all that a majority lacks.
// So every group must be able to take the empty directory in: one group may have a leader while the other has lost a second copy.
func (v *view) tryMove(i int) step {
	leaders := make([]member, len(v.groups))
	for k := range v.groups {
		var found bool
		if leaders[k], found = v.leaderOf(&v.groups[k]); !found {
			return step{do: awaitLeader, seat: i, about: v.groups[k].name}
		}
	}
	for k := range v.groups {
		if address := v.fetcherOf(&v.groups[k], &leaders[k]); address != "" {
			return step{do: awaitFetch, seat: i, about: address}
		}
	}
	return step{do: move, seat: i}
}

// counts reports whether a member responds from a disk that is there. A seat that is due never counts.
func (v *view) counts(g *group, address string) bool {
	m, responds := g.members[address]
	return responds && !m.badDisk && !slices.ContainsFunc(v.seats, func(s seat) bool { return s.address == address && !s.hasDisk() })
}

func (s *seat) hasDisk() bool { return s.disk == diskWorks || s.disk == diskFull }

// leaderOf returns a leader that a majority of members which count follows. The leader's own word is not enough: heartbeats need no disk,
// so a seat on a broken disk may be what keeps it in office.
func (v *view) leaderOf(g *group) (_ member, found bool) {
	for address, m := range g.members {
		followers := 0
		for _, voter := range m.voters {
			if v.counts(g, voter) && g.members[voter].leader == address {
				followers++
			}
		}
		if m.leader == address && v.counts(g, address) && followers > len(m.voters)/2 {
			return m, true
		}
	}
	return member{}, false
}

// fetcherOf returns a member that has a disk and lacks the group's state, or "". The leader decides that, because a member that replays the
// log finds its former votes there.
func (v *view) fetcherOf(g *group, leader *member) string {
	var lacking []string
	for _, s := range v.seats { // a seat that has just moved may not respond yet
		if _, responds := g.members[s.address]; s.hasDisk() && !responds {
			lacking = append(lacking, s.address)
		}
	}
	for address, m := range g.members {
		// An empty directory knows no leader. Until it has joined, the leader lists the vote of its predecessor.
		hasState := m.leader != "" && (slices.Contains(leader.voters, address) || g.hasStandbys && slices.Contains(leader.all, address))
		if v.counts(g, address) && !hasState {
			lacking = append(lacking, address)
		}
	}
	if len(lacking) == 0 {
		return ""
	}
	return slices.Min(lacking)
}
