package supervisor

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"weed/internal/cluster/clusterid"
	"weed/internal/wire"
	"weed/raftstore"
)

// A question asks one member of a group about itself. self is the address under which the group knows that member.
type question func(ctx context.Context, address string) (self string, m member, err error)

// askGroups asks all groups that the seats of this machine belong to.
func (m *machine) askGroups(ctx context.Context) []group {
	groups := []group{{name: "the masters", members: askAll(ctx, m.masters(), m.askMaster), hasStandbys: true}}
	if m.DialMetadata != nil {
		groups = append(groups, group{name: "the metadata", members: askAll(ctx, m.masters(), m.askMetadata)})
	}
	return groups
}

// askAll asks the members at some addresses, and then the other voters that they name. A machine that has just grown has voters that -peers lacks.
func askAll(ctx context.Context, addresses []string, ask question) map[string]member {
	var mu sync.Mutex
	members := map[string]member{}
	round := func(addresses []string) {
		within, cancel := context.WithTimeout(ctx, askTime)
		defer cancel()
		var calls sync.WaitGroup
		for _, address := range addresses {
			calls.Go(func() {
				if self, m, err := ask(within, address); err == nil {
					mu.Lock()
					defer mu.Unlock()
					members[self] = m
				}
			})
		}
		calls.Wait()
	}
	round(addresses)
	var others []string
	for _, m := range members {
		for _, voter := range m.voters {
			if _, responded := members[voter]; !responded && !slices.Contains(addresses, voter) && !slices.Contains(others, voter) {
				others = append(others, voter)
			}
		}
	}
	round(others)
	return members
}

func (m *machine) askMaster(ctx context.Context, address string) (self string, said member, err error) {
	status, err := m.client.MasterStatus(ctx, address)
	if slices.Contains(m.ownMasters(), address) {
		m.pinStore(ctx, address, err)
	}
	self, said.leader = address, status.Leader
	for _, other := range status.Members {
		if said.all = append(said.all, other.Address); other.Voter {
			said.voters = append(said.voters, other.Address)
		}
		if !slices.Contains(status.Peers, other.Address) { // -peers may spell its address in another way
			self, said.badDisk = other.Address, other.Trouble != ""
		}
	}
	return self, said, err
}

// pinStore learns the store from one of the machine's own masters, whose last question has ended with asked. The process has no directory that could say it.
func (m *machine) pinStore(ctx context.Context, address string, asked error) {
	var said wire.KnownCommands
	if stranger, ok := errors.AsType[*clusterid.StrangerError](asked); ok {
		m.Pin.Set(stranger.Theirs)
	} else if asked == nil && m.Pin.Line() == 0 && m.client.GetJSON(ctx, address, wire.PathCommands, &said) == nil && said.Store != 0 {
		m.Pin.Set(said.Store)
	}
}

func (m *machine) askMetadata(ctx context.Context, address string) (self string, said member, err error) {
	conn, err := m.DialMetadata(ctx, address)
	if err != nil {
		return "", said, err
	}
	s, err := raftstore.AskStatus(ctx, conn)
	return s.ID, member{leader: s.Leader, all: s.Members, voters: s.Voters, badDisk: s.BadDisk}, err
}

// What areSynced asks about.
const (
	wholeMachine = "/cluster/synced"           // the master, its copy of the metadata, and all copies of the volumes
	seatOnly     = "/cluster/synced?seat=true" // the first two
)

// areSynced reports whether the cluster can count on some masters.
func (m *machine) areSynced(ctx context.Context, masters []string, question string) bool {
	return !slices.ContainsFunc(masters, func(address string) bool {
		within, cancel := context.WithTimeout(ctx, askTime)
		defer cancel()
		return m.client.GetJSON(within, address, question, nil) != nil
	})
}

// takeTurn asks the leader whether this machine may give up a seat that works. Two machines that did so at once would lose the majority.
func (m *machine) takeTurn(ctx context.Context) bool {
	ctx, cancel := context.WithTimeout(ctx, askTime)
	defer cancel()
	return m.client.PostJSON(ctx, m.Seats[0].Address, wire.PathSeatTurn, &wire.SeatTurn{Machine: m.Disks.Machine}, nil) == nil
}

// A wish is the number of seats that the masters' record asks for.
type wish struct {
	count   int // 0 until the leader has responded
	askedAt time.Time
	turn    int // the seat that is asked next
}

// wishTime is how long the leader's response is remembered.
const wishTime = 2 * time.Second

// seats returns the number of seats that the machine should have. Without a word from the leader, that is the number that it has.
func (w *wish) seats(ctx context.Context, m *machine) int {
	if len(m.Peers) > 0 {
		return 1
	}
	if time.Since(w.askedAt) >= wishTime {
		ctx, cancel := context.WithTimeout(ctx, roundTime)
		defer cancel()
		var said wire.Survive
		if masters := m.ownMasters(); m.client.GetJSON(ctx, masters[w.turn%len(masters)], wire.PathSurvive, &said) != nil {
			w.turn++
		} else if said.Losses > 0 {
			w.count = min(2*said.Losses+1, len(m.Seats))
		}
		w.askedAt = time.Now()
	}
	return cmp.Or(w.count, len(m.Disks.Seats))
}
