package format_test

import (
	"context"
	"errors"
	"testing"

	"weed/filer/store"
	"weed/filer/store/storetest"
	"weed/internal/meta/format"
	"weed/internal/meta/kv/memkv"
	"weed/internal/meta/kv/raw"
	"weed/internal/meta/kvstore"
)

type census []string

func (c census) Outdated(context.Context, format.Number) ([]string, error) { return c, nil }

func TestBegin(t *testing.T) {
	ctx := t.Context()
	unused := func(store.Store) error { return nil }
	for name, c := range map[string]struct {
		use    func(store.Store) error
		census format.Census
		want   format.Number
		err    error
	}{
		"new":                      {unused, census{}, format.Latest, nil},
		"frozen":                   {unused, nil, format.First, nil},
		"beside an older server":   {unused, census{"old"}, format.First, format.ErrInUse},
		"after a crash in a start": {func(s store.Store) error { return format.Begin(ctx, s, census{}) }, census{}, format.Latest, nil},
		"empty, but used before": {func(s store.Store) error {
			_, err := s.SetSetting(ctx, raw.SettingID, 0, []byte("id"))
			return err
		}, census{}, format.First, nil},
		"salvaged without its id": {func(s store.Store) error {
			rows, _ := s.Buckets()
			_, err := rows.PutBucket(ctx, "photos", 0, []byte("bucket"))
			return err
		}, census{}, format.First, nil},
	} {
		s := kvstore.New(memkv.New(), storetest.Options())
		if err := c.use(s); err != nil {
			t.Fatal(err)
		}
		err := format.Begin(ctx, s, c.census)
		if got, _, readErr := format.Read(ctx, s); got != c.want || !errors.Is(err, c.err) || readErr != nil {
			t.Errorf("%s: format %d, %v, %v", name, got, err, readErr)
		}
	}
}

// oldest is the census of servers that know the formats up to a number.
type oldest format.Number

func (o oldest) Outdated(_ context.Context, to format.Number) ([]string, error) {
	if to > format.Number(o) {
		return []string{"old"}, nil
	}
	return nil, nil
}

func TestStripesNeedAllServers(t *testing.T) {
	for known, want := range map[format.Number]format.Number{format.Known: format.Stripes, format.KnowsSlash: format.Fields} {
		s := kvstore.New(memkv.New(), storetest.Options())
		err := format.Begin(t.Context(), s, oldest(known))
		if got, _, _ := format.Read(t.Context(), s); got != want || err != nil {
			t.Errorf("beside a server that knows %d: format %d, %v", known, got, err)
		}
	}
}
