// Package node is what every master has, whether it leads or not: the replicated records, the addresses of volume servers, the
// identity of the cluster, and the kinds of errors.
//
// It decides nothing about volumes. A master that learns that its cluster was superseded decides nothing at all,
// even if Raft says that it leads.
package node
