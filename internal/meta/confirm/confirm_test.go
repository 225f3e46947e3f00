package confirm

import (
	"context"
	"errors"
	"testing"
)

func TestWait(t *testing.T) {
	first, second, failed := errors.New("first"), errors.New("second"), errors.New("failed")
	read := func(r *Reads, result error) { r.Add(func(context.Context) error { return result }) }
	commit := func(r *Reads, result error) { _ = r.Commit(func() error { return result }) } // it returns result
	for name, c := range map[string]struct {
		request func(*Reads)
		want    error // of the barrier that Wait has to call
	}{
		"no read":                 {func(*Reads) {}, nil},
		"the oldest read counts":  {func(r *Reads) { read(r, first); read(r, second) }, first},
		"a commit after a read":   {func(r *Reads) { read(r, first); commit(r, nil) }, nil},
		"a failed commit":         {func(r *Reads) { read(r, first); commit(r, failed) }, first},
		"a read after the commit": {func(r *Reads) { read(r, first); commit(r, nil); read(r, second) }, second},
		"a read during a commit":  {func(r *Reads) { _ = r.Commit(func() error { read(r, first); return nil }) }, first},
	} {
		ctx, cancel := context.WithCancel(Track(t.Context()))
		c.request(ReadsOf(ctx))
		if err := Wait(ctx); !errors.Is(err, c.want) {
			t.Errorf("%s: got %v, want %v", name, err, c.want)
		}
		if err := Wait(Track(ctx)); err != nil {
			t.Errorf("%s: a nested context has the reads of its parent: %v", name, err)
		}
		cancel()
		c.request(ReadsOf(t.Context())) // an untracked context records nothing
	}
}
