package redundancy

import (
	"context"
	"slices"
	"sync"

	"weed/internal/blob"
	"weed/internal/task/outage"
	"weed/internal/wire"
	"weed/master/internal/async"
	"weed/master/internal/node"
	"weed/master/internal/place"
	"weed/master/internal/plan"
	"weed/master/internal/term"
	"weed/master/state"
)

// inventory is the shards that the servers have listed. Heartbeats carry only a hash of each list.
type inventory struct {
	term    *term.Term
	changed func(ids []blob.VolumeID) // gets the volumes whose shards have changed, after each pull
	pulls   async.Flights[state.ServerID]
	slots   chan struct{} // bounds the pulls at the start of a term

	mu       sync.Mutex
	lists    map[state.ServerID]*list
	byVolume map[blob.VolumeID][]plan.Shard // slices are replaced, never changed
}

// list is the shards of one server. It is current while pulled equals doubts.
type list struct {
	pulling sync.Mutex // an older response must not replace a newer response

	hash           uint64
	shards         []wire.Shard
	bytes          int64  // of the shards
	outdated       bool   // it came from a release without wire.Shards.Feeds
	incarnation    uint64 // of the server
	counts         bool   // until the next list: the server has not come back with other shards, and no pull has failed
	doubts, pulled int    // how often the list was outdated, and the value of doubts before the last pull
}

const pullsAtOnce = 32

func newInventory(t *term.Term, changed func([]blob.VolumeID)) *inventory {
	inv := &inventory{term: t, changed: changed, slots: make(chan struct{}, pullsAtOnce), lists: map[state.ServerID]*list{},
		byVolume: map[blob.VolumeID][]plan.Shard{}}
	inv.pulls.Jobs = &t.Jobs
	return inv
}

// listOf needs inv.mu.
func (inv *inventory) listOf(server state.ServerID) *list {
	l := inv.lists[server]
	if l == nil {
		l = &list{doubts: 1}
		inv.lists[server] = l
	}
	return l
}

// hear takes in the hash of a heartbeat, and pulls the server's list in the background if that list has changed.
func (inv *inventory) hear(server state.ServerID, hash, incarnation uint64) {
	inv.mu.Lock()
	l := inv.listOf(server)
	if l.hash != hash {
		l.doubts, l.counts = l.doubts+1, l.counts && l.incarnation == incarnation
	}
	l.incarnation = incarnation
	current := l.pulled == l.doubts
	inv.mu.Unlock()
	if !current {
		inv.pulls.Start(server, func() error {
			inv.slots <- struct{}{}
			defer func() { <-inv.slots }()
			inv.pull(server)
			return nil
		})
	}
}

// refresh pulls the list of a server that has had an order. The list counts as unknown until a pull succeeds.
func (inv *inventory) refresh(server state.ServerID) {
	inv.mu.Lock()
	inv.listOf(server).doubts++
	inv.mu.Unlock()
	inv.pull(server)
}

var notListed = outage.Kind{Began: "a volume server does not list its shards", Over: "a volume server lists its shards again"}

// pull fetches a list until it is current. After a failure, the next heartbeat causes another pull.
func (inv *inventory) pull(server state.ServerID) {
	inv.mu.Lock()
	l := inv.listOf(server)
	inv.mu.Unlock()
	l.pulling.Lock()
	defer l.pulling.Unlock()
	for {
		inv.mu.Lock()
		doubts, current := l.doubts, l.pulled == l.doubts
		inv.mu.Unlock()
		if current {
			return
		}
		ctx, cancel := context.WithTimeout(inv.term.Ctx, node.OrderTimeout)
		var got wire.Shards
		err := inv.term.Ask(ctx, string(server), wire.PathShards, &got)
		cancel()
		if inv.term.Ctx.Err() == nil && (err == nil || inv.term.Tree.Serves(string(server))) {
			inv.term.Troubles.Note(&notListed, server, err, "server", inv.term.AddressOf(server))
		}
		if err != nil {
			inv.mu.Lock()
			l.counts = false
			inv.mu.Unlock()
			return
		}
		inv.changed(inv.replace(server, l, &got, doubts))
	}
}

// replace takes in a list, and returns the volumes whose shards differ from the last list.
func (inv *inventory) replace(server state.ServerID, l *list, got *wire.Shards, doubts int) (changed []blob.VolumeID) {
	inv.mu.Lock()
	defer inv.mu.Unlock()
	added := make(map[wire.Shard]bool, len(got.Shards))
	l.bytes = 0
	for _, s := range got.Shards {
		added[s], l.bytes = true, l.bytes+s.Bytes
	}
	for _, s := range l.shards {
		if id := blob.VolumeID(s.ID); !added[s] {
			inv.byVolume[id] = slices.DeleteFunc(slices.Clone(inv.byVolume[id]), func(known plan.Shard) bool { return known == plan.Shard{On: server, Shard: s} })
			if changed = append(changed, id); len(inv.byVolume[id]) == 0 {
				delete(inv.byVolume, id)
			}
		}
		delete(added, s)
	}
	for _, s := range got.Shards {
		if !added[s] {
			continue
		}
		delete(added, s)
		id := blob.VolumeID(s.ID)
		inv.byVolume[id], changed = append(slices.Clip(inv.byVolume[id]), plan.Shard{On: server, Shard: s}), append(changed, id)
	}
	l.hash, l.shards, l.outdated, l.pulled, l.counts = got.Hash, got.Shards, !got.Feeds, doubts, true
	return changed
}

// describe adds what is known of its list to a server that is up.
func (inv *inventory) describe(s *place.Server) {
	inv.mu.Lock()
	defer inv.mu.Unlock()
	l := inv.listOf(s.Name)
	if s.Outdated = l.outdated; s.Codes && l.pulled != l.doubts {
		s.Presence, s.Unlisted = place.Unknown, !l.counts
	}
}

// of returns the listed shards of a volume, also those on servers that are down. The caller may not change them.
func (inv *inventory) of(id blob.VolumeID) []plan.Shard {
	inv.mu.Lock()
	defer inv.mu.Unlock()
	return inv.byVolume[id]
}

// on returns the last list of a server. The caller may not change it.
func (inv *inventory) on(server state.ServerID) []wire.Shard {
	inv.mu.Lock()
	defer inv.mu.Unlock()
	if l := inv.lists[server]; l != nil {
		return l.shards
	}
	return nil
}
