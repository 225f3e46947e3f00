package boltkv

import (
	"context"
	"errors"
	"strings"
	"testing"
	"time"

	"weed/filer/store"
	"weed/filer/store/storetest"
	"weed/internal/disk/vfs"
	"weed/internal/meta/kv"
	"weed/internal/meta/kv/kvtest"
	"weed/internal/meta/kvstore"
)

// Store drives an engine with the rules, as a filer does.
type Store struct {
	*kvstore.Store
	*Engine
	s3 store.Buckets
}

func (s *Store) Close() error { return s.Engine.Close() }

func openStore(dir string, opts store.Options, cfg config) (*Store, error) {
	e, err := openWith(dir, cfg)
	if err != nil {
		return nil, err
	}
	s := &Store{Store: kvstore.New(e, opts), Engine: e}
	s.s3, err = s.Buckets()
	return s, err
}

// usual is the configuration of Open, with time for the check on a busy machine.
var usual = config{disk: vfs.OS, logBytes: logBytes, reserveBytes: reserveBytes, listed: listedPages, startCheck: time.Minute}

func open(t *testing.T, dir string) *Store {
	t.Helper()
	s, err := openStore(dir, storetest.Options(), usual)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = s.Close() })
	return s
}

func TestEngine(t *testing.T) {
	for name, cfg := range map[string]config{"all in a log": {logBytes: 2 * logBytes}, "small logs": {}, "plain": {plain: true}, "legacy": {oldFormat: true}} {
		t.Run(name, func(t *testing.T) {
			if cfg.disk = vfs.NewMem(); cfg.oldFormat { // the rows of a legacy file must come from the rules
				storetest.RunBuckets(t, func(t *testing.T) store.Store { return small(t, t.TempDir(), cfg) })
				return
			}
			kvtest.Run(t, func(t *testing.T) kv.Local { return small(t, t.TempDir(), cfg).Engine })
		})
	}
}

func TestSettingsAndEnd(t *testing.T) {
	ctx, dir := context.Background(), t.TempDir()
	s := open(t, dir)
	if v, n, err := s.Setting(ctx, "x"); v != nil || n != 0 || err != nil {
		t.Errorf("%q, %d, %v", v, n, err)
	}
	n, err := s.SetSetting(ctx, "x", 0, []byte("one"))
	if err != nil {
		t.Fatal(err)
	}
	if _, err := s.SetSetting(ctx, "x", 0, nil); !errors.Is(err, store.ErrConflict) {
		t.Error(err)
	}
	if err := s.RenewClaims(ctx, "o", time.Now()); err != nil {
		t.Error(err)
	}
	if _, err := Open(dir, nil); err == nil || !strings.Contains(err.Error(), "another filer") {
		t.Errorf("a store that is in use: %v", err)
	}
	if err := errors.Join(s.Close(), s.Close()); err != nil {
		t.Error(err)
	}
	_, err = s.Find(ctx, "/x")
	if !errors.Is(err, store.ErrClosed) || !errors.Is(s.AddDrops(ctx, nil), store.ErrClosed) || !errors.Is(s.Ping(ctx), store.ErrClosed) {
		t.Errorf("after the end: %v", err)
	}
	s = open(t, dir)
	if v, again, err := s.Setting(ctx, "x"); string(v) != "one" || again != n || err != nil {
		t.Errorf("%q, %d, %v", v, again, err)
	}
}

func TestStore(t *testing.T) {
	storetest.Run(t, func(t *testing.T) store.Store { return open(t, t.TempDir()) })
}
