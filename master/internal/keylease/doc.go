// Package keylease hands out needle keys from blocks that are leased through Raft.
//
// No key is handed out twice: a leader never goes on with a block from an earlier term. No key is handed out that a volume server
// has reported to be in use.
package keylease
