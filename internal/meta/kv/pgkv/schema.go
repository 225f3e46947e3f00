package pgkv

import (
	"context"
	"fmt"
	"math/rand/v2"
	"strings"

	"github.com/jackc/pgx/v5"

	"weed/internal/meta/kv"
)

const (
	// idBlock is the step of the sequence: one call reserves so many ids.
	idBlock = 1024
	// schemaLock is the advisory lock under which tables are created. It spells "weedinit".
	schemaLock int64 = 0x77656564696e6974
	// codeConflict is serialization_failure.
	codeConflict = "40001"
	// busyTable makes autovacuum visit a table whose rows change often, whatever its size.
	busyTable = " WITH (autovacuum_vacuum_scale_factor = 0, autovacuum_vacuum_threshold = 5000)"
	// hasTables is true if the store exists.
	hasTables = "EXISTS (SELECT 1 FROM pg_tables WHERE schemaname = current_schema() AND tablename = 'weed_control')"
)

func tableName(t kv.Table) string { return "weed_" + strings.ReplaceAll(t.String(), ".", "_") }

// migrations returns the statements that lead from each version of the tables to the next. Version 0 has no tables.
func migrations() []string {
	var first strings.Builder
	for t := range kv.RemovedRows + 1 {
		options := busyTable
		if t == kv.Tree || t == kv.Rows || t == kv.Bodies {
			options = ""
		}
		fmt.Fprintf(&first, "CREATE TABLE %s (key bytea PRIMARY KEY, value bytea NOT NULL)%s;\n", tableName(t), options)
	}
	fmt.Fprintf(&first, `
CREATE TABLE weed_counts (key bytea, counter int, stripe int, amount bigint NOT NULL, PRIMARY KEY (key, counter, stripe))%[1]s;
CREATE TABLE weed_changed (tables bytea NOT NULL, keys bytea[] NOT NULL)%[1]s;
CREATE TABLE weed_feed (position bigint PRIMARY KEY, last_id bigint NOT NULL, made timestamptz NOT NULL,
	tables bytea NOT NULL, keys bytea[] NOT NULL, "values" bytea[] NOT NULL)%[1]s;
CREATE TABLE weed_processes (id bigint PRIMARY KEY, seen timestamptz NOT NULL);
CREATE TABLE weed_questions (id bigint PRIMARY KEY, asked timestamptz NOT NULL, fids bytea[] NOT NULL);
CREATE TABLE weed_answers (question bigint, process bigint, fids bytea[], PRIMARY KEY (question, process));
CREATE SEQUENCE weed_ids START %[2]d INCREMENT %[2]d;
CREATE TABLE weed_control (one bool PRIMARY KEY CHECK (one), version int NOT NULL, lock_seed bigint NOT NULL, id_floor bigint NOT NULL,
	position bigint NOT NULL, followed_until timestamptz);
INSERT INTO weed_control VALUES (true, 0, %[3]d, 0, 0, NULL);
CREATE FUNCTION weed_conflict() RETURNS void LANGUAGE plpgsql AS
	$$BEGIN RAISE 'another weed process was faster: the transaction is repeated' USING ERRCODE = '%[4]s'; END$$;`,
		busyTable, idBlock, rand.Int64(), codeConflict)
	return []string{first.String()}
}

// schemaVersion is the latest version that this release knows. Version 2 has the tables of version 1 and the setting kv.FormatKey. Open never
// sets it, because release 0.3.0 then fails in every transaction, even if it is running. Version 3 does the same to the releases up to 0.6.0.
const schemaVersion = 3

// versionFor returns the version of tables whose setting kv.FormatKey has a value, or is nil.
func versionFor(setting []byte) int {
	switch {
	case setting == nil:
		return 1
	case kv.AllowsStripes(setting):
		return 3
	}
	return 2
}

func checkVersion(version int) error {
	if version > schemaVersion {
		return fmt.Errorf("the tables have version %d, and this release knows only versions 1 to %d: upgrade weed", version, schemaVersion)
	}
	return nil
}

