package pgkv

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"

	"github.com/jackc/pgx/v5/pgconn"

	"weed/filer/store"
	"weed/internal/meta/confirm"
	"weed/internal/meta/kv"
)

// A commit waits for the synchronous standbys, but it becomes visible even if that wait is interrupted. The standbys receive the WAL in order,
// so any later commit that has waited for them confirms the interrupted commit, too. This file has the commits that exist only for that purpose.

const (
	namesStandby = "current_setting('synchronous_standby_names') <> ''"
	// currentTimeline is the number that each promotion of a standby raises. The name of a WAL file begins with it.
	currentTimeline = "('x' || substr(pg_walfile_name(pg_current_wal_lsn()), 1, 8))::bit(32)::bigint"
	// synchronousTimeline is the value of session.timeline. Services that replicate below PostgreSQL may refuse the functions of currentTimeline,
	// but they name no standbys.
	synchronousTimeline = "CASE WHEN " + namesStandby + " AND NOT pg_is_in_recovery() THEN " + currentTimeline + " ELSE 0 END"
)

// forceStandbyWait makes the commit of the session wait for the synchronous standbys. PostgreSQL skips that wait for a transaction that
// has written no WAL, so these statements insert a row and delete it again.
func (s *session) forceStandbyWait() {
	if s.timeline == 0 {
		return
	}
	id := rand.Int64()
	s.exec("INSERT INTO weed_answers VALUES ($1, 0, NULL)", id)
	s.exec("DELETE FROM weed_answers WHERE question = $1 AND process = 0", id)
}

// barrier returns the barrier for the reads of a timeline. Barriers go through the batcher, so they take only one connection while the
// standbys are down.
func (e *Engine) barrier(timeline int64) confirm.Barrier {
	return func(ctx context.Context) error {
		u := &update{ctx: ctx, write: func(kv.Txn) error { return nil }}
		if err := e.batcher.submit(u); err != nil {
			return err
		}
		if u.timeline != timeline { // the new primary may lack what was read
			return fmt.Errorf("%w: PostgreSQL has failed over, or its synchronous standbys have changed", store.ErrUnavailable)
		}
		return nil
	}
}

// Timeline returns a number that is 1 for a new database, and changes with each failover and each recovery to a point in time.
func (e *Engine) Timeline(ctx context.Context) (timeline int64, err error) {
	err = e.with(ctx, func(s *session) error {
		s.query(into(&timeline), "SELECT "+currentTimeline)
		return s.send()
	})
	return timeline, err
}

var errWaitCanceled = errors.New("the wait for the synchronous standbys was canceled")

// waitCanceledKey marks a connection in its CustomData.
const waitCanceledKey = "weed.waitCanceled"

// noteCanceledWait handles the notices of a connection. After pg_cancel_backend, COMMIT succeeds without the standbys, and only a warning
// says so. That warning has no code of its own, and its text depends on the server's language.
func noteCanceledWait(conn *pgconn.PgConn, notice *pgconn.Notice) {
	if notice.Routine == "SyncRepWaitForLSN" {
		conn.CustomData()[waitCanceledKey] = true
	}
}

// takeCanceledWait reports whether a wait was canceled on a connection since the last call.
func takeCanceledWait(conn *pgconn.PgConn) bool {
	_, canceled := conn.CustomData()[waitCanceledKey]
	delete(conn.CustomData(), waitCanceledKey)
	return canceled
}
