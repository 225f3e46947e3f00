package master

import (
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"time"

	"weed/client"
	"weed/internal/wire"
	"weed/topology"
)

const (
	muteTimeout = 200 * time.Millisecond // for an answer of a server that may have failed
	muteEvery   = 250 * time.Millisecond // how often one that did not answer is asked again
	muteWait    = 3 * time.Second        // how long a growth that needs such a server waits for it
)

// muteServers are servers that did not answer when a put took long. The topology takes them for well until they have missed their
// heartbeats. Meanwhile new blobs and volumes go elsewhere, as far as there is a place.
type muteServers struct {
	some atomic.Bool // there are some

	mu    sync.Mutex
	names map[string]bool
}

// among returns how many of the members of a volume are mute.
func (m *muteServers) among(members []*topology.Location) (n int) {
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

// set notes whether a server is mute, and reports whether that is new.
func (m *muteServers) set(server string, is bool) (changed bool) {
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

// listen finds out which members of a volume are mute.
func (t *term) listen(members []*topology.Location) {
	each(len(members), func(i int) {
		if t.mute.among(members[i:i+1]) == 0 && !t.answers(members[i]) {
			t.avoid(members[i])
		}
	})
}

func (t *term) answers(at *topology.Location) bool {
	ctx, cancel := context.WithTimeout(t.ctx, muteTimeout)
	defer cancel()
	err := t.client.GetJSON(ctx, at.URL, wire.PathIdentity, nil)
	var status *client.StatusError
	return err == nil || errors.As(err, &status)
}

// avoid takes a server for mute until it answers, or is out.
func (t *term) avoid(at *topology.Location) {
	if !t.mute.set(at.Name, true) {
		return
	}
	t.tree.Shun(at.Name, true)
	listening := t.jobs.start(func() {
		tick := time.NewTicker(muteEvery)
		defer tick.Stop()
		for t.tree.Serves(at.Name) && !t.answers(at) {
			select {
			case <-tick.C:
			case <-t.ctx.Done():
				return
			}
		}
		t.tree.Shun(at.Name, false)
		t.mute.set(at.Name, false)
		t.news.tell()
	})
	if !listening { // the term ends
		t.mute.set(at.Name, false)
	}
}

// hasBetter reports whether fewer members of another volume are mute than of the one where a blob was to go. Pick knows that
// volume then. If need be it is made. The wish must outlive its request.
func (t *term) hasBetter(w wish, than []*topology.Location) bool {
	silent := t.mute.among(than)
	if silent == 0 {
		return false
	}
	known := func() bool {
		for range maxPicks {
			if other, err := t.tree.Pick(w.key, w.pref); err == nil && t.mute.among(other.Locations) < silent {
				return true
			}
		}
		return t.tree.Activate(w.key, w.pref, silent, t.mute.among)
	}
	if known() {
		return true
	}
	growth := t.detours.start(growthKey{w.key, w.pref}, func() error {
		_, err := t.grow(w.key, w.pref, 0)
		return err
	})
	return growth.wait(t.ctx) == nil && known()
}
