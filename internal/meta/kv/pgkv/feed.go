package pgkv

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/jackc/pgx/v5"

	"weed/filer/store"
	"weed/internal/meta/kv"
	"weed/internal/task/pause"
)

// Commits have no order that a reader could see, so the readers of the feed create one. While the feed is followed, each commit lists
// its keys in weed_changed. A reader takes all lists that its snapshot shows, and stores the rows of these keys in weed_feed, as that
// snapshot has them. This is a cut. The cuts are the positions of the feed, and each is a state that the store really had.
const (
	// followedFor is how long commits go on listing their keys after the last read, and how long a cut is kept.
	followedFor = "interval '1 minute'"
	// A cut with more keys or bytes is not stored, and its readers have to start again.
	maxCutKeys, maxCutBytes = 200_000, 64 << 20
	cutPage                 = 256 // rows in one round trip
	cutTries                = 20
)

// Locate implements kv.Shared.
func (e *Engine) Locate(ctx context.Context) (at kv.Point, err error) {
	for range cutTries {
		err = e.with(ctx, func(s *session) (err error) {
			at, err = cut(s)
			return err
		})
		switch {
		case errors.Is(err, errNotFollowed):
			if err := e.with(ctx, follow); err != nil {
				return at, err
			}
		case errors.Is(err, errConflict): // with another reader
			pause.For(ctx, rand.N(20*time.Millisecond))
		default:
			return at, err
		}
	}
	return at, fmt.Errorf("%w: PostgreSQL: %w", store.ErrUnavailable, err)
}

var errNotFollowed = errors.New("commits do not list their keys")

// follow makes commits list their keys. The lock waits for the commits that have not seen this. The position leaves a gap for them.
func follow(s *session) error {
	s.begin(lockingLevel)
	s.exec(lockAlone)
	s.exec("UPDATE weed_control SET followed_until = now() + " + followedFor + ", position = position + 1 WHERE one AND followed_until IS NULL")
	return s.commit()
}

// cut gives a position to all commits that have none, and returns the latest position.
func cut(s *session) (at kv.Point, _ error) {
	var followed bool
	changed := map[rowID]bool{}
	s.begin(snapshotLevel)
	s.query(into(&at.Position, &followed, &at.LastID),
		"SELECT position, followed_until IS NOT NULL, (SELECT last_value + $1 FROM weed_ids) FROM weed_control WHERE one", idBlock)
	s.query(func(r pgx.Rows) error {
		var tables []byte
		var keys [][]byte
		err := r.Scan(&tables, &keys)
		for i := 0; i < len(keys) && len(changed) <= maxCutKeys; i++ {
			changed[rowID{kv.Table(tables[i]), string(keys[i])}] = true
		}
		return err
	}, "SELECT tables, keys FROM weed_changed")
	if err := s.send(); err != nil {
		return at, err
	}
	if !followed {
		return at, errNotFollowed
	}
	var rows *cutRows
	if len(changed) > 0 {
		r := &snapshot{session: s}
		if at.Position, rows = at.Position+1, readCut(r, changed); r.err != nil {
			return at, r.err
		}
	}
	// This fails if another reader has made a cut since the snapshot, or if the feed has been switched off.
	s.exec("UPDATE weed_control SET position = $1, followed_until = now() + "+followedFor+
		" WHERE one AND (position <> $1 OR followed_until < now() + "+followedFor+" * 0.9)", at.Position)
	if len(changed) > 0 {
		s.exec("DELETE FROM weed_changed")
	}
	if rows != nil {
		s.exec("INSERT INTO weed_feed VALUES ($1, $2, now(), $3, $4, $5)", at.Position, at.LastID, rows.tables, rows.keys, rows.values)
	}
	return at, s.commit()
}

// cutRows are the columns of a cut. The value of a deleted row is nil.
type cutRows struct {
	tables       []byte
	keys, values [][]byte
}

// readCut returns the rows of a cut in order, or nil if they are too many.
func readCut(r *snapshot, changed map[rowID]bool) *cutRows {
	if len(changed) > maxCutKeys {
		return nil
	}
	rows, bytes := &cutRows{}, 0
	for page := range slices.Chunk(slices.SortedFunc(maps.Keys(changed), rowID.compare), cutPage) {
		clear(r.known)
		r.planned = page
		for _, id := range page {
			value := r.row(id).sum()
			rows.tables, rows.keys, rows.values = append(rows.tables, byte(id.table)), append(rows.keys, []byte(id.key)), append(rows.values, value)
			if bytes += len(id.key) + len(value); bytes > maxCutBytes {
				return nil
			}
		}
	}
	return rows
}

// Next implements kv.Shared.
func (e *Engine) Next(ctx context.Context, after uint64) (c kv.Commit, err error) {
	if c.Point, err = e.Locate(ctx); err != nil || c.Position == after {
		return c, err
	}
	var rows cutRows
	err = e.with(ctx, func(s *session) error {
		s.begin(snapshotLevel)
		s.query(into(&c.Position, &c.LastID, &rows.tables, &rows.keys, &rows.values),
			`SELECT position, last_id, tables, keys, "values" FROM weed_feed WHERE position = $1`, after+1)
		return s.commit()
	})
	if err == nil && rows.keys == nil {
		err = kv.ErrPosition
	}
	for i, key := range rows.keys {
		c.Writes = append(c.Writes, kv.Write{Table: kv.Table(rows.tables[i]), Key: string(key), Value: rows.values[i]})
	}
	return c, err
}

// tidy switches the feed off if nobody follows it, and deletes old cuts and what dead processes have left.
func (e *Engine) tidy(ctx context.Context) error {
	return e.with(ctx, func(s *session) error {
		s.begin(snapshotLevel) // so weed_changed loses no list of a feed that is switched on meanwhile
		s.exec("UPDATE weed_control SET followed_until = NULL WHERE one AND followed_until < now()")
		s.exec("DELETE FROM weed_changed WHERE (SELECT followed_until IS NULL FROM weed_control WHERE one)")
		s.exec("DELETE FROM weed_feed WHERE made < now() - " + followedFor)
		s.exec("DELETE FROM weed_processes WHERE seen < now() - interval '1 hour'")
		s.exec("DELETE FROM weed_questions WHERE asked < now() - interval '1 minute'")
		s.exec("DELETE FROM weed_answers WHERE question NOT IN (SELECT id FROM weed_questions)")
		return s.commit()
	})
}
