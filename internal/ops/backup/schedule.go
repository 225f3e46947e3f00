package backup

import (
	"context"
	"errors"
	"log/slog"
	"slices"
	"time"

	"weed/internal/ops/backup/repo"
	"weed/internal/ops/backup/target"
	"weed/internal/ops/remote"
	"weed/internal/task/pause"
	"weed/internal/wire"
)

// Schedule lets a master back its cluster up at an interval, and when an administrator asks.
type Schedule struct {
	Cluster *Cluster
	Repo    *repo.Repo
	Options Options
	Every   time.Duration
	Leads   func() bool // whether this master leads
	Log     *slog.Logger
	Runs    Runs

	warned string // about the target, which a run would repeat
	// last is the time of the point from which the interval counts, and lastBegan the same moment on the monotonic clock.
	last, lastBegan time.Time
	wall            func() time.Time // replaces the machine's clock in tests
}

// now reads the machine's clock. Unlike the monotonic clock it goes on while the machine sleeps, but it may be set back.
func (s *Schedule) now() time.Time {
	if s.wall != nil {
		return s.wall()
	}
	return time.Now().Round(0)
}

const (
	// A failed run is repeated after the interval, or after retryAfter if that is sooner.
	retryAfter = 5 * time.Minute
	// startDelay lets filers and volume servers report to a new leader.
	startDelay = 2 * remote.ReportTime
)

// Run works until ctx ends. Only the leader begins a run. The target says when the next one is due, so a new leader needs no record.
func (s *Schedule) Run(ctx context.Context) {
	var ready, next, nextByWall time.Time
	for leading := false; pause.For(ctx, time.Second/4); {
		was := leading
		if leading = s.Leads(); leading && !was {
			ready = time.Now().Add(min(startDelay, s.Every))
			next = ready
		} else if was && !leading {
			s.Runs.end(wire.BackupRun{Failure: "the leading master has changed: try again"})
		}
		if now := time.Now(); leading && (now.After(next) || now.After(ready) && (s.now().After(nextByWall) || s.Runs.isStarted())) {
			wait := s.step(ctx)
			next, nextByWall = time.Now().Add(wait), s.now().Add(wait)
		}
	}
}

// step runs a backup if one is due or was asked for, and returns how long to wait.
func (s *Schedule) step(ctx context.Context) time.Duration {
	status, soon := wire.BackupStatus{IntervalSeconds: int64((s.Every + time.Second - 1) / time.Second)}, min(s.Every, retryAfter)
	points, err := s.Repo.Points(ctx)
	running := false
	if err == nil {
		running, err = s.Repo.IsRunning(ctx)
	}
	// A report replaces the last failure, so it must repeat the tampering that the listing has found.
	if status.Failure = joinProblems(err, target.PeekWarnings(s.Repo.Target).Tampered); err != nil {
		s.Cluster.report(ctx, status)
		s.Runs.end(wire.BackupRun{Failure: status.Failure})
		s.Log.Error("the backup has failed", "error", err)
		return soon
	}
	last, loss := s.lastRun(ctx, points)
	if status.Failure = joinProblems(loss, status.Failure); !last.IsZero() && loss == nil {
		status.Time = last.Unix()
	}
	s.Cluster.report(ctx, status)
	switch {
	case !last.IsZero() && s.restAfter(last) > 0 && !s.Runs.isStarted():
		return s.restAfter(last)
	case running: // the previous leader, or an operator
		s.Runs.end(wire.BackupRun{Failure: "another backup is writing to the target, from weed backup or from the previous leader: try again when it has ended"})
		return min(soon, startDelay)
	}
	s.Runs.Start()
	result, err := s.Cluster.Backup(ctx, s.Repo, s.Options)
	s.Runs.end(outcomeOf(&result, err))
	if err != nil && ctx.Err() == nil {
		s.Log.Error("the backup has failed", "error", err)
	}
	if result.Tampered != "" {
		s.Log.Error(result.Tampered)
	}
	if result.Unreadable != "" {
		s.Log.Warn(result.Unreadable)
	}
	if result.Unprotected != s.warned && result.Unprotected != "" {
		s.warned = result.Unprotected
		s.Log.Warn(s.warned)
	}
	if result.Point == nil {
		return soon
	}
	s.Log.Info("a backup was saved", "to", s.Repo.Target.String(), "time", result.Point.Time, "bytes", result.Point.Bytes(), "added", result.Point.Added)
	if result.First && len(result.Point.Secrets) > 0 {
		s.Log.Warn("the cluster's secret is not in the backup, and a restore needs it: keep a copy elsewhere", "secret", result.Point.Secrets[0])
	}
	return s.restAfter(result.Point.Time)
}

// restAfter returns what is left of the interval that began with a point, by the clock that has gone further.
func (s *Schedule) restAfter(point time.Time) time.Duration {
	age := min(max(s.now().Sub(point), 0), s.Every)
	if !point.Equal(s.last) {
		s.last, s.lastBegan = point, time.Now().Add(-age)
	}
	return s.Every - max(age, time.Since(s.lastBegan))
}

// lastRun returns the time from which the interval counts, or zero, and the loss of that point. Neither a wrong clock nor a damaged point
// may postpone backups.
func (s *Schedule) lastRun(ctx context.Context, points []repo.Entry) (_ time.Time, loss error) {
	for _, e := range slices.Backward(points) {
		if !e.Time.Before(s.now().Add(min(s.Every, time.Hour))) && !e.Time.Equal(s.last) {
			continue
		}
		if p, err := s.Repo.Load(ctx, e); err == nil {
			return e.Time, lossOf(p)
		} else if !errors.Is(err, repo.ErrDamaged) {
			return e.Time, nil
		}
	}
	return time.Time{}, nil
}
