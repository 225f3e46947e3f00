package backup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strconv"

	"weed/client"
	"weed/internal/ops/backup/repo"
	"weed/internal/ops/remote"
	"weed/internal/task/pace"
	"weed/internal/wire"
)

// RestoreCluster restores a whole point into a running cluster that has no volumes and no names. The same call continues after an interruption.
func (s *Source) RestoreCluster(ctx context.Context, c *Cluster) error {
	if err := s.checkSecret(c.Secret); err != nil {
		return err
	}
	present, err := s.presentVolumes(ctx, c)
	if err != nil {
		return err
	}
	servers, err := c.volumeServers(ctx)
	if err != nil {
		return err
	}
	store, err := s.emptyStore(ctx, c)
	if err != nil {
		return err
	}
	if err := s.restoreRecords(ctx, c); err != nil {
		return err
	}
	m := s.beginVolumes()
	for i := range s.Point.Volumes {
		if v := &s.Point.Volumes[i]; present[v.ID] {
			m.Skip(v.Length())
		} else if err := s.sendVolume(ctx, c, v, servers, m); err != nil {
			return err
		}
	}
	if err := s.awaitVolumes(ctx, c); err != nil {
		return err
	}
	if store != nil {
		if err := s.load(ctx, &s.Point.Stores[0], store, allTables); err != nil {
			return err
		}
	}
	// The protected collections come after their buckets. Before that, a filer would tell the masters that these buckets are deleted.
	if err := c.Client.RestoreRecords(ctx, &s.Point.Masters); err != nil {
		return err
	}
	_, _ = c.Client.ReplicateAll(ctx) // otherwise the masters add the other copies after their -repairDelay
	return nil
}

const notEmptyAdvice = "a whole point needs an empty cluster. -bucket and -path restore a part, and -dir restores into a directory"

// presentVolumes returns the volumes that an interrupted restore has finished. It refuses a cluster with any other volume.
func (s *Source) presentVolumes(ctx context.Context, c *Cluster) (map[uint32]bool, error) {
	records, err := c.Client.Records(ctx)
	if err != nil {
		return nil, err
	}
	if records.Cluster == s.Point.Masters.Cluster {
		return nil, errors.New("this is the cluster that was backed up: " + notEmptyAdvice)
	}
	saved, present := map[uint32]*repo.Volume{}, map[uint32]bool{}
	for i := range s.Point.Volumes {
		saved[s.Point.Volumes[i].ID] = &s.Point.Volumes[i]
	}
	volumes, err := c.Client.VolumeList(ctx)
	for i := range volumes {
		v := &volumes[i]
		// Pending deletions may have made it longer. A restore raises the ids before its first volume.
		if was := saved[v.ID]; was == nil || was.Collection != v.Collection || int64(v.Size()) < was.Length() || records.LastVolumeID < s.Point.Masters.LastVolumeID+minSkippedVolumes {
			return nil, fmt.Errorf("the cluster has volume %d: %s", v.ID, notEmptyAdvice)
		}
		present[v.ID] = true
	}
	return present, err
}

// minSkippedVolumes is less than any restore skips.
const minSkippedVolumes = 1 << 15

// volumeServer is a place for restored volumes.
type volumeServer struct {
	address   string
	slots     int
	freeBytes int64
}

// volumeServers returns at least one server.
func (c *Cluster) volumeServers(ctx context.Context) (servers []volumeServer, err error) {
	err = remote.Persist(ctx, remote.StartTime, func() error {
		o, err := c.Client.Overview(ctx)
		if err != nil {
			return err
		}
		for i := range o.Servers {
			if at := &o.Servers[i]; at.Role == wire.RoleVolume && at.DownSince == 0 && !at.Draining {
				server := volumeServer{address: at.Address, slots: at.FreeSlots}
				for _, disk := range at.Disks {
					server.freeBytes += int64(disk.SpareBytes)
				}
				servers = append(servers, server)
			}
		}
		if len(servers) == 0 {
			return remote.NotYet(errors.New("the cluster has no volume server: start one"))
		}
		return nil
	})
	return servers, err
}

