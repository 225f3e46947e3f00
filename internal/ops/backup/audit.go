package backup

import (
	"cmp"
	"context"
	"errors"
	"iter"
	"maps"
	"slices"
	"time"

	"weed/internal/blob"
	"weed/internal/meta/kv"
	"weed/internal/ops/backup/repo"
)

// chunksAtOnce bounds the chunks that an audit compares with a volume at a time, and the missing chunks that wait for their names.
const chunksAtOnce = 1 << 19

// An audit decides whether a point has each chunk that its rows name. A backup, its thinning, a verification and a restore all go by its result.
type audit struct {
	repo  *repo.Repo
	point *repo.Point
	named *namedChunks
	saved *inventory
	// shortcut says which of some chunks a log lacks, without reading the log. It may be nil, or may not know.
	shortcut func(ctx context.Context, v *repo.Volume, chunks []item) (missing []item, known bool)
	// alive is called now and then, unless it is nil. Its error ends the audit.
	alive func() error

	missing map[blob.FileID]bool
	gone    map[blob.VolumeID]bool
	loss    Loss
}

// errEnough ends an audit that has found more losses than it can name.
var errEnough = errors.New("too many losses")

// run returns a *Loss if the point is incomplete.
func (a *audit) run(ctx context.Context) (err error) {
	a.missing, a.gone, a.loss = map[blob.FileID]bool{}, map[blob.VolumeID]bool{}, Loss{unread: a.point.Unread, damage: damageOf(a.point)}
	for _, id := range slices.Sorted(maps.Keys(a.named.volumes)) {
		if i, ok := a.point.Find(uint32(id)); !ok {
			a.gone[id] = true
		} else if err = a.checkVolume(ctx, &a.point.Volumes[i]); err != nil {
			break
		}
	}
	if err == nil {
		err = a.nameLosses(ctx)
	}
	if a.loss.more = errors.Is(err, errEnough); a.loss.more || err == nil && (a.loss.count+len(a.loss.unread) > 0 || a.loss.damage != "") {
		return new(a.loss)
	}
	return err
}

// runSaved is run for a published point, whose rows nobody has read yet.
func (a *audit) runSaved(ctx context.Context) (err error) {
	a.named = &namedChunks{now: time.Now()}
	defer a.named.scratch.close()
	if a.point.Time.After(a.named.now) {
		a.named.now = a.point.Time
	}
	for i := range a.point.Stores {
		for row := range a.rows(ctx, &a.point.Stores[i], &err) {
			err = a.named.note(row)
		}
	}
	if err != nil {
		return err
	}
	return a.run(ctx)
}

// rows yields the rows of a store while *failure is nil, and puts its own error there.
func (a *audit) rows(ctx context.Context, names *repo.Names, failure *error) iter.Seq[kv.Write] {
	return func(yield func(kv.Write) bool) {
		rows, err := a.repo.ReadLayers(ctx, names.Layers)
		for n := 0; err == nil && *failure == nil; n++ {
			if !rows.NextLive() || !yield(rows.Row) {
				err = rows.Err
				break
			}
			if n%4096 == 0 {
				err = a.goOn(ctx)
			}
		}
		*failure = cmp.Or(*failure, err)
	}
}

func (a *audit) goOn(ctx context.Context) error {
	if a.alive == nil || ctx.Err() != nil {
		return ctx.Err()
	}
	return a.alive()
}

func (a *audit) checkVolume(ctx context.Context, v *repo.Volume) error {
	batch := make([]item, 0, min(a.named.volumes[blob.VolumeID(v.ID)].count, chunksAtOnce))
	err := a.named.each(blob.VolumeID(v.ID), func(it item) (err error) {
		if batch = append(batch, it); len(batch) == chunksAtOnce {
			batch, err = batch[:0], a.checkBatch(ctx, v, batch)
		}
		return err
	})
	if err != nil || len(batch) == 0 {
		return err
	}
	return a.checkBatch(ctx, v, batch)
}

func (a *audit) checkBatch(ctx context.Context, v *repo.Volume, chunks []item) error {
	missing, err := a.lackedBy(ctx, v, chunks)
	for _, it := range missing {
		a.missing[blob.FileID{Volume: blob.VolumeID(v.ID), Key: it.key, Cookie: it.cookie}] = true
	}
	if err = cmp.Or(err, a.goOn(ctx)); err != nil || len(a.missing) < chunksAtOnce {
		return err
	}
	if err = a.nameLosses(ctx); err == nil && a.loss.count > 0 {
		return errEnough
	}
	return err
}

// lackedBy may change chunks.
func (a *audit) lackedBy(ctx context.Context, v *repo.Volume, chunks []item) ([]item, error) {
	_, isUnread := slices.BinarySearch(a.point.Unread, v.ID) // its index may have more than the saved log
	if a.shortcut != nil && !isUnread && !v.IsColumn() && v.Damage == 0 {
		if missing, known := a.shortcut(ctx, v, chunks); known {
			return missing, nil
		}
	}
	segments, err := a.repo.Segments(ctx, v.Log)
	if err != nil {
		return nil, err
	}
	last := make(map[blob.Key]item, len(chunks)) // the last record of a key decides
	for _, it := range chunks {
		last[it.key] = item{kind: deletionItem}
	}
	err = a.saved.each(v, segments, func(record item) {
		if _, wanted := last[record.key]; wanted {
			last[record.key] = record
		}
	})
	return slices.DeleteFunc(chunks, func(it item) bool { return last[it.key] == item{key: it.key, cookie: it.cookie} }), err
}
