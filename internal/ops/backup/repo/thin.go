package repo

import (
	"cmp"
	"context"
	"errors"
	"io/fs"
	"os"
	"slices"
	"sync"
	"syscall"
	"time"

	"golang.org/x/sync/errgroup"

	"weed/internal/ops/backup/target"
)

// staleAfter is the age of a draft at which its run counts as dead. A mistake makes that run fail, and harms no point.
const staleAfter = 15 * time.Minute

// Thinned is the result of Thin.
type Thinned struct {
	Points int   // that were removed
	Bytes  int64 // that were freed
	Locked int   // points and other files that the target keeps for now
}

// Thin removes the points that keep does not name, the drafts of dead runs, and then the files that nothing needs. It may run beside
// backups and other calls. Points that are dated after now do not count.
func (r *Repo) Thin(ctx context.Context, keep Keep, now time.Time) (done Thinned, err error) {
	all, err := r.entries(ctx)
	points := pointsOf(all)
	if err != nil || len(points) == 0 {
		return done, err
	}
	// This is the target's time, so the clocks of the runs do not matter.
	latest := slices.MaxFunc(points, byWriting).modified
	surplus, err := r.surplus(ctx, keep, points, now)
	if err != nil {
		return done, err
	}
	sweep := len(keep) > 0
	for _, e := range all {
		// A draft that is far ahead of the latest point is from a wrong clock.
		files, superseded := e.earlier, !e.modified.After(latest) || e.modified.Sub(latest) > 24*time.Hour
		switch {
		case slices.ContainsFunc(surplus, func(s Entry) bool { return s.Run == e.Run }), e.IsDraft() && superseded && r.hasEnded(ctx, e, latest):
			files, sweep = append(files, e.name), true
		case e.IsDraft() || latest.Sub(e.modified) < staleAfter: // the run may still look for its previous draft
			continue
		}
		// In order, because an earlier draft that stayed alone would refer to files that are gone.
		for i := 0; i < len(files) && err == nil; i++ {
			if err = r.Target.Remove(ctx, files[i]); err == nil && files[i] == e.name && !e.IsDraft() {
				done.Points++
			}
		}
		if errors.Is(err, target.ErrLocked) {
			done.Locked, err = done.Locked+1, nil
		} else if err != nil {
			return done, err
		}
	}
	if sweep {
		err = r.sweep(ctx, &done)
	}
	return done, err
}

// surplus returns the points to remove. A point with a loss ages like any other point, but never takes the place of a good point.
// Nor does a point of a release up to 0.7.0, which nobody has audited, take the place of a complete point.
func (r *Repo) surplus(ctx context.Context, keep Keep, points []Entry, now time.Time) ([]Entry, error) {
	surplus := keep.surplus(points, now)
	if len(surplus) == 0 {
		return nil, nil
	}
	var good, complete []Entry
	for _, e := range points {
		switch p, err := r.Load(ctx, e); {
		case err == nil && !p.HasLoss():
			if good = append(good, e); p.Complete {
				complete = append(complete, e)
			}
		case err != nil && !isUnreadable(err) && !errors.Is(err, fs.ErrNotExist):
			return nil, err
		}
	}
	for _, class := range [][]Entry{good, complete} {
		kept := map[string]bool{}
		for _, e := range class {
			kept[e.Run] = true
		}
		for _, e := range keep.surplus(class, now) {
			delete(kept, e.Run)
		}
		surplus = slices.DeleteFunc(surplus, func(e Entry) bool { return kept[e.Run] })
	}
	return surplus, nil
}

func (r *Repo) hasEnded(ctx context.Context, draft Entry, now time.Time) bool {
	p, err := r.Load(ctx, draft)
	if err != nil {
		return errors.Is(err, ErrDamaged)
	}
	if p.Owner == nil || now.Sub(draft.modified).Abs() >= staleAfter {
		return true
	}
	host, _ := os.Hostname() // "" matches no host
	return host != "" && host == p.Owner.Host && errors.Is(syscall.Kill(p.Owner.PID, 0), syscall.ESRCH)
}

