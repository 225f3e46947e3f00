package objectstest

import (
	"context"
	"fmt"

	"weed/filer/store"
	"weed/internal/meta/capability"
	"weed/internal/test/seeded"
)

// Lossy is a store whose buckets lose the answer to one in OneIn changes, 0 for none: it has come about, or not, and nobody
// knows.
type Lossy struct {
	store.Store
	OneIn int
}

// Buckets implements store.Store.
func (l Lossy) Buckets() (store.Buckets, error) {
	b, err := l.Store.Buckets()
	if extended := capability.OfBuckets(b).Extended; extended != nil {
		return struct {
			lossyBuckets
			store.Extended
		}{lossyBuckets{b, l.OneIn}, extended}, err
	}
	return lossyBuckets{b, l.OneIn}, err
}

type rows = store.Buckets

type lossyBuckets struct {
	rows
	oneIn int
}

// Change implements store.Buckets.
func (l lossyBuckets) Change(ctx context.Context, bucket string, c store.Change) (store.Version, error) {
	draw := 2
	if l.oneIn > 0 {
		draw = seeded.Rand.IntN(2 * l.oneIn)
	}
	switch draw {
	case 0:
		return 0, fmt.Errorf("%w: the question was lost", store.ErrUnavailable)
	case 1:
		_, _ = l.rows.Change(ctx, bucket, c)
		return 0, fmt.Errorf("%w: the answer was lost", store.ErrUnavailable)
	}
	return l.rows.Change(ctx, bucket, c)
}
