package node

import (
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"slices"

	"weed/filer/store"
	"weed/internal/disk/vfs"
	"weed/internal/meta/group"
	"weed/internal/security/secret"
	"weed/master"
	"weed/raftstore"
	"weed/volume"
)

// machine is the directories of a `weed server` that is started with -peers. They may be from a time when it was alone.
type machine struct {
	dirs                []string // of volumes
	masterDir, storeDir string
	storeOptions        store.Options
	secret              *secret.Secret
	log                 *slog.Logger
}

// join prepares the directories for the cluster. It returns the group, or nil if a database keeps the metadata.
func (h machine) join(n node, m *master.Config, v *volume.Config, externalStore bool) (*metadataGroup, error) {
	seed, err := h.prepare(m, externalStore)
	if err != nil || externalStore {
		return nil, err
	}
	g := &metadataGroup{trust: n.guard.Peers(), idle: n.idle,
		cfg: group.Config{Dir: h.storeDir, Address: m.Address, Peers: m.Peers, DataCenter: v.DataCenter, Rack: v.Rack, Seed: seed, Options: h.storeOptions}}
	if m.NeverVotes {
		h.log.Info("this machine is not named in -peers: it adds disks and gateways, and never votes", "address", m.Address)
	} else {
		g.bind = m.Bind
	}
	return g, nil
}

// prepare reports whether the machine brings the data that the cluster begins with. It writes nothing before all checks have passed.
func (h machine) prepare(m *master.Config, externalStore bool) (seed bool, err error) {
	if group.IsMember(h.storeDir) && m.NeverVotes { // the others would go on with one voter less, and nobody would notice
		return false, fmt.Errorf("this machine is one of the peers of its cluster, but -peers does not name %s: correct -ip or -peers. If another machine "+
			"has taken its place, move %s and %s away", m.Address, h.masterDir, h.storeDir)
	}
	if group.IsMember(h.storeDir) {
		return false, nil
	}
	records, err := master.Inspect(h.masterDir)
	if externalStore && errors.Is(err, raftstore.ErrDamaged) { // the master fetches its state again, and founds no cluster
		return false, nil
	}
	if err != nil && !errors.Is(err, raftstore.ErrNoState) {
		return false, fmt.Errorf("read the master's directory: %w", err)
	}
	if !externalStore {
		if seed, err = group.HoldsNames(h.storeDir); err != nil {
			return false, err
		}
	}
	wasAlone := len(records.Members) == 1
	seed = seed || wasAlone && (records.LastVolumeID > 0 || records.KeyChanges > 1 || h.hasVolumes())
	switch {
	case wasAlone && !seed && (m.NeverVotes || len(m.Peers) > 1):
		return false, h.setAside()
	case len(records.Sealed) > 0 && !slices.ContainsFunc(records.Sealed, h.isSealedHere):
		return false, fmt.Errorf("the keys in %s were sealed with another secret: give all machines the secret that this machine has used so far, usually %s",
			h.masterDir, filepath.Join(h.dirs[0], secretName))
	case seed && m.NeverVotes:
		return false, fmt.Errorf("%s holds data of its own, and stores are never merged: if the cluster is to begin with this data, name %s in -peers; "+
			"otherwise start with an empty -dir", h.dirs[0], m.Address)
	}
	return seed, nil
}

func (h machine) isSealedHere(record []byte) bool {
	return slices.ContainsFunc(h.secret.All(), func(s *secret.Secret) bool { return s.HasSealed(record) })
}

func (h machine) hasVolumes() bool {
	return slices.ContainsFunc(h.dirs, func(dir string) bool {
		files, _ := os.ReadDir(dir) // the volume server reports that
		return slices.ContainsFunc(files, func(f os.DirEntry) bool { return filepath.Ext(f.Name()) == ".dat" })
	})
}

// setAside moves away a cluster of one in which nothing was stored, such as the one that the package starts. The group's member moves the store.
func (h machine) setAside() error {
	aside := filepath.Base(group.AsideDir("", "set-aside"))
	move := func(dir string, names ...string) error {
		for _, name := range names {
			if _, err := os.Lstat(filepath.Join(dir, name)); errors.Is(err, os.ErrNotExist) {
				continue
			}
			if err := os.MkdirAll(filepath.Join(dir, aside), 0o700); err != nil {
				return err
			}
			if err := errors.Join(os.Rename(filepath.Join(dir, name), filepath.Join(dir, aside, name)), vfs.OS.SyncDir(dir)); err != nil {
				return err
			}
		}
		return nil
	}
	stale := []string{handedFile, keyFile}
	if old, err := secret.Read(filepath.Join(h.dirs[0], secretName)); err == nil && old.Text() != h.secret.Text() {
		stale = append(stale, secretName)
	}
	err := move(h.dirs[0], stale...)
	for _, dir := range h.dirs {
		err = errors.Join(err, move(dir, ".weed.cluster", ".weed.id", ".weed.life"))
	}
	if err == nil { // last, so that the next start finishes the work after a crash
		err = move(h.masterDir, "raft")
	}
	if err != nil {
		return fmt.Errorf("set the former store aside: %w", err)
	}
	h.log.Info("this machine's former store had nothing but its first key: it was set aside, and that key no longer works", "dirs",
		filepath.Join(h.dirs[0], aside)+","+filepath.Join(h.masterDir, aside))
	return nil
}
