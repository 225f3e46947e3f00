package pgkv

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgxpool"

	"weed/filer/store"
)

const (
	// tripTime bounds one round trip, with its wait for a connection and for locks.
	tripTime = 15 * time.Second
	// After idleTime the server ends a transaction whose process hangs while it holds locks.
	idleTime    = 10 * time.Second
	idleSetting = "idle_in_transaction_session_timeout"

	snapshotLevel = "BEGIN ISOLATION LEVEL REPEATABLE READ"
	lockingLevel  = "BEGIN ISOLATION LEVEL READ COMMITTED" // each statement sees all that was committed before its locks were granted

	// A plan is kept while its table grows, and an empty queue can be long a second later. So only plans that walk an index are allowed.
	// noteCanceledWait needs the server's warnings.
	setUp = `SELECT version, lock_seed, pg_is_in_recovery(), ` + synchronousTimeline + `,
	set_config('client_min_messages', 'warning', true), set_config('enable_seqscan', 'off', true), set_config('enable_bitmapscan', 'off', true),
	set_config('jit', 'off', true), set_config('plan_cache_mode', 'force_generic_plan', true), set_config('` + idleSetting + `', $1, true)
FROM weed_control WHERE one`
)

// errConflict says that a transaction changed nothing, and has to run again.
var errConflict = errors.New("conflict with another transaction")

// session borrows one connection. It collects statements, and sends them in one round trip.
type session struct {
	engine *Engine
	ctx    context.Context
	conn   *pgxpool.Conn // nil until the first round trip
	queued []statement

	lockSeed int64 // keeps the locks of several schemas in one database apart; set by begin
	timeline int64 // of the server, or 0 if the server has no synchronous standbys; set by begin
}

type statement struct {
	sql  string
	args []any
	row  func(pgx.Rows) error // called for each row of the result; may be nil
}

func (s *session) exec(sql string, args ...any) { s.query(nil, sql, args...) }

func (s *session) query(row func(pgx.Rows) error, sql string, args ...any) {
	s.queued = append(s.queued, statement{sql, args, row})
}

// into returns a function that stores a row.
func into(columns ...any) func(pgx.Rows) error {
	return func(r pgx.Rows) error { return r.Scan(columns...) }
}

// begin starts a transaction. A process that must not use the tables learns that here, even if it was started long ago.
func (s *session) begin(level string) {
	s.exec(level)
	idle := idleTime
	if level == snapshotLevel {
		idle = time.Hour // a snapshot blocks no writer, and its reader may wait for a slow consumer
	}
	s.query(func(r pgx.Rows) error {
		version, standby := 0, false
		if err := r.Scan(&version, &s.lockSeed, &standby, &s.timeline, nil, nil, nil, nil, nil, nil); err != nil {
			return err
		}
		if standby {
			return errors.New("the server is a standby")
		}
		return checkVersion(version)
	}, setUp, fmt.Sprint(idle.Milliseconds()))
}

// commit sends the queued statements, and commits.
func (s *session) commit() error {
	s.exec("COMMIT")
	return s.send()
}

// send runs the queued statements. The first round trip of a session must be safe to repeat.
func (s *session) send() error {
	ctx, cancel := context.WithTimeout(s.ctx, tripTime)
	defer cancel()
	queued, first := s.queued, s.conn == nil
	s.queued = nil
	err := s.trip(ctx, queued)
	if err != nil && s.conn != nil && s.conn.Conn().IsClosed() && s.ctx.Err() == nil {
		// The server has restarted or failed over, so the idle connections are dead, too.
		if s.engine.pool.Reset(); first && ctx.Err() == nil {
			s.close()
			err = s.trip(ctx, queued)
		}
	}
	return s.explain(err)
}

func (s *session) trip(ctx context.Context, queued []statement) (err error) {
	if s.conn == nil {
		if s.conn, err = s.engine.pool.Acquire(ctx); err != nil {
			return err
		}
	}
	var batch pgx.Batch
	for _, q := range queued {
		if in := batch.Queue(q.sql, q.args...); q.row != nil {
			in.Query(func(rows pgx.Rows) error {
				for rows.Next() {
					if err := q.row(rows); err != nil {
						return err
					}
				}
				return rows.Err()
			})
		}
	}
	s.engine.trips.Add(1)
	err = s.conn.SendBatch(ctx, &batch).Close()
	if takeCanceledWait(s.conn.Conn().PgConn()) && err == nil {
		return errWaitCanceled
	}
	return err
}

// explain turns an error of the driver into an error of package store.
func (s *session) explain(err error) error {
	const deadlock, diskFull, readOnly = "40P01", "53100", "25006"
	var server *pgconn.PgError
	switch {
	case err == nil:
		return nil
	case s.ctx.Err() != nil:
		return fmt.Errorf("%w: %w", store.ErrUnavailable, s.ctx.Err())
	case !errors.As(err, &server):
	case server.Code == codeConflict || server.Code == deadlock:
		return errConflict
	case server.Code == readOnly:
		s.engine.pool.Reset() // new connections look for the primary
	case server.Code == diskFull && server.SeverityUnlocalized == "ERROR":
		return fmt.Errorf("%w: PostgreSQL: %s", store.ErrFull, server.Message)
	}
	return fmt.Errorf("%w: PostgreSQL: %s", store.ErrUnavailable, oneLine(err))
}

// close ends an open transaction, and returns the connection. Writes are only sent with their commit, so such a transaction has
// changed nothing. It ends with COMMIT, because operators watch the rate of rollbacks.
func (s *session) close() {
	if s.conn == nil {
		return
	}
	if conn := s.conn.Conn(); !conn.IsClosed() && conn.PgConn().TxStatus() != 'I' {
		ctx, cancel := context.WithTimeout(context.WithoutCancel(s.ctx), connectTime)
		defer cancel()
		s.engine.trips.Add(1)
		_, _ = conn.Exec(ctx, "COMMIT") // after a failure the pool drops the connection
	}
	s.conn.Release()
	s.conn = nil
}
