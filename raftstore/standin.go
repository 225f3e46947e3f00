package raftstore

import (
	"errors"
	"sync/atomic"

	"github.com/hashicorp/raft"
)

// A follower that has installed a snapshot lacks the snapshot's last entry. The next append names that entry as its predecessor. Raft
// compares it with the snapshot only while no entry follows. So if the reply to that append is lost, the follower refuses the repetition,
// gets the snapshot again, and refuses again, forever. A stand-in for the entry gives Raft the term that it wants to compare.

// logStandIn is the type of a stand-in. Raft has no such type.
const logStandIn raft.LogType = 255

// errStandIn stops a deposed leader that was still reading its log.
var errStandIn = errors.New("the entry is only in the snapshot")

// anchoredLogs returns a stand-in for the last entry of the snapshot, unless this server leads.
type anchoredLogs struct {
	raft.LogStore
	snapshots raft.SnapshotStore
	follows   func() bool
	// offered is the latest snapshot from a leader. This server may take a newer snapshot of its own before the leader repeats its append.
	offered *atomic.Pointer[raft.InstallSnapshotRequest]
}

func (l anchoredLogs) GetLog(index uint64, into *raft.Log) error {
	err := l.LogStore.GetLog(index, into)
	if !errors.Is(err, raft.ErrLogNotFound) || !l.follows() {
		return err
	}
	newest, _ := l.snapshots.List() // after an error the leader tries again
	switch offered := l.offered.Load(); {
	case len(newest) == 0 || index > newest[0].Index:
		return err
	case index == newest[0].Index:
		*into = raft.Log{Index: index, Term: newest[0].Term, Type: logStandIn}
	case offered != nil && index == offered.LastLogIndex:
		*into = raft.Log{Index: index, Term: offered.LastLogTerm, Type: logStandIn}
	default:
		return err
	}
	return nil
}

func isStandIn(entry *raft.Log) bool { return entry.Type == logStandIn }
