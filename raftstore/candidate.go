package raftstore

import "github.com/hashicorp/raft"

// Raft handles heartbeats beside its main loop. If a follower times out while it writes the term of a new leader to its disk, it
// ends up as a candidate that has a leader. The next heartbeat makes it a follower again. But if that leader is lost first, the
// candidate never forgets it, and refuses its vote to all others. With a shorter log it can't win either, so nobody leads.

// SetHeartbeatHandler keeps the handler for followAgain, too.
func (v voting) SetHeartbeatHandler(handle func(raft.RPC)) {
	*v.heartbeat = handle
	v.NetworkTransport.SetHeartbeatHandler(v.gate.heartbeats(handle))
}

// followAgain repeats the last heartbeat of a leader, as the network might have. That makes a follower of this server, and
// followers forget a leader that is silent.
func (e *electionTimer) followAgain(leader string, term uint64) {
	e.heartbeat(raft.RPC{Command: &raft.AppendEntriesRequest{RPCHeader: headerOf(leader), Term: term}, RespChan: make(chan raft.RPCResponse, 1)})
}

func headerOf(id string) raft.RPCHeader {
	return raft.RPCHeader{ProtocolVersion: raft.ProtocolVersionMax, ID: []byte(id), Addr: []byte(id)}
}
