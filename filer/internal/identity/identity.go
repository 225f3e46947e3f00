// Package identity reads which store a filer has, whether that store is empty, and which cluster uses it. All of that is in the
// store's settings, so every server of a store finds the same. The package does not talk to masters.
package identity

import (
	"context"
	"errors"
	"log/slog"
	"time"

	"weed/filer/internal/chunks"
	"weed/filer/store"
	"weed/internal/cluster/clusterid"
	"weed/internal/meta/fence"
	"weed/internal/meta/kv/raw"
)

// sharedFor is how long a store counts as shared after another cluster was seen in it.
const sharedFor = 30 * time.Second

// Status is what Look finds.
type Status struct {
	ID     string         // the namespace, which stores of all releases have, and which every chunk carries
	Empty  bool           // no name was seen in the store
	Joined bool           // a cluster has accepted the store
	Line   clusterid.Line // of the cluster that has accepted it last
	Shared bool           // servers of another cluster use the store
}

// Identity follows one store. One goroutine may use it at a time.
type Identity struct {
	store store.Store
	log   *slog.Logger
	now   func() time.Time

	status  Status
	cluster clusterid.ID // in the store, at the last Look
	version store.Version
	own     clusterid.ID // the cluster of this server, once it was seen in the store
	foreign time.Time    // when another cluster last replaced it there

	handover handover // in the store, at the last Look
	taking   taking
	heir     string // that NoteHeir has dealt with
	timeline string // that NoteTimeline has dealt with
}

// New returns an Identity that has not read the store yet.
func New(s store.Store, log *slog.Logger, now func() time.Time) *Identity {
	return &Identity{store: s, log: log, now: now}
}

// Look reads the store, and gives it an id if it has none.
func (i *Identity) Look(ctx context.Context) (_ Status, err error) {
	defer func() {
		if err != nil { // no server can object while the store is away
			i.taking.since = i.now()
		}
	}()
	id, err := chunks.Namespace(ctx, i.store)
	if err != nil {
		return Status{}, err
	}
	if id != i.status.ID {
		i.status, i.own, i.heir, i.timeline = Status{ID: id, Empty: true}, clusterid.ID{}, "", ""
	}
	if i.status.Empty {
		has, err := hasNames(ctx, i.store)
		// A restore may have replaced the id in between. The masters would register the earlier id, and then miss that store for ever.
		if has && err == nil {
			id, err = chunks.Namespace(ctx, i.store)
		}
		if err != nil {
			return Status{}, err
		}
		if id != i.status.ID {
			return i.Look(ctx)
		}
		i.status.Empty = !has
	}
	text, version, err := i.store.Setting(ctx, raw.SettingCluster)
	if err != nil {
		return Status{}, err
	}
	h, err := i.readHandover(ctx) // after the id, because it is written before the id
	if err != nil {
		return Status{}, err
	}
	i.handover = h
	i.cluster, _ = clusterid.Parse(string(text)) // Join replaces what is malformed
	i.status.Line = i.cluster.Line()
	i.version, i.status.Joined, i.status.Shared = version, version != 0, i.now().Sub(i.foreign) < sharedFor
	return i.status, nil
}

func hasNames(ctx context.Context, s store.Store) (bool, error) {
	first := store.ListOptions{Limit: 1}
	records, err := s.List(ctx, "/", first)
	if errors.Is(err, fence.ErrRestoring) { // it has the id of a store with names
		return true, nil
	}
	if err != nil || len(records) > 0 {
		return len(records) > 0, err
	}
	buckets, err := s.Buckets()
	if errors.Is(err, store.ErrNoBuckets) {
		return false, nil
	}
	if err == nil {
		records, err = buckets.Buckets(ctx, first)
	}
	return len(records) > 0, err
}

// Join notes in the store that a cluster uses it. It follows a Look.
//
// The caller has checked that the store is meant for this cluster, so Join replaces another id. Running servers of the other cluster write
// their id back, and then both clusters know that they share the store.
func (i *Identity) Join(ctx context.Context, cluster string) error {
	own, err := clusterid.Parse(cluster)
	if err != nil || own.IsZero() {
		return err
	}
	if own.Compare(i.cluster) != clusterid.Strange {
		i.own = own
		return nil
	}
	_, err = i.store.SetSetting(ctx, raw.SettingCluster, i.version, []byte(cluster))
	if errors.Is(err, store.ErrConflict) { // another server was faster: the next Look shows its cluster
		return nil
	}
	if err != nil {
		return err
	}
	if own.Compare(i.own) != clusterid.Strange {
		i.foreign = i.now()
	} else if !i.cluster.IsZero() {
		i.logChange(own.Line())
	}
	i.own, i.cluster = own, own
	return nil
}

func (i *Identity) logChange(to clusterid.Line) {
	i.log.Warn("the metadata belongs to another store from now on", "store", to.String(), "before", i.cluster.Line().String())
}
