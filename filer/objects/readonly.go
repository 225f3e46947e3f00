package objects

import (
	"context"
	"errors"
	"fmt"
)

// ErrReadOnly says that a bucket takes no changes from clients. Nothing has changed.
var ErrReadOnly = errors.New("the bucket is read-only")

type keeperKey struct{}

// asKeeper returns the context of a restore, a load or an import. Those may write a bucket that is read-only for clients.
func asKeeper(ctx context.Context) context.Context { return context.WithValue(ctx, keeperKey{}, true) }

// admitsWriter is asked before each change of a bucket's rows or settings. The change is conditional on this record.
func (b *Bucket) admitsWriter(ctx context.Context) error {
	if term, linked := ctx.Value(termKey{}).(string); linked {
		if term != b.Site.Term || feedOf(ctx) != nil && b.Site.Role != Mirror {
			return ErrStale
		}
		return nil
	}
	keeps := ctx.Value(keeperKey{}) != nil
	switch {
	case keeps && b.Site.Life == loadedLife: // the link rests until the sites are compared
		return nil
	case b.Site.Role == Mirror:
		return fmt.Errorf("%w: %s is a mirror. Write to its home, the site %s", ErrReadOnly, b.Name, b.Site.Peer)
	case b.Site.Role == Leaving:
		return fmt.Errorf("%w: the home of %s is moving to the site %s. Write to that site", ErrReadOnly, b.Name, b.Site.Peer)
	case keeps || !b.Importing:
		return nil
	}
	return fmt.Errorf("%w: %s is being imported from another server. Write to that server until weed import -finish has opened the bucket", ErrReadOnly, b.Name)
}

// ConfirmHomes has confirm called before each change that a client makes at a home. Its error refuses the change. Call it before b is used.
func ConfirmHomes(b *Buckets, confirm func(context.Context, *Bucket) error) { b.confirmHome = confirm }

// admit is admitsWriter, and lets a home find out first that it has been deposed.
func (b *Buckets) admit(ctx context.Context, in *Bucket) error {
	if err := in.admitsWriter(ctx); err != nil || in.Site.Role != Home || b.confirmHome == nil || ctx.Value(termKey{}) != nil {
		return err
	}
	return b.confirmHome(ctx, in)
}
