package raftstore

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"math"
	"os"
	"path/filepath"
	"sync"
	"sync/atomic"

	"github.com/hashicorp/raft"

	"weed/internal/cluster/clusterid"
	"weed/internal/disk/reserve"
	"weed/internal/disk/vfs"
	"weed/raftstore/internal/seglog"
)

// DiskMachine is a state that lives in a file of its own, which nobody else may have open. The state has a position, which each command that takes
// effect raises by one. After a start, and after Receive, commands are applied again that the state already has; the machine must skip them.
type DiskMachine interface {
	// Apply applies a committed command, and may keep it. The error goes to the proposer. Apply may block.
	Apply(command []byte) error
	// Position returns the position of the state.
	Position() uint64
	// Sync makes the state durable up to its position. It fails if the machine has not been able to apply a command.
	Sync() error
	// Send writes the state while commands are applied. The receiver gets the position from before the call, and is complete only after it has
	// applied the commands from there to the end of the call.
	Send(ctx context.Context, to io.Writer) error
	// Receive reads what Send has written, calls before, and then replaces the state durably, unless the present state has a higher position.
	Receive(from io.Reader, before func() error) error
	// Reset goes back to the empty state at position 0.
	Reset() error
	// Healthy reports whether the machine applies commands. A server with another machine asks for no votes.
	Healthy() bool
}

// DiskConfig is a Config for a DiskMachine. Cluster, Meet, Claimed and Admit are not needed.
type DiskConfig struct {
	Config
	// Seed says that the machine has a state that the cluster is to begin with. It counts only while the directory is part of no cluster.
	Seed bool
	// KeepBytes is how much of the log is kept, so that a server that was away needs no snapshot (default 64 MiB).
	KeepBytes int64
	// Size returns the bytes of the machine's state without waiting, or 0 if it does not know them. It may be nil. A small state is cheaper to
	// send than a long log, so less than KeepBytes is kept for it.
	Size func() int64
	// Fail is required. It is told why this server must not go on: ErrTwoStates or ErrSuperseded. It may be called repeatedly, and must not block.
	Fail func(error)
	// Probe reads from the machine's file, so that reads which hang are noticed. Close closes the machine, as the last step of Store.Close.
	// Each may be nil.
	Probe func()
	Close func() error
}

// MemberName is a file in the directory of a DiskMachine. It exists before the cluster changes the machine for the first time.
const MemberName = "member"

// Keys of the stable store of a DiskMachine.
var (
	keySnapshot = []byte("Snapshot") // JSON of a checkpoint
	keyBase     = []byte("Base")     // the log can't rebuild a state that has a lower position
	keySettled  = []byte("Settled")  // a received state is complete once the log has been applied up to this index
)

// onDisk is what a Store with a DiskMachine has in addition. It is the raft.FSM.
type onDisk struct {
	DiskConfig
	store   *Store // nil while the directory is recovered
	machine DiskMachine
	stable  *stableFile
	log     *seglog.Log
	reserve *reserve.File

	applied   atomic.Uint64 // the index of the last command that the machine has got
	refused   atomic.Uint64 // the index of the last command for which it has returned an error
	received  atomic.Uint64 // bytes of all transfers to this server
	receiving sync.Mutex    // held during a transfer to this server
	saving    sync.Mutex    // held while a checkpoint is recorded
	followers followers
}

// OpenOnDisk is Open for a DiskMachine. Even a server without peers founds its cluster only after the call has returned.
//
// Errors: ErrConfig, ErrDamaged, ErrFormat, *AddressChangedError, *OriginalPeerError, or those of the disk. The Listener is closed on error.
func OpenOnDisk(cfg DiskConfig, machine DiskMachine) (*Store, error) {
	return open(cfg.Config, func(s *Store, _ *logBridge) (_ raft.FSM, err error) {
		cfg.Config = s.cfg
		if s.onDisk, s.disk, err = openOnDisk(cfg, machine); err != nil {
			return nil, err
		}
		s.words, s.onDisk.store, s.stream.receive = onDiskWords, s, s.onDisk.receive
		s.health = newHealth(&s.cfg, stableName, cfg.Probe)
		return s.onDisk, nil
	})
}

func openOnDisk(cfg DiskConfig, machine DiskMachine) (_ *onDisk, _ *disk, err error) {
	cfg.KeepBytes = cmp.Or(cfg.KeepBytes, 64<<20)
	if err := os.MkdirAll(cfg.Dir, 0o750); err != nil {
		return nil, nil, fmt.Errorf("create raft directory: %w", err)
	}
	if err := vfs.OS.SyncDir(filepath.Dir(cfg.Dir)); err != nil {
		return nil, nil, err
	}
	o := &onDisk{DiskConfig: cfg, machine: machine, reserve: reserve.New(vfs.OS, filepath.Join(cfg.Dir, reserveName), 8*reserveBytes)}
	if o.stable, err = openStableFile(cfg.Dir, o.reserve); err != nil {
		return nil, nil, err
	}
	if o.log, err = seglog.Open(vfs.OS, cfg.Dir, cfg.KeepBytes/segmentsKept); errors.Is(err, seglog.ErrDamaged) {
		return nil, nil, fmt.Errorf("%w: %w", ErrDamaged, err)
	} else if err != nil {
		return nil, nil, err
	}
	if err := o.checkFiles(); err != nil {
		return nil, nil, errors.Join(err, o.log.Close())
	}
	o.applied.Store(o.checkpoint().Meta.Index)
	watched := &watchedLogs{LogStore: keptLog{o.log, o}}
	return o, &disk{stable: closingStable{o.stable, o.log}, logs: watched, watched: watched, snapshots: checkpoints{o}, damage: o.log.Damage,
		format: firstFormat, reserve: o.reserve}, nil
}