// migrate creates or updates the tables. Several processes may call it at once.
func migrate(ctx context.Context, conn *pgx.Conn) error {
	const plain = pgx.QueryExecModeExec // there may be a pooler
	return pgx.BeginTxFunc(ctx, conn, pgx.TxOptions{IsoLevel: pgx.ReadCommitted}, func(tx pgx.Tx) error {
		if _, err := tx.Exec(ctx, fmt.Sprintf("SET LOCAL %s = %d; SELECT pg_advisory_xact_lock(%d)", idleSetting, idleTime.Milliseconds(), schemaLock)); err != nil {
			return err
		}
		exists, version := false, 0
		err := tx.QueryRow(ctx, "SELECT "+hasTables, plain).Scan(&exists)
		if err == nil && exists {
			err = tx.QueryRow(ctx, "SELECT version FROM weed_control", plain).Scan(&version)
		}
		if err != nil {
			return err
		}
		if err := checkVersion(version); err != nil {
			return err
		}
		steps := migrations()
		for _, step := range steps[min(version, len(steps)):] {
			if _, err := tx.Exec(ctx, step+"UPDATE weed_control SET version = version + 1"); err != nil {
				return fmt.Errorf("create the tables, for which the user needs the privilege CREATE on a schema of its search_path: %w", err)
			}
		}
		return allowPublications(ctx, tx)
	})
}

// allowPublications gives weed_changed a replica identity. The table has no key, and PostgreSQL deletes no row from such a table while a
// publication covers it. The version of the tables stays, because nothing changes for their users.
func allowPublications(ctx context.Context, tx pgx.Tx) error {
	var lacks bool
	err := tx.QueryRow(ctx, "SELECT relreplident = 'd' AND pg_has_role(relowner, 'USAGE') FROM pg_class WHERE oid = 'weed_changed'::regclass", pgx.QueryExecModeExec).Scan(&lacks)
	if err == nil && lacks {
		_, err = tx.Exec(ctx, "ALTER TABLE weed_changed REPLICA IDENTITY FULL")
	}
	return err
}

// statements are those of one table.
type statements struct{ get, scan, checkRows, checkRange, put, remove string }

// largeValue is the length above which a scan or a plan leaves a value out. So a response has a bounded size.
const largeValue = 16 << 10

// statementsOf has the statements of each table.
var statementsOf = func() (all [kv.Tables]statements) {
	for t := range kv.Table(kv.Tables) {
		added := "''::bytea"
		if t == countedTable {
			added = `coalesce((SELECT string_agg(int8send(total), ''::bytea ORDER BY counter) FROM
	(SELECT counter, sum(amount)::bigint AS total FROM weed_counts c WHERE c.key = t.key GROUP BY counter) s), '')`
		}
		fill := strings.NewReplacer("TABLE", tableName(t), "ADDED", added, "LARGE", fmt.Sprint(largeValue)).Replace
		all[t] = statements{
			get: fill("SELECT key, CASE WHEN octet_length(value) <= $2 THEN value END, ADDED FROM TABLE t WHERE key = ANY ($1::bytea[])"),
			scan: fill("SELECT key, CASE WHEN octet_length(value) <= LARGE THEN value END, ADDED FROM TABLE t " +
				"WHERE key >= $1 AND key < $2 ORDER BY key LIMIT $3"),
			checkRows: fill("SELECT weed_conflict() FROM unnest($1::bytea[], $2::bytea[], $3::bool[]) r (key, digest, exact) WHERE digest IS DISTINCT FROM " +
				"(SELECT sha256(value) || CASE WHEN exact THEN ADDED ELSE '' END FROM TABLE t WHERE t.key = r.key)"),
			checkRange: fill("SELECT weed_conflict() WHERE $3 <> (SELECT count(*) FROM TABLE WHERE key >= $1 AND key < $2)"),
			put:        fill("INSERT INTO TABLE SELECT * FROM unnest($1::bytea[], $2::bytea[]) ON CONFLICT (key) DO UPDATE SET value = excluded.value"),
			remove:     fill("DELETE FROM TABLE WHERE key = ANY ($1::bytea[])"),
		}
	}
	return all
}()
