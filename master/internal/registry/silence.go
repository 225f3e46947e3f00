package registry

import (
	"errors"
	"math/rand/v2"
	"syscall"
	"time"

	"weed/client"
	"weed/internal/wire"
	"weed/master/internal/async"
	"weed/master/internal/term"
	"weed/master/state"
	"weed/topology"
)

// expireServers drops the servers that have fallen silent. A late tick means that this process was paused, not the servers, so the servers
// get extra time to report. They also get extra time after heartbeats were refused.
func (rg *Controller) expireServers() {
	every := max(rg.term.Cfg.Pulse/4, time.Millisecond)
	last := rg.term.Clock.Now()
	var patienceUntil time.Time
	for tick := async.NewTicker(rg.term.Clock, every); tick.Next(rg.term.Ctx); {
		now := rg.term.Clock.Now()
		if rg.term.Lag.Refused.Swap(false) || now.Sub(last) > rg.term.Cfg.Pulse+every {
			patienceUntil = now.Add(2 * rg.term.Cfg.Pulse)
		}
		if last = now; now.Before(patienceUntil) {
			continue
		}
		for _, at := range rg.expire(now) {
			rg.term.Log.Warn("volume server is silent: its volumes get no new blobs", "server", at.URL,
				"dataCenter", at.DataCenter, "rack", at.Rack)
			rg.to.Recovery.LoseSight(at.Name)
			rg.term.Jobs.Start(func() { _ = rg.probe(at.Name, refusalTime) })
		}
	}
}

// expire drops the silent servers. They count as late until a probe knows better.
func (rg *Controller) expire(now time.Time) []*topology.Location {
	rg.expiring.Lock()
	defer rg.expiring.Unlock()
	silent := rg.term.Tree.Expire(rg.term.Now().Add(-rg.term.Lag.Allowance(rg.term.Cfg.Pulse)))
	for _, at := range silent {
		rg.term.Late.Note(at.Name, true, now)
	}
	return silent
}

// maxAsked bounds the servers that askUnheard probes in one round. A new leader of thousands of servers must read their reports first.
const maxAsked = 128

// askUnheard probes the servers that were known before this term and have not reported in it, until none is left. The previous leader may
// have been about to declare such a server dead. Waiting three more heartbeat intervals after each change of leader would send clients to
// that server for too long.
func (rg *Controller) askUnheard() {
	tick := async.NewTicker(rg.term.Clock, rg.term.Cfg.Pulse/4)
	for rg.term.Tree.Unheard() > 0 {
		var urls []string
		for s := range rg.term.Machine.View().Servers() {
			if rg.unheard(string(s.ID)) {
				urls = append(urls, string(s.ID))
			}
		}
		rand.Shuffle(len(urls), func(i, j int) { urls[i], urls[j] = urls[j], urls[i] })
		async.Each(rg.term.Clock, min(len(urls), maxAsked), func(i int) {
			if rg.unheard(urls[i]) && !rg.mayBeUp(urls[i]) {
				rg.GiveUp(urls[i])
			}
		})
		if !tick.Next(rg.term.Ctx) {
			return
		}
	}
}

// callServers asks the servers of a small cluster for a heartbeat. If the leader before is silent, they would otherwise notice that only
// at their next heartbeat, and this leader creates no volume on a server that has not reported.
func (rg *Controller) callServers() {
	view := rg.term.Machine.View()
	if view.ServerCount() > wire.FellowCount || len(rg.term.Store.Members()) == 1 {
		return
	}
	for s := range view.Servers() {
		if name := string(s.ID); rg.unheard(name) {
			rg.term.Jobs.Start(func() { _ = rg.term.Order(name, wire.PathVolumeReport, struct{}{}, nil) }) // askUnheard deals with failures
		}
	}
}

// unheard reports whether a server is only assumed to be there.
func (rg *Controller) unheard(server string) bool {
	p := rg.term.Tree.Presence(0, server)
	return p.Here && !p.Hailed
}

// refusalTime is enough for a machine to refuse a connection.
const refusalTime = 300 * time.Millisecond

// probe calls a server, and notes whether it is late.
func (rg *Controller) probe(server string, timeout time.Duration) error {
	address := rg.term.AddressOf(state.ServerID(server))
	ctx, cancel := rg.term.Clock.WithTimeout(rg.term.Ctx, address, timeout)
	defer cancel()
	err := rg.term.Orders.GetJSON(ctx, address, "/healthz", nil)
	rg.term.Late.Note(server, term.IsTimeout(err), rg.term.Clock.Now())
	return err
}

// mayBeUp probes a server. Any response means up, and a refused connection means down. A server that does not respond is down once it has
// had one and a half heartbeat intervals to report. Healthy servers report within one interval.
func (rg *Controller) mayBeUp(server string) bool {
	err := rg.probe(server, max(rg.term.Cfg.Pulse/2, 100*time.Millisecond))
	var answered *client.StatusError
	switch {
	case err == nil, errors.As(err, &answered), rg.term.Ctx.Err() != nil:
		return true
	case errors.Is(err, syscall.ECONNREFUSED):
		return false
	}
	return rg.term.Warming()
}

// GiveUp expires a server that is only assumed to be up. A server that has reported meanwhile stays.
func (rg *Controller) GiveUp(server string) {
	known, ok := rg.term.Machine.Server(state.ServerID(server))
	if !ok {
		return
	}
	// A goodbye in the server's name removes its copies, unless the server has reported. Assume then adds the server back with a last
	// heartbeat that is old enough to expire.
	out, err := rg.term.Tree.Heartbeat(rg.term.Now(), &wire.Heartbeat{URL: server, Leaving: true})
	if err != nil || !out.Left {
		return
	}
	at := rg.term.LocationOf(known)
	rg.term.Tree.Assume(rg.term.Now().Add(-term.SilentPulses*rg.term.Cfg.Pulse), at, 0)
	rg.term.Log.Info("volume server has not reported to this leader and does not respond", "server", at.URL)
	rg.to.Recovery.LoseSight(server)
}
