package backup

import (
	"context"
	"fmt"
	"net/http"
	"sync"
	"time"

	"weed/internal/meta/kv/raw"
	"weed/internal/ops/remote"
	"weed/internal/task/pause"
)

const (
	// leaseTime is how long deletions wait for a run that has died.
	leaseTime  = 2 * time.Minute
	renewEvery = leaseTime / 8
)

// A lease keeps all gateways from deleting chunks that the names of some stores refer to, now or later.
type lease struct {
	name    string
	stores  []*remote.Store
	cancel  context.CancelCauseFunc
	renewer sync.WaitGroup
}

// takeLease returns a context that ends if the lease lapses.
func takeLease(ctx context.Context, name string, stores []*remote.Store) (context.Context, *lease, error) {
	l := &lease{name: name, stores: stores}
	ctx, l.cancel = context.WithCancelCause(ctx)
	if err := l.send(ctx, raw.TakeLease); err != nil {
		l.end(ctx)
		return nil, nil, err
	}
	l.renewer.Go(func() {
		for pause.For(ctx, renewEvery) {
			if err := l.confirm(ctx); remote.StatusOf(err) == http.StatusConflict {
				l.cancel(err)
			}
		}
	})
	return ctx, l, nil
}

func (l *lease) send(ctx context.Context, op raw.Op) error {
	for _, s := range l.stores {
		if _, err := s.Raw(ctx, raw.Request{Op: op, Name: l.name, For: leaseTime}); err != nil {
			return err
		}
	}
	return nil
}

// confirm returns nil if the lease has held until now.
func (l *lease) confirm(ctx context.Context) error {
	if err := l.send(ctx, raw.RenewLease); err != nil {
		return fmt.Errorf("no point was saved, because chunks may be missing: %w. The next run goes on", err)
	}
	return nil
}

func (l *lease) end(ctx context.Context) {
	l.cancel(nil)
	l.renewer.Wait()
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), 3*time.Second)
	defer cancel()
	_ = l.send(ctx, raw.EndLease) // otherwise it lapses
}
