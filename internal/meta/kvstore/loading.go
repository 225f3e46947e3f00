package kvstore

import (
	"context"
	"fmt"

	"weed/filer/store"
	"weed/internal/meta/fence"
	"weed/internal/meta/kv"
)

// loadingKey is the setting that names an unfinished restore.
const loadingKey = "\x00loading"

var errLoading = fmt.Errorf("%w: %w", store.ErrUnavailable, fence.ErrRestoring)

// loaded is an engine whose transactions fail during a restore. A client would take a name that is not loaded yet for deleted, and its
// writes would keep the restore from going on. Settings do not use this engine, because servers need them to start and to report.
type loaded struct{ kv.Engine }

func (e loaded) View(ctx context.Context, read func(kv.Reader) error) error {
	return e.Engine.View(ctx, func(r kv.Reader) error {
		reader{r}.prefetch(func(guess reader) { guess.isLoading() })
		err := read(r) // first, so that the setting costs no round trip
		if (reader{r}).isLoading() {
			return errLoading
		}
		return err
	})
}

func (e loaded) Update(ctx context.Context, cost kv.Cost, write func(kv.Txn) error) error {
	if plan := cost.Plan; plan != nil {
		cost.Plan = func(guess kv.Reader) {
			reader{guess}.isLoading()
			plan(guess)
		}
	}
	return e.Engine.Update(ctx, cost, func(t kv.Txn) error {
		if (reader{t}).isLoading() {
			return errLoading
		}
		return write(t)
	})
}

func (r reader) isLoading() bool { return r.Get(kv.Settings, loadingKey) != nil }
