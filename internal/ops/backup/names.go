package backup

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"net/http"
	"slices"
	"sync/atomic"
	"time"

	"weed/internal/meta/kv"
	"weed/internal/meta/kv/raw"
	"weed/internal/ops/backup/repo"
	"weed/internal/ops/remote"
	"weed/internal/task/pace"
	"weed/internal/task/pause"
)

const (
	scanTries = 5
	pollEvery = 20 * time.Millisecond // while a store has no changes
)

var errFeedLost = errors.New("its changes could not be followed")

// copyNames brings the draft's layers of a store to one moment.
func (j *job) copyNames(ctx context.Context, s *remote.Store) (err error) {
	p := &j.run.Draft
	i := slices.IndexFunc(p.Stores, func(n repo.Names) bool { return n.ID == s.ID })
	if i < 0 {
		i, p.Stores = len(p.Stores), append(p.Stores, repo.Names{ID: s.ID})
	}
	names := &p.Stores[i]
	for range scanTries {
		scan := &namesScan{job: j, store: s, names: names, meter: j.Begin("names", -1)}
		switch err = scan.run(ctx); {
		case errors.Is(err, repo.ErrDamaged): // the new point does without the old layers
			names.Layers = nil
		case !errors.Is(err, errFeedLost):
			return err
		}
		if err := j.run.Flush(); err != nil { // the next try reads what this one has written
			return err
		}
	}
	return fmt.Errorf("the metadata store %s: %w", s.Location, err)
}

// A namesScan reads all rows of a store, page by page, while the store changes. It writes their difference to the old layers, and on top of that
// all changes from its beginning to its end. Changes set whole rows, so the sum is exactly the store at the end.
type namesScan struct {
	job   *job
	store raw.Store
	names *repo.Names
	meter *pace.Meter
}

func (s *namesScan) run(ctx context.Context) error {
	start, err := s.store.Raw(ctx, raw.Request{Op: raw.Locate})
	if err != nil {
		return err
	}
	changes := follow(ctx, s.store, start.Point)
	defer changes.close()
	if err := s.compare(ctx, changes); err != nil {
		return err
	}
	end, err := s.store.Raw(ctx, raw.Request{Op: raw.Locate})
	if err == nil {
		err = changes.reach(end.Point.Position)
	}
	if err != nil {
		return err
	}
	s.job.run.Draft.Time, s.names.LastID = s.job.clock.Stamp(time.Now()), changes.at.LastID
	layer, rows := &repo.LayerWriter{Run: s.job.run}, changes.rows.Sorted()
	for err == nil && rows.Next() {
		err = cmp.Or(layer.Add(ctx, rows.Row), s.job.noteRow(rows.Row), s.job.saveIfDue(ctx, nil))
	}
	if err = cmp.Or(err, rows.Err); err == nil {
		s.names.Layers, err = layer.Above(ctx, s.names.Layers)
	}
	return err
}

// compare adds a layer with the rows that differ from the old layers. A part of that layer is valid, too, and the next scan need not repeat it.
func (s *namesScan) compare(ctx context.Context, changes *follower) error {
	base := s.names.Base()
	old, err := s.job.repo.ReadLayers(ctx, base)
	if err != nil {
		return err
	}
	d := difference{old: old, hasOld: old.NextLive(), layer: &repo.LayerWriter{Run: s.job.run}}
	update := func() (err error) {
		s.names.Rows = max(s.names.Rows, d.rows)
		s.names.Layers, err = d.layer.Above(ctx, base)
		return err
	}
	for next := (raw.Request{Op: raw.ReadRows}); ; {
		if err := changes.failure(); err != nil {
			return cmp.Or(update(), err)
		}
		page, err := s.store.Raw(ctx, next)
		if err != nil {
			return err
		}
		if len(page.Rows) == 0 {
			s.names.Rows = 0
			return cmp.Or(d.deleteBefore(ctx, nil), update())
		}
		err = raw.EachRow(page.Rows, func(row kv.Write) error {
			next.Table, next.From = row.Table, row.Key
			return cmp.Or(d.add(ctx, row), s.job.noteRow(row))
		})
		if next.From += "\x00"; err != nil {
			return err
		}
		if err := cmp.Or(s.meter.Add(ctx, int64(len(page.Rows))), s.job.saveIfDue(ctx, update)); err != nil {
			return err
		}
	}
}

// difference writes the layer that turns old rows into new ones.
type difference struct {
	old    *repo.Merge
	hasOld bool
	layer  *repo.LayerWriter
	rows   int64
}

// add takes the next new row.
func (d *difference) add(ctx context.Context, row kv.Write) error {
	if err := d.deleteBefore(ctx, &row); err != nil {
		return err
	}
	if d.rows++; d.hasOld && raw.Compare(&d.old.Row, &row) == 0 {
		same := bytes.Equal(d.old.Row.Value, row.Value)
		if d.hasOld = d.old.NextLive(); same {
			return nil
		}
	}
	return d.layer.Add(ctx, row)
}

// deleteBefore deletes the old rows before a row, or all that are left.
func (d *difference) deleteBefore(ctx context.Context, row *kv.Write) error {
	for ; d.hasOld && (row == nil || raw.Compare(&d.old.Row, row) < 0); d.hasOld = d.old.NextLive() {
		if err := d.layer.Add(ctx, kv.Write{Table: d.old.Row.Table, Key: d.old.Row.Key}); err != nil {
			return err
		}
	}
	return d.old.Err
}

// A follower collects the changes of a store. It writes to the local disk only, because the store keeps its changes for seconds, and the target may be slow.
type follower struct {
	goal atomic.Uint64 // the position at which it may stop
	stop context.CancelFunc
	done chan struct{}

	// These may be read after done.
	rows repo.Spool
	at   kv.Point
	err  error
}

func follow(ctx context.Context, s raw.Store, from kv.Point) *follower {
	f := &follower{at: from, done: make(chan struct{})}
	f.goal.Store(math.MaxUint64)
	ctx, f.stop = context.WithCancel(ctx)
	go func() {
		defer close(f.done)
		for f.err == nil && f.at.Position < f.goal.Load() {
			f.err = f.step(ctx, s)
		}
	}()
	return f
}

func (f *follower) step(ctx context.Context, s raw.Store) error {
	r, err := s.Raw(ctx, raw.Request{Op: raw.ReadChanges, After: f.at.Position})
	if remote.StatusOf(err) == http.StatusConflict {
		return errFeedLost
	}
	if err != nil {
		return err
	}
	if f.at = r.Point; len(r.Rows) < 64<<10 { // so that a response has many changes
		pause.For(ctx, pollEvery)
	}
	return raw.EachRow(r.Rows, f.rows.Add)
}

// failure returns why the follower has stopped early, or nil.
func (f *follower) failure() error {
	select {
	case <-f.done:
		return f.err
	default:
		return nil
	}
}

// reach returns when the follower has stopped at a position or later.
func (f *follower) reach(position uint64) error {
	f.goal.Store(position)
	<-f.done
	return f.err
}

func (f *follower) close() {
	f.stop()
	<-f.done
	f.rows.Close()
}
