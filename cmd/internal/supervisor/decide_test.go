package supervisor

import (
	"context"
	"errors"
	"maps"
	"slices"
	"testing"
	"time"
)

const masters, metadata = 0, 1

// wholeGroup returns a group in which all members vote, and follow the last one.
func wholeGroup(name string, addresses ...string) group {
	g := group{name: name, members: map[string]member{}, hasStandbys: name == "masters"}
	for _, address := range addresses {
		g.members[address] = member{leader: addresses[len(addresses)-1], all: addresses, voters: addresses}
	}
	return g
}

// healthy returns a machine with a spare disk, and with the first so many of the seats. The other seats are on other machines.
func healthy(own int, addresses ...string) *view {
	v := &view{wanted: own, layoutSaved: true, hasPeers: own < len(addresses), hasSpare: true, moveAfter: 30 * time.Second,
		groups: []group{wholeGroup("masters", addresses...), wholeGroup("metadata", addresses...)}}
	for _, address := range addresses[:own] {
		v.seats = append(v.seats, seat{address: address, runs: true, settled: true})
	}
	if v.hasPeers {
		v.wanted = 1
	}
	return v
}

// lose takes the disk of a seat away, long enough for a move.
func (v *view) lose(i int) *view {
	v.seats[i].disk, v.seats[i].brokenFor, v.seats[i].runs = diskBroken, v.moveAfter, false
	return v.silence(v.seats[i].address)
}

func (v *view) silence(address string) *view {
	for _, g := range v.groups {
		delete(g.members, address)
	}
	return v
}

// change edits what all members of a group say.
func (v *view) change(k int, edit func(address string, m *member)) *view {
	for address, m := range v.groups[k].members {
		edit(address, &m)
		v.groups[k].members[address] = m
	}
	return v
}

func (v *view) leaderless(k int) *view {
	return v.change(k, func(_ string, m *member) { m.leader = "" })
}

func (v *view) withVoters(k int, voters ...string) *view {
	return v.change(k, func(_ string, m *member) { m.voters = voters })
}

func (v *view) with(edit func(*view)) *view {
	edit(v)
	return v
}

