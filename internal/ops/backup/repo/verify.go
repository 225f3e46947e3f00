package repo

import (
	"context"
	"errors"
	"io/fs"
)

// A SegmentReader returns the content of a segment. Errors: ErrDamaged.
type SegmentReader func(Segment) ([]byte, error)

// A Verifier reads every file of some points, each intact file once.
type Verifier struct {
	repo   *Repo
	count  func(bytes int64) error
	intact refSet
}

// NewVerifier returns a Verifier that calls count with the bytes of each file. An error of count ends the work.
func (r *Repo) NewVerifier(count func(bytes int64) error) *Verifier {
	return &Verifier{repo: r, count: count, intact: refSet{}}
}

// Read returns the content of a segment, which Check then need not read. Errors: ErrDamaged.
func (v *Verifier) Read(ctx context.Context, s Segment) ([]byte, error) {
	content, err := v.repo.ReadChecked(ctx, s)
	if err != nil {
		return nil, err
	}
	v.intact.add(s.Ref)
	return content, v.count(s.Bytes)
}

// Check calls judged for each point: the error is nil, or ErrDamaged. Before it reads the files of a point, it calls inspect.
func (v *Verifier) Check(ctx context.Context, inspect func(*Point), judged func(Entry, error)) error {
	points, err := v.repo.Points(ctx)
	if err != nil {
		return err
	}
	for _, e := range points {
		p, err := v.repo.Load(ctx, e)
		if err == nil {
			inspect(p)
			err = v.repo.visit(ctx, e, v.intact, func(s Segment) error {
				_, err := v.Read(ctx, s)
				return err
			})
		}
		switch {
		case err == nil, errors.Is(err, ErrDamaged):
			judged(e, err)
		case !errors.Is(err, fs.ErrNotExist): // thinning has removed it
			return err
		}
	}
	return nil
}
