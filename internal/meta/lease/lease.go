// Package lease lets one of the servers of a metadata store do a background job at a time.
//
// A lease is a row that its holder rewrites with a condition on the row's version. The row and its encoding belong to the job.
package lease

import (
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"time"

	"weed/filer/store"
	"weed/internal/task/pause"
)

// writeTime bounds a write. A write does not end with its caller's context, because an unknown outcome would lose the version.
const writeTime = 2 * time.Second

// Row is a lease as a server has read it.
type Row struct {
	Version store.Version
	Holder  string    // "" if the lease is free
	Until   time.Time // when others may take it
}

// Config describes the leases of one job.
type Config struct {
	Owner string        // this process
	Term  time.Duration // how long others respect the lease after a write
	Now   func() time.Time
	// Write replaces the row of version was. holder is "" for a release. Errors: store.ErrConflict.
	Write func(ctx context.Context, was store.Version, holder string, until time.Time) (store.Version, error)
}

// Lease is this process's claim on a row. Remaining may be called concurrently with the other methods.
type Lease struct {
	cfg     Config
	version store.Version
	until   atomic.Pointer[time.Time]
}

// Claim returns the lease of a row, or nil while another process holds it. It writes nothing.
func Claim(cfg Config, row Row) *Lease {
	l := &Lease{cfg: cfg, version: row.Version}
	if row.Holder != cfg.Owner {
		// An end far beyond one term comes from a clock that was ahead, and must not stop the job for years.
		if left := row.Until.Sub(cfg.Now()); row.Holder != "" && left > 0 && left < cfg.Term+time.Hour {
			return nil
		}
		row.Until = time.Time{}
	}
	l.until.Store(&row.Until)
	return l
}

// Remaining returns how long the holder may rely on the lease. The last fifth of the term is a margin for the rates of clocks.
// A process that was suspended sees the end here before its timer fires.
func (l *Lease) Remaining() time.Duration {
	return l.until.Load().Add(-l.cfg.Term / 5).Sub(l.cfg.Now())
}

// Renew takes or extends the lease. Errors: store.ErrConflict if another process was faster.
func (l *Lease) Renew(ctx context.Context) error { return l.write(ctx, l.cfg.Owner) }

func (l *Lease) write(ctx context.Context, holder string) error {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), writeTime)
	defer cancel()
	until := l.cfg.Now().Add(l.cfg.Term) // from before the write
	version, err := l.cfg.Write(ctx, l.version, holder, until)
	if err == nil {
		l.version = version
		l.until.Store(&until)
	}
	return err
}

// Hold takes the lease, renews it while work runs, and releases it. The context of work ends when the lease is lost.
// Hold does not call work if the lease can't be taken.
func (l *Lease) Hold(ctx context.Context, work func(context.Context)) {
	if l.Renew(ctx) != nil {
		return
	}
	ctx, cancel := context.WithCancel(ctx)
	expiry := time.AfterFunc(l.Remaining(), cancel)
	var renewing sync.WaitGroup
	renewing.Go(func() {
		for pause.For(ctx, l.cfg.Term/5) {
			if err := l.Renew(ctx); err == nil {
				expiry.Reset(l.Remaining())
			} else if errors.Is(err, store.ErrConflict) {
				cancel()
			}
		}
	})
	work(ctx)
	cancel()
	renewing.Wait()
	expiry.Stop()
	_ = l.write(ctx, "") // without it the next server waits for a whole term
}
