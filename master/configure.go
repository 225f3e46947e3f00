package master

import (
	"encoding/json"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/valyala/fasthttp"

	"weed/internal/blob"
	"weed/internal/httpx"
	"weed/internal/outage"
	"weed/internal/wire"
	"weed/master/state"
)

// maxSwaps bounds the changes of groups in one entry of the Raft log.
const maxSwaps = 1024

// swaps collects the changes of groups that volume servers ask for one by one: those that come while an entry is on
// its way share the next. After the death of a server there are hundreds at once.
type swaps struct {
	due chan struct{} // a send says that some wait

	proposing sync.Mutex // held while an entry is on its way

	mu      sync.Mutex
	waiting []*swap
}

// settle waits for what is on its way.
func (s *swaps) settle() {
	s.proposing.Lock()
	defer s.proposing.Unlock()
}

// swap is one change on its way.
type swap struct {
	change  state.GroupChange
	done    chan struct{}
	outcome state.Outcome // set before done is closed, as is err
	err     error
}

// add has a change carried out together with what else is waiting.
func (s *swaps) add(one *swap) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.waiting = append(s.waiting, one)
	kick(s.due)
}

// take returns the changes of the next entry, which names each volume once. What is left waits on.
func (s *swaps) take() (some []*swap) {
	s.mu.Lock()
	defer s.mu.Unlock()
	named := map[blob.VolumeID]bool{}
	s.waiting = slices.DeleteFunc(s.waiting, func(w *swap) bool {
		if named[w.change.ID] || len(some) == maxSwaps {
			return false
		}
		named[w.change.ID] = true
		some = append(some, w)
		return true
	})
	if len(s.waiting) > 0 {
		kick(s.due)
	}
	return some
}

// carryOutSwaps puts the changes that wait through Raft, until the term ends.
func (t *term) carryOutSwaps() {
	for {
		select {
		case <-t.ctx.Done():
			return
		case <-t.swaps.due:
		}
		if some := t.swaps.take(); len(some) > 0 {
			began := time.Now()
			t.proposeSwaps(some)
			t.lag.note(time.Since(began)) // the heartbeats of these servers wait for the same connections
			kick(t.settlingDue)
		}
	}
}

var notSwapped = outage.Kind{Began: "could not change who holds volumes", Over: "who holds volumes can be changed again"}

// proposeSwaps puts changes through Raft as one entry.
func (t *term) proposeSwaps(some []*swap) {
	t.swaps.proposing.Lock()
	defer t.swaps.proposing.Unlock()
	var sent []*swap
	var changes []state.GroupChange
	var ids []blob.VolumeID
	for _, s := range some {
		if v, ok := t.machine.Volume(s.change.ID); ok && t.copies.vetoes(v, &s.change.Group) {
			s.outcome.Volume = v
			close(s.done)
			continue
		}
		sent, changes, ids = append(sent, s), append(changes, s.change), append(ids, s.change.ID)
	}
	if len(sent) == 0 {
		return
	}
	outcomes, err := propose(t.ctx, t.store, state.Reconfigure(changes))
	t.sync(ids...)
	t.copies.touch(slices.Values(ids))
	won := 0
	for i, s := range sent {
		if s.err = err; err == nil {
			s.outcome = outcomes[i]
			if s.outcome.Err == nil {
				won++
				t.warnOfPlacement(s.outcome.Volume)
			}
		}
		close(s.done)
	}
	t.troubles.Note(&notSwapped, nil, err, "volumes", len(sent))
	if err != nil {
		return
	}
	t.log.Info("volume servers have changed who holds volumes", "asked", len(sent), "done", won)
}

// awaitSwap waits for a change and returns the record in force. The error is why configure has refused it, errNotFound,
// ErrNoServer, or that of a proposal.
func (t *term) awaitSwap(s *swap) (*state.Volume, error) {
	select {
	case <-s.done:
	case <-t.ctx.Done():
		return nil, t.ctx.Err()
	}
	switch {
	case s.err != nil:
		return nil, s.err
	case s.outcome.Volume == nil:
		return nil, fmt.Errorf("volume %d %w", s.change.ID, errNotFound)
	case s.outcome.Err != nil && !isConflict(s.outcome.Err):
		return nil, s.outcome.Err
	}
	return s.outcome.Volume, nil
}

