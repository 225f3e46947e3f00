package backup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"weed/client"
	"weed/internal/blob"
	"weed/internal/erasure/columnclient"
	"weed/internal/erasure/stripe"
	"weed/internal/ops/backup/repo"
	"weed/internal/ops/remote"
	"weed/internal/task/pace"
	"weed/internal/task/pause"
	"weed/internal/wire"
	"weed/storage/record"
)

// A set is saved by key and cookie, and not as the logs of its columns. So a saved fragment stays valid when its column is rebuilt, moved or
// vacuumed. And a column that is away, damaged or incomplete needs no path of its own.

// columnsOf returns the data columns of the set of a listed column, with what the draft has of them.
func columnsOf(listed *client.Volume, had map[uint32]repo.Volume) []repo.Volume {
	c, columns := listed.Column, make([]repo.Volume, listed.Column.Data)
	for i := range columns {
		id := c.First + uint32(i)
		// A volume without a set may be a column that has become ordinary. The lookup decides that.
		if v := had[id]; v.Column.Set == c.Set || !v.IsColumn() {
			columns[i] = v
		}
		columns[i].ID, columns[i].Collection = id, listed.Collection
	}
	return columns
}

// A setCopy brings the data columns of one set up to date in the draft. It leaves the volumes that have become ordinary to a volumeCopy.
type setCopy struct {
	job     *job
	listed  *client.Volume // any of its columns
	volumes []repo.Volume  // in the draft, by position
	meter   *pace.Meter
	named   map[blob.Key]blob.Cookie // nil until the names are saved

	// These belong to one try.
	survey   *stripe.Survey
	ordinary stripe.Mask          // of a set that dissolves
	columns  map[int]*savedColumn // by position
	wanted   stripe.Mask          // the keys of columns
	saved    map[blob.Key]stripe.Mask
}

// run returns how many stripes of the saved rows lack a fragment.
func (c *setCopy) run(ctx context.Context) (lacking int, err error) {
	var wait sourceWait
	for since := time.Now(); ; c.job.sets.forgive() {
		before := lacking
		if lacking, err = c.try(ctx); !errors.As(err, new(sourceError)) {
			return lacking, err
		}
		if lacking > 0 && (lacking < before || before == 0) {
			since = time.Now()
		}
		// One lost stripe must not keep all others out of the backup. The wait for the columns that are away is not repeated for each set.
		late := !wait.goesOn(c.job.Options, "the data of some large objects", time.Since(since), err)
		if (late || c.job.lacksStripes) && c.survey != nil && !remote.IsDenied(err) {
			c.giveUp()
			return lacking, nil
		}
		if late || remote.IsDenied(err) || !pause.For(ctx, remote.RetryPause) {
			return 0, fmt.Errorf("the large objects in the volumes from %d on can't be copied (%w): weed status says what is missing", c.volumes[0].ID, err)
		}
		if err := c.job.run.Flush(); err != nil { // the next try reads the indexes
			return 0, err
		}
	}
}

// giveUp leaves in the draft what the target has of the set. Without k columns, nobody knows what else it has.
func (c *setCopy) giveUp() {
	if c.survey.HasEnough() {
		return
	}
	c.job.lacksStripes = true
	for position := range c.wanted.All() {
		c.job.noteUnread(c.volumes[position].ID)
	}
}

// try returns a sourceError if another try may save more.
func (c *setCopy) try(ctx context.Context) (lacking int, _ error) {
	c.survey = nil
	set, err := c.job.sets.locate(ctx, c.listed.ID)
	switch {
	case errors.Is(err, client.ErrNotFound), err == nil && set == nil:
		return c.leave(ctx)
	case err != nil:
		return 0, sourceError{err}
	case set.Set != c.listed.Column.Set || set.Data != len(c.volumes):
		return 0, sourceError{fmt.Errorf("volume %d belongs to another store", c.listed.ID)}
	}
	if c.survey, err = stripe.List(c.listed.Column, columnclient.Sources(set), c.job.sets.reader(ctx, set)); err != nil {
		return 0, err
	}
	if err := c.open(ctx, set); err != nil {
		return 0, err
	}
	if err := c.dropReused(ctx); err != nil {
		return 0, err
	}
	if err := c.addMissing(ctx); err != nil {
		return 0, err
	}
	for key := range c.named {
		if c.saved[key] != c.wanted {
			lacking++
		}
	}
	if err := c.finish(ctx); err != nil {
		return 0, err
	}
	// The rows of a store that is left out may name any stripe.
	if lacking > 0 && c.survey.Failure() != nil || len(c.job.SkipStores) > 0 && c.wanted != 0 && !c.survey.HasEnough() {
		return lacking, sourceError{c.survey.Failure()}
	}
	return lacking, nil
}

// leave follows the end of a set. Its data columns are ordinary volumes if it has dissolved. Otherwise it was deleted, or never finished.
func (c *setCopy) leave(ctx context.Context) (lacking int, _ error) {
	for i := range c.volumes {
		v := &c.volumes[i]
		switch set, err := c.job.sets.locate(ctx, v.ID); {
		case errors.Is(err, client.ErrNotFound):
			*v, lacking = repo.Volume{ID: v.ID, Collection: v.Collection}, len(c.named)
			c.asColumn(v)
		case err != nil:
			return 0, sourceError{err}
		case set != nil:
			return 0, sourceError{errors.New("their set is changing")}
		default:
			asOrdinary(v)
		}
	}
	return lacking, nil
}

// asOrdinary forgets the fragments of a column, because a volumeCopy extends only a server's own log.
func asOrdinary(v *repo.Volume) {
	if v.IsColumn() {
		*v = repo.Volume{ID: v.ID, Collection: v.Collection}
	}
}

