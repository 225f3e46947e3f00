package raftstore

import (
	"errors"

	"github.com/hashicorp/raft"
)

// A follower that has installed a snapshot lacks the snapshot's last entry. The next append names that entry as its predecessor. Raft
// compares it with the snapshot only while no entry follows. So if the reply to that append is lost, the follower refuses the repetition,
// gets the snapshot again, and refuses again, for ever. A stand-in for the entry gives Raft the term that it wants to compare.

// logStandIn is the type of a stand-in. Raft has no such type.
const logStandIn raft.LogType = 255

// errStandIn stops a deposed leader that was still reading its log.
var errStandIn = errors.New("the entry is only in the snapshot")

// anchoredLogs returns a stand-in for the last entry of the snapshot, unless this server leads.
type anchoredLogs struct {
	raft.LogStore
	snapshots raft.SnapshotStore
	follows   func() bool
}

func (l anchoredLogs) GetLog(index uint64, into *raft.Log) error {
	err := l.LogStore.GetLog(index, into)
	if !errors.Is(err, raft.ErrLogNotFound) || !l.follows() {
		return err
	}
	if newest, _ := l.snapshots.List(); len(newest) > 0 && newest[0].Index == index { // after an error the leader tries again
		*into = raft.Log{Index: index, Term: newest[0].Term, Type: logStandIn}
		return nil
	}
	return err
}

// IsMonotonic implements raft.MonotonicLogStore.
func (l anchoredLogs) IsMonotonic() bool {
	gapless, ok := l.LogStore.(raft.MonotonicLogStore)
	return ok && gapless.IsMonotonic()
}

func isStandIn(entry *raft.Log) bool { return entry.Type == logStandIn }