// serveConfigure answers POST /internal/volume/configure: a volume server asks for the next configuration of a
// volume, and learns which one is in force.
func (t *term) serveConfigure(ctx *fasthttp.RequestCtx) {
	var order wire.VolumeConfig
	if !t.readConfigurations(ctx, &order) {
		return
	}
	v, err := t.awaitSwap(t.configure(&order))
	if err != nil {
		t.fail(ctx, err)
		return
	}
	httpx.JSON(ctx, fasthttp.StatusOK, configOf(v))
}

// serveConfigureMany is serveConfigure for several volumes, each of which succeeds or fails by itself.
func (t *term) serveConfigureMany(ctx *fasthttp.RequestCtx) {
	var orders []wire.VolumeConfig
	if !t.readConfigurations(ctx, &orders) {
		return
	}
	if len(orders) > wire.MaxConfigured {
		httpx.Error(ctx, fasthttp.StatusBadRequest, fmt.Sprintf("%d configurations: send %d at most", len(orders), wire.MaxConfigured))
		return
	}
	// All are queued before the first is waited for, so that they share an entry of the log.
	queued := make([]*swap, len(orders))
	for i := range orders {
		queued[i] = t.configure(&orders[i])
	}
	outcomes := make([]wire.Configured, len(orders))
	for i, s := range queued {
		if v, err := t.awaitSwap(s); err != nil {
			outcomes[i].Error = err.Error()
		} else {
			outcomes[i].InForce = configOf(v)
		}
	}
	httpx.JSON(ctx, fasthttp.StatusOK, outcomes)
}

// readConfigurations decodes the body of a request. It returns false if it has answered the request.
func (t *term) readConfigurations(ctx *fasthttp.RequestCtx, into any) bool {
	body, err := httpx.ReadBody(ctx, t.beats, formLimit)
	if err != nil {
		t.fail(ctx, err)
		return false
	}
	defer body.Release()
	if err := json.Unmarshal(body.Bytes, into); err != nil {
		httpx.Error(ctx, fasthttp.StatusBadRequest, "malformed configuration: "+err.Error())
		return false
	}
	return true
}

// configure begins to replace a volume's configuration by the one that is asked for, if that is the next. Only a change
// that can succeed goes through Raft.
func (t *term) configure(order *wire.VolumeConfig) *swap {
	s := &swap{change: changeOf(order), done: make(chan struct{})}
	v, ok := t.machine.Volume(s.change.ID)
	switch s.err = s.change.Check(); {
	case s.err != nil:
	case t.catchingUp():
		s.err = errCatchingUp
	case !ok: // an outcome without a volume says so
	case v.Epoch != s.change.Epoch: // it has been done, or another has
		s.outcome.Volume = v
	case order.By != "" && !slices.Contains(v.Members, state.ServerID(order.By)):
		s.err = fmt.Errorf("volume %d: %w: server %s is none of its members", v.ID, errRefused, t.addressOf(state.ServerID(order.By)))
	default:
		t.swaps.add(s)
		return s
	}
	close(s.done)
	return s
}

// changeOf is the change that results in a configuration.
func changeOf(c *wire.VolumeConfig) state.GroupChange {
	change := state.GroupChange{ID: blob.VolumeID(c.ID), Epoch: c.Epoch - 1, Group: state.Group{Primary: state.ServerID(c.Primary)}}
	for _, member := range c.Members {
		change.Members = append(change.Members, state.ServerID(member))
	}
	return change
}

// configOf is a record as volume servers are told it.
func configOf(v *state.Volume) *wire.VolumeConfig {
	c := &wire.VolumeConfig{ID: uint32(v.ID), Epoch: v.Epoch, Primary: string(v.Primary), Copies: v.Copies(),
		Members: make([]string, len(v.Members))}
	for i, member := range v.Members {
		c.Members[i] = string(member)
	}
	return c
}

// maxConfigs bounds the configurations in the answer to one heartbeat.
const maxConfigs = 4096

// configsFor returns the configurations of volumes of which a server has reported an older epoch.
func (t *term) configsFor(server string) (configs []wire.VolumeConfig) {
	for _, id := range t.tree.Outdated(server, maxConfigs) {
		if v, ok := t.machine.Volume(id); ok && (v.Copies() == 1 || !t.catchingUp()) {
			configs = append(configs, *configOf(v))
		}
	}
	return configs
}
