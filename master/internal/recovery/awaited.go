package recovery

import (
	"errors"
	"fmt"
	"maps"
	"math"
	"slices"
	"strings"
	"sync"
	"sync/atomic"

	"weed/internal/blob"
	"weed/internal/cluster/clusterid"
	"weed/internal/cluster/remains"
	"weed/internal/erasure"
	"weed/internal/task/outage"
	"weed/internal/wire"
	"weed/master/internal/async"
	"weed/master/internal/node"
	"weed/master/state"
	"weed/topology"
)

// Masters that have lost all their records start from what volume servers report. The first servers that report may have stale copies: a
// volume may have changed elsewhere while they were down. So the masters wait for the servers that other servers remember, until each has
// reported or an operator has given it up. Until then a volume is accepted only if all its members are present, and new keys and ids are far
// above any that may have been handed out.
//
// An awaited server has a record without a data center, whereas a server that has reported always has a data center. So masters of every
// version know the awaited server. A server that was given up has GivenUp as its rack.

// awaited are the servers that other servers remember, and that have not reported.
type awaited struct {
	some    atomic.Bool // servers is not empty; read by every assign
	noted   atomic.Bool // servers or givenUp is not empty
	cleared atomic.Bool // the sequences were raised above all that these servers may hold
	clears  async.Flights[struct{}]

	mu      sync.Mutex
	servers map[state.ServerID]struct{}
	givenUp map[state.ServerID]struct{}
}

// missing returns the state in the form that package remains needs.
func (a *awaited) missing() remains.Missing {
	a.mu.Lock()
	defer a.mu.Unlock()
	return remains.Missing{Awaited: len(a.servers) > 0, GivenUp: len(a.givenUp) > 0}
}

// note applies the record of a server. It reports whether that ends the wait.
func (a *awaited) note(s *state.Server) (over bool) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.servers == nil {
		a.servers, a.givenUp = map[state.ServerID]struct{}{}, map[state.ServerID]struct{}{}
	}
	before := len(a.servers)
	delete(a.servers, s.ID)
	delete(a.givenUp, s.ID)
	if node.IsGivenUp(s) {
		a.givenUp[s.ID] = struct{}{}
	} else if !node.HasReported(s) {
		a.servers[s.ID] = struct{}{}
	}
	a.some.Store(len(a.servers) > 0)
	a.noted.Store(len(a.servers)+len(a.givenUp) > 0)
	return before > 0 && len(a.servers) == 0
}

// Awaited returns the addresses of the awaited servers, in order.
func (rc *Controller) Awaited() []string {
	rc.awaited.mu.Lock()
	ids := slices.Sorted(maps.Keys(rc.awaited.servers))
	rc.awaited.mu.Unlock()
	return rc.term.AddressesOf(ids)
}

// WhatIsAwaited says which servers are missing and what to do about them. It returns "" if no server is missing.
func (rc *Controller) WhatIsAwaited() string {
	servers := rc.Awaited()
	if unheard := rc.term.AddressesOf(rc.unheard()); len(servers) == 0 && len(unheard) > 0 {
		return fmt.Sprintf("the masters were recovered, and serve volumes of several copies when %d more volume servers have reported: %s. Start them, "+
			"or run server.giveup in weed shell for each that is gone permanently", len(unheard), strings.Join(unheard[:min(len(unheard), maxListed)], " "))
	}
	if len(servers) == 0 {
		return ""
	}
	some := strings.Join(servers[:min(len(servers), maxListed)], " ")
	return fmt.Sprintf("the masters have lost their records, and wait for %d volume servers that others remember: %s. Start them, or run "+
		"server.giveup in weed shell for each that is gone permanently", len(servers), some)
}

// Remember accepts the memory of a server that comes from a cluster whose records this cluster does not have.
func (rc *Controller) Remember(hb *wire.Heartbeat) error {
	if hb.Memory == nil || hb.Leaving {
		return nil
	}
	of, err := clusterid.Parse(hb.Memory.Cluster)
	own := rc.term.ClusterID()
	if err != nil || of.IsZero() || of == own || own.Compare(of) == clusterid.Supersedes && !rc.term.CatchingUp() {
		return nil
	}
	if len(hb.Memory.Servers) > 4*wire.FellowCount {
		return fmt.Errorf("%w: it remembers %d servers", topology.ErrBadHeartbeat, len(hb.Memory.Servers))
	}
	if err := rc.ExpectServers(hb.Memory.Servers); errors.Is(err, state.ErrMalformed) {
		return fmt.Errorf("%w: %w", topology.ErrBadHeartbeat, err)
	} else if err != nil {
		return err
	}
	if err := rc.skipParity(hb); err != nil {
		return err
	}
	return rc.keys.Raise(blob.Key(hb.Memory.LastKey))
}

