package allocate

import (
	"errors"
	"sync"
	"sync/atomic"
	"time"

	"weed/client"
	"weed/internal/wire"
	"weed/master/internal/async"
	"weed/topology"
)

const (
	probeTimeout = 200 * time.Millisecond // for the response of a server that may have failed
	probeEvery   = 250 * time.Millisecond // how often a suspect server is probed again
	suspectWait  = 3 * time.Second        // how long a growth waits for a suspect server that it needs
)

// suspectServers are servers that did not respond to a probe after a slow put. The topology considers them up until they have missed their
// heartbeats. Meanwhile new blobs and volumes go to other servers if possible.
type suspectServers struct {
	some atomic.Bool // names is not empty

	mu    sync.Mutex
	names map[string]bool
}

// among returns how many of the members of a volume are suspect.
func (m *suspectServers) among(members []*topology.Location) (n int) {
	if !m.some.Load() {
		return 0
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, at := range members {
		if m.names[at.Name] {
			n++
		}
	}
	return n
}

// set notes whether a server is suspect, and reports whether that is new.
func (m *suspectServers) set(server string, is bool) (changed bool) {
	m.mu.Lock()
	defer m.mu.Unlock()
	changed = m.names[server] != is
	if m.names == nil {
		m.names = map[string]bool{}
	}
	if m.names[server] = is; !is {
		delete(m.names, server)
	}
	m.some.Store(len(m.names) > 0)
	return changed
}

// Listen probes the members of a volume, and marks the members that do not respond as suspect.
func (al *Controller) Listen(members []*topology.Location) {
	async.Each(al.term.Clock, len(members), func(i int) {
		if al.suspects.among(members[i:i+1]) == 0 && !al.answers(members[i]) {
			al.Avoid(members[i])
		}
	})
}

func (al *Controller) answers(at *topology.Location) bool {
	ctx, cancel := al.term.Clock.WithTimeout(al.term.Ctx, at.URL, probeTimeout)
	defer cancel()
	err := al.term.Probes.GetJSON(ctx, at.URL, wire.PathIdentity, nil)
	al.noteFailure(at, err)
	var status *client.StatusError
	return err == nil || errors.As(err, &status)
}

// Avoid marks a server as suspect until it responds, or the topology drops it.
func (al *Controller) Avoid(at *topology.Location) {
	if !al.suspects.set(at.Name, true) {
		return
	}
	al.updateShun(at)
	listening := al.term.Jobs.Start(func() {
		tick := async.NewTicker(al.term.Clock, probeEvery)
		for al.term.Tree.Serves(at.Name) && !al.answers(at) {
			if !tick.Next(al.term.Ctx) {
				return
			}
		}
		al.suspects.set(at.Name, false)
		al.updateShun(at)
	})
	if !listening { // the term ends
		al.suspects.set(at.Name, false)
	}
}

// HasBetter reports whether another volume has fewer suspect members than the volume with the members than. It creates such a volume if
// necessary. After true, Pick can return that volume. The wish must outlive its request.
func (al *Controller) HasBetter(w Wish, than []*topology.Location) bool {
	silent := al.suspects.among(than)
	if silent == 0 {
		return false
	}
	known := func() bool {
		for range maxPicks {
			if other, err := al.term.Tree.Pick(w.Key, w.Pref); err == nil && al.suspects.among(other.Locations) < silent {
				return true
			}
		}
		return al.term.Tree.Activate(w.Key, w.Pref, silent, al.suspects.among)
	}
	if known() {
		return true
	}
	growth := al.detours.Start(growthKey{w.Key, w.Pref}, func() error {
		_, err := al.Grow(w.Key, w.Pref, 0)
		return err
	})
	return growth.Wait(al.term.Ctx) == nil && known()
}
