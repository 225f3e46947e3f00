package term

import (
	"context"
	"errors"
	"iter"
	"slices"
	"sync"
	"time"

	"weed/internal/wire"
	"weed/master/internal/async"
	"weed/master/internal/node"
	"weed/master/state"
)

const (
	// maxWitnesses is how many servers are asked at once to record a newcomer.
	maxWitnesses = 3
	// witnessTimeout bounds one such request. A volume server responds within a second.
	witnessTimeout = 2 * time.Second
	// witnessPause is the time between two requests, and witnessRounds their number.
	witnessPause, witnessRounds = 50 * time.Millisecond, 40
)

// Newcomers are the volume servers that joined in this term, and that no other volume server has recorded yet. Masters that lose their
// directories learn of a server only from that server or from the others. So a newcomer gets no volume: its ids could be given out again.
type Newcomers struct {
	term  *Term
	waits async.Flights[string]

	mu       sync.Mutex
	recorded map[string]chan struct{} // by name; closed and removed when another server has recorded the newcomer
}

// Add notes a server that was not on record.
func (n *Newcomers) Add(server string) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.recorded[server] == nil {
		n.recorded[server] = make(chan struct{})
	}
}

// Recorded notes that a volume server has these others in its directories.
func (n *Newcomers) Recorded(servers iter.Seq[string]) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if len(n.recorded) == 0 {
		return
	}
	for server := range servers {
		if recorded := n.recorded[server]; recorded != nil {
			close(recorded)
			delete(n.recorded, server)
		}
	}
}

// await returns when a server may get volumes.
func (n *Newcomers) await(server string) error {
	n.mu.Lock()
	recorded := n.recorded[server]
	n.mu.Unlock()
	if recorded == nil {
		return nil
	}
	return n.waits.Start(server, func() error {
		n.introduce(server, recorded)
		n.Recorded(slices.Values([]string{server}))
		return n.term.Ctx.Err()
	}).Wait(n.term.Ctx)
}

// introduce asks other servers for heartbeats, so that growth need not wait for their next regular heartbeats. The response to the first
// heartbeat names the newcomer, and the second heartbeat confirms that the name is stored.
//
// The wait ends without a record if no other server is up: a cluster whose servers are all lost must be able to go on with a new server.
// A silent server counts as up until it would be taken out. The rounds are bounded because servers of the first release record nobody.
func (n *Newcomers) introduce(server string, recorded <-chan struct{}) {
	ctx, cancel := context.WithTimeout(n.term.Ctx, SilentPulses*n.term.Cfg.Pulse)
	defer cancel()
	go func() {
		select {
		case <-recorded:
			cancel() // one witness is enough
		case <-ctx.Done():
		}
	}()
	for range witnessRounds {
		witnesses := n.witnesses(server)
		there := make([]bool, len(witnesses))
		async.Each(n.term.Clock, len(witnesses), func(i int) {
			within, cancel := n.term.Clock.WithTimeout(ctx, n.term.AddressOf(state.ServerID(witnesses[i])), witnessTimeout)
			defer cancel()
			err := n.term.Tell(within, witnesses[i], wire.PathVolumeReport, struct{}{}, nil)
			there[i] = err == nil || errors.Is(err, context.DeadlineExceeded)
		})
		if !slices.Contains(there, true) || n.term.Clock.Wait(ctx, n.term.Clock.Now().Add(witnessPause), recorded) != async.TimeUp {
			return
		}
	}
}

// witnesses returns servers that are up and are to remember a server: each remembers those that follow it in the order of names.
func (n *Newcomers) witnesses(server string) (up []string) {
	var names []state.ServerID
	for s := range n.term.Machine.View().Servers() {
		if !node.IsGivenUp(s) {
			names = append(names, s.ID)
		}
	}
	at, _ := slices.BinarySearch(names, state.ServerID(server))
	for back := 1; back < len(names) && back <= wire.FellowCount && len(up) < maxWitnesses; back++ {
		if name := string(names[(at-back+len(names))%len(names)]); n.term.Tree.Serves(name) {
			up = append(up, name)
		}
	}
	return up
}
