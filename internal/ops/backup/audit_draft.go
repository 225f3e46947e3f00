package backup

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"weed/client"
	"weed/internal/ops/backup/repo"
	"weed/internal/wire"
)

// indexTime bounds one request to an index.
const indexTime = 30 * time.Second

// auditDraft records in the draft whether it is complete. It needs the lease, because it asks the servers for chunks.
func (j *job) auditDraft(ctx context.Context) error {
	if err := j.run.Flush(); err != nil {
		return err
	}
	p, m := &j.run.Draft, j.Begin("checking", -1)
	alive := func() error { return j.saveIfDue(ctx, nil) }
	saved := &inventory{read: func(s repo.Segment) ([]byte, error) {
		content, err := j.repo.ReadChecked(ctx, s)
		return content, cmp.Or(err, m.Add(ctx, s.Bytes), alive())
	}}
	defer saved.close()
	j.named.now = j.clock.Cutoff(time.Now()) // a volume may have expired during the run
	a := &audit{repo: j.repo, point: p, named: &j.named, saved: saved, alive: alive, shortcut: j.findIndexes(ctx).missing}
	err := a.run(ctx)
	if err == nil && j.knowsOfLoss { // a check sees more than an index, which has no cookies
		a.shortcut = nil
		err = a.run(ctx)
	}
	switch {
	case IsLoss(err) && len(p.Unread) > 0:
		p.Loss = err.Error() + ". " + unreadAdvice
	case IsLoss(err):
		p.Loss = err.Error() + ". Restore or delete what weed check -deep names"
	case err != nil:
		return fmt.Errorf("no point was saved, because it could not be checked: %w", err)
	}
	p.Complete = p.Loss == ""
	return nil
}

// damageOf also covers the blobs that no row names.
func damageOf(p *repo.Point) string {
	if p.UnknownWrites != 0 {
		return fmt.Sprintf("some writes of volume %d are unknown: weed status says more", p.UnknownWrites)
	}
	if i := slices.IndexFunc(p.Volumes, func(v repo.Volume) bool { return v.Damage != 0 }); i >= 0 {
		return fmt.Sprintf("volume %d is damaged on all its servers, and so in the backup: weed shell -c 'volume.check -scrub %[1]d' says more", p.Volumes[i].ID)
	}
	return ""
}

// indexes asks the volume servers what the logs have that a run has just copied, as weed check does. That reads no disk.
type indexes struct {
	client *client.Client
	copies map[uint32][]client.VolumeCopy
	failed map[string]bool // servers. A server that hangs would otherwise cost a timeout for each volume
}

func (j *job) findIndexes(ctx context.Context) *indexes {
	x := &indexes{client: j.cluster.Client, copies: map[uint32][]client.VolumeCopy{}, failed: map[string]bool{}}
	var all []client.Volume
	_ = persist(ctx, func() (err error) { // without the list, the audit reads the saved logs
		all, err = x.client.VolumeList(ctx)
		return err
	})
	for i := range all {
		x.copies[all[i].ID] = all[i].Copies
	}
	return x
}

// missing is audit.shortcut. Only a sound copy that is in sync responds.
func (x *indexes) missing(ctx context.Context, v *repo.Volume, chunks []item) ([]item, bool) {
	for _, at := range x.copies[v.ID] {
		if at.Stray || x.failed[at.Server] {
			continue
		}
		if missing, known := x.ask(ctx, at.Server, v.ID, chunks); known {
			return missing, true
		}
	}
	return nil, false
}

func (x *indexes) ask(ctx context.Context, server string, id uint32, chunks []item) (missing []item, known bool) {
	for batch := range slices.Chunk(chunks, wire.MaxIndexKeys) {
		keys, response := make([]uint64, len(batch)), wire.IndexKeys{}
		for i, it := range batch {
			keys[i] = uint64(it.key)
		}
		within, cancel := context.WithTimeout(ctx, indexTime)
		x.failed[server] = x.client.PostJSON(within, server, wire.PathVolumeIndexes, wire.IndexKeys{id: keys}, &response) != nil
		cancel()
		absent, isSound := response[id]
		if x.failed[server] || !isSound {
			return nil, false
		}
		slices.Sort(absent)
		for _, it := range batch {
			if _, is := slices.BinarySearch(absent, uint64(it.key)); is {
				missing = append(missing, it)
			}
		}
	}
	return missing, true
}
