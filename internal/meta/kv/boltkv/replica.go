package boltkv

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"

	"go.etcd.io/bbolt"

	"weed/filer/store"
	"weed/internal/meta/kv"
)

const (
	// GroupDir is the directory beside the file in which the group keeps its log.
	GroupDir = "raft"
	// MemberFile exists once the group may have changed the file. A commit outside of the group would then reuse one of the group's numbers.
	MemberFile = GroupDir + "/member"

	// maxProposalBytes bounds a batch. The group holds several batches in memory for each member.
	maxProposalBytes = 1 << 20
)

var (
	// ErrReplica says that a directory can only be opened by OpenReplica.
	ErrReplica = errors.New("the store is one copy of a group, and must not be changed alone: start the server with the -peers of the group")
	// ErrStale says that the engine already has a commit with the number of a record. The record changes nothing.
	ErrStale = errors.New("another commit has this number")
	// ErrStalled says that Update has stopped waiting for a disk. The change may still take effect.
	ErrStalled = fmt.Errorf("%w: the commit waits for a disk", store.ErrUnavailable)
)

// Replica is an Engine whose commits are ordered and made durable by a group. The replica that leads runs transactions, and proposes their
// result as a numbered record. Every replica applies a record only if its number is the next one. So a record takes effect only on the state that it
// was computed from, and a record may be applied again after a restart.
type Replica struct{ *Engine }

// IsReplica reports whether a directory belongs to a group.
func IsReplica(dir string) bool {
	_, err := os.Stat(filepath.Join(dir, MemberFile))
	return err == nil
}

// Group is what a Replica needs of its group.
type Group struct {
	// Propose passes a record to Apply of all replicas, and returns what Apply of this replica has returned. The replica does not use the
	// record's memory again.
	Propose func(record []byte) error
	// Stalled returns a channel that is closed while Update is not to wait. It may be nil.
	Stalled func() <-chan struct{}
	// TakeTurn reports whether the replica may work on shrinking its file for the next moment.
	TakeTurn func(context.Context) bool
}

// OpenReplica opens the engine in a directory, which may have been used by Open before.
func OpenReplica(dir string, log *slog.Logger, group Group) (Replica, error) {
	cfg := usualConfig(log)
	cfg.propose, cfg.stalled, cfg.takeTurn = group.Propose, group.Stalled, group.TakeTurn
	return openReplica(dir, cfg)
}

func openReplica(dir string, cfg config) (Replica, error) {
	e, err := openWith(dir, cfg)
	if errors.Is(err, errDamaged) {
		err = fmt.Errorf("%w: %w", store.ErrDamaged, err)
	}
	if err != nil {
		return Replica{}, err
	}
	r := Replica{e}
	// The engine's own logs are not written from now on, so the file needs all that they have.
	if err = r.Sync(); errors.Is(err, store.ErrDamaged) {
		err = nil // Damage reports it
	}
	if err == nil && !e.HasChecksums() {
		err = fmt.Errorf("%s has the format of an older release, and a group needs the current format: the log says why it was not migrated", e.file().path)
	}
	if err != nil {
		return Replica{}, errors.Join(err, e.Close())
	}
	return r, nil
}

// Applied returns the number of the last commit.
func (r Replica) Applied() uint64 { return r.Latest().Position }

// Sync makes all applied commits durable in the file. Until then the group's log has to keep them.
func (r Replica) Sync() error { return r.do(r.drain) }

// Apply applies a committed record, whose memory the replica keeps. Errors: ErrStale; store.ErrDamaged; after any other error the same record
// has to be applied again.
func (r Replica) Apply(record []byte) error {
	return r.do(func() error { return r.applyRecord(record) })
}

// propose waits until the group has decided on a batch. Earlier records may arrive first, so the committer keeps running tasks.
func (e *Engine) propose(t *txn) error {
	if err := e.db.knownDamage(); err != nil {
		return err
	}
	record := encodeRecord(nil, 0, t.changed.commit())
	t.record, e.proposed = record, t
	defer func() { e.proposed = nil }()
	decided := make(chan error, 1)
	go func() { decided <- e.cfg.propose(record) }()
	for {
		select {
		case err := <-decided:
			return err
		case task := <-e.tasks:
			task()
		}
	}
}

func (e *Engine) applyRecord(record []byte) error {
	number, payload, ok := parseRecord(0, record)
	switch {
	case !ok:
		return e.db.damaged("a commit of the group has a wrong checksum")
	case number <= e.Position:
		return ErrStale
	case number > e.Position+1:
		return e.db.damaged(fmt.Sprintf("it lacks the commits %d to %d of its group", e.Position+1, number-1))
	case e.proposed != nil && bytes.Equal(e.proposed.record, record):
		return e.keep(e.proposed)
	}
	var lastID uint64
	replay := &change{write: func(t kv.Txn) (err error) {
		lastID, err = decodePayload(payload, func(w kv.Write) {
			if w.Value == nil {
				t.Delete(w.Table, w.Key)
			} else {
				t.Put(w.Table, w.Key, w.Value)
			}
		})
		return err
	}}
	t, err := e.run([]*change{replay}, nil)
	if err = cmp.Or(err, replay.err); err != nil {
		return err
	}
	t.record, t.changed.LastID, e.lastID = record, lastID, max(e.lastID, lastID)
	return e.keep(t)
}

// Peek reads a stopped store, and changes nothing. Errors: os.ErrNotExist, ErrInUse, store.ErrDamaged.
func Peek(dir string, read func(kv.Reader) error) (err error) {
	path := filepath.Join(dir, FileName)
	if _, err := os.Stat(path); err != nil {
		return err
	}
	f, err := openBolt(path, bbolt.Options{ReadOnly: true})
	if err != nil {
		return withAdvice(err)
	}
	defer func() { err = errors.Join(err, f.Close()) }()
	return withAdvice(f.inspect(func(s *snapshot) error {
		f.legacy = s.format < format
		logged, err := readLogs(dir, s.header)
		if err != nil {
			return err
		}
		r := &reader{layers: [3]*generation{logged}, position: logged.Position, floors: &floors{}, snap: s}
		err = read(r)
		return cmp.Or(r.err, err)
	}))
}

// MoveFiles moves the files of a stopped store into another directory, which is created. The group's log is not moved.
func MoveFiles(dir, to string) error {
	if err := os.MkdirAll(to, 0o750); err != nil {
		return err
	}
	for _, name := range []string{FileName, logName(0), logName(1), scrubName} {
		if err := os.Rename(filepath.Join(dir, name), filepath.Join(to, name)); err != nil && !errors.Is(err, os.ErrNotExist) {
			return err
		}
	}
	return nil
}
