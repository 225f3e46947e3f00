// Package master is the master server: it assigns fids, says where volumes are, creates volumes when none can
// take a blob, and takes the heartbeats of the volume servers.
//
// This package only wires the parts. What may never be lost or given out twice is in package state, behind Raft (raftstore).
// Package topology decides where volumes go. The rest is below internal, from the top down:
//
//	httpapi     routes and responses; forwards to the leader
//	leadership  follows Raft, and builds the controllers of a term
//	controllers registry, submit, allocate, vacuum, health, reconcile, redundancy, compaction, groups, cleanup, recovery
//	term        the lease, the topology, orders to volume servers
//	place       says where a copy, a shard or a column may go
//	plan        decides which of those pieces are created, moved or deleted; redundancy takes those steps
//	node        the records, addresses, the cluster's identity
//	async       goroutines and the clock; controllers wait only through it, so that tests can drive their rounds
//
// While there is no leader, or the leader has not caught up, a master answers 503 with Retry-After at once.
//
// Invariants, besides those of each part:
//   - A volume is assigned to only while its record says that every member has created its copy, and while all
//     members are in sync in the epoch on record.
//   - Clients are sent only to members of a volume's record.
//   - A new leader takes the servers on record to be up until they are silent, or found to be away. New volumes go only to
//     servers that have reported.
//   - Run ends and awaits all goroutines.
//
// To run one:
//
//	m, err := master.New(master.Config{Address: "10.0.0.1:9333", MetaDir: "./m1"}, master.Deps{Logger: log})
//	if err != nil {
//		return err
//	}
//	err = m.Run(ctx) // until ctx ends and requests are answered
package master