// skipParity leaves out the ids that follow a server's volumes. The last of them may come from a dissolved set. No server reports the
// parity of that set, but rows still name it.
func (rc *Controller) skipParity(hb *wire.Heartbeat) error {
	ids := slices.Clone(hb.Unserved)
	for i := range hb.Volumes {
		ids = append(ids, hb.Volumes[i].ID)
	}
	ids = slices.DeleteFunc(ids, func(id uint32) bool { return blob.VolumeID(id) > state.MaxAdopted-erasure.MaxShards })
	if len(ids) == 0 || blob.VolumeID(slices.Max(ids)+erasure.MaxShards) <= rc.term.Machine.LastVolumeID() {
		return nil
	}
	_, err := node.Propose(rc.term.Ctx, rc.term.Store, state.RaiseVolumeID(blob.VolumeID(slices.Max(ids)+erasure.MaxShards)))
	return err
}

// ExpectServers starts to wait for the named servers that have no record.
func (rc *Controller) ExpectServers(names []string) error {
	names = slices.DeleteFunc(slices.Clone(names), func(name string) bool {
		_, known := rc.term.Machine.Server(state.ServerID(name))
		return known
	})
	if len(names) == 0 {
		return nil
	}
	errs := make([]error, len(names))
	async.Each(rc.term.Clock, len(names), func(i int) { errs[i] = rc.RecordUnheard(names[i], "") })
	if err := errors.Join(errs...); err != nil {
		return fmt.Errorf("record servers that others remember: %w", err)
	}
	rc.term.Log.Warn(rc.WhatIsAwaited())
	return nil
}

// RecordUnheard records a server that has not reported.
func (rc *Controller) RecordUnheard(name, rack string) error {
	s, err := node.Propose(rc.term.Ctx, rc.term.Store, state.PutServer(state.Server{ID: state.ServerID(name), PublicURL: name, Rack: rack}))
	if err == nil {
		rc.NoteServer(s)
	}
	return err
}

// NoteServer ends the wait for a server that has reported, or was given up.
func (rc *Controller) NoteServer(s *state.Server) {
	if !rc.awaited.note(s) {
		return
	}
	rc.term.Log.Info("all volume servers that others remember have reported, or were given up: the masters know all volumes again")
	async.Kick(rc.term.SettlingDue)
}

// LoseSight waits for a server again if it disappears while other servers are awaited. The server's report disappears with it.
func (rc *Controller) LoseSight(server string) {
	if rc.awaited.some.Load() && rc.term.LossOf(state.ServerID(server)) == node.NotLost {
		rc.term.Jobs.Start(func() {
			rc.term.Troubles.Note(&notExpected, server, rc.RecordUnheard(server, ""), "server", rc.term.AddressOf(state.ServerID(server)))
		})
	}
}

var notExpected = outage.Kind{Began: "could not record that a volume server is waited for"}

// WhoIsMissing says whether servers have not reported. Servers that were known before this term count as awaited until they report.
func (rc *Controller) WhoIsMissing() remains.Missing {
	m := rc.awaited.missing()
	m.Awaited = m.Awaited || rc.term.Tree.Unheard() > 0
	return m
}

// AwaitFirstReports keeps a master without records from creating volumes at once. The first server that reports may have an empty directory
// too, for example when the disk of `weed server` was lost. That server can't say that other servers have volumes.
func (rc *Controller) AwaitFirstReports() {
	if rc.term.Clock.Now().Before(rc.term.FirstReportsEnd) {
		rc.term.Clock.Wait(rc.term.Ctx, rc.term.FirstReportsEnd, nil)
	}
}

// StayClear ensures that no key or volume id is handed out that an awaited server may hold. If all servers are up, they report within a
// moment. Otherwise the sequences skip ahead, as they do after weed master.recover.
func (rc *Controller) StayClear() error {
	if !rc.awaited.some.Load() || rc.awaited.cleared.Load() {
		return nil
	}
	return rc.awaited.clears.Start(struct{}{}, func() error {
		for over := false; !over; {
			heard := rc.term.News.Wait()
			if !rc.awaited.some.Load() || rc.awaited.cleared.Load() {
				return nil
			}
			cause := rc.term.Clock.Wait(rc.term.Ctx, rc.term.WarmUpEnd, heard)
			if cause == async.Canceled {
				return rc.term.Ctx.Err()
			}
			over = cause == async.TimeUp
		}
		key, id := rc.term.Machine.LastKey(), rc.term.Machine.LastVolumeID()
		if err := rc.keys.Raise(key + blob.Key(Skip(SkippedKeys, uint64(state.MaxKey-key)))); err != nil {
			return err
		}
		above := id + blob.VolumeID(Skip(SkippedVolumes, uint64(math.MaxUint32-id)))
		if _, err := node.Propose(rc.term.Ctx, rc.term.Store, state.RaiseVolumeID(above)); err != nil {
			return err
		}
		rc.awaited.cleared.Store(true)
		return nil
	}).Wait(rc.term.Ctx)
}

// Waits reports whether any volume server is awaited.
func (rc *Controller) Waits() bool { return rc.awaited.some.Load() }

// KnowsOthers reports whether any volume server is awaited, or was given up.
func (rc *Controller) KnowsOthers() bool { return rc.awaited.noted.Load() }

// maxListed bounds the servers that a message names.
const maxListed = 10
