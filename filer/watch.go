package filer

import (
	"context"
	"strings"
	"sync"
	"time"

	"weed/filer/internal/httpapi"
	"weed/internal/task/outage"
	"weed/internal/task/pause"
)

const (
	watchEvery = 2 * time.Second // between two looks at what the filer needs
	watchTime  = 2 * time.Second // that it may take to answer
)

// watch tells the log when masters or the store are away, and when they are back, until ctx ends.
func (b *Backend) watch(ctx context.Context) {
	masterless := outage.New(b.deps.Logger, outage.Grace, "no master responds: uploads will soon fail", "a master responds: uploads are accepted")
	hasLeader := func(ctx context.Context) error { return httpapi.FindLeader(ctx, b.parts.Client) }
	var group sync.WaitGroup
	group.Go(func() { watchOver(ctx, 0, hasLeader, masterless, "masters", strings.Join(b.cfg.Masters, ",")) })
	// A replicated store has no leader in its first seconds. A client's request that fails then is still logged at once.
	group.Go(func() { watchOver(ctx, outage.Grace, b.pingStore, b.parts.Storeless) })
	group.Wait()
}

// pingStore also notices that a restore has given the store another id.
func (b *Backend) pingStore(ctx context.Context) error {
	if err := b.deps.Store.Ping(ctx); err != nil {
		return err
	}
	return b.parts.Chunks.LoadNamespace(ctx)
}

// watchOver notes again and again whether something answers. It ignores the failures of the time that a start may take.
func watchOver(ctx context.Context, start time.Duration, ask func(context.Context) error, o *outage.Outage, attrs ...any) {
	for began := time.Now(); pause.For(ctx, watchEvery); {
		within, cancel := context.WithTimeout(ctx, watchTime)
		err := ask(within)
		cancel()
		if ctx.Err() == nil && (err == nil || time.Since(began) >= start) {
			o.Note(err, attrs...)
		}
	}
}
