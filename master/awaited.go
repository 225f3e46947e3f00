package master

import (
	"errors"
	"fmt"
	"maps"
	"math"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/valyala/fasthttp"

	"weed/internal/blob"
	"weed/internal/clusterid"
	"weed/internal/httpx"
	"weed/internal/outage"
	"weed/internal/remains"
	"weed/internal/wire"
	"weed/master/state"
	"weed/topology"
)

// Masters that have lost their records, all of them, begin with what volume servers report. The first ones that do need not
// know all: a volume may have gone on elsewhere while they were down. So the masters wait for the servers that others
// remember: until all have reported, or an operator has given up those that are missing, a volume is taken in only if its
// members are all here, and what is assigned lies far above what anybody may have been given.
//
// A server that only others have told of has a record without a data center, which one that has reported always has. So all
// masters know of it, of every version. One that was given up has givenUp in the place of its rack.

const givenUp = "given up"

// hasReported reports whether a server has reported since the masters have the records that they have.
func hasReported(s *state.Server) bool { return s.DataCenter != "" }

func isGivenUp(s *state.Server) bool { return !hasReported(s) && s.Rack == givenUp }

// awaited are the servers that others remember and that have not reported.
type awaited struct {
	some    atomic.Bool // there are any: assignments look at it
	noted   atomic.Bool // there are any, or any that were given up
	cleared atomic.Bool // the sequences go on above all that those may have
	clears  flights[struct{}]

	mu      sync.Mutex
	servers map[state.ServerID]struct{}
	givenUp map[state.ServerID]struct{}
}

// missing is what package remains asks for.
func (a *awaited) missing() remains.Missing {
	a.mu.Lock()
	defer a.mu.Unlock()
	return remains.Missing{Awaited: len(a.servers) > 0, GivenUp: len(a.givenUp) > 0}
}

// note takes over the record of a server. It reports whether that ends the wait.
func (a *awaited) note(s *state.Server) (over bool) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.servers == nil {
		a.servers, a.givenUp = map[state.ServerID]struct{}{}, map[state.ServerID]struct{}{}
	}
	before := len(a.servers)
	delete(a.servers, s.ID)
	delete(a.givenUp, s.ID)
	if isGivenUp(s) {
		a.givenUp[s.ID] = struct{}{}
	} else if !hasReported(s) {
		a.servers[s.ID] = struct{}{}
	}
	a.some.Store(len(a.servers) > 0)
	a.noted.Store(len(a.servers)+len(a.givenUp) > 0)
	return before > 0 && len(a.servers) == 0
}

// list returns the addresses of those that are waited for, in order.
func (t *term) awaitedServers() []string {
	t.awaited.mu.Lock()
	ids := slices.Sorted(maps.Keys(t.awaited.servers))
	t.awaited.mu.Unlock()
	return t.addressesOf(ids)
}

// whatIsAwaited says what is missing and what to do about it, "" if nothing is.
func (t *term) whatIsAwaited() string {
	servers := t.awaitedServers()
	if len(servers) == 0 {
		return ""
	}
	some := strings.Join(servers[:min(len(servers), maxNamed)], " ")
	return fmt.Sprintf("the masters have lost their records, and wait for %d volume servers that others remember: %s. Start them, or say "+
		"server.giveup in weed shell for each that is gone for good", len(servers), some)
}

// remember takes in what a server remembers that comes from a cluster whose records this one does not have.
func (t *term) remember(hb *wire.Heartbeat) error {
	if hb.Memory == nil || hb.Leaving {
		return nil
	}
	of, err := clusterid.Parse(hb.Memory.Cluster)
	own := t.clusterID()
	if err != nil || of.IsZero() || of == own || own.Compare(of) == clusterid.Supersedes && !t.catchingUp() {
		return nil
	}
	if len(hb.Memory.Servers) > 4*wire.FellowCount {
		return fmt.Errorf("%w: it remembers %d servers", topology.ErrBadHeartbeat, len(hb.Memory.Servers))
	}
	if err := t.expectServers(hb.Memory.Servers); errors.Is(err, state.ErrMalformed) {
		return fmt.Errorf("%w: %w", topology.ErrBadHeartbeat, err)
	} else if err != nil {
		return err
	}
	return t.keys.raise(blob.Key(hb.Memory.LastKey))
}

