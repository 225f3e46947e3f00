package rules

import (
	"context"
	"log/slog"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"weed/filer/store"
	"weed/internal/task/outage"
)

type leaderless struct{ store.Store }

func (leaderless) Setting(context.Context, string) ([]byte, store.Version, error) {
	return nil, 0, store.ErrUnavailable
}

func TestFollowWarnsOnlyOfALastingOutage(t *testing.T) {
	for lasts, want := range map[time.Duration]int{outage.Grace - time.Second: 0, time.Minute: 1} {
		synctest.Test(t, func(t *testing.T) {
			ctx, cancel := context.WithTimeout(t.Context(), lasts)
			defer cancel()
			var log strings.Builder
			NewBook(leaderless{}, Defaults{}, slog.New(slog.NewTextHandler(&log, nil)), time.Now).Follow(ctx)
			if strings.Count(log.String(), "level=WARN") != want {
				t.Errorf("an outage of %v should log %d warnings: %q", lasts, want, log.String())
			}
		})
	}
}
