package repo

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"hash/crc32"
	"io/fs"
	"math"
	"slices"
	"strings"
	"time"

	"weed/internal/ops/backup/target"
)

// Points share files. So a run must not inherit a file that is missing or damaged: the new point would have the loss, and thinning could then
// remove the last good point.

const (
	// damagedDir has an empty mark for each file of data that is known to be damaged, under the same name.
	damagedDir = "damaged"
	// Runs read all inherited files once in checkPeriod, and at least minCheckBytes each.
	checkPeriod   = 30 * 24 * time.Hour
	minCheckBytes = 64 << 20
)

func markOf(ref Ref) string { return damagedDir + strings.TrimPrefix(ref.name(), dataDir) }

// parseIn is parseRef for a file of dataDir or damagedDir.
func parseIn(dir, name string) (Ref, bool) { return parseRef(dataDir + strings.TrimPrefix(name, dir)) }

// ReadChecked reads a segment, and marks it if it is damaged. An error may be ErrDamaged and ErrNotMarked at once.
func (r *Repo) ReadChecked(ctx context.Context, s Segment) ([]byte, error) {
	content, err := r.ReadSegment(ctx, s)
	if !errors.Is(err, ErrDamaged) {
		return content, err
	}
	_, failure := r.Target.Get(ctx, markOf(s.Ref))
	if errors.Is(failure, fs.ErrNotExist) {
		failure = r.Target.Put(ctx, markOf(s.Ref), nil)
	}
	if failure != nil {
		return nil, fmt.Errorf("%w, and %w", err, ErrNotMarked)
	}
	return nil, err
}

// usable returns the files of data that are there, and are not marked as damaged.
func (r *Repo) usable(ctx context.Context) (refSet, error) {
	marked, usable := refSet{}, refSet{}
	for file, err := range r.Target.List(ctx, damagedDir) {
		if err != nil {
			return nil, err
		}
		if ref, ok := parseIn(damagedDir, file.Name); ok {
			marked.add(ref)
		}
	}
	for file, err := range r.Target.List(ctx, dataDir) {
		if err != nil {
			return nil, err
		}
		if ref, ok := parseRef(file.Name); ok && file.Bytes > int64(headerBytes) && !strings.HasSuffix(file.Name, target.Unfinished) && !marked.has(ref) {
			usable.add(ref)
		}
	}
	return usable, nil
}

// dropDamaged takes the volumes and stores out of a draft for which check returns ErrDamaged. The run then sends them again. It returns the
// first damage.
func (r *Repo) dropDamaged(ctx context.Context, p *Point, check func(Segment) error) (damage, failure error) {
	isDamaged := func(c Chain) bool {
		if failure != nil {
			return false
		}
		segments, err := r.Segments(ctx, c)
		for i := 0; i < len(segments) && err == nil; i++ {
			err = check(segments[i])
		}
		if !errors.Is(err, ErrDamaged) {
			failure = err
			return false
		}
		damage = cmp.Or(damage, err)
		return true
	}
	p.Volumes = slices.DeleteFunc(p.Volumes, func(v Volume) bool { return isDamaged(v.Log) })
	p.Stores = slices.DeleteFunc(p.Stores, func(n Names) bool {
		return slices.ContainsFunc(n.Layers, func(l Layer) bool { return isDamaged(l.Chain) })
	})
	return damage, failure
}

// dropIncomplete is dropDamaged for the files that are missing or marked.
func (r *Repo) dropIncomplete(ctx context.Context, p *Point) error {
	usable, err := r.usable(ctx)
	if err != nil {
		return err
	}
	_, err = r.dropDamaged(ctx, p, func(s Segment) error {
		if !usable.has(s.Ref) {
			return ErrDamaged
		}
		return nil
	})
	return err
}

// A Check says how far the runs have read the files that they inherit. The files lie on a circle, by the checksums of their names.
type Check struct {
	Position uint32    `json:"position"`
	Time     time.Time `json:"time"`
}

// CheckShare reads the next share of the inherited files, and does not inherit what is damaged. The share grows with the time since the last
// check. read is called with the bytes of each file, and its error ends the work. damage is the first damage that was found.
func (run *Run) CheckShare(ctx context.Context, read func(bytes int64) error) (damage, failure error) {
	p, now := &run.Draft, time.Now()
	share := float64(minCheckBytes) / float64(max(p.Bytes(), 1))
	if !p.Checked.Time.IsZero() {
		share = max(share, float64(now.Sub(p.Checked.Time))/float64(checkPeriod))
	}
	from, length := p.Checked.Position, uint32(min(share, 1)*math.MaxUint32)
	damage, failure = run.repo.dropDamaged(ctx, p, func(s Segment) error {
		if crc32.ChecksumIEEE([]byte(s.name()))-from > length {
			return nil
		}
		if _, err := run.repo.ReadChecked(ctx, s); err != nil {
			return err
		}
		if run.IsDue() { // otherwise a long check would look like a dead run
			if err := run.advance(ctx, run.nextDraft(), run.lastDraft()); err != nil {
				return err
			}
		}
		return read(s.Bytes)
	})
	p.Checked = Check{from + length, now.UTC()}
	return damage, failure
}
