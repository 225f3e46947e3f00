package raftstore

import (
	"bytes"
	"cmp"
	"context"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"strconv"
	"sync"
	"time"

	"github.com/hashicorp/raft"

	"weed/internal/disk/reserve"
	"weed/internal/task/pause"
)

// checkpoint is Raft's snapshot of a DiskMachine. It has no data. It says that the machine's own file has reached a position, and so needs no entry up
// to an index. The file may be further on, because the machine skips commands that it has.
type checkpoint struct {
	Meta     raft.SnapshotMeta
	Position uint64
}

const (
	// backlogBytes bounds the committed entries that wait in memory for the machine.
	backlogBytes = 16 << 20
	// The log is kept for a follower that has made progress within holdTime, up to holdFactor times KeepBytes.
	holdTime   = 30 * time.Second
	holdFactor = 64
	// segmentsKept is the number of files that KeepBytes of log take.
	segmentsKept = 4
	// trimBeats is the least number of Timeouts.Heartbeat between two checkpoints whose only aim is to cut the log.
	trimBeats = 10
)

// checkpoint returns the last checkpoint, or the zero value.
func (o *onDisk) checkpoint() (c checkpoint) {
	if text, err := o.stable.Get(keySnapshot); err == nil {
		_ = json.Unmarshal(text, &c) // the file's checksum and format are right
	}
	return c
}

// checkpointRegularly goes by what the log has, and not by the time since the start. So restarts can't keep the log from being cut.
func (o *onDisk) checkpointRegularly(ctx context.Context) {
	atStart, trimmed := o.applied.Load(), time.Now()
	for {
		select {
		case <-ctx.Done():
			return
		case <-pause.Tick(2 * o.store.tick()):
		}
		if o.store.health.status().State.Broken() {
			continue
		}
		last, applied := o.checkpoint().Meta.Index, o.applied.Load()
		tight := !o.reserve.Refill() // then the log gives its space back
		due := applied > last && (tight || applied-last >= o.SnapshotEvery || o.log.BytesAfter(last) >= o.KeepBytes/2)
		// The log is cut only after a checkpoint, and the state may have shrunk since the last one. Raft takes none before its first command.
		if !due && applied > atStart && o.hasSurplus() && time.Since(trimmed) >= trimBeats*o.Timeouts.Heartbeat {
			due, trimmed = true, time.Now()
		}
		if due && o.isHealthy() {
			_ = o.store.raft.Snapshot().Error() // Raft logs it
		}
	}
}

// keptBytes returns how much of the log is kept for a server that was away.
func (o *onDisk) keptBytes() int64 {
	if o.Size == nil {
		return o.KeepBytes
	}
	return min(max(cmp.Or(o.Size(), o.KeepBytes), o.KeepBytes/16), o.KeepBytes)
}

// hasSurplus reports whether the log of a small state has a whole file more than is kept.
func (o *onDisk) hasSurplus() bool {
	kept := o.keptBytes()
	return kept < o.KeepBytes && o.log.BytesAfter(0) > kept+o.KeepBytes/segmentsKept
}

// Snapshot implements raft.FSM.
func (o *onDisk) Snapshot() (raft.FSMSnapshot, error) {
	return snapshotAdapter{bytes.NewReader(binary.BigEndian.AppendUint64(nil, o.machine.Position()))}, nil
}

// Restore implements raft.FSM. The machine has got its state before Raft has stored the snapshot.
func (o *onDisk) Restore(io.ReadCloser) error {
	o.applied.Store(o.checkpoint().Meta.Index)
	return nil
}

// checkpoints implements raft.SnapshotStore. The content of a snapshot is the position.
type checkpoints struct{ *onDisk }

func (c checkpoints) Create(version raft.SnapshotVersion, index, term uint64, members raft.Configuration, membersIndex uint64,
	_ raft.Transport) (raft.SnapshotSink, error) {
	return &checkpointSink{onDisk: c.onDisk, meta: raft.SnapshotMeta{Version: version, ID: strconv.FormatUint(index, 10), Index: index, Term: term,
		Configuration: members, ConfigurationIndex: membersIndex, Size: 8}}, nil
}

func (c checkpoints) List() ([]*raft.SnapshotMeta, error) {
	if last := c.checkpoint(); last.Meta.Index > 0 {
		return []*raft.SnapshotMeta{&last.Meta}, nil
	}
	return nil, nil
}

