package backup

import (
	"context"
	"log/slog"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"weed/internal/ops/backup/repo"
	"weed/internal/ops/backup/target"
	"weed/internal/task/pause"
)

func TestABackupIsDueAfterASleep(t *testing.T) {
	t.Parallel()
	c, _ := emptyCluster(t)
	var turns, slept atomic.Int64
	s := &Schedule{Cluster: c, Repo: &repo.Repo{Target: target.Dir(t.TempDir())}, Every: 24 * time.Hour, Log: slog.New(slog.DiscardHandler),
		Leads: func() bool { return turns.Add(1) > 0 }, wall: func() time.Time { return time.Now().Round(0).Add(time.Duration(slept.Load())) }}
	var running sync.WaitGroup
	defer running.Wait()
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	running.Go(func() { s.Run(ctx) })
	await := func(what string, done func() bool) {
		for !done() {
			if !pause.For(ctx, 10*time.Millisecond) {
				t.Fatal("waited in vain for", what)
			}
		}
	}
	points := func() int { all, _ := s.Repo.Points(ctx); return len(all) }
	await("the first point", func() bool { return points() == 1 })
	turn := turns.Load()
	await("the end of its run", func() bool { return turns.Load() > turn })
	slept.Store(int64(72 * time.Hour))
	await("a point after the sleep", func() bool { return points() > 1 })
}

func TestAClockThatIsSetBackPostponesNoBackup(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		point := time.Now()
		s := &Schedule{Every: time.Hour, wall: func() time.Time { return point }}
		if time.Sleep(s.restAfter(point)); s.restAfter(point) > 0 {
			t.Errorf("after an interval, the schedule waits for %v", s.restAfter(point))
		}
	})
}

func TestANewLeaderReportsTheLossOfTheLastPoint(t *testing.T) {
	c, reported := emptyCluster(t)
	s := &Schedule{Cluster: c, Repo: &repo.Repo{Target: target.Dir(t.TempDir())}, Every: time.Hour}
	run, err := s.Repo.Begin(t.Context(), "000102030405060708090a0b0c0d0e0f", false)
	check(t, err)
	run.Draft.Time, run.Draft.Loss = time.Now(), "it lacks data"
	check(t, run.Publish(t.Context()))
	if s.step(t.Context()); reported.Load().Time != 0 || !strings.Contains(reported.Load().Failure, "it is incomplete") {
		t.Errorf("the masters hear %+v", reported.Load())
	}
}