type closingStable struct {
	*stableFile
	io.Closer
}

// checkFiles finds files that were lost, or were replaced by older ones.
func (o *onDisk) checkFiles() error {
	first, _ := o.log.FirstIndex() // never fails
	last := o.checkpoint()
	_, noOrigin := o.stable.Get(keyOrigin)
	switch need := max(last.Position, o.stable.number(keyBase)); {
	case first == 0 && last.Meta.Index == 0:
		return nil // the server joins like an empty one
	case noOrigin != nil:
		return fmt.Errorf("%w: %s is missing", ErrDamaged, filepath.Join(o.Dir, stableName))
	case first > last.Meta.Index+1:
		return fmt.Errorf("%w: the log in %s lacks the entries from %d to %d", ErrDamaged, o.Dir, last.Meta.Index+1, first-1)
	case o.machine.Position() < need:
		return fmt.Errorf("%w: the state is at position %d, and the log in %s continues at %d", ErrDamaged, o.machine.Position(), o.Dir, need)
	}
	return nil
}

func (o *onDisk) configure(rc *raft.Config) {
	rc.NoSnapshotRestoreOnStart = true
	rc.SnapshotThreshold = math.MaxUint64 // checkpointRegularly decides, by bytes
	rc.TrailingLogs = 1                   // keptLog decides
	rc.MaxAppendEntries = 16              // an entry may have a megabyte
}

// Apply implements raft.FSM.
func (o *onDisk) Apply(entry *raft.Log) any {
	defer o.applied.Store(entry.Index)
	if err := o.callMachine(func() error { return o.machine.Apply(entry.Data) }); err != nil {
		o.refused.Store(entry.Index)
		return err
	}
	return nil
}

// callMachine watches a call, unless the directory is being recovered.
func (o *onDisk) callMachine(do func() error) error {
	if o.store == nil {
		return do()
	}
	return o.store.health.callMachine(do)
}

func (o *onDisk) isHealthy() bool { return o.machine.Healthy() && o.log.Damage() == nil }

// begin prepares the machine for a cluster. Any state but a seed's is from another cluster, or is incomplete.
func (o *onDisk) begin() error {
	if !o.Seed {
		if err := o.machine.Reset(); err != nil {
			return err
		}
	}
	return errors.Join(o.stable.SetUint64(keySettled, 0), o.stable.SetUint64(keyBase, o.machine.Position()))
}

func (o *onDisk) mark() error {
	if _, err := os.Stat(filepath.Join(o.Dir, MemberName)); err == nil {
		return nil
	}
	return vfs.Replace(vfs.OS, filepath.Join(o.Dir, MemberName), 0o660, nil)
}

// meetState ends a seed that has met another state.
func (o *onDisk) meetState(other string) error {
	err := fmt.Errorf("%w, %s and %s", ErrTwoStates, o.ID, other)
	o.Fail(err)
	return err
}

// meetStranger hears of the origin of a former member. Servers of the old cluster may still be a majority, and must not serve its state.
func (o *onDisk) meetStranger(id, theirs, ours string) {
	other, _ := clusterid.Parse(theirs) // a malformed id is no id
	own, _ := clusterid.Parse(ours)
	if other.Compare(own) == clusterid.Supersedes {
		o.Fail(fmt.Errorf("%w, which %s belongs to", ErrSuperseded, id))
	}
}

// Damage returns the damage that was found in the log since Open and is not repaired, or nil.
func (s *Store) Damage() error { return s.disk.damage() }

// Resign has the leader, which must be another server, take this server out of the cluster. After nil the others have a majority without it, and its
// directory may be emptied.
func (s *Store) Resign(ctx context.Context) error {
	// An earlier call may have taken effect although it failed. No leader calls this server then, and only the roll call tells who leads.
	leader, _ := s.Leader()
	if leader = cmp.Or(leader, s.attendance.otherLeader()); leader == "" || leader == s.cfg.ID {
		return ErrNoLeader
	}
	_, err := s.messenger.ask(ctx, leader, opForget)
	return err
}

// RecoverOnDisk is Recover for a DiskMachine. It calls agree before it changes anything. Servers of the old cluster get ErrSuperseded when they meet
// a server of the new one.
//
// Errors: ErrNoState, ErrDamaged, ErrFormat, that of agree, or those of the disk and the machine.
func RecoverOnDisk(dir string, logger *slog.Logger, machine DiskMachine, agree func(Remains) error) (err error) {
	o, d, err := openOnDisk(DiskConfig{Config: Config{Dir: dir}}, machine)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, d.close()) }()
	found, err := d.remains(dir, logger)
	if err != nil {
		return err
	}
	if found.LastIndex == 0 || found.LastIndex < o.stable.number(keySettled) {
		return fmt.Errorf("%s had not caught up with its cluster, and is incomplete: %w", dir, ErrNoState)
	}
	if err := agree(found); err != nil {
		return err
	}
	// First, because the machine gets commands that were never committed.
	old, err := d.origin()
	if err == nil {
		err = d.setOrigin(origin(clusterid.ID(old).Next()))
	}
	if err != nil {
		return err
	}
	return d.recover(found.ID, logger, o, machine.Sync)
}
