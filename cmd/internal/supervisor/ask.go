package supervisor

import (
	"context"
	"slices"
	"sync"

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

func (m *machine) askMetadata(ctx context.Context, address string) (self string, said member, err error) {
	conn, err := m.DialMetadata(ctx, address)
	if err != nil {
		return "", said, err
	}
	s, err := raftstore.AskStatus(ctx, conn)
	return s.ID, member{leader: s.Leader, all: s.Members, voters: s.Voters, badDisk: s.BadDisk}, err
}

// areSynced reports whether the cluster can count on some masters and their copies of the metadata, and on all copies of the volumes.
func (m *machine) areSynced(ctx context.Context, masters []string) bool {
	return !slices.ContainsFunc(masters, func(address string) bool {
		within, cancel := context.WithTimeout(ctx, askTime)
		defer cancel()
		return m.client.GetJSON(within, address, "/cluster/synced", nil) != nil
	})
}
