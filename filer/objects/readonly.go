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
	if !b.Importing || ctx.Value(keeperKey{}) != nil {
		return nil
	}
	return fmt.Errorf("%w: %s is being imported from another server. Write to that server until weed import -finish has opened the bucket", ErrReadOnly, b.Name)
}