// Open returns the last checkpoint, which may be newer than the id.
func (c checkpoints) Open(string) (*raft.SnapshotMeta, io.ReadCloser, error) {
	last := c.checkpoint()
	return &last.Meta, io.NopCloser(bytes.NewReader(binary.BigEndian.AppendUint64(nil, last.Position))), nil
}

type checkpointSink struct {
	bytes.Buffer
	onDisk *onDisk
	meta   raft.SnapshotMeta
}

func (s *checkpointSink) ID() string    { return s.meta.ID }
func (s *checkpointSink) Cancel() error { return nil }

// Close records the checkpoint once the machine's file has its position. Raft may call Close twice.
func (s *checkpointSink) Close() error {
	o := s.onDisk
	if s.Len() != 8 {
		return fmt.Errorf("a snapshot of %d bytes is no position", s.Len())
	}
	next := checkpoint{Meta: s.meta, Position: binary.BigEndian.Uint64(s.Bytes())}
	if at := o.machine.Position(); at < next.Position {
		return fmt.Errorf("the state is at position %d, and the snapshot needs %d", at, next.Position)
	}
	text, err := json.Marshal(next)
	if err != nil {
		return err
	}
	o.saving.Lock()
	defer o.saving.Unlock()
	if stored, _ := o.stable.Get(keySnapshot); bytes.Equal(stored, text) || o.checkpoint().Meta.Index > next.Meta.Index {
		return nil
	}
	if err := o.callMachine(o.machine.Sync); err != nil {
		return err
	}
	return o.stable.Set(keySnapshot, text)
}

// keptLog adds to the log what depends on the machine and on the followers.
type keptLog struct {
	raft.LogStore
	onDisk *onDisk
}

func (l keptLog) StoreLog(entry *raft.Log) error { return l.StoreLogs([]*raft.Log{entry}) }

// StoreLogs waits while the machine is behind. Raft itself would queue 128 batches for it, of any size.
func (l keptLog) StoreLogs(entries []*raft.Log) error {
	o := l.onDisk
	began := time.Now()
	for r := o.store.started.Load(); r != nil && o.log.BytesAfter(o.applied.Load())-o.log.BytesAfter(r.AppliedIndex()) > backlogBytes; {
		if time.Since(began) > o.Timeouts.Heartbeat { // Raft's main loop waits, too
			return errors.New("the state machine is too far behind the log")
		}
		<-time.After(time.Millisecond)
	}
	// Commands keep coming, and must leave enough space for the votes of the next election.
	err := o.reserve.SpendHalf(func() error { return l.LogStore.StoreLogs(entries) })
	if reserve.IsNoSpace(err) && len(entries) == 1 && entries[0].Type != raft.LogCommand {
		return o.reserve.Spend(func() error { return l.LogStore.StoreLogs(entries) })
	}
	return err
}

// DeleteRange keeps more of the start of the log than Raft asks for.
func (l keptLog) DeleteRange(from, to uint64) error {
	o := l.onDisk
	if last, _ := l.LastIndex(); to >= last || !o.reserve.Refill() {
		return l.LogStore.DeleteRange(from, to)
	}
	needed, kept := o.followers.oldestNeeded(), o.keptBytes()
	for to >= from && (o.log.BytesAfter(to) < kept || to >= needed && o.log.BytesAfter(to) < holdFactor*o.KeepBytes) {
		to--
	}
	if to < from {
		return nil
	}
	return l.LogStore.DeleteRange(from, to)
}

// followers knows from which index on the followers of this leader need the log.
type followers struct {
	mu    sync.Mutex
	needs map[raft.ServerID]need
}

type need struct {
	index uint64
	until time.Time // zero while a transfer lasts
}

func (f *followers) note(id raft.ServerID, n need) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.needs == nil {
		f.needs = map[raft.ServerID]need{}
	}
	f.needs[id] = n
}

func (f *followers) oldestNeeded() uint64 {
	f.mu.Lock()
	defer f.mu.Unlock()
	oldest := ^uint64(0)
	for id, n := range f.needs {
		if !n.until.IsZero() && time.Now().After(n.until) {
			delete(f.needs, id)
		} else {
			oldest = min(oldest, n.index)
		}
	}
	return oldest
}
