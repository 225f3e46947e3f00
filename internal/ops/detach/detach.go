package detach

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"

	"weed/filer"
	"weed/filer/store"
	"weed/filer/store/bolt"
	"weed/internal/cluster/clusterid"
	"weed/internal/disk/roster"
	"weed/internal/meta/group"
	"weed/internal/meta/kv/raw"
	"weed/master"
	"weed/raftstore"
)

// clusterFile is roster.ClusterName of a detached directory. It names no master and no peer.
type clusterFile struct {
	roster.Pinned
	Address string `json:"address"`
}

// Plan returns the record that the copy is to get. wanted is the new store id, or 0 for a random one.
func (c *Copy) Plan(wanted clusterid.Line) (*Record, error) {
	isDetachedAs := func(store clusterid.Line) bool {
		return slices.ContainsFunc(c.records, func(r *Record) bool { return r.Store == store })
	}
	if i := slices.IndexFunc(c.records, func(r *Record) bool { return r.Unfinished }); i >= 0 && wanted == 0 {
		wanted = c.records[i].Store
	}
	switch {
	case wanted == 0:
		wanted = clusterid.New().Line()
	case slices.Contains(c.stores, wanted) && !isDetachedAs(wanted):
		return nil, fmt.Errorf("%s is the id of the original: give the id that weed detach has printed on the first machine of the copy", wanted)
	}
	if len(c.records) == 0 { // otherwise an earlier run may have changed only some directories
		if err := roster.CheckOneStore(c.volumes); err != nil {
			return nil, err
		}
	}
	originals := slices.DeleteFunc(slices.Clone(c.stores), func(store clusterid.Line) bool { return store == wanted })
	return &Record{Version: recordVersion, Store: wanted, Originals: originals}, nil
}

// AddDatabase notes the store that a copied database belongs to. It refuses a database that is unrelated to the directories.
func (c *Copy) AddDatabase(ctx context.Context, database store.Store) error {
	owner, err := OwnerOf(ctx, database)
	switch {
	case err != nil:
		return err
	case owner == 0:
		return errors.New("the database has no metadata of a store: name the copy of the original's database")
	case len(c.stores) > 0 && !slices.Contains(c.stores, owner) && !slices.ContainsFunc(c.records, func(r *Record) bool { return r.Store == owner }):
		return fmt.Errorf("the database belongs to the store %s, and the directories to the store %s: name the copy of the original's database", owner, c.stores[0])
	}
	c.noteStores(owner)
	return nil
}

// OwnerOf returns the store that some metadata belongs to, or 0.
func OwnerOf(ctx context.Context, metadata store.Store) (clusterid.Line, error) {
	cluster, _, err := metadata.Setting(ctx, raw.SettingCluster)
	return clusterid.LineOf(string(cluster)), err
}

// Detach gives the directories, and a database unless that is nil, to the store of a record from Plan.
//
// The database may be the original's by mistake. So its servers get the chance to object before anything else changes.
func (c *Copy) Detach(ctx context.Context, r *Record, database store.Store, log *slog.Logger) error {
	if database != nil {
		if err := filer.CheckUnused(ctx, database, r.Store.String()); err != nil {
			return err
		}
	}
	if err := c.writeRecords(*r, true); err != nil {
		return err
	}
	if database != nil {
		if err := filer.Detach(ctx, database, r.Store.String()); err != nil {
			return fmt.Errorf("detach the database: %w", err)
		}
	}
	for _, f := range c.volumes {
		if f.Store == r.Store {
			continue
		}
		pin := roster.Pinned{Version: roster.ClusterVersion, Cluster: r.Store.Cluster().String(), Store: r.Store}
		if err := writeJSON(f.Path, roster.ClusterName, &clusterFile{pin, roster.NoAddress}); err != nil {
			return err
		}
	}
	for _, dir := range c.masters {
		if err := master.Detach(dir, r.Store.String(), log); err != nil {
			return fmt.Errorf("detach the master in %s: %w", dir, err)
		}
	}
	for _, dir := range c.metadata {
		if err := detachMetadata(ctx, dir, r.Store, log); err != nil {
			return fmt.Errorf("detach the metadata in %s: %w", dir, err)
		}
	}
	return c.writeRecords(*r, false)
}

func (c *Copy) writeRecords(r Record, unfinished bool) error {
	r.Unfinished = unfinished
	for _, dir := range c.all {
		if err := writeJSON(dir, RecordName, &r); err != nil {
			return err
		}
	}
	return nil
}

func detachMetadata(ctx context.Context, dir string, to clusterid.Line, log *slog.Logger) error {
	if group.IsMember(dir) {
		if err := group.Detach(dir, log, to); !errors.Is(err, raftstore.ErrNoState) {
			return err
		}
		return nil // the member joins like an empty one
	}
	opts := filer.StoreOptions()
	opts.Log = log
	embedded, err := bolt.Open(dir, opts)
	if err != nil {
		return err
	}
	return errors.Join(filer.Detach(ctx, embedded, to.String()), embedded.Close())
}

// Handover returns what the member of a metadata group needs at its start. r may be nil.
func (r *Record) Handover() *group.Handover {
	if r == nil {
		return nil
	}
	return &group.Handover{From: r.Originals, Run: func(ctx context.Context, metadata store.Store) error {
		return filer.Detach(ctx, metadata, r.Store.String())
	}}
}
