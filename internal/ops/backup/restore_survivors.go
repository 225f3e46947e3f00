package backup

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"weed/client"
	"weed/internal/cluster/clusterid"
	"weed/internal/meta/kv"
	"weed/internal/ops/backup/repo"
	"weed/internal/ops/remote"
	"weed/internal/wire"
)

// A store may lose its masters and its metadata, and keep some volume servers. After -acceptStore, a restore brings back the metadata, the keys
// and the volumes that have no copy left. The surviving volumes are newer than the point, and stay as they are.

// checkTakeover refuses masters that have taken over a store, unless they may get this point.
func (s *Source) checkTakeover(records *wire.Records) error {
	saved := cmp.Or(s.Point.Masters.Inherited, clusterid.LineOf(s.Point.Masters.Cluster))
	switch {
	case records.Inherited != saved || len(s.Point.Stores) == 0:
		return fmt.Errorf("these masters have taken over the store %s, and a restore needs a new store. Start the new store with empty "+
			"directories, on other ports than the servers of that store use", records.Inherited)
	case !records.Accepted:
		// Masters also take a store over automatically. They may be a trial, and the real metadata may only be stopped.
		return fmt.Errorf("these masters have taken over the store %s, and a restore needs a new store. Only if the metadata of that store is lost, "+
			"start weed server with -acceptStore=%[1]s, and repeat the command", records.Inherited)
	}
	return nil
}

// withoutSurvivors returns a source whose point has only the volumes that a cluster lacks. It also returns the cluster's other volumes, which
// an interrupted restore has sent.
func (s *Source) withoutSurvivors(ctx context.Context, c *Cluster) (*Source, []client.Volume, error) {
	o, err := c.Client.Overview(ctx)
	if err != nil {
		return nil, nil, err
	}
	if o.Awaits != "" { // an old copy from the point must not compete with the copy of a server that starts later
		return nil, nil, remote.NotYet(fmt.Errorf("%s. Then repeat the command", o.Awaits))
	}
	volumes, err := c.Client.VolumeList(ctx)
	if err != nil {
		return nil, nil, err
	}
	ids, sets := map[uint32]bool{}, map[uint32]bool{}
	sent := slices.DeleteFunc(volumes, func(v client.Volume) bool {
		if v.Column.Set != 0 && v.Column.Set == restoredSetID(s.Point, v.Column.First) {
			return false
		}
		if ids[v.ID] = true; v.Column.Set != 0 {
			sets[v.Column.First] = true
		}
		return true
	})
	rest, point := *s, *s.Point
	point.Volumes = slices.DeleteFunc(slices.Clone(point.Volumes), func(v repo.Volume) bool { return ids[v.ID] || v.IsColumn() && sets[v.Column.First] })
	rest.Point = &point
	return &rest, sent, nil
}

// withoutReservations leaves out the reservations of a point. Releasing them would delete the chunks that the surviving volumes have got since.
func withoutReservations(t kv.Table) bool { return t != kv.Claims && t != kv.Used }

const survivorsWarning = "the volumes that have survived were kept. They lack the data of files and objects that were deleted or replaced after the point. " +
	"weed check lists those: delete them, and restore them with -bucket or -path if you need them"