// IsRunning reports whether a run seems to be writing to the target.
func (r *Repo) IsRunning(ctx context.Context) (bool, error) {
	all, err := r.entries(ctx)
	return slices.ContainsFunc(all, func(e Entry) bool { return e.IsDraft() && !r.hasEnded(ctx, e, time.Now()) }), err
}

// sweep removes files of data. It touches only runs that had data before it read the points, and had no draft then. Those runs are over.
func (r *Repo) sweep(ctx context.Context, done *Thinned) error {
	over := map[string]bool{}
	for file, err := range r.Target.List(ctx, dataDir) {
		if err != nil {
			return err
		}
		if ref, ok := parseRef(file.Name); ok {
			over[ref.Run] = true
		}
	}
	needed := refSet{}
	for {
		if err := r.mark(ctx, needed, over); err == nil {
			break
		} else if !errors.Is(err, fs.ErrNotExist) {
			return err
		}
	}
	var mu sync.Mutex // guards done
	removals, ctx := errgroup.WithContext(ctx)
	removals.SetLimit(uploadsAtOnce)
	remove := func(file target.File) {
		removals.Go(func() error {
			err := r.Target.Remove(ctx, file.Name)
			mu.Lock()
			defer mu.Unlock()
			if errors.Is(err, target.ErrLocked) {
				done.Locked++
				return nil
			}
			done.Bytes += file.Bytes
			return err
		})
	}
	// The marks go first: a run counts as over only while it has data.
	for _, dir := range []string{damagedDir, dataDir} {
		for file, err := range r.Target.List(ctx, dir) {
			if err != nil {
				return cmp.Or(removals.Wait(), err)
			}
			if ref, ok := parseIn(dir, file.Name); ok && over[ref.Run] && !needed.has(ref) {
				remove(file)
			}
		}
	}
	return removals.Wait()
}

// mark adds the files of all points and drafts to needed, and takes the runs with drafts out of over. After fs.ErrNotExist it must be repeated:
// an entry has vanished, and its successor may be missing from the list.
func (r *Repo) mark(ctx context.Context, needed refSet, over map[string]bool) error {
	all, err := r.entries(ctx)
	for i := 0; i < len(all) && err == nil; i++ {
		if all[i].IsDraft() {
			delete(over, all[i].Run)
		}
		err = r.visit(ctx, all[i], needed, func(Segment) error { return nil })
	}
	return err
}

// visit adds the files of an entry to seen, and passes the segments that are new there to segment.
// Errors: fs.ErrNotExist if the entry was removed meanwhile, ErrDamaged.
func (r *Repo) visit(ctx context.Context, e Entry, seen refSet, segment func(Segment) error) error {
	p, err := r.Load(ctx, e)
	if err != nil {
		return err
	}
	for c := range p.chains() {
		if seen.has(c.Index) {
			continue
		}
		segments, err := r.Segments(ctx, c)
		for i := 0; i < len(segments) && err == nil; i++ {
			if !seen.has(segments[i].Ref) {
				if err = segment(segments[i]); err == nil {
					seen.add(segments[i].Ref)
				}
			}
		}
		if errors.Is(err, ErrDamaged) {
			if e.isUnconfirmed() {
				// If its run has gone on, the next entry may keep the segments under a new index. Otherwise the run will not keep this chain.
				if err := r.checkIsLatest(ctx, e); err != nil {
					return err
				}
				continue
			}
			if _, gone := r.Target.Get(ctx, e.name); errors.Is(gone, fs.ErrNotExist) {
				return gone
			}
		}
		if err != nil {
			return err
		}
		seen.add(c.Index)
	}
	return nil
}

// checkIsLatest returns fs.ErrNotExist if an entry was removed or replaced. A replaced draft may still be there for a moment.
func (r *Repo) checkIsLatest(ctx context.Context, e Entry) error {
	all, err := r.entries(ctx)
	if err == nil && !slices.ContainsFunc(all, func(now Entry) bool { return now.name == e.name }) {
		return fs.ErrNotExist
	}
	return err
}
