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
	if _, err := os.Stat(filepath.Join(dir, logName)); errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("%s: %w", dir, ErrNoState)
	}
	bridge := &logBridge{to: logger, name: "raft"}
	d, err := openDisk(dir, machine, bridge)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, d.close()) }()
	found := Remains{}
	if found.ID, err = d.ownID(); err != nil {
		return fmt.Errorf("read own id in %s: %w", dir, err)
	}
	hasState, err := raft.HasExistingState(d.logs, d.bolt, d.snapshots)
	if err != nil {
		return fmt.Errorf("look for raft state in %s: %w", dir, err)
	}
	if !hasState || found.ID == "" {
		return fmt.Errorf("%s: %w", dir, ErrNoState)
	}
	rc := raft.DefaultConfig()
	rc.LocalID, rc.Logger, rc.NoLegacyTelemetry = raft.ServerID(found.ID), bridge, true
	_, transport := raft.NewInmemTransport(raft.ServerAddress(found.ID)) // it only spells addresses
	stored, err := storedConfiguration(dir, d, *rc, transport)
	if err != nil {
		return err
	}
	found.Voters, found.Members = votersOf(stored), idsOf(stored)
	if found.LastIndex, err = d.lastIndex(); err != nil {
		return fmt.Errorf("read the end of the log in %s: %w", dir, err)
	}
	var refused error
	last := survivor{machineAdapter{machine}, func() error {
		var o origin
		if o, refused = decide(found); refused != nil {
			return refused
		}
		// First, so that no server of the old cluster reaches this one half-way.
		return errors.Join(d.setOrigin(o), d.bolt.Set(keyRecovered, []byte("yes")))
	}}
	err = raft.RecoverCluster(rc, last, d.logs, d.bolt, d.snapshots, transport, configurationOf([]string{found.ID}))
	if refused != nil {
		return refused
	}
	if err != nil {
		return fmt.Errorf("recover raft state in %s: %w", dir, err)
	}
	return nil
}

// survivor asks before the first change: Raft takes a snapshot of what it has read and writes that.
type survivor struct {
	machineAdapter
	before func() error
}

func (s survivor) Snapshot() (raft.FSMSnapshot, error) {
	if err := s.before(); err != nil {
		return nil, err
	}
	return s.machineAdapter.Snapshot()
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
		if err := s.disk.bolt.Set(keyRecovered, nil); err != nil {
			return fmt.Errorf("write to %s: %w", s.cfg.Dir, err)
		}
		s.recovered.Store(false)
		return nil
	})
}
