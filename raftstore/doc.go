// Package raftstore is Raft behind a small face: propose a command, learn who leads, change the members,
// close. It owns a directory with a log, a vote and snapshots, and the Raft half of a port that is shared
// with HTTP. It knows nothing of what the commands mean; that is the StateMachine's part.
//
//	store, err := raftstore.Open(raftstore.Config{
//		Dir: "m1/raft", ID: "10.0.0.1:9333", Peers: peers, Listener: raftHalf, Logger: log,
//	}, machine)
//	if err != nil {
//		return err
//	}
//	defer store.Close()
//	if err := store.Ready(ctx); err != nil { // the leader has applied everything that was ever acknowledged
//		return err
//	}
//	result, err := store.Propose(ctx, command)
//
// # Identity
//
// A server's id is the host:port that it advertises, so the leader's id is where a client is sent. Servers may be
// listed under other names of the same place.
//
// # How a cluster comes to be
//
// A server without peers bootstraps itself. A server with peers asks them first, and what it then does
// depends on whether it has state of its own:
//
//	own state   peers say                                    then
//	none        a cluster with a leader exists               it is taken out of the members if it was one
//	                                                         (it lost its memory), then added
//	none        a cluster exists, but has no leader now      wait
//	none        none exists; a majority of the list, this    bootstrap with exactly that list
//	            server counted, lists the same and is
//	            without state, or bootstrapped after it
//	            had seen this server without state
//	none        none exists; all are up, and no majority     bootstrap with what they advertise
//	            spells the list in the same way
//	none        anything else                                wait
//	some        a leader exists, and this is no member       ask to be added, in place of the address that the
//	                                                         directory had before, if nobody is there any more
//	some        most voters have new addresses, and all are  regroup (regroup.go)
//	            up
//	some        they belong to another cluster               say so, and ask again
//	some        anything else                                nothing: Raft goes on where it stopped
//
// Until it is bootstrapped or added, a server without state refuses all Raft traffic. It would otherwise
// vote, and a voter that forgot what it acknowledged can elect a leader that lacks acknowledged commands.
// The peers list never changes a configuration that exists.
//
// What this cannot tell apart is a majority that is new from a majority of which every member is either new
// or has lost its directory, while all that remember are down. Do not empty directories while others are
// down, or set Config.WaitForAll.
//
// A server that finds itself the only voter, under the address that it had before, rewrites the
// configuration to its new address. Any other change of address without peers is refused with a
// *AddressChangedError that says what to do.
//
// # Copies
//
// A server at a new address first makes sure that its directory is not a copy of a running server's directory (move.go). Detach turns the
// copies of a cluster's directories into a cluster of their own (detach.go).
//
// # Who votes
//
// The number of voters is odd: see balance.go. The leader gives votes to members and takes them away so that as many as
// possible of those vote that answer. It never takes a server out of the members by itself.
//
// # Several disks
//
// A server whose directory may move to another disk has a Seat (seat.go). A directory that was left behind never votes again.
//
// # A bad disk
//
// Every server watches the disk of its directory (health.go), and tells the others in the roll call. A leader with a bad disk steps down if the
// other voters that can write are a majority (stepdown.go). Status methods never wait for the disk.
//
// # Damage
//
// raft.db has checksums (checksums.go), and Open reads all of it (damage.go). A damaged server with peers sets its files aside, and joins
// like an empty server, but founds no cluster.
//
// # A machine on disk
//
// OpenOnDisk is for a state that is too large for memory. Joining, elections and leases are the same. What differs:
//
//   - The log is a series of files (package seglog), and the term and the vote are in a file with a checksum. Damage is found: see Damage.
//   - The machine's own file is the snapshot (checkpoint.go). The leader sends it on a channel of its own (transfer.go).
//   - A server may bring a state along. It then founds the cluster alone, when all peers have said that they have none.
//   - The leader gives one member at a time a turn for work that slows that member down (turn.go).
//   - Every member joins without a vote, and votes when it has caught up, whether that makes the number even or odd.
//
// # Invariants
//
//   - A command whose Propose returned nil is durable on a majority and is applied on every server, once
//     per log position, in the same order.
//   - A server alone of a list of two or more never leads a new cluster.
//   - A server that has confirmed a leader (VerifyLeader) elects no other one while the lease runs, a restart
//     between the two included; a leader that hands over gives its lease up before.
//   - ErrOutcomeUnknown is the only error after which a command may be applied; commands must therefore be
//     harmless when proposed again.
//
// # On the wire
//
// A connection begins with DialByte, which tells it from HTTP and which the port's owner consumes, then a
// byte that names the channel:
//
//	00  origin, 16 bytes, then Raft's own RPC (hashicorp/raft's NetworkTransport)
//	01  requests and replies between servers, JSON lines (admission.go)
//	02  origin, 16 bytes, then the state of a machine on disk (transfer.go)
//
// The origin is drawn when a cluster is bootstrapped, or made anew of a survivor by Recover, and kept by all who join it. Servers of different
// origins refuse each other's Raft traffic: two clusters that were formed apart, say because a lone master
// was down when its new peers were started, would otherwise overwrite each other's log. Clusters that were founded at the same
// addresses have the same origin, so servers also compare the founders (identity.go). Copies of one cluster's directories have the same origin until they are detached.
//
// # Goroutines
//
// One accepts connections, one per accepted connection serves it, one follows leadership changes, one
// waits for word of the leader, one asks after the other members, one asks for admission until this server is a member;
// others watch the disk and pass requests to Raft; the rest are hashicorp/raft's. Close ends and awaits all, unless the disk hangs.
package raftstore
