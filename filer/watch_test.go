package filer

import (
	"context"
	"errors"
	"log/slog"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"weed/internal/task/outage"
)

// TestWatchOver: a master that is away for minutes is worth two lines, one that hangs too, and a short wait none.
func TestWatchOver(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var log strings.Builder
		masterless := outage.New(slog.New(slog.NewTextHandler(&log, nil)), outage.Grace, "away", "back")
		start := time.Now()
		ctx, end := context.WithTimeout(t.Context(), 10*time.Minute)
		defer end()
		watchOver(ctx, 0, func(ctx context.Context) error {
			switch now := time.Since(start); {
			case now < 8*time.Second, now > time.Minute && now < 3*time.Minute:
				return errors.New("the masters have no leader")
			case now > 5*time.Minute && now < 7*time.Minute:
				<-ctx.Done()
				return ctx.Err()
			}
			return nil
		}, masterless, "masters", "a:1")
		var told []string
		for line := range strings.Lines(log.String()) {
			_, line, _ = strings.Cut(line, "level=")
			told = append(told, strings.TrimSpace(line))
		}
		want := []string{`WARN msg=away error="the masters have no leader" masters=a:1`, `INFO msg=back masters=a:1 lasted=1m58s`,
			`WARN msg=away error="context deadline exceeded" masters=a:1`, `INFO msg=back masters=a:1 lasted=1m58s`}
		if strings.Join(told, "\n") != strings.Join(want, "\n") {
			t.Errorf("logged\n%s\nwant\n%s", strings.Join(told, "\n"), strings.Join(want, "\n"))
		}
	})
}

func TestWatchWaitsForAStart(t *testing.T) {
	for lasts, want := range map[time.Duration]int{outage.Grace - time.Second: 0, outage.Grace + time.Second: 1} {
		synctest.Test(t, func(t *testing.T) {
			ctx, cancel := context.WithTimeout(t.Context(), lasts)
			defer cancel()
			var log strings.Builder
			failing := outage.New(slog.New(slog.NewTextHandler(&log, nil)), 0, "it fails", "")
			watchOver(ctx, outage.Grace, func(context.Context) error { return errors.New("no leader") }, failing)
			if strings.Count(log.String(), "it fails") != want {
				t.Errorf("a start of %v should log %d warnings: %q", lasts, want, log.String())
			}
		})
	}
}