// expectServers has those servers waited for that are not on record.
func (t *term) expectServers(names []string) error {
	names = slices.DeleteFunc(slices.Clone(names), func(name string) bool {
		_, known := t.machine.Server(state.ServerID(name))
		return known
	})
	if len(names) == 0 {
		return nil
	}
	errs := make([]error, len(names))
	each(len(names), func(i int) { errs[i] = t.recordUnheard(names[i], "") })
	if err := errors.Join(errs...); err != nil {
		return fmt.Errorf("record servers that others remember: %w", err)
	}
	t.log.Warn(t.whatIsAwaited())
	return nil
}

// recordUnheard puts a server on record that has not reported.
func (t *term) recordUnheard(name, rack string) error {
	s, err := propose(t.ctx, t.store, state.PutServer(state.Server{ID: state.ServerID(name), PublicURL: name, Rack: rack}))
	if err == nil {
		t.noteServer(s)
	}
	return err
}

// noteServer ends the wait for a server that has reported, or was given up.
func (t *term) noteServer(s *state.Server) {
	if !t.awaited.note(s) {
		return
	}
	t.log.Info("all volume servers that others remember have reported, or were given up: the masters know all volumes again")
	kick(t.settlingDue)
}

// loseSight has a server waited for again that goes while others are waited for: what it has reported goes with it.
func (t *term) loseSight(server string) {
	if t.awaited.some.Load() {
		t.jobs.start(func() {
			t.troubles.Note(&notExpected, server, t.recordUnheard(server, ""), "server", t.addressOf(state.ServerID(server)))
		})
	}
}

var notExpected = outage.Kind{Began: "could not record that a volume server is waited for"}

// whoIsMissing says which servers have not reported. Those that were there before this term are about to.
func (t *term) whoIsMissing() remains.Missing {
	m := t.awaited.missing()
	m.Awaited = m.Awaited || t.tree.Unheard() > 0
	return m
}

// firstReportsTime is a little longer than the servers of a small cluster wait between two attempts to report. Of a large one
// some report in that time, and these remember the others.
const firstReportsTime = 600 * time.Millisecond

// awaitFirstReports keeps a master without records from making volumes at once. The first server that reports may have an
// empty directory, too, as when the disk of `weed server` was lost, and can't tell that others have volumes.
func (t *term) awaitFirstReports() {
	if wait := time.Until(t.firstReportsEnd); wait > 0 {
		select {
		case <-time.After(wait):
		case <-t.ctx.Done():
		}
	}
}

// stayClear makes sure that what is given out is nothing that a server may have that is waited for. If all are up they
// report within a moment; otherwise the sequences go on as those of a master that was recovered do.
func (t *term) stayClear() error {
	if !t.awaited.some.Load() || t.awaited.cleared.Load() {
		return nil
	}
	return t.awaited.clears.start(struct{}{}, func() error {
		timer := time.NewTimer(time.Until(t.warmUpEnd))
		defer timer.Stop()
		for over := false; !over; {
			heard := t.news.wait()
			if !t.awaited.some.Load() || t.awaited.cleared.Load() {
				return nil
			}
			select {
			case <-heard:
			case <-timer.C:
				over = true
			case <-t.ctx.Done():
				return t.ctx.Err()
			}
		}
		key, id := t.machine.LastKey(), t.machine.LastVolumeID()
		if err := t.keys.raise(key + blob.Key(skip(skippedKeys, uint64(state.MaxKey-key)))); err != nil {
			return err
		}
		above := id + blob.VolumeID(skip(skippedVolumes, uint64(math.MaxUint32-id)))
		if _, err := propose(t.ctx, t.store, state.RaiseVolumeID(above)); err != nil {
			return err
		}
		t.awaited.cleared.Store(true)
		return nil
	}).wait(t.ctx)
}

// serveGiveUp answers POST /server/giveup: a server that is waited for is gone for good.
func (t *term) serveGiveUp(ctx *fasthttp.RequestCtx) {
	server := t.serverParam(ctx, "server")
	s, known := t.machine.Server(server)
	switch {
	case !known:
		t.fail(ctx, fmt.Errorf("server %s %w: server.list lists the servers", t.addressOf(server), errNotFound))
		return
	case hasReported(s):
		t.fail(ctx, fmt.Errorf("%w: nobody waits for server %s. Its copies are made elsewhere by themselves when it is down for long",
			errRefused, t.addressOf(server)))
		return
	}
	if err := t.recordUnheard(string(server), givenUp); err != nil {
		t.fail(ctx, err)
		return
	}
	t.log.Warn("a volume server that was waited for is given up", "server", t.addressOf(server))
	httpx.JSON(ctx, fasthttp.StatusOK, struct {
		Server  string   `json:"server"`
		Awaited []string `json:"awaited"` // the others that are waited for
	}{t.addressOf(server), t.awaitedServers()})
}
