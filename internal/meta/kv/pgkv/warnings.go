package pgkv

import (
	"context"

	"github.com/jackc/pgx/v5"
)

// hasStandbys is true if a standby is connected, or has a slot. Logical subscribers and backup tools stream the WAL too, but nobody fails over to them.
const hasStandbys = `(EXISTS (SELECT FROM pg_stat_replication
	WHERE application_name NOT IN ('pg_basebackup', 'pg_receivewal', 'barman_receive_wal', 'barman_streaming_backup')
	AND NOT EXISTS (SELECT FROM pg_replication_slots WHERE active_pid = pid AND slot_type = 'logical'))
OR EXISTS (SELECT FROM pg_replication_slots WHERE slot_type = 'physical' AND NOT active))`

// risks are the conditions under which the database can lose acknowledged changes, or fills up.
var risks = []struct{ condition, warning string }{
	{"current_setting('fsync') = 'off'",
		"PostgreSQL has fsync=off: a power failure can destroy the database. Set fsync=on"},
	{"current_setting('full_page_writes') = 'off'",
		"PostgreSQL has full_page_writes=off: a power failure can damage the database, unless its file system never tears a page. Set full_page_writes=on"},
	{"current_setting('synchronous_commit') = 'off'",
		"PostgreSQL has synchronous_commit=off: a crash loses acknowledged changes. Set synchronous_commit=on"},
	{"current_setting('synchronous_commit') = 'local' AND " + namesStandby,
		"PostgreSQL has synchronous_commit=local: a failover loses acknowledged changes. Set synchronous_commit=on"},
	// Ordinary users see that there are standbys, but not the state of each.
	{hasStandbys + " AND NOT " + namesStandby,
		"PostgreSQL has only asynchronous standbys: a failover loses acknowledged changes, and brings back objects whose content is deleted. " +
			"Set synchronous_standby_names"},
	{`EXISTS (SELECT FROM pg_class WHERE relname LIKE 'weed\_%' AND relpersistence = 'u' AND pg_table_is_visible(oid))`,
		"PostgreSQL has unlogged weed tables: a crash empties them. Run ALTER TABLE ... SET LOGGED"},
	{"current_setting('autovacuum') = 'off'",
		"PostgreSQL has autovacuum=off: the tables grow and get slower with every change. Set autovacuum=on"},
}

// Risks describes the properties of the server that put the metadata at risk.
func (e *Engine) Risks(ctx context.Context) (warnings []string, err error) {
	if reason := e.product.unsupported(); reason != "" { // its settings have other meanings
		return []string{reason + ". Move the metadata with weed filer.migrate"}, nil
	}
	err = e.with(ctx, func(s *session) error {
		for _, risk := range risks {
			s.query(func(pgx.Rows) error {
				warnings = append(warnings, risk.warning)
				return nil
			}, "SELECT true WHERE "+risk.condition)
		}
		return s.send()
	})
	return warnings, err
}
