package repo

import (
	"context"
	"testing"
	"time"

	"weed/internal/ops/backup/target"
)

// slowFile is a target on which something happens just before one file is read for the first time.
type slowFile struct {
	target.Dir
	name      string
	meanwhile func()
}

func (s *slowFile) Get(ctx context.Context, name string) ([]byte, error) {
	if name == s.name {
		s.name = ""
		s.meanwhile()
	}
	return s.Dir.Get(ctx, name)
}

// Only a first draft refers to an index. Its run publishes, and removes that index, but its point still needs the segments.
func TestASweepNoticesThatAFirstDraftWasPublished(t *testing.T) {
	ctx, dir := t.Context(), target.Dir(t.TempDir())
	r := &Repo{Target: dir}
	addPoint(t, r, false)
	parent, run := must(r.Points(ctx))[0], must(r.Begin(ctx, cluster, false))
	check(t, dir.Remove(ctx, parent.name))
	slow := &Repo{Target: &slowFile{Dir: dir, name: run.Draft.Volumes[0].Log.Index.name(), meanwhile: func() {
		check(t, grow(ctx, run, false))
		check(t, run.Publish(ctx))
		must(r.Thin(ctx, Keep{"": 1}, time.Now()))
	}}}
	check(t, slow.sweep(ctx, new(Thinned)))
	wantIntact(t, r, 1, 3)
}
