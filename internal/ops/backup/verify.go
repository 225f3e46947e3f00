package backup

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	"weed/internal/ops/backup/repo"
	"weed/internal/task/pace"
)

const pointAdvice = "No backup repairs the file of a point: delete that file from the target"

// Verify reads all files of all points, and calls judged for each point. It fails if there is no point, or if one is damaged or has a *Loss.
func Verify(ctx context.Context, r *repo.Repo, speed pace.Pace, judged func(repo.Entry, error)) error {
	m, all, bad, incomplete := speed.Begin("verifying", -1), 0, 0, 0
	files := r.NewVerifier(func(bytes int64) error { return m.Add(ctx, bytes) })
	saved := &inventory{read: func(s repo.Segment) ([]byte, error) { return files.Read(ctx, s) }}
	defer saved.close()
	var first, unreadable error // of the data, and of the file of a point
	var verdict, failure error  // of the last audit, and of the first audit that has not ended
	inspect := func(p *repo.Point) { verdict = (&audit{repo: r, point: p, saved: saved}).runSaved(ctx) }
	err := files.Check(ctx, inspect, func(e repo.Entry, err error) {
		if err = cmp.Or(err, verdict); err != nil && !IsLoss(err) && !errors.Is(err, repo.ErrDamaged) {
			failure = cmp.Or(failure, fmt.Errorf("the point %s could not be checked: %w", e.Time.Format(repo.TimeLayout), err))
			return
		}
		all++
		if _, ok := errors.AsType[*repo.PointError](err); ok {
			bad, unreadable = bad+1, cmp.Or(unreadable, err)
		} else if IsLoss(err) {
			incomplete++
		} else if err != nil {
			bad, first = bad+1, cmp.Or(first, err)
		}
		judged(e, err)
	})
	switch err = cmp.Or(err, failure); {
	case err == nil && all == 0:
		return fmt.Errorf("%s has no backup: check the place", r.Target)
	case err == nil && errors.Is(first, repo.ErrNotMarked):
		return fmt.Errorf("%d of %d points can't be restored: %w. Later points could share the damage: run a backup with -full", bad, all, first)
	case err == nil && bad > 0 && first == nil:
		return fmt.Errorf("%d of %d points can't be restored: %w. %s", bad, all, unreadable, pointAdvice)
	case err == nil && bad > 0:
		return fmt.Errorf("%d of %d points can't be restored: %w. Run a backup now: it sends the damaged parts again", bad, all, first)
	case err == nil && incomplete > 0:
		return fmt.Errorf("%d of %d points are incomplete, and a restore brings back only their other files and objects. "+
			"If the latest point is among them, run a backup now", incomplete, all)
	}
	return err
}
