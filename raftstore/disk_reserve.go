package raftstore

import (
	"os"
	"slices"

	"github.com/hashicorp/raft"
	raftboltdb "github.com/hashicorp/raft-boltdb/v2"

	"weed/internal/disk/reserve"
)

const (
	reserveName  = "raft.reserve"
	reserveBytes = 512 << 10
)

// reservedBolt is Raft's log and stable store with a reserve of disk space. Every start writes a term, a vote and an entry. Without
// them a single master would not lead on a full disk, and nobody could look up the files that have to be read or deleted.
type reservedBolt struct {
	*raftboltdb.BoltStore
	file    *os.File // the descriptor that bbolt uses
	reserve *reserve.File
}

// Set implements raft.StableStore.
func (b reservedBolt) Set(key, value []byte) error {
	return b.reserve.Spend(func() error { return b.BoltStore.Set(key, value) })
}

// SetUint64 implements raft.StableStore.
func (b reservedBolt) SetUint64(key []byte, value uint64) error {
	return b.reserve.Spend(func() error { return b.BoltStore.SetUint64(key, value) })
}

// StoreLog implements raft.LogStore.
func (b reservedBolt) StoreLog(entry *raft.Log) error { return b.StoreLogs([]*raft.Log{entry}) }

// StoreLogs implements raft.LogStore.
func (b reservedBolt) StoreLogs(entries []*raft.Log) error {
	b.reserve.Refill()
	store := func() error { return b.BoltStore.StoreLogs(entries) }
	if slices.ContainsFunc(entries, func(e *raft.Log) bool { return e.Type == raft.LogCommand }) {
		return b.reserve.SpendHalf(store) // commands keep coming, and must leave enough for the next start
	}
	return b.reserve.Spend(store)
}
