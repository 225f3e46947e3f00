package shell

import (
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"strings"
	"time"

	"weed/client"
	"weed/client/filer"
	"weed/internal/cluster/address"
	"weed/internal/wire"
)

// volumeLocks is what the metadata stores say about locked versions in a volume.
type volumeLocks struct {
	buckets []string
	unknown error // why there may be more
}

func (l *volumeLocks) mayExist() bool { return len(l.buckets) > 0 || l.unknown != nil }

// locksIn asks each metadata store of the cluster.
func (e *Env) locksIn(ctx context.Context, id uint32) (l volumeLocks) {
	all, err := e.Client.Stores(ctx)
	if l.unknown = err; err != nil {
		return l
	}
	for _, store := range all.Stores {
		buckets, err := e.locksInStore(ctx, &store, id)
		if errors.Is(err, client.ErrNotFound) {
			err = errors.New("its server has an earlier release")
		}
		if l.buckets = append(l.buckets, buckets...); err != nil && l.unknown == nil {
			l.unknown = fmt.Errorf("the metadata store %s can't be searched: %w", store.ID, explain(err))
		}
	}
	return l
}

func (e *Env) locksInStore(ctx context.Context, store *wire.StoreStatus, id uint32) (buckets []string, err error) {
	if len(store.UsedBy) == 0 {
		return nil, errors.New("no filer or gateway runs with it")
	}
	// The shell's own filer comes first, because the operator may have named it, and it can log in.
	own := e.Filer
	if e.shell.findFiler != nil {
		own, err = e.shell.findFiler(ctx)
	}
	var searched string
	if own != nil {
		if buckets, searched, err = own.LockedIn(ctx, id); searched == store.ID {
			return buckets, nil
		}
	}
	for _, address := range store.UsedBy {
		other, failed := filer.New(filer.Config{Address: address, Trust: e.shell.trust, TLS: e.shell.tls})
		if failed == nil {
			buckets, searched, failed = other.LockedIn(ctx, id)
			_ = other.Close() // it has only read
		}
		if searched == store.ID {
			return buckets, nil
		} else if err == nil {
			err = failed
		}
	}
	if err == nil {
		err = errors.New("its servers have another store now")
	}
	return nil, err
}

// probeTimeout is how long a holder of shards may take to show that it is up.
const probeTimeout = 5 * time.Second

// silentHolders returns the holders that are down, also if the masters have not noticed that yet.
func (e *Env) silentHolders(ctx context.Context, v *client.Volume) []string {
	silent := downHolders(*v.Erasure)
	for _, shard := range v.Shards() {
		if shard.Server == "" || slices.Contains(silent, shard.Server) {
			continue
		}
		probe, cancel := context.WithTimeout(ctx, probeTimeout)
		var status struct{}
		// A refusal also shows that the server is up. While its state is unknown, a server may not have opened its shards yet.
		if err := e.Client.GetJSON(probe, shard.Server, "/status", &status); shard.State == "unknown" || err != nil && !errors.As(err, new(*client.StatusError)) {
			silent = append(silent, shard.Server)
		}
		cancel()
	}
	return silent
}

// checkLost refuses to destroy locked versions that a stopped server could bring back, until the operator has declared that server lost.
func (c *erasureGiveUp) checkLost(ctx context.Context, e *Env, v *client.Volume, locks *volumeLocks) error {
	if !locks.mayExist() {
		return nil
	}
	silent := e.silentHolders(ctx, v)
	var lost []string
	for _, typed := range c.lost {
		server, _ := address.Find(ctx, net.DefaultResolver.LookupHost, typed, silent)
		if !slices.Contains(silent, server) {
			return fmt.Errorf("-lost: %s is not down with a shard of volume %d. Nothing was deleted", typed, c.id)
		}
		lost = append(lost, server)
	}
	if !slices.ContainsFunc(silent, func(server string) bool { return !slices.Contains(lost, server) }) {
		return nil
	}
	return errMayComeBack(silent)
}

// checkNoLocksAway refuses to forget a volume whose locked versions may come back with a server, also after server.giveup.
func (e *Env) checkNoLocksAway(ctx context.Context, id uint32) error {
	servers, err := e.Client.AllServers(ctx)
	if err != nil || !slices.ContainsFunc(servers, func(s client.Server) bool { return s.Down }) {
		return err
	}
	if locks := e.locksIn(ctx, id); locks.mayExist() {
		return fmt.Errorf("volume %d may hold locked versions, and a volume server is down: start it, or use disk.giveup with -lost", id)
	}
	return nil
}

func errMayComeBack(silent []string) error {
	list := strings.Join(silent, ",")
	if strings.Contains(list, " ") { // a server without an address
		list = "'" + list + "'"
	}
	return fmt.Errorf("nothing was deleted, because that could destroy locked versions that come back with the servers that are down. "+
		"Start these servers. Only if they are lost permanently, add -lost=%s", list)
}
