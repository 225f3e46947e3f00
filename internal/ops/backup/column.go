package backup

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"weed/internal/blob"
	"weed/internal/erasure/stripe"
	"weed/internal/ops/backup/repo"
	"weed/internal/task/pace"
	"weed/storage/record"
)

// A savedColumn adds fragments to a column of the draft, and takes fragments out.
type savedColumn struct {
	run      *repo.Run
	volume   *repo.Volume
	segments []repo.Segment
	changed  bool // since the draft got the segments

	records []byte // of the next segment
	pending []repo.Fragment
}

// openColumn reads the list of segments. If the list is damaged, the column is saved again.
func (j *job) openColumn(ctx context.Context, v *repo.Volume) (*savedColumn, error) {
	segments, err := j.repo.Segments(ctx, v.Log)
	if errors.Is(err, repo.ErrDamaged) {
		return &savedColumn{run: j.run, volume: v, changed: true}, nil
	}
	return &savedColumn{run: j.run, volume: v, segments: segments}, err
}

// readCookies completes an index of release 0.7.0. The drafts keep the progress. A damaged segment loses its fragments, so they are saved again.
func (j *job) readCookies(ctx context.Context, c *savedColumn, m *pace.Meter) error {
	for i := range c.segments {
		s := &c.segments[i]
		if s.HasCookies() {
			continue
		}
		bytes, err := j.repo.ReadCookies(ctx, s)
		if c.changed = true; errors.Is(err, repo.ErrDamaged) {
			j.noteDamage(err)
			s.Fragments = nil
		} else if err != nil {
			return err
		}
		if err := cmp.Or(m.Add(ctx, bytes), j.saveIfDue(ctx, func() error { return c.update(ctx) })); err != nil {
			return err
		}
	}
	return c.update(ctx)
}

func (c *savedColumn) add(ctx context.Context, key blob.Key, f *stripe.Fragment, now time.Time) error {
	var r record.Encoded
	n := record.Needle{Key: key, Cookie: f.Cookie, Pairs: f.Pairs, Data: f.Data, Checksum: record.Checksum(f.Data), LastModified: now.Unix()}
	if err := r.EncodePut(record.Version3, &n); err != nil {
		return err
	}
	if int64(len(c.records))+r.Length > segmentBytes {
		if err := c.flush(ctx); err != nil {
			return err
		}
	}
	r.Stamp(uint64(now.UnixNano())&^record.BatchMask | record.BatchNumber(0))
	c.pending = append(c.pending, repo.Fragment{Key: uint64(key), Cookie: new(uint32(f.Cookie)), Offset: uint32(len(c.records)), Bytes: uint32(r.Length)})
	c.records = r.AppendTo(c.records)
	return nil
}

func (c *savedColumn) flush(ctx context.Context) error {
	if len(c.pending) == 0 {
		return nil
	}
	s, err := c.run.Put(ctx, c.records)
	s.Fragments = c.pending
	c.segments, c.changed, c.records, c.pending = append(c.segments, s), true, c.records[:0], nil
	return err
}

// keep takes all other fragments out of the segments. Their records stay in the files, which earlier points share.
func (c *savedColumn) keep(stays func(repo.Fragment) bool) {
	for i := range c.segments {
		s, before := &c.segments[i], len(c.segments[i].Fragments)
		s.Fragments = slices.DeleteFunc(s.Fragments, func(f repo.Fragment) bool { return !stays(f) })
		c.changed = c.changed || len(s.Fragments) < before || before == 0
	}
	c.segments = slices.DeleteFunc(c.segments, func(s repo.Segment) bool { return len(s.Fragments) == 0 })
}

// dropSparse takes out the segments that are more than half garbage, so that the rest is saved again. A segment stays while the cluster can't
// give one of its fragments.
func (c *savedColumn) dropSparse(canRead func(blob.Key) bool) {
	before := len(c.segments)
	c.segments = slices.DeleteFunc(c.segments, func(s repo.Segment) bool {
		return 2*s.FragmentBytes() < s.Bytes && !slices.ContainsFunc(s.Fragments, func(f repo.Fragment) bool { return !canRead(blob.Key(f.Key)) })
	})
	c.changed = c.changed || len(c.segments) < before
}

// update puts the segments so far into the draft.
func (c *savedColumn) update(ctx context.Context) (err error) {
	if !c.changed {
		return nil
	}
	c.changed, c.volume.Column.Bytes = false, 0
	for i := range c.segments {
		c.volume.Column.Bytes += c.segments[i].FragmentBytes()
	}
	c.volume.Log, err = c.run.Chain(ctx, c.segments)
	return err
}
