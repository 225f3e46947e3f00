package registry

import (
	"hash/fnv"
	"iter"
	"slices"
	"sync"
	"time"

	"weed/internal/wire"
	"weed/master/internal/node"
	"weed/master/state"
)

// Volume servers remember each other, for masters that have lost their records: see package recovery. Each remembers the
// servers that follow it in the order of names. So a change concerns few servers, and a master that hears of one server
// learns of the next from it.

// peerPause, multiplied by the number of servers, is how long the list is reused despite changes. Building the
// list costs time for each server.
const peerPause = 100 * time.Microsecond

// peers are the sorted names of the volume servers. The list may be a moment old.
type peers struct {
	mu    sync.Mutex
	view  *state.View
	until time.Time // when the list may be rebuilt
	names []string
}

// of returns the peers that a server must remember. It returns nil if heard is already the hash of that list, and then passes
// the list to recorded.
func (f *peers) of(server string, heard uint64, view *state.View, now time.Time, recorded func(iter.Seq[string])) *wire.Fellows {
	f.mu.Lock()
	if f.view == nil || !now.Before(f.until) && !f.view.SameServers(view) {
		f.view, f.names = view, make([]string, 0, view.ServerCount())
		f.until = now.Add(time.Duration(view.ServerCount()) * peerPause)
		for s := range view.Servers() {
			if node.LossIn(s) == node.NotLost {
				f.names = append(f.names, string(s.ID))
			}
		}
	}
	names := f.names
	f.mu.Unlock()
	at, _ := slices.BinarySearch(names, server)
	hash := fnv.New64a()
	next := func(yield func(string) bool) {
		for i := range names {
			name := names[(at+i)%len(names)]
			if i > wire.FellowCount || name != server && !yield(name) {
				return
			}
		}
	}
	for name := range next {
		_, _ = hash.Write([]byte(name))
		_, _ = hash.Write([]byte{0})
	}
	if hash.Sum64() == heard {
		recorded(next)
		return nil
	}
	return &wire.Fellows{Hash: hash.Sum64(), Servers: slices.Collect(next)}
}
