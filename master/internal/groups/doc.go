// Package groups changes the members of volumes at the request of volume servers.
//
// A change is a compare-and-swap of the volume's epoch. Changes that arrive together share one entry of the Raft log.
package groups
