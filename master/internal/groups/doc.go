// Package groups changes the members of volumes as volume servers ask for it.
//
// A change is a compare-and-swap of the volume's epoch. Changes that arrive together share one entry of the Raft log.
package groups
