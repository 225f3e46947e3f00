package raftstore

import (
	"errors"
	"runtime"
	"time"

	"github.com/hashicorp/raft"
	raftboltdb "github.com/hashicorp/raft-boltdb/v2"

	diskstate "weed/internal/disk"
)

// These are the stores that Raft gets. They pass each call through the Store's health. Raft panics if it can't store a term, or can't read
// a committed entry. That would end the process with its good disks, so these two calls wait until they succeed.

// Keys of Raft in the stable store.
var (
	keyTerm     = []byte("CurrentTerm")
	keyVoteTerm = []byte("LastVoteTerm")
	keyVote     = []byte("LastVoteCand")
)

// insist repeats a call that has failed. If the Store closes first, it ends the goroutine of Raft, because Raft would panic on an error.
func (s *Store) insist(call func() error) {
	s.health.waiting.Add(1)
	defer s.health.waiting.Add(-1)
	for again := true; again; again = call() != nil {
		select {
		case <-s.stream.done:
			runtime.Goexit()
		case <-time.After(s.cfg.Timeouts.Heartbeat / 2):
		}
	}
}

type guardedLogs struct {
	raft.LogStore
	store *Store
}

func (l guardedLogs) GetLog(index uint64, into *raft.Log) error {
	read := func() error {
		return l.store.health.call(diskstate.Read, func() error { return l.LogStore.GetLog(index, into) })
	}
	err := read()
	// Raft takes an error for an entry that it has applied: a leader only wants to send it.
	if r := l.store.started.Load(); err == nil || errors.Is(err, raft.ErrLogNotFound) || r == nil || index <= r.AppliedIndex() {
		return err
	}
	l.store.insist(read)
	return nil
}

func (l guardedLogs) StoreLog(entry *raft.Log) error { return l.StoreLogs([]*raft.Log{entry}) }

func (l guardedLogs) StoreLogs(entries []*raft.Log) error {
	if len(entries) > 0 {
		l.store.pacer.logGrows(entries[len(entries)-1].Index)
	}
	return l.store.health.call(diskstate.Write, func() error { return l.LogStore.StoreLogs(entries) })
}

func (l guardedLogs) DeleteRange(from, to uint64) error {
	return l.store.health.call(diskstate.Write, func() error { return l.LogStore.DeleteRange(from, to) })
}

// IsMonotonic has Raft delete the whole log of a DiskMachine after it has installed a snapshot.
func (l guardedLogs) IsMonotonic() bool { return l.store.onDisk != nil }

type guardedStable struct {
	raft.StableStore
	store *Store
}

func (g guardedStable) Set(key, value []byte) error {
	return g.store.health.call(diskstate.Write, func() error { return g.StableStore.Set(key, value) })
}

func (g guardedStable) SetUint64(key []byte, value uint64) error {
	write := func() error {
		return g.store.health.call(diskstate.Write, func() error { return g.StableStore.SetUint64(key, value) })
	}
	if string(key) != string(keyTerm) {
		return write()
	}
	// Raft stores the same term again at its start, and whenever a candidate gives up.
	if stored, err := g.GetUint64(key); stored == value && (err == nil || errors.Is(err, raftboltdb.ErrKeyNotFound)) {
		return nil
	}
	if write() != nil {
		g.store.insist(write)
	}
	return nil
}

type guardedSnapshots struct {
	raft.SnapshotStore
	store *Store
}

func (g guardedSnapshots) Create(version raft.SnapshotVersion, index, term uint64, members raft.Configuration, membersIndex uint64,
	transport raft.Transport) (sink raft.SnapshotSink, err error) {
	err = g.store.health.call(diskstate.Write, func() (err error) {
		sink, err = g.SnapshotStore.Create(version, index, term, members, membersIndex, transport)
		return err
	})
	return sink, err
}
