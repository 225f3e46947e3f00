// Package unready says why a metadata store can't serve clients, for a filer's /readyz and for its reports to the masters.
package unready

import (
	"context"
	"errors"
	"time"

	"weed/filer/store"
	"weed/internal/text/plaintext"
	"weed/internal/wire"
)

const patience = 2 * time.Second

// Why returns the reason, or "" if the store works.
func Why(ctx context.Context, s interface{ Ping(context.Context) error }) string {
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	switch err := s.Ping(ctx); {
	case err == nil:
		return ""
	case errors.Is(err, store.ErrDamaged):
		return store.DamageAdvice
	case errors.Is(err, store.ErrDiskFailed):
		return plaintext.Shorten(err.Error(), wire.MaxStoreText)
	}
	return "the filer's store does not respond, or refuses writes"
}
