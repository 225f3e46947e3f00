package objects

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"

	"weed/filer/store"
	"weed/internal/meta/format"
)

// gate keeps numbered fields out of a store that release 0.3.0 may use. That release takes a row with such fields for damaged.
type gate struct {
	store store.Store // nil if the format can't be raised
	open  atomic.Bool // a format is never lowered
}

// check returns nil if rows may have numbered fields. A closed gate asks the store each time, so store.upgrade takes effect on all servers at once.
// Only writes that have such a field come here. Errors: format.ErrOld, format.ErrFrozen.
func (g *gate) check(ctx context.Context) error {
	if g.open.Load() {
		return nil
	}
	if g.store == nil {
		return format.ErrFrozen
	}
	now, _, err := format.Read(ctx, g.store)
	if err == nil && now < format.Fields {
		err = format.ErrOld
	}
	if err == nil {
		g.open.Store(true)
	}
	return err
}

// CheckFormat returns nil if store.upgrade has raised the format of the buckets' store. Errors: format.ErrOld, format.ErrFrozen.
func CheckFormat(ctx context.Context, b *Buckets) error { return b.catalog.gate.check(ctx) }

// fit prepares the object of an ordinary request. Behind a closed gate it loses its optional fields, so the request works as it did in 0.3.0.
func (g *gate) fit(ctx context.Context, o *Object) error {
	if !o.hasFields() {
		return nil
	}
	err := g.check(ctx)
	if errors.Is(err, format.ErrOld) || errors.Is(err, format.ErrFrozen) {
		if objectFields.clearOptional(o); !o.hasFields() {
			return nil
		}
	}
	return err
}

// fitBucket is fit for a bucket whose settings a request changes.
func (g *gate) fitBucket(ctx context.Context, b *Bucket) error {
	if !bucketFields.anySet(b) {
		return nil
	}
	err := g.check(ctx)
	if errors.Is(err, format.ErrOld) || errors.Is(err, format.ErrFrozen) {
		bucketFields.clearOptional(b)
		return nil
	}
	return err
}

// admitSaved refuses a saved row that would lose its fields here.
func (g *gate) admitSaved(ctx context.Context, saved *Object) error {
	if !saved.hasFields() {
		return nil
	}
	if err := g.check(ctx); err != nil {
		return fmt.Errorf("the saved object has fields of a later format: %w", err)
	}
	return nil
}
