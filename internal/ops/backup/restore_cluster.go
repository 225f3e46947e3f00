package backup

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strconv"

	"weed/client"
	"weed/internal/blob"
	"weed/internal/meta/kv"
	"weed/internal/ops/backup/repo"
	"weed/internal/ops/remote"
	"weed/internal/task/pace"
	"weed/internal/wire"
)

// RestoreCluster restores a whole point into a running cluster that has no volumes and no names. The same call continues after an interruption.
// The cluster may also have the surviving volumes of the saved store: see checkTakeover. After a *Loss, everything else is restored.
func (s *Source) RestoreCluster(ctx context.Context, c *Cluster) error {
	if err := s.begin(c.Secret); err != nil {
		return err
	}
	defer s.restored.close()
	var work volumeWork
	err := remote.Persist(ctx, remote.StartTime, func() (err error) {
		work, err = s.findWork(ctx, c)
		return err
	})
	if err != nil {
		return err
	}
	tables := allTables
	if work.hasSurvivors {
		tables = withoutReservations
	}
	sets, err := work.source.fillCluster(ctx, c, work.present, work.missing, tables)
	if err != nil {
		return err
	}
	if work.hasSurvivors {
		s.warn(survivorsWarning)
	}
	return errors.Join(s.checkRestored(ctx), sets.lackingParity())
}

// fillCluster sends the records, the missing volumes and some tables of the metadata.
func (s *Source) fillCluster(ctx context.Context, c *Cluster, present, missing []*repo.Volume, tables func(kv.Table) bool) (*setFiller, error) {
	sh, store, err := s.prepare(ctx, c, missing)
	closed := store != nil
	defer func() {
		if closed {
			s.warn("clients get 503 until this restore is finished, or is given up with weed restore -abandon")
		}
	}()
	if err != nil {
		return nil, err
	}
	closed = true
	if err := c.markRestore(ctx, true); err != nil {
		return nil, err
	}
	if err := persist(ctx, func() error { return s.restoreRecords(ctx, c, sh) }); err != nil {
		return nil, err
	}
	m := s.beginVolumes()
	sent := s.volumeBytes()
	for _, v := range missing {
		sent -= v.Length()
	}
	m.Skip(sent)
	f := &filler{masters: c.Client, copies: restoredCopies{c}, shape: sh, warn: s.warn, atOnce: sendsAtOnce}
	f.send = func(ctx context.Context, v *repo.Volume, p blob.Placement, server string) error {
		return s.sendVolume(ctx, c, v, p, server, m)
	}
	// The sets come first, because each needs the same free space on all its disks.
	sets := &setFiller{place: c.Client.Columns().PlaceRestore, send: f.sendColumn, warn: s.warn}
	if err := sets.run(ctx, sh.savedSets(present)); err != nil {
		return nil, err
	}
	inSets := sets.volumeIDs()
	if err := f.run(ctx, present, slices.DeleteFunc(missing, func(v *repo.Volume) bool { return inSets[v.ID] })); err != nil {
		return nil, err
	}
	if store != nil {
		if err := s.load(ctx, &s.Point.Stores[0], store, tables); err != nil {
			return nil, err
		}
		// The names may have taken hours. Until the load has ended, a restore that fails can be repeated.
		if err := f.confirm(ctx); err != nil {
			return nil, err
		}
	}
	if err := sets.confirm(ctx); err != nil {
		return nil, err
	}
	// The protected collections come after their buckets. Before that, a filer would tell the masters that these buckets are deleted.
	last := sh.sequences(nil)
	last.Stores = s.Point.Masters.Stores
	if err = persist(ctx, func() error { return c.Client.RestoreRecords(ctx, last) }); err == nil {
		err = c.markRestore(ctx, false) // first, because the restore can't be repeated once the load has ended
	}
	if err == nil && store != nil {
		err = c.open(ctx, store)
	}
	if err != nil {
		return nil, err
	}
	closed = false
	return sets, nil
}

// persist repeats a request while the masters elect a leader. They restart one after the other when they get a number of -survive.
func persist(ctx context.Context, try func() error) error {
	return remote.Persist(ctx, remote.Patience, try)
}

