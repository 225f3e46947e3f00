package pgkv

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgxpool"

	"weed/filer/store"
	"weed/internal/meta/confirm"
	"weed/internal/meta/kv"
	"weed/internal/task/pause"
)

const (
	openTime  = time.Minute
	tidyEvery = 30 * time.Second
)

// Engine is a kv.Shared on the tables of one schema.
type Engine struct {
	pool    *pgxpool.Pool
	product product
	hints   hints
	batcher batcher

	trips, updates, repeats atomic.Int64

	life context.Context // of the background work
	stop context.CancelFunc

	mu      sync.Mutex
	closed  bool
	running sync.WaitGroup // sessions and background work
}

var _ kv.Shared = (*Engine)(nil)

// Open connects to a database, and creates or updates the tables. It refuses tables of a later release.
func Open(ctx context.Context, cfg Config) (*Engine, error) {
	e := &Engine{}
	if err := e.connect(ctx, cfg); err != nil {
		// The driver lists every attempt, beginning with TLS that a server may lack. A refused login is the cause that counts.
		const wrongPassword, noDatabase = "28P01", "3D000"
		if refusal := (*pgconn.PgError)(nil); errors.As(err, &refusal) && (refusal.Code == wrongPassword || refusal.Code == noDatabase) {
			if err = refusal; refusal.Code == wrongPassword && cfg.pool.ConnConfig.Password == "" {
				err = fmt.Errorf("%w: no password was given", err)
			}
		}
		return nil, fmt.Errorf("open the %s: %s", cfg, oneLine(err))
	}
	e.life, e.stop = context.WithCancel(context.Background())
	e.batcher = batcher{engine: e, wake: make(chan struct{}, 1)}
	e.running.Go(e.batcher.run)
	e.running.Go(func() { e.keepTidy(cmp.Or(cfg.Log, slog.New(slog.DiscardHandler))) })
	return e, nil
}

// keepTidy logs each new failure once. The next round tries again.
func (e *Engine) keepTidy(log *slog.Logger) {
	for last := ""; pause.For(e.life, tidyEvery); {
		switch err := e.tidy(e.life); {
		case err == nil:
			last = ""
		case e.life.Err() == nil && oneLine(err) != last:
			last = oneLine(err)
			log.Warn("the cleanup of PostgreSQL's tables has failed, so they may grow", "error", last)
		}
	}
}

func (e *Engine) connect(ctx context.Context, cfg Config) error {
	ctx, cancel := context.WithTimeout(ctx, openTime)
	defer cancel()
	conn, err := pgx.ConnectConfig(ctx, cfg.pool.ConnConfig)
	if err != nil {
		return err
	}
	defer func() { _ = conn.Close(ctx) }() // its transaction has ended
	if e.product, err = checkProduct(ctx, conn); err != nil {
		return err
	}
	pool, err := cfg.forPool(ctx, conn)
	if err != nil {
		return err
	}
	if err = migrate(ctx, conn); err != nil {
		return err
	}
	e.pool, err = pgxpool.NewWithConfig(context.WithoutCancel(ctx), pool)
	return err
}

// oneLine returns the text of an error. The driver reports each host on a line of its own.
func oneLine(err error) string { return strings.Join(strings.Fields(err.Error()), " ") }

// with runs use with a session, unless the engine is closed.
func (e *Engine) with(ctx context.Context, use func(*session) error) error {
	e.mu.Lock()
	if e.closed {
		e.mu.Unlock()
		return store.ErrClosed
	}
	e.running.Add(1)
	e.mu.Unlock()
	defer e.running.Done()
	if err := ctx.Err(); err != nil {
		return err
	}
	s := &session{engine: e, ctx: ctx}
	defer s.close()
	return use(s)
}

// View implements kv.Engine. It may see a commit that the synchronous standbys lack: see package confirm.
func (e *Engine) View(ctx context.Context, read func(kv.Reader) error) error {
	return e.with(ctx, func(s *session) error {
		s.begin(snapshotLevel)
		r := &snapshot{session: s}
		err := read(r)
		if s.conn == nil && r.err == nil { // a view that reads nothing asks whether the database responds
			r.err = s.commit()
		}
		if reads := confirm.ReadsOf(ctx); reads != nil && s.timeline != 0 {
			reads.Add(e.barrier(s.timeline))
		}
		return cmp.Or(r.err, err)
	})
}

// Update implements kv.Engine. Updates with a plan share their round trips and their commit with other updates of this process.
func (e *Engine) Update(ctx context.Context, cost kv.Cost, write func(kv.Txn) error) error {
	u := &update{ctx: ctx, cost: cost, write: write}
	err := confirm.ReadsOf(ctx).Commit(func() error {
		if cost.Plan != nil && !cost.Barrier {
			return e.batcher.submit(u)
		}
		return e.run(ctx, []*update{u})
	})
	if err != nil { // the update's own error does not count, because it may be due to a change that was lost
		return err
	}
	return u.err
}

// Damage implements kv.Engine. PostgreSQL checks its own pages.
func (e *Engine) Damage() error { return nil }

// Stats are the counts of an engine since Open.
type Stats struct {
	RoundTrips int64
	Updates    int64
	Repeats    int64 // runs of updates after a conflict
}

// Stats returns the counts.
func (e *Engine) Stats() Stats { return Stats{e.trips.Load(), e.updates.Load(), e.repeats.Load()} }

// Close implements kv.Engine.
func (e *Engine) Close() error {
	e.mu.Lock()
	e.closed = true
	e.mu.Unlock()
	e.stop()
	e.running.Wait()
	e.pool.Close()
	return nil
}
