package node

import (
	"context"
	"errors"
	"log/slog"
	"testing"
	"time"

	"weed/internal/wire"
	"weed/master/internal/async"
)

func TestAGoodClockPreventsAConfirmation(t *testing.T) {
	today := time.Date(2030, 1, 1, 0, 0, 0, 0, time.UTC)
	c, now := &New(Config{Address: "a:9333", Pulse: time.Second}, slog.New(slog.DiscardHandler), async.RealTime{}).Clocks, today.AddDate(10, 0, 0)
	c.Begin(now)
	c.Hear(&wire.ClockReport{Server: "b:8080", Machine: today.UnixMilli(), Trusted: wire.TrustedTime{Time: today.UnixMilli(), Since: 1}}, now)
	if _, err := c.ConfirmDate("2040-01-01", now); !errors.Is(err, ErrRefused) || c.Status(now).Witness != "b:8080" {
		t.Errorf("%v, with %+v", err, c.Status(now))
	}
	now = now.Add(time.Minute) // that server has stopped
	for date, want := range map[string]error{"": ErrMalformed, "2030-01-01": ErrRefused, "2040-01-03": ErrRefused} {
		if _, err := c.ConfirmDate(date, now); !errors.Is(err, want) {
			t.Errorf("the date %q: %v", date, err)
		}
	}
	if changed, err := c.ConfirmDate("2039-12-31", now); !changed || err != nil || c.InDoubt(now) {
		t.Errorf("today's date in the west: %v, %v", changed, err)
	}
	now = time.Unix(100, 0)
	c.Follow(wire.TrustedTime{Time: today.UnixMilli(), Since: 1}, now)
	if _, err := c.ConfirmDate("1970-01-01", now); !errors.Is(err, ErrRefused) {
		t.Errorf("1970: %v", err)
	}
}

func TestAReportAloneMovesNoTimeAhead(t *testing.T) {
	c, now := &New(Config{}, slog.New(slog.DiscardHandler), async.RealTime{}).Clocks, time.Date(2030, 1, 1, 0, 0, 0, 0, time.UTC)
	c.Begin(now)
	for _, server := range []string{"b:8080", "run this\ncommand"} {
		c.Hear(&wire.ClockReport{Server: server, Trusted: wire.TrustedTime{Time: now.AddDate(10, 0, 0).UnixMilli(), Since: 1, Confirmations: 9}}, now)
	}
	if c.InDoubt(now) || len(c.Status(now).Doubted) != 1 {
		t.Errorf("%+v", c.Status(now))
	}
}

func TestStatusNamesAMasterThatDoesNotSave(t *testing.T) {
	c := &New(Config{Address: "a:9333"}, slog.New(slog.DiscardHandler), async.RealTime{}).Clocks
	c.Begin(time.Now())
	ended, cancel := context.WithCancel(t.Context())
	cancel()
	for _, failure := range []error{errors.New("no space"), nil} {
		c.Keep(ended, time.Now, slog.New(slog.DiscardHandler), time.Hour, func([]byte) error { return failure })
		if s := c.Status(time.Now()); (s.Unsaved == "a:9333") != (failure != nil) {
			t.Errorf("after %v: %+v", failure, s)
		}
	}
}
