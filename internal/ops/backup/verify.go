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

// Verify reads all files of all points, and calls judged for each point. It fails if there is no point, or if one is damaged.
func Verify(ctx context.Context, r *repo.Repo, speed pace.Pace, judged func(repo.Entry, error)) error {
	m, all, bad := speed.Begin("verifying", -1), 0, 0
	var first, unreadable error // of the data, and of the file of a point
	err := r.Verify(ctx, func(bytes int64) error { return m.Add(ctx, bytes) }, func(e repo.Entry, err error) {
		all++
		if _, ok := errors.AsType[*repo.PointError](err); ok {
			bad, unreadable = bad+1, cmp.Or(unreadable, err)
		} else if err != nil {
			bad, first = bad+1, cmp.Or(first, err)
		}
		judged(e, err)
	})
	switch {
	case err == nil && all == 0:
		return fmt.Errorf("%s has no backup: check the place", r.Target)
	case err == nil && errors.Is(first, repo.ErrNotMarked):
		return fmt.Errorf("%d of %d points can't be restored: %w. Later points could share the damage: run a backup with -full", bad, all, first)
	case err == nil && bad > 0 && first == nil:
		return fmt.Errorf("%d of %d points can't be restored: %w. %s", bad, all, unreadable, pointAdvice)
	case err == nil && bad > 0:
		return fmt.Errorf("%d of %d points can't be restored: %w. Run a backup now: it sends the damaged parts again", bad, all, first)
	}
	return err
}
