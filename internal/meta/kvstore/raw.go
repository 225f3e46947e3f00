package kvstore

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"strings"

	"weed/filer/store"
	"weed/internal/meta/kv"
	"weed/internal/meta/kv/raw"
)

const rawBytes = 1 << 20 // of one response, unless its last row or commit is longer

var _ raw.Store = (*Store)(nil)

// Raw implements raw.Store.
func (s *Store) Raw(ctx context.Context, r raw.Request) (raw.Response, error) {
	switch r.Op {
	case raw.Locate:
		return s.locate(ctx)
	case raw.ReadRows:
		return s.readRows(ctx, r.Table, r.From)
	case raw.ReadChanges:
		return s.readChanges(ctx, r.After)
	case raw.TakeLease, raw.RenewLease, raw.EndLease:
		return raw.Response{}, s.changeLease(ctx, r)
	case raw.AskHeld:
		return s.held(ctx)
	case raw.Load:
		return raw.Response{}, s.load(ctx, r)
	case raw.EndLoad:
		return raw.Response{}, change(ctx, s.engine, kv.Cost{Bytes: rowBytes}, func(t txn) error {
			t.Delete(kv.Settings, loadingKey)
			return nil
		})
	case raw.ResetFormat:
		return raw.Response{}, change(ctx, s.engine, kv.Cost{Bytes: rowBytes}, txn.resetFormat)
	}
	return raw.Response{}, fmt.Errorf("%w: this store does not know operation %d of backups: upgrade its servers", store.ErrConflict, r.Op)
}

// isTransient reports whether a row belongs to a running backup, restore or migration. A backup leaves such rows out.
func isTransient(t kv.Table, key string) bool {
	return t == kv.Settings && (key == loadingKey || key == fenceKey || strings.HasPrefix(key, holdPrefix))
}

func (s *Store) readRows(ctx context.Context, first kv.Table, from string) (raw.Response, error) {
	return view(ctx, s.engine, func(r reader) (page raw.Response, _ error) {
		for t, from := first, from; t < kv.Tables; t, from = t+1, "" {
			for key, value := range r.Scan(t, from, "") {
				if !isTransient(t, key) {
					page.Rows = raw.AppendRow(page.Rows, kv.Write{Table: t, Key: key, Value: value})
				}
				if len(page.Rows) >= rawBytes {
					return page, s.engine.Damage()
				}
			}
		}
		return page, s.engine.Damage()
	})
}

func (s *Store) locate(ctx context.Context) (r raw.Response, err error) {
	if shared, ok := s.unfenced().(kv.Shared); ok {
		r.Point, err = shared.Locate(ctx)
		return r, err
	}
	return raw.Response{Point: s.unfenced().(kv.Local).Latest()}, s.Ping(ctx)
}

// commitsAfter returns the next commits without waiting. If there is none, it returns the position as a commit without writes.
func (s *Store) commitsAfter(ctx context.Context, after uint64) ([]kv.Commit, error) {
	if shared, ok := s.unfenced().(kv.Shared); ok {
		c, err := shared.Next(ctx, after)
		return []kv.Commit{c}, err
	}
	local := s.unfenced().(kv.Local)
	if at := local.Latest(); at.Position == after {
		return []kv.Commit{{Point: at}}, nil
	}
	return local.Changes(ctx, after)
}

func (s *Store) readChanges(ctx context.Context, after uint64) (page raw.Response, err error) {
	commits, err := s.commitsAfter(ctx, after)
	if errors.Is(err, kv.ErrPosition) {
		err = fmt.Errorf("%w: %w", store.ErrConflict, err)
	}
	for _, c := range commits {
		for _, w := range c.Writes {
			if !isTransient(w.Table, w.Key) {
				page.Rows = raw.AppendRow(page.Rows, w)
			}
		}
		if page.Point = c.Point; len(page.Rows) >= rawBytes {
			break
		}
	}
	return page, err
}

func (s *Store) load(ctx context.Context, r raw.Request) error {
	rows := bytes.Clone(r.Rows)
	return change(ctx, s.engine, kv.Cost{Bytes: len(rows) + rowBytes, Grows: true}, func(t txn) error {
		switch loading := t.Get(kv.Settings, loadingKey); {
		case loading != nil && string(loading) != r.Name:
			return fmt.Errorf("%w: the store has a part of another point, %s", store.ErrConflict, loading)
		case loading == nil:
			if err := t.resetFormat(); err != nil {
				return err
			}
		}
		t.Put(kv.Settings, loadingKey, []byte(r.Name))
		t.SkipIDs(r.LastID)
		for name, value := range r.Settings {
			t.Put(kv.Settings, name, append([]byte(idKey(t.NextID())), value...))
		}
		return raw.EachRow(rows, func(w kv.Write) error {
			if w.Value == nil {
				return raw.ErrRows
			}
			t.Put(w.Table, w.Key, w.Value)
			return nil
		})
	})
}

// resetFormat takes the format back that a new store begins with. That is safe only while no row can need the format.
func (t txn) resetFormat() error {
	if !t.isUnused() {
		return fmt.Errorf("%w: the metadata store is not empty", store.ErrConflict)
	}
	if t.Get(kv.Settings, kv.FormatKey) != nil {
		t.Delete(kv.Settings, kv.FormatKey)
	}
	return nil
}

// isUnused reports whether the store has only its format, and what a server writes at its start. Servers cache other rows, such as encryption keys, so
// those must not be replaced.
func (r reader) isUnused() bool {
	for t := range kv.Table(kv.Tables) {
		for key := range r.Scan(t, "", "") {
			if t != kv.Settings || key != raw.SettingID && key != raw.SettingCluster && key != kv.FormatKey && !isTransient(t, key) {
				return false
			}
		}
	}
	return true
}
