// Package node is what every master has, whether it leads or not: the replicated records, the addresses of volume servers, the
// identity of the cluster, and the kinds of errors.
//
// It decides nothing about volumes. A master that has heard of a cluster which supersedes its own decides nothing at all, whatever
// Raft says.
package node
