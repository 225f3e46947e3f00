package allocate

import (
	"cmp"
	"errors"
	"maps"
	"net/http"
	"slices"
	"sync"
	"time"

	"weed/client"
	"weed/internal/wire"
	"weed/master/internal/async"
	"weed/topology"
)

// A heartbeat proves only that a server reaches the leader. So the leader also calls each server at the address that it announces.
// That needs no client, and writes nothing.
const (
	reachTimeout = 3 * time.Second
	reachRetry   = time.Second // one failed call is no verdict
	reachEvery   = time.Minute // for a server that has responded. Any other is called after each of its heartbeats
	// reachPerSecond bounds the calls in a large cluster, where each server is then called less often.
	reachPerSecond = 50
)

// reaches are the results of the leader's calls, by the names of the servers.
type reaches struct {
	mu      sync.Mutex
	servers map[string]reach
	second  int64 // in which calls were last begun
	begun   int
}

type reach struct {
	address string
	calling bool
	at      time.Time // of the last response; zero if a call is due
	failure error
}

// begin reports whether a server is to be called now. The caller then calls end.
func (r *reaches) begin(at *topology.Location, now time.Time) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.second != now.Unix() {
		r.second, r.begun = now.Unix(), 0
	}
	s := r.servers[at.Name]
	every := max(reachEvery, time.Duration(len(r.servers))*2*time.Second/reachPerSecond) // half of the calls stay free for newcomers
	if s.calling || s.address == at.URL && now.Sub(s.at) < every || r.begun >= reachPerSecond {
		return false
	}
	if r.servers == nil {
		r.servers = map[string]reach{}
	}
	s.calling = true
	r.servers[at.Name] = s
	r.begun++
	return true
}

// end records the result of a call, and reports whether the call before it had failed.
func (r *reaches) end(at *topology.Location, now time.Time, failure error) (hadFailed bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if hadFailed = r.servers[at.Name].failure != nil; failure != nil {
		now = time.Time{}
	}
	r.servers[at.Name] = reach{address: at.URL, at: now, failure: failure}
	return hadFailed
}

// doubt makes the next call of a server due.
func (r *reaches) doubt(server string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if s, known := r.servers[server]; known {
		s.at = time.Time{}
		r.servers[server] = s
	}
}

func (r *reaches) fails(server string) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.servers[server].failure != nil
}

// Heard takes note of a server's heartbeat, and calls the server back if that is due. No volume is created on a server that does not respond.
func (al *Controller) Heard(at *topology.Location, identity string) {
	clock := al.term.Clock
	if !al.reaches.begin(at, clock.Now()) {
		return
	}
	al.term.Jobs.Start(func() {
		err := al.call(at, identity)
		if err != nil && !al.reaches.fails(at.Name) && clock.Wait(al.term.Ctx, clock.Now().Add(reachRetry), nil) == async.TimeUp {
			err = al.call(at, identity)
		}
		if hadFailed := al.reaches.end(at, clock.Now(), err); hadFailed || err != nil {
			al.updateShun(at)
		}
	})
}

var errOtherServer = errors.New("another volume server responds there")

func (al *Controller) call(at *topology.Location, identity string) error {
	ctx, cancel := al.term.Clock.WithTimeout(al.term.Ctx, at.URL, reachTimeout)
	defer cancel()
	var who wire.ServerIdentity
	err := al.term.Probes.GetJSON(ctx, at.URL, wire.PathIdentity, &who)
	if !al.reaches.fails(at.Name) { // a server behind a firewall times out forever
		al.noteFailure(at, err)
	}
	if refused, ok := errors.AsType[*client.StatusError](err); ok && refused.Status == http.StatusNotFound {
		return nil // the first release lacks the route
	}
	if err == nil && identity != "" && who.Identity != identity {
		return errOtherServer
	}
	if err != nil && ctx.Err() != nil {
		return errors.New("no response")
	}
	return err
}

// updateShun keeps new volumes away from a server while it is suspect, or can't be reached.
func (al *Controller) updateShun(at *topology.Location) {
	al.shunning.Lock()
	defer al.shunning.Unlock()
	al.term.Tree.Shun(at.Name, al.reaches.fails(at.Name) || al.suspects.among([]*topology.Location{at}) > 0)
	al.term.News.Tell()
}

// Unreached returns the servers that are up, and that the leader can't reach.
func (al *Controller) Unreached() (all []wire.Unreached) {
	al.reaches.mu.Lock()
	defer al.reaches.mu.Unlock()
	maps.DeleteFunc(al.reaches.servers, func(name string, s reach) bool { return !s.calling && !al.term.Tree.Serves(name) })
	for _, s := range al.reaches.servers {
		if s.failure != nil {
			all = append(all, wire.Unreached{Server: s.address, Reason: s.failure.Error()})
		}
	}
	slices.SortFunc(all, func(a, b wire.Unreached) int { return cmp.Compare(a.Server, b.Server) })
	return all
}
