package repo

import (
	"context"
	"errors"
	"io/fs"
)

// Verify reads every file of every point, each intact file once. It calls judged for each point: the error is nil, or ErrDamaged.
// read is called with the bytes of each file, and its error ends the work.
func (r *Repo) Verify(ctx context.Context, read func(bytes int64) error, judged func(Entry, error)) error {
	points, err := r.Points(ctx)
	if err != nil {
		return err
	}
	intact := refSet{}
	for _, e := range points {
		err := r.visit(ctx, e, intact, func(s Segment) error {
			if err := r.readChecked(ctx, s); err != nil {
				return err
			}
			return read(s.Bytes)
		})
		switch {
		case err == nil, errors.Is(err, ErrDamaged):
			judged(e, err)
		case !errors.Is(err, fs.ErrNotExist): // thinning has removed it
			return err
		}
	}
	return nil
}
