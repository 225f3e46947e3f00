package filer

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"time"

	"weed/filer/internal/identity"
	"weed/filer/internal/notify"
	"weed/filer/internal/sites"
	"weed/filer/objects"
	"weed/filer/store"
	"weed/internal/cluster/clusterid"
	"weed/internal/task/pause"
)

// CheckUnused returns an error if running servers use the shared metadata in s. It announces a handover to the store with the id to, and
// waits some seconds for their objections. The metadata stays with its present store.
func CheckUnused(ctx context.Context, s store.Store, to string) error {
	line, err := clusterid.ParseLine([]byte(to))
	if err != nil {
		return err
	}
	for id := identity.New(s, slog.New(slog.DiscardHandler), time.Now); ; {
		if err := id.AwaitObjections(ctx, line); !errors.Is(err, identity.ErrWaiting) {
			return err
		}
		if !pause.For(ctx, lookEvery) {
			return ctx.Err()
		}
	}
}

// Detach gives a copy of the metadata to the store with the id to, which has 16 hexadecimal digits. It removes the links with other sites,
// and the targets of events with their rules and their queues, so that the copy sends nothing to the original's partners.
// No server may use s: see CheckUnused. Detach does nothing if the metadata has that id. After an error, call it again.
func Detach(ctx context.Context, s store.Store, to string) error {
	line, err := clusterid.ParseLine([]byte(to))
	if err != nil || line == 0 {
		return clusterid.ErrMalformedLine
	}
	id := identity.New(s, slog.New(slog.DiscardHandler), time.Now)
	if now, err := id.Look(ctx); err != nil || now.Line == line {
		return err
	}
	switch buckets, err := objects.Open(s, nil, time.Now); {
	case errors.Is(err, store.ErrNoBuckets):
	case err != nil:
		return err
	default:
		if err := sites.Forget(ctx, s, buckets); err != nil {
			return fmt.Errorf("remove the links with other sites: %w", err)
		}
		if err := notify.Forget(ctx, buckets); err != nil {
			return fmt.Errorf("remove the targets of events: %w", err)
		}
	}
	return id.Take(ctx, line, true) // last, because the id says that all is done
}
