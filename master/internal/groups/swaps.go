package groups

import (
	"fmt"
	"slices"
	"sync"

	"weed/internal/blob"
	"weed/internal/task/outage"
	"weed/internal/wire"
	"weed/master/internal/async"
	"weed/master/internal/node"
	"weed/master/state"
)

// maxSwaps bounds the changes of groups in one entry of the Raft log.
const maxSwaps = 1024

// swaps batches the changes of groups that volume servers request one by one. Changes that arrive while an entry is in flight share the next
// entry. After the death of a server there are hundreds at once.
type swaps struct {
	due chan struct{} // signals that changes are waiting

	proposing sync.Mutex // held while an entry is in flight

	mu      sync.Mutex
	waiting []*Swap
}

// settle waits for the entry in flight.
func (s *swaps) settle() {
	s.proposing.Lock()
	defer s.proposing.Unlock()
}

// Swap is one requested change.
type Swap struct {
	change  state.GroupChange
	done    chan struct{}
	outcome state.Outcome // set before done is closed, as is err
	err     error
}

// Done returns a channel that is closed when the change has its outcome.
func (s *Swap) Done() <-chan struct{} { return s.done }

// add queues a change for the next entry.
func (s *swaps) add(one *Swap) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.waiting = append(s.waiting, one)
	async.Kick(s.due)
}

// take returns the changes of the next entry, at most one for each volume. The other changes keep waiting.
func (s *swaps) take() (some []*Swap) {
	s.mu.Lock()
	defer s.mu.Unlock()
	named := map[blob.VolumeID]bool{}
	s.waiting = slices.DeleteFunc(s.waiting, func(w *Swap) bool {
		if named[w.change.ID] || len(some) == maxSwaps {
			return false
		}
		named[w.change.ID] = true
		some = append(some, w)
		return true
	})
	if len(s.waiting) > 0 {
		async.Kick(s.due)
	}
	return some
}

// carryOutSwaps proposes the waiting changes, until the term ends.
func (g *Controller) carryOutSwaps() {
	for g.term.Clock.Wait(g.term.Ctx, async.Never, g.swaps.due) == async.Signaled {
		if some := g.swaps.take(); len(some) > 0 {
			began := g.term.Clock.Now()
			g.proposeSwaps(some)
			g.term.Lag.Note(g.term.Clock.Now().Sub(began)) // the heartbeats of these servers wait for the same connections
			async.Kick(g.term.SettlingDue)
		}
	}
}

var notSwapped = outage.Kind{Began: "could not change the members of volumes", Over: "the members of volumes can be changed again"}

// proposeSwaps proposes changes as one entry of the Raft log.
func (g *Controller) proposeSwaps(some []*Swap) {
	g.swaps.proposing.Lock()
	defer g.swaps.proposing.Unlock()
	var sent []*Swap
	var changes []state.GroupChange
	var ids []blob.VolumeID
	for _, s := range some {
		if v, ok := g.term.Machine.Volume(s.change.ID); ok && g.vetoes(v, &s.change.Group) {
			s.outcome.Volume = v
			close(s.done)
			continue
		}
		sent, changes, ids = append(sent, s), append(changes, s.change), append(ids, s.change.ID)
	}
	if len(sent) == 0 {
		return
	}
	outcomes, err := node.Propose(g.term.Ctx, g.term.Store, state.Reconfigure(changes))
	g.term.Records.Sync(ids...)
	won := 0
	for i, s := range sent {
		if s.err = err; err == nil {
			s.outcome = outcomes[i]
			if s.outcome.Err == nil {
				won++
				g.term.WarnOfPlacement(s.outcome.Volume)
			}
		}
		close(s.done)
	}
	g.term.Troubles.Note(&notSwapped, nil, err, "volumes", len(sent))
	if err != nil {
		return
	}
	g.term.Log.Info("volume servers have changed the members of volumes", "asked", len(sent), "done", won)
}

// AwaitSwap waits for a change and returns the current record. The error is the reason why Configure refused the change, ErrNotFound,
// ErrNoServer, or the error of a proposal.
func (g *Controller) AwaitSwap(s *Swap) (*state.Volume, error) {
	select {
	case <-s.Done():
	case <-g.term.Ctx.Done():
		return nil, g.term.Ctx.Err()
	}
	switch {
	case s.err != nil:
		return nil, s.err
	case s.outcome.Volume == nil:
		return nil, fmt.Errorf("volume %d %w", s.change.ID, node.ErrNotFound)
	case s.outcome.Err != nil && !node.IsConflict(s.outcome.Err):
		return nil, s.outcome.Err
	}
	return s.outcome.Volume, nil
}

// Configure begins to replace a volume's configuration with the requested configuration, if that has the next epoch. Only a change that can
// succeed goes through Raft.
func (g *Controller) Configure(order *wire.VolumeConfig) *Swap {
	s := &Swap{change: node.ChangeOf(order), done: make(chan struct{})}
	v, ok := g.term.Machine.Volume(s.change.ID)
	switch s.err = s.change.Check(); {
	case s.err != nil:
	case g.term.CatchingUp():
		s.err = node.ErrCatchingUp
	case !ok: // AwaitSwap reports an outcome without a volume as ErrNotFound
	case v.Epoch != s.change.Epoch: // this change or another change has already taken effect
		s.outcome.Volume = v
	case order.By != "" && !slices.Contains(v.Members, state.ServerID(order.By)):
		s.err = fmt.Errorf("volume %d: %w: server %s is not one of its members", v.ID, node.ErrRefused, g.term.AddressOf(state.ServerID(order.By)))
	default:
		g.swaps.add(s)
		return s
	}
	close(s.done)
	return s
}

// maxConfigs bounds the configurations in the response to one heartbeat.
const maxConfigs = 4096

// ConfigsFor returns the configurations of the volumes for which a server has reported an older epoch.
func (g *Controller) ConfigsFor(server string) (configs []wire.VolumeConfig) {
	for _, id := range g.term.Tree.Outdated(server, maxConfigs) {
		if v, ok := g.term.Machine.Volume(id); ok && (v.Copies() == 1 || !g.term.CatchingUp()) {
			configs = append(configs, *node.ConfigOf(v))
		}
	}
	return configs
}
