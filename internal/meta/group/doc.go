// Package group keeps the embedded store on several machines, with Raft.
//
// A Member is one copy: a boltkv.Replica with the rules of kvstore on top, and a raftstore.Store that orders its commits. Only the leader runs
// operations. It proposes their results, so followers need no rules and no clock. It reads under Raft's lease. Filers and gateways reach the leader
// through package forward.
//
// A member that finds damage in its files leaves the group, sets its files aside, and joins again as an empty member.
//
// The group is separate from the masters' Raft, so a large transfer never delays their elections.
package group
