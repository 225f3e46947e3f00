package raftstore

import (
	"context"
	"crypto/rand"
	"crypto/sha256"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/hashicorp/raft"
)

// prepare settles what Raft will find in the directory, before it starts: a server on its own is
// bootstrapped, a lone voter that changed its address is moved to the new one. It returns the configuration, an
// empty one if there is none yet.
func (j *joiner) prepare(ctx context.Context, rc raft.Config, transport raft.Transport, fsm raft.FSM) (raft.Configuration, error) {
	none := raft.Configuration{}
	owner, err := j.store.disk.ownID()
	if err != nil {
		return none, fmt.Errorf("read own id in %s: %w", j.cfg.Dir, err)
	}
	next, err := j.store.disk.text(keyNextID)
	if err != nil {
		return none, fmt.Errorf("read next id in %s: %w", j.cfg.Dir, err)
	}
	hasState, err := raft.HasExistingState(j.store.disk.logs, j.store.disk.stable, j.store.disk.snapshots)
	if err != nil {
		return none, fmt.Errorf("look for raft state in %s: %w", j.cfg.Dir, err)
	}
	stored := none
	if hasState {
		if stored, err = storedConfiguration(j.cfg.Dir, j.store.disk, rc, transport); err != nil {
			return none, err
		}
	}
	if len(stored.Servers) > 0 {
		if err := j.loadAddresses(ctx, owner); err != nil {
			return none, err
		}
	}
	member := slices.ContainsFunc(stored.Servers, func(m raft.Server) bool { return string(m.ID) == j.cfg.ID })
	voters := votersOf(stored)
	switch {
	case len(stored.Servers) == 0 && len(j.peers) == 1 && len(j.store.salvage.aside) > 0:
		return none, fmt.Errorf("name the other masters in -peers: %w", j.store.salvage.awaitsLeader())
	case len(stored.Servers) == 0 && len(j.peers) == 1 && j.store.onDisk == nil:
		stored = configurationOf([]string{j.cfg.ID})
		// The id comes first: without it a process that ends here could not come back under another address.
		err = errors.Join(j.store.disk.setOrigin(newOrigin([]string{j.cfg.ID})), j.store.disk.setOwnID(j.cfg.ID))
		if err == nil {
			err = raft.BootstrapCluster(&rc, j.store.disk.logs, j.store.disk.stable, j.store.disk.snapshots, transport, stored)
		}
	case len(voters) == 1 && voters[0] != j.cfg.ID && (voters[0] == owner || voters[0] == next):
		j.logger.Warn("raft: the only "+j.words.server+" that votes has a new address, its cluster moves along", "old", voters[0], "new", j.cfg.ID)
		stored = renamed(stored, voters[0], j.cfg.ID)
		if err = j.store.disk.stable.Set(keyNextID, []byte(j.cfg.ID)); err == nil {
			// The machine is left with all that was ever logged; Raft replaces that by the snapshot which
			// RecoverCluster writes.
			err = raft.RecoverCluster(&rc, fsm, j.store.disk.logs, j.store.disk.stable, j.store.disk.snapshots, transport, stored)
		}
	case len(stored.Servers) == 0, member:
	case len(j.peers) == 1:
		return none, &AddressChangedError{Dir: j.cfg.Dir, Old: owner, New: j.cfg.ID, Members: idsOf(stored)}
	case owner != j.cfg.ID:
		j.was = owner // until the others have taken in the new address
		return stored, j.takeOrigin()
	}
	if err != nil {
		return none, fmt.Errorf("prepare raft state in %s: %w", j.cfg.Dir, err)
	}
	if len(stored.Servers) > 0 {
		if err := j.takeOrigin(); err != nil {
			return none, err
		}
	}
	if slices.Equal(votersOf(stored), []string{j.cfg.ID}) {
		err = j.store.forgotten.clear()
	}
	return stored, errors.Join(err, j.ownDirectory())
}