func TestDecide(t *testing.T) {
	lone := func() *view { return healthy(3, "a", "b", "c") }
	five := func() *view { return healthy(5, "a", "b", "c", "d", "e") }
	clustered := func() *view { return healthy(1, "a", "x", "y") }
	grown := func() *view { return healthy(3, "a", "b", "c", "x", "y") }
	// recovered has one voter, a, and two new seats.
	recovered := func() *view {
		v := healthy(1, "a")
		v.seats = append(v.seats, seat{address: "b", disk: diskNotYet}, seat{address: "c", disk: diskNotYet})
		v.wanted = 3
		return v
	}
	// joined is recovered after b has joined both groups, without a vote.
	joined := func() *view {
		v := recovered()
		v.seats[1].disk = diskWorks
		for _, g := range v.groups {
			g.members["a"] = member{leader: "a", all: []string{"a", "b"}, voters: []string{"a"}}
			g.members["b"] = g.members["a"]
		}
		return v
	}
	for name, c := range map[string]struct {
		view *view
		want step
	}{
		"all is well":                    {lone(), step{}},
		"a disk is lost":                 {lone().lose(0), step{do: move}},
		"a disk may be mounted late":     {lone().lose(0).with(func(v *view) { v.seats[0].brokenFor-- }), step{}},
		"a replaced disk gets no time":   {lone().lose(1).with(func(v *view) { v.seats[1].disk, v.seats[1].brokenFor = diskGone, 0 }), step{do: move, seat: 1}},
		"a full disk keeps its seat":     {lone().with(func(v *view) { v.seats[0].disk = diskFull }), step{}},
		"there is no spare disk":         {lone().lose(0).with(func(v *view) { v.hasSpare = false }), step{}},
		"a database keeps the metadata":  {lone().lose(0).with(func(v *view) { v.groups = v.groups[:1] }), step{do: move}},
		"only the masters have a leader": {lone().lose(0).leaderless(metadata), step{do: awaitLeader, about: "metadata"}},
		"only the metadata has a leader": {lone().lose(0).leaderless(masters), step{do: awaitLeader, about: "masters"}},
		"the leader has not noticed that its last follower is empty": {
			lone().lose(0).with(func(v *view) { v.groups[metadata].members["b"] = member{} }), step{do: awaitLeader, about: "metadata"}},
		"the seat on the lost disk still leads": {
			lone().with(func(v *view) { v.seats[2].disk = diskGone }), step{do: awaitLeader, seat: 2, about: "masters"}},
		"the seat on the lost disk keeps the leader in office": {
			lone().silence("b").with(func(v *view) { v.seats[0].disk = diskGone }), step{do: awaitLeader, about: "masters"}},
		"two of three disks are lost":             {lone().lose(0).lose(1), step{do: awaitDisks}},
		"two of three, and there is no spare":     {lone().lose(0).lose(1).with(func(v *view) { v.hasSpare = false }), step{do: awaitDisks}},
		"a retired directory":                     {lone().with(func(v *view) { v.seats[1].retired = true }), step{do: renew, seat: 1}},
		"a retired directory, without a leader":   {lone().lose(0).leaderless(metadata).with(func(v *view) { v.seats[1].retired = true }), step{do: renew, seat: 1}},
		"two of five disks are lost":              {five().lose(0).lose(1), step{do: move}},
		"a moved seat does not respond yet":       {five().lose(1).silence("a"), step{do: awaitFetch, seat: 1, about: "a"}},
		"a moved seat has its predecessor's vote": {five().lose(1).with(func(v *view) { v.groups[metadata].members["a"] = member{} }), step{do: awaitFetch, seat: 1, about: "a"}},
		"a moved seat finds its former vote in the log": {
			five().lose(1).change(metadata, func(address string, m *member) {
				if address != "a" {
					m.voters = m.voters[1:]
				}
			}), step{do: awaitFetch, seat: 1, about: "a"}},
		"a seat loses its new disk while it fetches": {lone().lose(0).withVoters(metadata, "b", "c"), step{do: move}},

		"after a recovery":                    {recovered(), step{do: move, seat: 1}},
		"the second new seat waits":           {joined(), step{do: awaitFetch, seat: 2, about: "b"}},
		"a master may stay a standby":         {joined().withVoters(metadata, "a", "b"), step{do: move, seat: 2}},
		"the other machines have leaders":     {clustered().lose(0), step{do: move}},
		"another machine is down":             {clustered().lose(0).silence("x"), step{do: awaitLeader, about: "masters"}},
		"one of five machines is down":        {healthy(1, "a", "w", "x", "y", "z").lose(0).silence("x"), step{do: move}},
		"one of five machines is fetching":    {healthy(1, "a", "w", "x", "y", "z").lose(0).withVoters(metadata, "a", "w", "y", "z"), step{do: awaitFetch, about: "x"}},
		"another machine has a bad disk, too": {clustered().lose(0).change(metadata, func(a string, m *member) { m.badDisk = a == "x" }), step{do: awaitLeader, about: "metadata"}},
		"the new machines are catching up":    {grown(), step{}},
		"the new machines are in sync":        {grown().with(func(v *view) { v.peersSynced = true }), step{do: leave, seat: 2}},
		"the last seat has left":              {grown().with(func(v *view) { v.seats[2].hasLeft = true }), step{do: drop, seat: 2}},
		"the last seat can't leave by itself": {grown().with(func(v *view) { v.peersSynced, v.seats[2].disk = true, diskFull }), step{do: drop, seat: 2}},
		"the first seat never leaves":         {clustered().with(func(v *view) { v.peersSynced = true }), step{}},
		"an old directory, while a seat lags": {lone().with(func(v *view) { v.hasLeftovers = true }), step{}},
		"an old directory, with all in sync":  {lone().with(func(v *view) { v.hasLeftovers, v.ownSynced = true, true }), step{do: sweep}},
	} {
		if got := decide(c.view); got != c.want {
			t.Errorf("%s: got %+v, want %+v", name, got, c.want)
		}
	}
}

