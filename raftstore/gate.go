package raftstore

import (
	"errors"
	"io"
	"time"

	"github.com/hashicorp/raft"

	"weed/internal/wire"
)

// errBusy refuses a request. The leader knows its text, and sends the request again.
var errBusy = errors.New(wire.RaftBusyText)

// gate passes the requests of other servers to Raft's main loop. While that loop waits for the disk, each request would hold a goroutine,
// a connection and its entries forever. The gate refuses them instead.
type gate struct {
	store *Store
	out   chan raft.RPC
}

// run passes requests on until the transport closes.
func (g gate) run(in <-chan raft.RPC) {
	beat := g.store.cfg.Timeouts.Heartbeat
	for wait := beat; ; {
		select {
		case <-g.store.stream.done:
			return
		case rpc := <-in:
			if g.pass(rpc, wait) {
				wait = beat
			} else {
				wait = beat / 20 // the next requests must not queue up either
			}
		}
	}
}

// pass reports whether the main loop has taken the request in time.
func (g gate) pass(rpc raft.RPC, wait time.Duration) bool {
	// A server that can't lead would only end the term of the leader.
	if _, handOver := rpc.Command.(*raft.TimeoutNowRequest); handOver && g.store.Trouble() != "" {
		rpc.Respond(nil, errBusy)
		return true
	}
	if snapshot, is := rpc.Command.(*raft.InstallSnapshotRequest); is {
		g.store.offered.Store(snapshot)
	}
	select {
	case g.out <- rpc:
		return true
	default:
	}
	select {
	case g.out <- rpc:
		return true
	case <-g.store.stream.done:
	case <-time.After(wait):
	}
	if rpc.Reader == nil {
		rpc.Respond(nil, errBusy)
		return false
	}
	g.store.monitors.Go(func() {
		_, _ = io.Copy(io.Discard, rpc.Reader) // or the snapshot would be read as the next request
		rpc.Respond(nil, errBusy)
	})
	return false
}

// heartbeats returns the handler of heartbeats, which bypass the main loop. A heartbeat that begins a term does not: it writes to the
// disk, and two such writes that wait could end in the wrong order.
func (g gate) heartbeats(handle func(raft.RPC)) func(raft.RPC) {
	return func(rpc raft.RPC) {
		ask, _ := rpc.Command.(*raft.AppendEntriesRequest)
		if r := g.store.started.Load(); r != nil && ask != nil && ask.Term == r.CurrentTerm() && r.State() == raft.Follower {
			handle(rpc)
		} else {
			g.pass(rpc, g.store.cfg.Timeouts.Heartbeat)
		}
	}
}