// prepare gives the cluster its number of -survive, checks that some volumes fit, and begins the load of the cluster's store.
func (s *Source) prepare(ctx context.Context, c *Cluster, missing []*repo.Volume) (sh *shape, store *remote.Store, err error) {
	if sh, err = s.awaitShape(ctx, c.Client); err != nil {
		return nil, nil, err
	}
	// The usable space depends on the number, and only a cluster that is empty may get it.
	if sh.inheritsLosses() {
		if store, err = s.emptyStore(ctx, c); err == nil {
			err = s.inheritLosses(ctx, c.Client)
		}
	} else if saved := s.Point.Masters.Survive; sh.losses() < saved {
		s.warn("the saved store had -survive=%d, and this cluster keeps its own number, %d. weed disk survive changes that", saved, sh.losses())
	}
	if err == nil {
		err = s.awaitSpace(ctx, c.Client, sh, missing)
	}
	if err == nil && store == nil {
		store, err = s.emptyStore(ctx, c)
	}
	return sh, store, err
}

const notEmptyAdvice = "a whole point needs an empty cluster. -bucket and -path restore a part, and -dir restores into a directory"

// volumeWork is what a restore has to do about volumes.
type volumeWork struct {
	source           *Source // its point has only the volumes that the restore is responsible for
	present, missing []*repo.Volume
	hasSurvivors     bool // the cluster has taken over the saved store
}

// findWork refuses a cluster that can't take the point.
func (s *Source) findWork(ctx context.Context, c *Cluster) (work volumeWork, _ error) {
	records, err := c.Client.Records(ctx)
	if err != nil {
		return work, err
	}
	work.source, work.hasSurvivors = s, records.Inherited != 0
	var volumes []client.Volume
	switch same := records.Cluster == s.Point.Masters.Cluster; {
	case same && work.hasSurvivors:
		err = errors.New("this point was saved after these masters had taken over the store: choose an earlier point with -at")
	case same:
		err = errors.New("this is the cluster that was backed up: " + notEmptyAdvice)
	case work.hasSurvivors:
		if err = s.checkTakeover(&records); err == nil {
			work.source, volumes, err = s.withoutSurvivors(ctx, c)
		}
	default:
		volumes, err = c.Client.VolumeList(ctx)
	}
	if err == nil {
		work.present, work.missing, err = work.source.findVolumes(ctx, c, &records, volumes)
	}
	return work, err
}

// findVolumes returns the volumes that an interrupted restore has sent, and the others. A column that was sent is in neither list.
// It refuses a cluster with other data.
func (s *Source) findVolumes(ctx context.Context, c *Cluster, records *wire.Records, volumes []client.Volume) (present, missing []*repo.Volume, err error) {
	begun := records.LastVolumeID >= s.Point.Masters.LastVolumeID+minSkippedVolumes // a restore raises the ids before its first volume
	saved, inSets := map[uint32]*repo.Volume{}, map[uint32]bool{}
	for i := range s.Point.Volumes {
		saved[s.Point.Volumes[i].ID] = &s.Point.Volumes[i]
	}
	for i := range volumes {
		v, was := &volumes[i], saved[volumes[i].ID]
		// When restored volumes are sealed, the masters create empty ones in advance.
		if begun && v.ID > s.Point.Masters.LastVolumeID && !slices.ContainsFunc(v.Copies, func(c client.VolumeCopy) bool { return c.FileCount > 0 }) {
			continue
		}
		if begun && v.Column.Set == restoredSetID(s.Point, v.Column.First) { // the masters say what its set still needs
			inSets[v.Column.First] = true
			if len(v.Copies) > 0 {
				saved[v.ID] = nil
			}
			continue
		}
		same := begun && was != nil && v.Column.Set == 0 && was.Collection == v.Collection
		if same && int64(v.Size()) < was.Length() {
			if same, err = c.mayBeWhole(ctx, v, was); err != nil {
				return nil, nil, err
			}
		}
		if !same {
			return nil, nil, fmt.Errorf("the cluster has volume %d: %s", v.ID, notEmptyAdvice)
		}
		present, saved[v.ID] = append(present, was), nil
	}
	for i := range s.Point.Volumes {
		v := &s.Point.Volumes[i]
		if saved[v.ID] == nil {
			continue
		}
		// The masters list a volume only some heartbeats after a server has got it.
		if begun && !inSets[v.Column.First] && c.isArriving(ctx, v.ID) {
			present = append(present, v)
		} else {
			missing = append(missing, v)
		}
	}
	return present, missing, nil
}

