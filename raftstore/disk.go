package raftstore

import (
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"
	raftboltdb "github.com/hashicorp/raft-boltdb/v2"
	"go.etcd.io/bbolt"
	bolterrors "go.etcd.io/bbolt/errors"

	"weed/internal/disk/reserve"
	"weed/internal/disk/vfs"
)

const (
	logName = "raft.db"
	// lockWait is how long the log's lock is waited for: a predecessor gives its port back a moment before.
	lockWait        = 200 * time.Millisecond
	logCacheEntries = 512
	keepSnapshots   = 2
)

// Keys of the stable store beside Raft's own.
var (
	keyOwnID       = []byte("OwnID")       // id under which the directory was last used
	keyNextID      = []byte("NextID")      // id that a lone voter was about to move to
	keyOrigin      = []byte("Origin")      // origin of the cluster that the state belongs to
	keyRecovered   = []byte("Recovered")   // not empty from Recover until CaughtUp
	keyIncarnation = []byte("Incarnation") // drawn when the directory was created
	keyFounders    = []byte("Founders")    // incarnations that were seen empty before the bootstrap
	keyFormat      = []byte("Format")      // see format.go
)

// disk is what lies under a Store's directory.
type disk struct {
	stable    stableStore
	logs      raft.LogStore
	watched   *watchedLogs // under logs
	snapshots raft.SnapshotStore
	damage    func() error // of the log, since Open
	reserve   *reserve.File
	files     masterFiles  // below stable, logs and snapshots; zero with a DiskMachine
	machine   StateMachine // says which format is needed; nil with a DiskMachine

	mu     sync.Mutex // guards format, and the values that it seals
	format uint64
}

// masterFiles are the stores of a StateMachine.
type masterFiles struct {
	bolt      *summedBolt
	snapshots summedSnapshots
}

// stableStore keeps the term, the vote and the keys above. Close also closes the log.
type stableStore interface {
	raft.StableStore
	io.Closer
}

func openDisk(dir string, machine StateMachine, logger hclog.Logger) (*disk, error) {
	return openDiskFor(dir, machine, logger, false)
}

func openDiskFor(dir string, machine StateMachine, logger hclog.Logger, readOnly bool) (*disk, error) {
	// Raft would create the directory of the snapshots with access for all users.
	if err := os.MkdirAll(filepath.Join(dir, snapshotsName), 0o750); err != nil {
		return nil, fmt.Errorf("create raft directory: %w", err)
	}
	_, known := machine.Format()
	path := filepath.Join(dir, logName)
	found, err := surveyBolt(path, known)
	if err != nil {
		return nil, fmt.Errorf("open raft log in %s: %w", dir, err)
	}
	var findings []string // checkSnapshots decides whether they matter
	snapshots := summedSnapshots{dir: filepath.Join(dir, snapshotsName), damaged: func(what string) { findings = append(findings, what) }}
	if snapshots.FileSnapshotStore, err = raft.NewFileSnapshotStoreWithLogger(dir, keepSnapshots, logger); err == nil {
		err = found.checkSnapshots(snapshots)
	}
	if err != nil && len(findings) > 0 {
		err = fmt.Errorf("%w: %s", err, strings.Join(findings, ", and "))
	}
	if err == nil && !readOnly {
		err = snapshots.removeWrong()
	}
	if err != nil {
		return nil, fmt.Errorf("open raft snapshots in %s: %w", dir, err)
	}
	bolt := &summedBolt{path: path, readOnly: readOnly, values: found.values, sums: found.sums, entries: found.entries}
	bolt.complete.Store(found.complete)
	snapshots.damaged = func(what string) { _ = bolt.damagedAt(snapshots.dir, what) }
	if bolt.bolt, err = openBolt(path, readOnly); err != nil {
		return nil, fmt.Errorf("open raft log in %s: %w", dir, err)
	}
	d := &disk{reserve: bolt.bolt.reserve, stable: bolt, machine: machine, snapshots: snapshots, damage: bolt.Damage, files: masterFiles{bolt, snapshots}}
	if err = d.loadFormat(); err == nil && !found.complete && !readOnly {
		err = bolt.completeSums(found)
	}
	if err == nil {
		d.watched = &watchedLogs{LogStore: raisingLogs{bolt, d}}
		d.logs, err = raft.NewLogCache(logCacheEntries, d.watched)
	}
	if err != nil {
		return nil, errors.Join(fmt.Errorf("open raft log in %s: %w", dir, err), bolt.bolt.Close())
	}
	return d, nil
}

