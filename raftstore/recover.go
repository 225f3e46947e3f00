package raftstore

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"

	"github.com/hashicorp/raft"
)

// ErrNoState says that a directory has nothing of a cluster.
var ErrNoState = errors.New("no master has kept anything there")

// Remains is what a directory has of a cluster.
type Remains struct {
	ID        string   // address under which the directory was last used
	Voters    []string // of the cluster, as far as the directory knows
	Members   []string // voters and others
	LastIndex uint64   // of the log, whether that entry was committed or not
}

// Recover makes a cluster of one of a directory that no server uses, for when a majority of its cluster is lost for good.
// It brings machine, which must be empty, to all that the directory knows, and calls decide before it changes anything:
// that may change the machine, and returns the origin of the new cluster, which keeps the servers of the old one out. An
// error of decide leaves all as it was, and is returned.
//
// Entries that were never committed count as if they were: nobody is left to say. One that ends half-way leaves a
// directory that belongs to no cluster and can be recovered again.
//
// Errors: ErrNoState, ErrInUse, ErrFormat, that of decide, or those of the disk.
func Recover(dir string, logger *slog.Logger, machine StateMachine, decide func(Remains) (origin [16]byte, err error)) (err error) {
	return withStopped(dir, logger, machine, false, func(d *disk, found Remains) error {
		return d.recover(found.ID, logger, machineAdapter{machine}, func() error {
			o, err := decide(found)
			if err != nil {
				return err
			}
			// First, so that no server of the old cluster reaches this one half-way.
			return errors.Join(d.setOrigin(o), d.stable.Set(keyRecovered, []byte("yes")))
		})
	})
}

// Inspect brings machine, which must be empty, to all that a directory knows. No server may use the directory, and it is not changed.
//
// Errors: ErrNoState, ErrInUse, ErrFormat, or those of the disk.
func Inspect(dir string, machine StateMachine) (remains Remains, err error) {
	logger, stop := slog.New(slog.DiscardHandler), errors.New("all is read")
	err = withStopped(dir, logger, machine, true, func(d *disk, found Remains) error {
		remains = found
		if err := d.recover(found.ID, logger, machineAdapter{machine}, func() error { return stop }); !errors.Is(err, stop) {
			return err
		}
		return nil
	})
	return remains, err
}

func withStopped(dir string, logger *slog.Logger, machine StateMachine, readOnly bool, use func(*disk, Remains) error) (err error) {
	if _, err := os.Stat(filepath.Join(dir, logName)); errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("%s: %w", dir, ErrNoState)
	}
	d, err := openDiskFor(dir, machine, &logBridge{to: logger, name: "raft"}, readOnly)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, d.close()) }()
	found, err := d.remains(dir, logger)
	if err != nil {
		return err
	}
	return use(d, found)
}

// offline returns what Raft needs to work on a directory without a server.
func offline(id string, logger *slog.Logger) (*raft.Config, raft.Transport) {
	rc := raft.DefaultConfig()
	rc.LocalID, rc.Logger, rc.NoLegacyTelemetry = raft.ServerID(id), &logBridge{to: logger, name: "raft"}, true
	_, transport := raft.NewInmemTransport(raft.ServerAddress(id)) // it only spells addresses
	return rc, transport
}

func (d *disk) remains(dir string, logger *slog.Logger) (found Remains, err error) {
	if found.ID, err = d.ownID(); err != nil {
		return found, fmt.Errorf("read own id in %s: %w", dir, err)
	}
	hasState, err := raft.HasExistingState(d.logs, d.stable, d.snapshots)
	if err != nil {
		return found, fmt.Errorf("look for raft state in %s: %w", dir, err)
	}
	if !hasState || found.ID == "" {
		return found, fmt.Errorf("%s: %w", dir, ErrNoState)
	}
	rc, transport := offline(found.ID, logger)
	stored, err := storedConfiguration(dir, d, *rc, transport)
	if err != nil {
		return found, err
	}
	found.Voters, found.Members = votersOf(stored), idsOf(stored)
	if found.LastIndex, err = d.lastIndex(); err != nil {
		return found, fmt.Errorf("read the end of the log in %s: %w", dir, err)
	}
	return found, nil
}

// recover applies the whole log, calls before, and then makes id the only member. An error of before is returned as it is.
func (d *disk) recover(id string, logger *slog.Logger, fsm raft.FSM, before func() error) error {
	return d.rewrite(id, []string{id}, logger, fsm, before)
}

// rewrite is recover with any list of voters. id is the id of the directory.
func (d *disk) rewrite(id string, voters []string, logger *slog.Logger, fsm raft.FSM, before func() error) error {
	var refused error
	rc, transport := offline(id, logger)
	last := survivor{fsm, func() error {
		refused = before()
		return refused
	}}
	err := raft.RecoverCluster(rc, last, d.logs, d.stable, d.snapshots, transport, configurationOf(voters))
	if refused != nil || err == nil {
		return refused
	}
	return fmt.Errorf("recover raft state: %w", err)
}

// survivor asks before the first change: Raft takes a snapshot of what it has read and writes that.
type survivor struct {
	raft.FSM
	before func() error
}

func (s survivor) Snapshot() (raft.FSMSnapshot, error) {
	if err := s.before(); err != nil {
		return nil, err
	}
	return s.FSM.Snapshot()
}

// lastIndex returns the index of the last entry that the directory knows.
func (d *disk) lastIndex() (uint64, error) {
	last, err := d.logs.LastIndex()
	if err != nil {
		return 0, err
	}
	snapshots, err := d.snapshots.List()
	if len(snapshots) > 0 {
		last = max(last, snapshots[0].Index)
	}
	return last, err
}

// Recovered reports whether the directory was recovered, and its owner has not said CaughtUp since.
func (s *Store) Recovered() bool { return s.recovered.Load() }

// CaughtUp ends what Recovered reports.
func (s *Store) CaughtUp() error {
	return s.await(context.Background(), func() error {
		if err := s.disk.stable.Set(keyRecovered, nil); err != nil {
			return fmt.Errorf("write to %s: %w", s.cfg.Dir, err)
		}
		s.recovered.Store(false)
		return nil
	})
}