func (c *setCopy) asColumn(v *repo.Volume) {
	of := c.listed.Column
	if !v.IsColumn() {
		*v = repo.Volume{ID: v.ID, Collection: v.Collection, Column: repo.Column{Set: of.Set, First: of.First, Scheme: stripe.Identity(of).Scheme}}
	}
	// With this superblock the column can be restored as an ordinary volume.
	v.Head = record.Superblock{Version: record.Version3, Placement: blob.PlacementFromByte(of.Replication)}.AppendBinary(nil)
}

// open reads which fragments the draft has.
func (c *setCopy) open(ctx context.Context, set *wire.SetLocation) error {
	c.columns, c.wanted, c.ordinary, c.saved = map[int]*savedColumn{}, 0, 0, map[blob.Key]stripe.Mask{}
	for position := range c.volumes {
		v := &c.volumes[position]
		if set.Columns[position].Ordinary {
			c.ordinary |= stripe.Only(position)
			asOrdinary(v)
			continue
		}
		c.asColumn(v)
		column, err := c.job.openColumn(ctx, v)
		if err != nil {
			return err
		}
		if err := c.job.readCookies(ctx, column, c.meter); err != nil {
			return err
		}
		column.keep(func(f repo.Fragment) bool { return !c.isOutdated(blob.Key(f.Key), blob.Cookie(*f.Cookie)) })
		if c.named == nil && c.survey.Failure() == nil { // not while deletions wait, or while the backup may be needed soon
			column.dropSparse(c.survey.IsWhole)
		}
		for _, s := range column.segments {
			for _, f := range s.Fragments {
				c.saved[blob.Key(f.Key)] |= stripe.Only(position)
			}
		}
		c.columns[position], c.wanted = column, c.wanted|stripe.Only(position)
	}
	return nil
}

func (c *setCopy) isNamed(key blob.Key) bool {
	_, named := c.named[key]
	return named
}

// isOutdated reports whether the rows name another stripe with this key. A store that returns to a snapshot gives its keys out again.
func (c *setCopy) isOutdated(key blob.Key, cookie blob.Cookie) bool {
	return c.isNamed(key) && c.named[key] != cookie
}

// dropReused is isOutdated for the stripes of a store that is left out, whose cookies only the columns know. A store that returns to a
// snapshot gives out all keys above some key again. So the search goes down to the first stripe that matches, which is usually the highest.
func (c *setCopy) dropReused(ctx context.Context) error {
	if len(c.job.SkipStores) == 0 {
		return nil
	}
	cookies := map[blob.Key]blob.Cookie{}
	for _, column := range c.columns {
		for _, s := range column.segments {
			for _, f := range s.Fragments {
				cookies[blob.Key(f.Key)] = blob.Cookie(*f.Cookie)
			}
		}
	}
	for _, key := range slices.Backward(slices.Sorted(maps.Keys(cookies))) {
		have, matching := c.survey.Of(key).Have, 0
		if have == 0 || c.isNamed(key) {
			continue
		}
		err := c.survey.Read(key, have, func(_ int, f stripe.Fragment) error {
			if f.Cookie == cookies[key] {
				matching++
			} else {
				delete(c.saved, key)
			}
			return cmp.Or(ctx.Err(), c.job.saveIfDue(ctx, nil))
		})
		if err != nil {
			return err
		}
		if matching >= len(c.volumes) { // fewer fragments may be left on a disk that has not returned to the snapshot
			break
		}
	}
	for _, column := range c.columns {
		column.keep(func(f repo.Fragment) bool { return c.saved[blob.Key(f.Key)] != 0 })
	}
	return nil
}

func (c *setCopy) addMissing(ctx context.Context) error {
	for listed := range c.survey.All {
		key := listed.Key
		missing := c.wanted &^ c.saved[key]
		if missing == 0 || !c.isNamed(key) && !c.survey.IsWhole(key) {
			continue
		}
		err := c.survey.Read(key, missing, func(position int, f stripe.Fragment) error {
			c.saved[key] |= stripe.Only(position)
			return cmp.Or(c.columns[position].add(ctx, key, &f, c.job.clock.Stamp(time.Now())), c.meter.Add(ctx, int64(len(f.Data))))
		})
		if err != nil {
			return err
		}
		if err := cmp.Or(ctx.Err(), c.job.saveIfDue(ctx, func() error { return c.update(ctx) })); err != nil {
			return err
		}
	}
	return ctx.Err()
}

// stays reports whether the point keeps a stripe. A stripe that a row names stays even if the cluster has lost it. Parts of any other stripe
// are left out, because a restored store would have to find out that they are no loss.
func (c *setCopy) stays(key blob.Key) bool {
	unknown := len(c.job.SkipStores) > 0 && (c.survey.Of(key).Have&^c.ordinary != 0 || !c.survey.HasEnough())
	return c.isNamed(key) || c.saved[key] == c.wanted && (c.survey.IsWhole(key) || unknown)
}

func (c *setCopy) finish(ctx context.Context) error {
	for _, column := range c.columns {
		if err := column.flush(ctx); err != nil {
			return err
		}
		if c.named != nil {
			column.keep(func(f repo.Fragment) bool { return c.stays(blob.Key(f.Key)) })
		}
	}
	return cmp.Or(c.update(ctx), c.job.saveIfDue(ctx, nil))
}

func (c *setCopy) update(ctx context.Context) (err error) {
	for _, column := range c.columns {
		err = cmp.Or(err, column.update(ctx))
	}
	return err
}