func openBolt(path string, readOnly bool) (reservedBolt, error) {
	bolt := reservedBolt{reserve: reserve.New(vfs.OS, filepath.Join(filepath.Dir(path), reserveName), reserveBytes)}
	err := bolt.reserve.Spend(func() (err error) { // opening writes, too
		bolt.BoltStore, err = raftboltdb.New(raftboltdb.Options{
			Path: path,
			BoltOptions: &bbolt.Options{
				Timeout:        lockWait,
				ReadOnly:       readOnly,
				NoFreelistSync: true,
				FreelistType:   bbolt.FreelistMapType,
				OpenFile: func(name string, flag int, perm os.FileMode) (_ *os.File, err error) {
					bolt.file, err = os.OpenFile(name, flag, perm)
					return bolt.file, err
				},
			},
			MsgpackUseNewTimeFormat: true,
		})
		return err
	})
	if errors.Is(err, bolterrors.ErrTimeout) {
		err = ErrInUse
	}
	return bolt, vfs.ExplainMapping(err)
}

func (d *disk) close() error { return d.stable.Close() }

// ownID returns the id under which the directory was last used, "" if it never was.
func (d *disk) ownID() (string, error) { return d.unsealed(keyOwnID) }

// text returns what is stored under a key, "" if nothing is.
func (d *disk) text(key []byte) (string, error) {
	stored, err := d.stable.Get(key)
	if errors.Is(err, raftboltdb.ErrKeyNotFound) {
		return "", nil
	}
	return string(stored), err
}

func (d *disk) setOwnID(id string) error { return d.setSealed(keyOwnID, id) }

// incarnation returns what tells this directory from another one that the same server had before.
func (d *disk) incarnation() (string, error) {
	stored, err := d.stable.Get(keyIncarnation)
	if errors.Is(err, raftboltdb.ErrKeyNotFound) {
		stored = []byte(rand.Text())
		err = d.stable.Set(keyIncarnation, stored)
	}
	return string(stored), err
}

// founders returns the incarnations that took part in the bootstrap, as far as this server saw or was told.
func (d *disk) founders() ([]string, error) {
	stored, err := d.text(keyFounders)
	return strings.Fields(stored), err
}

func (d *disk) setFounders(incarnations []string) error {
	return d.stable.Set(keyFounders, []byte(strings.Join(incarnations, " ")))
}

// origin returns the origin of the cluster that the state belongs to.
func (d *disk) origin() (origin, error) {
	stored, err := d.unsealed(keyOrigin)
	if err == nil && len(stored) != len(origin{}) {
		err = fmt.Errorf("origin of %d bytes", len(stored))
	}
	if err != nil {
		return origin{}, err
	}
	return origin([]byte(stored)), nil
}

func (d *disk) setOrigin(o origin) error { return d.setSealed(keyOrigin, string(o[:])) }

// machineAdapter gives a StateMachine the shape that raft wants.
type machineAdapter struct{ machine StateMachine }

func (a machineAdapter) Apply(entry *raft.Log) any { return a.machine.Apply(entry.Data) }

// StoreConfiguration implements raft.ConfigurationStore. Without it Raft takes no snapshot between a change of members and the next
// command, so a damaged snapshot could not be replaced when a new member needs it.
func (machineAdapter) StoreConfiguration(uint64, raft.Configuration) {}

func (a machineAdapter) Snapshot() (raft.FSMSnapshot, error) {
	state, err := a.machine.Snapshot()
	if err != nil {
		return nil, err
	}
	return snapshotAdapter{state}, nil
}

// Restore leaves closing to raft, which does it whatever happens here.
func (a machineAdapter) Restore(from io.ReadCloser) error { return a.machine.Restore(from) }

type snapshotAdapter struct{ state io.WriterTo }

func (s snapshotAdapter) Persist(sink raft.SnapshotSink) error {
	if _, err := s.state.WriteTo(sink); err != nil {
		return errors.Join(err, sink.Cancel())
	}
	return sink.Close()
}

func (snapshotAdapter) Release() {}

// blindMachine lets raft read the configuration in a directory without touching the real state.
type blindMachine struct{}

func (blindMachine) Apply(*raft.Log) any                 { return nil }
func (blindMachine) Snapshot() (raft.FSMSnapshot, error) { return nil, errors.ErrUnsupported }
func (blindMachine) Restore(io.ReadCloser) error         { return nil }