// minSkippedVolumes is less than any restore skips.
const minSkippedVolumes = 1 << 15

// mayBeWhole reports whether a volume that is smaller than the saved volume was only compacted, or is lost and has to be sent again.
// Otherwise it is of an earlier point.
func (c *Cluster) mayBeWhole(ctx context.Context, v *client.Volume, saved *repo.Volume) (bool, error) {
	// The orphan replicas of a volume in trouble are unfinished copies, and prove nothing.
	i := slices.IndexFunc(v.Copies, func(at client.VolumeCopy) bool { return !at.Stray || v.Reason == "" })
	if i < 0 {
		return true, nil
	}
	length, err := c.lengthOn(ctx, v.Copies[i].Server, v.ID)
	if err != nil && !remote.IsDenied(err) {
		err = remote.NotYet(fmt.Errorf("the copy of volume %d does not respond (%v): %s", v.ID, err, repeatAdvice))
	}
	return !isShort(saved, length), err
}

// isArriving reports whether a server has a volume that the masters did not list.
func (c *Cluster) isArriving(ctx context.Context, id uint32) bool {
	masters, err := c.Client.ClusterStatus(ctx)
	if err == nil { // Client.Lookup would wait for the end of this restore
		err = c.Client.GetJSON(ctx, masters.Leader, fmt.Sprint("/dir/lookup?volumeId=", id), nil)
	}
	return err == nil || remote.StatusOf(err) == http.StatusServiceUnavailable && client.RefusalOf(err) != wire.RefusedRestoring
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
		return nil, fmt.Errorf("%w: %s", err, notEmptyAdvice)
	}
	return store, err
}

// sequences returns the records that may be restored at any time, with some policies.
func (sh *shape) sequences(policies *wire.Policies) *wire.Records {
	saved := &sh.point.Masters
	return &wire.Records{Cluster: saved.Cluster, LastKey: saved.LastKey, LastVolumeID: saved.LastVolumeID, Erasure: policies}
}

// restoreRecords restores what has to be there before the first volume: the sequences, the policies of the collections, and the keys.
func (s *Source) restoreRecords(ctx context.Context, c *Cluster, sh *shape) error {
	var policies *wire.Policies
	if saved := s.Point.Masters.Erasure; saved != nil {
		policies = &wire.Policies{Collections: saved.Collections}
	}
	if err := c.Client.RestoreRecords(ctx, sh.sequences(policies)); err != nil {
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

// sendVolume gives a volume to a server.
func (s *Source) sendVolume(ctx context.Context, c *Cluster, v *repo.Volume, p blob.Placement, server string, m *pace.Meter) error {
	log, err := s.openLog(ctx, v, p, m)
	if err != nil {
		return err
	}
	err = c.Send(ctx, remote.Request{Method: http.MethodPost, Server: server, Path: wire.PathVolumeImport, Body: log, Bytes: v.Length(),
		Query: url.Values{"volumeId": {fmt.Sprint(v.ID)}, "collection": {v.Collection}, "damaged": {strconv.FormatBool(v.Damage != 0)}}}, nil)
	if err == nil {
		return nil
	}
	err = fmt.Errorf("restore volume %d: %w", v.ID, err)
	// A server with a conflict has a copy of the volume that it has not reported.
	if status := remote.StatusOf(err); ctx.Err() == nil && (remote.IsPassing(err) || status >= 500 || status == http.StatusConflict) {
		err = serverError{err}
	}
	return log.Explain(err)
}
