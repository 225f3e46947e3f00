package objects_test

import (
	"context"
	"errors"
	"testing"
	"time"

	"weed/filer/objects"
	"weed/filer/store"
	"weed/filer/store/storetest/memory"
	"weed/internal/meta/format"
)

// mixedStore is used by servers of which the oldest knows only a certain number.
type mixedStore struct {
	*memory.Store
	oldest format.Number
}

func (s *mixedStore) Outdated(_ context.Context, to format.Number) ([]string, error) {
	if s.oldest < to {
		return []string{"a gateway runs an older release"}, nil
	}
	return nil, nil
}

func TestSlashSettingWaitsForAllServers(t *testing.T) {
	ctx, s := t.Context(), &mixedStore{memory.New(store.Options{}), format.Fields}
	if err := format.Raise(ctx, s, s); err != nil {
		t.Fatal(err)
	}
	b, err := objects.Open(s, noBlobs{}, time.Now)
	if err != nil {
		t.Fatal(err)
	}
	call := objects.ImportCall{Op: objects.ImportConfigure, Source: "minio", Bucket: "imported", Settings: objects.Bucket{DropsSlash: true}}
	if r, err := call.Serve(ctx, b, nil); err != nil || r.DropsSlash {
		t.Errorf("an import beside an older server: %+v, %v", r, err)
	}
	if _, err := b.Create(ctx, "first", objects.Bucket{DropsSlash: true}); !errors.Is(err, format.ErrInUse) {
		t.Errorf("beside an older server: %v", err)
	}
	s.oldest, call.Settings.DropsSlash = format.Known, true
	if r, err := call.Serve(ctx, b, nil); err != nil || !r.DropsSlash {
		t.Errorf("an import after the upgrade: %+v, %v", r, err)
	}
	s.oldest = format.Fields // a member that is down counts as an older one
	if _, err := b.Create(ctx, "second", objects.Bucket{DropsSlash: true}); err != nil {
		t.Errorf("after the first bucket with the setting: %v", err)
	}
}