func TestVotersThatPeersLackAreAsked(t *testing.T) {
	voters := []string{"a", "b", "x", "y"}
	members := askAll(t.Context(), []string{"name of a", "x", "y"}, func(_ context.Context, address string) (string, member, error) {
		switch address {
		case "x":
			return "", member{}, errors.New("it is down")
		case "name of a":
			address = "a"
		}
		return address, member{voters: voters}, nil
	})
	if got := slices.Sorted(maps.Keys(members)); !slices.Equal(got, []string{"a", "b", "y"}) {
		t.Errorf("%q have responded", got)
	}
}

func TestDecideWithoutAFailure(t *testing.T) {
	synced := func(v *view) { v.seatsSynced, v.hasTurn = true, true }
	withSSD := func(v *view) *view { return v.with(synced).with(func(v *view) { v.hasFastSpare = true }) }
	lone := func() *view { return healthy(3, "a", "b", "c") }
	five := func() *view { return healthy(5, "a", "b", "c", "d", "e") }
	// growing has two new seats in its layout.
	growing := func() *view {
		return lone().with(func(v *view) {
			v.wanted, v.seats = 5, append(v.seats, seat{address: "d", disk: diskNotYet}, seat{address: "e", disk: diskNotYet})
		})
	}
	outdated := func(v *view) { v.seats[1].outdated = true }
	drained := func(v *view) { v.seats[1].drained, v.hasAmpleSpare = true, true }
	shrinking := func() *view { return five().with(func(v *view) { v.wanted = 3 }) }
	for name, c := range map[string]struct {
		view *view
		want step
	}{
		"an SSD is free":                      {withSSD(lone()), step{do: move}},
		"a second SSD is free":                {withSSD(lone()).with(func(v *view) { v.seats[0].fast = true }), step{do: move, seat: 1}},
		"an SSD, while a seat lags":           {withSSD(lone()).with(func(v *view) { v.seatsSynced = false }), step{}},
		"an SSD, while a disk may come back":  {withSSD(lone()).with(func(v *view) { v.seats[2].disk = diskBroken }), step{}},
		"an SSD, while another machine moves": {withSSD(healthy(1, "a", "x", "y")).with(func(v *view) { v.hasTurn = false }), step{}},
		"all seats are on SSDs":               {withSSD(healthy(1, "a", "x", "y")).with(func(v *view) { v.seats[0].fast = true }), step{}},

		"a disk is drained":               {lone().with(synced).with(drained), step{do: move, seat: 1}},
		"a drain gets the SSD first":      {withSSD(lone()).with(drained), step{do: move, seat: 1}},
		"a drain, while a seat lags":      {lone().with(drained), step{}},
		"a drain, and the spare is small": {lone().with(synced).with(drained).with(func(v *view) { v.hasAmpleSpare = false }), step{}},
		"a failure comes before a drain":  {lone().with(synced).with(drained).lose(0), step{do: move}},

		"five seats are wanted":               {lone().with(func(v *view) { v.wanted = 5 }), step{do: grow}},
		"five seats, and no disk is free":     {lone().with(func(v *view) { v.wanted, v.hasSpare = 5, false }), step{}},
		"a seat knows only three":             {growing().with(synced).with(outdated), step{do: restart, seat: 1}},
		"it restarts only with all in sync":   {growing().with(outdated), step{}},
		"a disk lacks the layout with five":   {growing().with(synced).with(func(v *view) { v.layoutSaved = false }), step{}},
		"all seats know of five":              {growing(), step{do: move, seat: 3}},
		"a failure comes before a new seat":   {growing().lose(1), step{do: move, seat: 1}},
		"five seats know each other":          {five().with(synced).with(func(v *view) { v.seats[4].settled = false }), step{do: settle}},
		"the fifth seat is still catching up": {five().with(func(v *view) { v.seats[4].settled = false }), step{}},

		"three seats are wanted":               {shrinking().with(synced), step{do: leave, seat: 4}},
		"a seat that is to stay lags":          {shrinking(), step{}},
		"a seat that is to go loses its disk":  {shrinking().lose(4).with(synced), step{do: drop, seat: 4}},
		"a seat that is to stay loses its own": {shrinking().lose(0), step{do: move}},
	} {
		if got := decide(c.view); got != c.want {
			t.Errorf("%s: got %+v, want %+v", name, got, c.want)
		}
	}
}
