package filer

import (
	"context"
	"errors"
	"strings"
	"sync"
	"time"

	"weed/internal/outage"
)

const (
	watchEvery = 2 * time.Second // between two looks at what the filer needs
	watchTime  = 2 * time.Second // that it may take to answer
)

var errNoLeader = errors.New("the masters have no leader")

// findLeader returns nil if a master answers that knows a leader: without one nothing can be stored.
func (f *Filer) findLeader(ctx context.Context) error {
	s, err := f.client.ClusterStatus(ctx)
	if err == nil && s.Leader == "" {
		return errNoLeader
	}
	return err
}

// watch tells the log when masters or the store are away, and when they are back, until ctx ends.
func (f *Filer) watch(ctx context.Context) {
	masterless := outage.New(f.log, outage.Grace, "no master answers: files are soon not taken any more", "a master answers: files are taken")
	var group sync.WaitGroup
	group.Go(func() { watchOver(ctx, f.findLeader, masterless, "masters", strings.Join(f.cfg.Masters, ",")) })
	group.Go(func() { watchOver(ctx, f.store.Ping, f.storeless) })
	group.Wait()
}

// watchOver notes again and again whether something answers.
func watchOver(ctx context.Context, ask func(context.Context) error, o *outage.Outage, attrs ...any) {
	for pause(ctx, watchEvery) {
		within, cancel := context.WithTimeout(ctx, watchTime)
		err := ask(within)
		cancel()
		if ctx.Err() == nil {
			o.Note(err, attrs...)
		}
	}
}
