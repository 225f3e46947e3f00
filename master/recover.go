package master

import (
	"fmt"
	"log/slog"
	"math"
	"path/filepath"

	"weed/internal/blob"
	"weed/internal/cluster/clusterid"
	"weed/master/internal/node"
	"weed/master/internal/recovery"
	"weed/master/state"
	"weed/raftstore"
)

// Survivor is what a master's directory has of a cluster that lost its majority.
type Survivor struct {
	raftstore.Remains
	Cluster      string // the id of the cluster
	Store        string // the id of the store that the cluster serves
	LastKey      blob.Key
	LastVolumeID blob.VolumeID
	Volumes      int
	Servers      int // volume servers
	// ServerAddresses are where those servers were last.
	ServerAddresses []string
	// Copies lists the volumes of which each server has a copy, by the server's name.
	Copies map[string][]blob.VolumeID
	// KeyChanges counts the changes of S3 keys, users and policies. Sealed has the sealed part of each of these records.
	KeyChanges uint64
	Sealed     [][]byte
}

func survivorOf(found raftstore.Remains, machine *state.Machine) Survivor {
	view, keys := machine.View(), machine.S3Keys()
	s := Survivor{Remains: found, LastKey: machine.LastKey(), LastVolumeID: machine.LastVolumeID(), Volumes: view.VolumeCount(),
		Servers: view.ServerCount(), KeyChanges: keys.Revision}
	id, _ := machine.ClusterID()
	s.Cluster = clusterid.ID(id).String()
	store, _ := machine.Lines()
	s.Store = store.String()
	s.Copies = map[string][]blob.VolumeID{}
	for v := range view.Volumes() {
		for _, member := range v.Members {
			if node.Served(v) {
				s.Copies[string(member)] = append(s.Copies[string(member)], v.ID)
			}
		}
	}
	for set := range view.Sets() {
		s.Volumes += len(set.Columns)
	}
	for server := range view.Servers() {
		if address := machine.Places().AddressOf(server.ID); address != state.Nowhere {
			s.ServerAddresses = append(s.ServerAddresses, address)
		}
	}
	for _, key := range keys.Keys {
		s.Sealed = append(s.Sealed, key.Secret)
	}
	return s
}

// Inspect returns what the -mdir of a stopped master has, and changes nothing. Errors are those of raftstore.Inspect.
func Inspect(mdir string) (Survivor, error) {
	machine := state.New()
	found, err := raftstore.Inspect(raftDir(mdir), machine)
	return survivorOf(found, machine), err
}

// Recover makes a new cluster of one of the -mdir of a master that does not run. It calls agree with what is there before
// it changes anything, and gives up on its error. The new cluster supersedes the old one: masters and volume servers
// that know of it have nothing to do with the old one any more. Errors are those of raftstore.Recover.
func Recover(mdir string, logger *slog.Logger, agree func(Survivor) error) error {
	machine := state.New()
	return raftstore.Recover(raftDir(mdir), logger, machine, func(found raftstore.Remains) (origin [16]byte, err error) {
		if err := agree(survivorOf(found, machine)); err != nil {
			return origin, err
		}
		before, _ := machine.ClusterID()
		id := clusterid.ID(before).Next()
		machine.Supersede(state.ClusterID(id))
		return id, renew(machine)
	})
}

func raftDir(mdir string) string { return filepath.Join(mdir, "raft") }

// renew prepares the records of a survivor for a new cluster.
func renew(machine *state.Machine) error {
	key, id := machine.LastKey(), machine.LastVolumeID()
	if _, err := apply(machine, state.RaiseKeys(key+blob.Key(recovery.Skip(recovery.SkippedKeys, uint64(state.MaxKey-key))))); err != nil {
		return err
	}
	if _, err := apply(machine, state.RaiseVolumeID(id+blob.VolumeID(recovery.Skip(recovery.SkippedVolumes, uint64(math.MaxUint32-id))))); err != nil {
		return err
	}
	// A volume that was being made may have been finished, and written to, since. It counts as made, so that no copy is
	// deleted. One without copies costs nothing.
	for s := range machine.View().Sets() {
		// The same holds for a set. It may also have been closed since, for a rebuild.
		if s.State != state.ReadOnly {
			if _, err := apply(machine, state.PutSet(s.In(state.ReadOnly))); err != nil {
				return err
			}
		}
	}
	var made []state.StateChange
	for v := range machine.View().Volumes() {
		if v.State == state.Creating {
			made = append(made, state.StateChange{ID: v.ID, Epoch: v.Epoch, From: state.Creating, To: state.Writable})
		}
	}
	for len(made) > 0 {
		n := min(len(made), state.MaxBatch)
		if _, err := apply(machine, state.SetStates(made[:n])); err != nil {
			return err
		}
		made = made[n:]
	}
	return nil
}

// apply has a command take effect on a state that no log stands for.
func apply[R any](machine *state.Machine, command state.Command[R]) (R, error) {
	result, err := command.Result(machine.Apply(command.Bytes()))
	if err != nil {
		err = fmt.Errorf("prepare the records: %w", err)
	}
	return result, err
}