// emptyStore begins the load of the cluster's store. It returns nil if the point has no names.
func (s *Source) emptyStore(ctx context.Context, c *Cluster) (*remote.Store, error) {
	if len(s.Point.Stores) == 0 {
		return nil, nil
	}
	stores, err := c.StoresToFill(ctx)
	if err != nil {
		return nil, err
	}
	if len(stores) != 1 || len(s.Point.Stores) != 1 {
		return nil, fmt.Errorf("a restore into a running cluster needs one metadata store on each side, but the point has %d and the cluster %d: "+
			"restore with -dir", len(s.Point.Stores), len(stores))
	}
	store := stores[0]
	store.ID = ""
	err = s.beginLoad(ctx, &s.Point.Stores[0], store)
	if remote.StatusOf(err) == http.StatusConflict {
		err = fmt.Errorf("%w: %s", err, notEmptyAdvice)
	}
	return store, err
}

func (s *Source) restoreRecords(ctx context.Context, c *Cluster) error {
	sequences := s.Point.Masters
	sequences.Stores, sequences.Erasure = nil, nil
	if err := c.Client.RestoreRecords(ctx, &sequences); err != nil {
		return err
	}
	now, err := c.Client.S3Keys(ctx, wire.S3Keys{})
	if err != nil {
		return err
	}
	change := func(do func() error) error {
		for {
			err := do()
			if !errors.Is(err, client.ErrS3KeysChanged) {
				now.Revision++
				return err
			}
			if now, err = c.Client.S3Keys(ctx, wire.S3Keys{}); err != nil {
				return err
			}
		}
	}
	// The ids of users depend on the records of deletions. So the point's records come before its users, and replace all that this
	// cluster has: a name that was deleted here must not change the id of a restored user.
	for _, key := range now.Keys {
		if err == nil && wire.IsRetired(key.AccessKey) {
			err = change(func() error { return c.Client.RemoveS3Key(ctx, now.Revision, key.AccessKey) })
		}
	}
	for _, retired := range []bool{true, false} {
		for _, key := range s.Point.Keys {
			if err == nil && wire.IsRetired(key.AccessKey) == retired {
				err = change(func() error { return c.Client.PutS3Key(ctx, now.Revision, key) })
			}
		}
	}
	return err
}

// sendVolume gives a volume to the server with the most free space.
func (s *Source) sendVolume(ctx context.Context, c *Cluster, v *repo.Volume, servers []volumeServer, m *pace.Meter) error {
	slices.SortStableFunc(servers, func(a, b volumeServer) int {
		return cmp.Or(cmp.Compare(min(b.slots, 1), min(a.slots, 1)), cmp.Compare(b.freeBytes, a.freeBytes))
	})
	to := &servers[0]
	to.slots, to.freeBytes = to.slots-1, to.freeBytes-v.Length()
	log, err := s.openLog(ctx, v, len(servers), m)
	if err != nil {
		return err
	}
	err = c.Send(ctx, remote.Request{Method: http.MethodPost, Server: to.address, Path: wire.PathVolumeImport, Body: log, Bytes: v.Length(),
		Query: url.Values{"volumeId": {fmt.Sprint(v.ID)}, "collection": {v.Collection}, "damaged": {strconv.FormatBool(v.Damage != 0)}}}, nil)
	if err != nil {
		return log.Explain(fmt.Errorf("restore volume %d: %w", v.ID, err))
	}
	return nil
}

// awaitVolumes returns when clients can read all volumes.
func (s *Source) awaitVolumes(ctx context.Context, c *Cluster) error {
	for i := range s.Point.Volumes {
		v := &s.Point.Volumes[i]
		err := remote.Persist(ctx, remote.Patience, func() error {
			if _, err := c.Client.OpenVolumeLog(ctx, v.ID, v.Collection); err != nil && (v.Damage == 0 || errors.Is(err, client.ErrNotFound)) {
				return remote.NotYet(fmt.Errorf("the masters have not adopted the restored volume: %w", err))
			}
			return nil
		})
		if err != nil {
			return err
		}
	}
	return nil
}