// loadAddresses prepares for what the earlier addresses of the directory mean. A detached directory needs no probe, because it is known to
// be a copy.
func (j *joiner) loadAddresses(ctx context.Context, owner string) error {
	if detached, err := j.store.forgotten.load(ctx, owner); detached || err != nil {
		return err
	}
	if err := j.store.mover.load(owner); err != nil {
		return fmt.Errorf("record the former address in %s: %w", j.cfg.Dir, err)
	}
	return nil
}

// ownDirectory records the present address as the one under which the directory was last used.
func (j *joiner) ownDirectory() error {
	owner, err := j.store.disk.ownID()
	if err == nil && owner != j.cfg.ID {
		err = j.store.disk.setOwnID(j.cfg.ID)
	}
	if err != nil {
		return fmt.Errorf("record own id in %s: %w", j.cfg.Dir, err)
	}
	return nil
}

// takeOrigin opens Raft's channel to the servers of the origin that the directory has.
func (j *joiner) takeOrigin() error {
	o, err := j.store.disk.origin()
	if err != nil {
		return fmt.Errorf("read origin in %s: %w", j.cfg.Dir, err)
	}
	j.store.stream.origin.Store(&o)
	if j.store.onDisk != nil {
		return j.store.onDisk.mark() // the process may have ended right after a bootstrap
	}
	return nil
}

// newOrigin returns the origin of a cluster that begins with members. All of them must come to the same one
// on their own, so it follows from the list; a cluster of one can afford chance.
func newOrigin(members []string) (o origin) {
	if len(members) == 1 {
		_, _ = rand.Read(o[:]) // never fails
		return o
	}
	sum := sha256.Sum256([]byte(strings.Join(members, ",")))
	copy(o[:], sum[:])
	return o
}

// enter opens Raft's channel to the servers of one origin, now and after a restart.
func (j *joiner) enter(o origin) error {
	if j.store.onDisk != nil {
		if err := j.store.onDisk.mark(); err != nil {
			return err
		}
	}
	if err := j.store.disk.setOrigin(o); err != nil {
		return fmt.Errorf("record origin in %s: %w", j.cfg.Dir, err)
	}
	j.store.stream.origin.Store(&o)
	return nil
}

// storedConfiguration reads the latest configuration in the directory.
func storedConfiguration(dir string, d *disk, rc raft.Config, transport raft.Transport) (raft.Configuration, error) {
	stored, err := raft.GetConfiguration(&rc, blindMachine{}, d.logs, sameTerm{d.stable}, d.snapshots, transport)
	if err != nil {
		return stored, fmt.Errorf("read raft configuration in %s: %w", dir, err)
	}
	return stored, nil
}

// sameTerm keeps Raft from writing back the term that it has just read. The directory may be open for reading only.
type sameTerm struct{ raft.StableStore }

func (sameTerm) SetUint64([]byte, uint64) error { return nil }

// configurationOf makes every id a voter.
func configurationOf(ids []string) raft.Configuration {
	var c raft.Configuration
	for _, id := range ids {
		c.Servers = append(c.Servers, raft.Server{ID: raft.ServerID(id), Address: raft.ServerAddress(id)})
	}
	return c
}

// renamed returns a configuration in which a server has a new id. Another one that had that id is gone: nobody else
// can be reached there.
func renamed(c raft.Configuration, from, to string) raft.Configuration {
	var r raft.Configuration
	for _, server := range c.Servers {
		switch string(server.ID) {
		case from:
			server.ID, server.Address = raft.ServerID(to), raft.ServerAddress(to)
		case to:
			continue
		}
		r.Servers = append(r.Servers, server)
	}
	return r
}

func votersOf(c raft.Configuration) (ids []string) {
	for _, server := range c.Servers {
		if server.Suffrage == raft.Voter {
			ids = append(ids, string(server.ID))
		}
	}
	return ids
}

func idsOf(c raft.Configuration) (ids []string) {
	for _, server := range c.Servers {
		ids = append(ids, string(server.ID))
	}
	return ids
}
