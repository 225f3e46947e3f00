package tree

import (
	"context"
	"log/slog"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"weed/filer/store"
)

// slowTree has three entries in each directory, on three levels. A listing takes a second.
type slowTree struct {
	store.Store
	setting []byte
	listed  []store.Path
}

func (s *slowTree) List(_ context.Context, dir store.Path, opts store.ListOptions) (list []store.Record, _ error) {
	<-time.After(time.Second)
	if opts.After == "" {
		s.listed = append(s.listed, dir)
	}
	for _, name := range []string{"a", "b", "c"} {
		if name > opts.After && len(dir) < len("/a/b/c") {
			list = append(list, store.Record{Name: name, Dir: true})
		}
	}
	return list, nil
}

func (s *slowTree) Setting(context.Context, string) ([]byte, store.Version, error) {
	return s.setting, 0, nil
}

func (s *slowTree) SetSetting(_ context.Context, _ string, _ store.Version, value []byte) (store.Version, error) {
	s.setting = value
	return 0, nil
}

func TestExpiryContinuesAfterRestarts(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const directories = 1 + 3 + 9 + 27
		s := &slowTree{}
		run := func() {
			ctx, cancel := context.WithTimeout(t.Context(), expireFirst+3*time.Minute)
			defer cancel()
			New(s, nil, slog.New(slog.DiscardHandler), time.Now, nil).expireAll(ctx, time.Hour)
		}
		if run(); len(s.listed) > 3*60/(expireRest+1)+1 {
			t.Errorf("a slow store got %d listings in three minutes", len(s.listed))
		}
		for runs := 1; len(s.setting) > 0; runs++ {
			if run(); runs > 10 {
				t.Fatalf("the walk does not end: it is at %q", s.setting)
			}
		}
		slices.Sort(s.listed)
		if got := slices.Compact(s.listed); len(got) != directories {
			t.Errorf("%d directories were searched: %v", len(got), got)
		}
	})
}
