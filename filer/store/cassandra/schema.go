package cassandra

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"weed/filer/store"
	"weed/internal/meta/fence"
)

// tables are those of layout 1, by name. SCHEMA.md says what is in them.
var tables = map[string]string{
	"parts": `(
	part blob, kind tinyint, name blob,
	state tinyint static, op uuid static, mark uuid static, live boolean static, lockpart blob static, locktoken uuid static,
	owner text static, fid text static, count int static, until bigint static, first int static,
	version bigint, child blob, value blob, lpart blob, ltoken uuid, done tinyint, fids map<int, text>,
	PRIMARY KEY ((part), kind, name))`,
	"pending":  `(bucket int, part blob, mark uuid, PRIMARY KEY ((bucket), part, mark))`,
	"trash":    `(bucket int, part blob, lpart blob, ltoken uuid, PRIMARY KEY ((bucket), part, ltoken))`,
	"claims":   `(bucket int, id text, PRIMARY KEY ((bucket), id))`,
	"settings": `(name text PRIMARY KEY, version bigint, value blob)`,
	"moves":    `(id int PRIMARY KEY, n counter)`,
}

// layout is the comment of every table.
const layout = "weed filer store, layout 1"

// ErrNoSchema says that tables are missing, and that Config.CreateSchema is not set.
var ErrNoSchema = errors.New("start one filer with -cassandra.createSchema")

// prepare checks the schema, creates it if that is wanted, and makes sure that there is a root and the lock of renames.
func (s *Store) prepare(ctx context.Context) error {
	missing, err := s.missingTables(ctx)
	if err != nil {
		return err
	}
	if len(missing) > 0 {
		if !s.cfg.CreateSchema {
			return fmt.Errorf("keyspace %s has no table %s: %w", s.cfg.Keyspace, strings.Join(missing, ", "), ErrNoSchema)
		}
		if err := s.createSchema(ctx); err != nil {
			return fmt.Errorf("create the schema: %w", err)
		}
	}
	if fence.Token(ctx) != "" {
		if _, err := s.followKeys(ctx); err != nil {
			return err
		}
	}
	if err := errors.Join(s.localCopies(ctx), s.sameElectorate(ctx)); err != nil {
		return s.explain(ctx, err)
	}
	for _, part := range []string{rootPart, renamePart} {
		first := newCAS(part).when("state = null").set("state = ?", stateAlive)
		first.again = true
		if _, err := s.apply(ctx, first); err != nil { // not applied: it is there
			return s.explain(ctx, err)
		}
	}
	return nil
}

// localCopies checks that the keyspace has copies in LocalDC, if those decide alone.
func (s *Store) localCopies(ctx context.Context) error {
	if s.cfg.LocalDC == "" {
		return nil
	}
	replication := make(map[string]string)
	err := s.session.Query("SELECT replication FROM system_schema.keyspaces WHERE keyspace_name = ?", s.cfg.Keyspace).ScanContext(ctx, &replication)
	if err != nil {
		return unavailable(err)
	}
	if copies := replication[s.cfg.LocalDC]; copies == "" || copies == "0" {
		return fmt.Errorf("keyspace %s has no copies of its own in data center %s (replication is %v): alter it to NetworkTopologyStrategy",
			s.cfg.Keyspace, s.cfg.LocalDC, replication)
	}
	return nil
}

// electorateSetting holds the LocalDC of all filers of the tree behind "dc:": transactions that different copies decide
// on do not see each other.
const electorateSetting = ".electorate"

// sameElectorate compares LocalDC with that of the first filer.
func (s *Store) sameElectorate(ctx context.Context) error {
	want := "dc:" + s.cfg.LocalDC
	for {
		got, version, err := s.setting(ctx, electorateSetting, s.quorum)
		switch {
		case err != nil:
			return err
		case version == 0:
			if _, err := s.SetSetting(ctx, electorateSetting, 0, []byte(want)); err != nil && !errors.Is(err, store.ErrConflict) {
				return err
			}
		case string(got) != want:
			return fmt.Errorf("the filers of keyspace %s let the copies of data center %q decide (\"\": all), not of %q: SCHEMA.md explains how to change that",
				s.cfg.Keyspace, strings.TrimPrefix(string(got), "dc:"), s.cfg.LocalDC)
		default:
			return nil
		}
	}
}

// missingTables returns the tables that are not there; one of another layout is an error.
func (s *Store) missingTables(ctx context.Context) (missing []string, err error) {
	iter := s.session.Query("SELECT table_name, comment FROM system_schema.tables WHERE keyspace_name = ?", s.cfg.Keyspace).IterContext(ctx)
	there := make(map[string]string)
	var name, comment string
	for iter.Scan(&name, &comment) {
		there[name] = comment
	}
	if err := iter.Close(); err != nil {
		return nil, unavailable(err)
	}
	for name := range tables {
		switch comment, ok := there[name]; {
		case !ok:
			missing = append(missing, name)
		case comment != layout:
			return nil, fmt.Errorf("table %s.%s is not of this version: its comment is %q, not %q", s.cfg.Keyspace, name, comment, layout)
		}
	}
	return missing, nil
}

func (s *Store) createSchema(ctx context.Context) error {
	run := func(statement string) error {
		if err := s.session.Query(statement).ExecContext(ctx); err != nil {
			return unavailable(err)
		}
		return nil
	}
	err := run("CREATE KEYSPACE IF NOT EXISTS " + s.cfg.Keyspace + " WITH replication = " + s.cfg.Replication)
	for name, columns := range tables {
		err = errors.Join(err, run("CREATE TABLE IF NOT EXISTS "+s.table(name)+" "+columns+" WITH comment = '"+layout+"'"))
	}
	if err != nil {
		return err
	}
	if err := s.session.AwaitSchemaAgreement(ctx); err != nil {
		return fmt.Errorf("%w: %w", store.ErrUnavailable, err)
	}
	return nil
}

// table returns a table's full name.
func (s *Store) table(name string) string { return s.cfg.Keyspace + "." + name }
