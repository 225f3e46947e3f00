package trustedtime

import (
	"context"
	"errors"
	"log/slog"
	"math"
	"testing"
	"testing/synctest"
	"time"

	"weed/internal/wire"
)

const day = 24 * time.Hour

var today = time.Date(2030, 1, 1, 0, 0, 0, 0, time.UTC)

// kept returns a time that has begun a year before today.
func kept(at time.Time) wire.TrustedTime {
	return wire.TrustedTime{Time: at.UnixMilli(), Since: today.Add(-365 * day).UnixMilli()}
}

func booted(now time.Time) *Clock {
	c := New()
	c.Load(now, []byte("damaged"), Encode(kept(today)), Encode(kept(today.Add(-90*day))))
	return c
}

func TestJumps(t *testing.T) {
	for _, want := range []struct{ jump, trusted, stamp time.Duration }{
		{30 * day, 30 * day, 30 * day}, {-30 * day, -30 * day, -30 * day}, {31 * day, 0, 31 * day}, {-31 * day, 0, 0}, {time.Unix(0, 0).Sub(today), 0, 0},
	} {
		c, later := booted(today.Add(want.jump)), today.Add(100*day)
		now := later.Add(want.jump)
		if c.Cutoff(now).Sub(later) != want.trusted || c.Stamp(now).Sub(later) != want.stamp || c.InDoubt(now) != (want.trusted == 0) {
			t.Errorf("100 days after a jump of %v: cutoff %v, stamp %v", want.jump, c.Cutoff(now), c.Stamp(now))
		}
		if !c.Confirm(now) || c.InDoubt(now) {
			t.Errorf("a jump of %v can't be confirmed", want.jump)
		}
	}
	if c, now := booted(today), today.AddDate(170, 0, 0); c.Confirm(now) || !c.Cutoff(now).Equal(today) {
		t.Errorf("beyond the monotonic clock: %v", c.Cutoff(now))
	}
}

func TestNothingExpiresBeforeAMasterResponds(t *testing.T) {
	c := NewAwaiting()
	if c.Recall(wire.TrustedTime{}, today); c.Cutoff(today).Unix() != 0 || !c.Stamp(today).Equal(today) {
		t.Errorf("at first: cutoff %v, stamp %v", c.Cutoff(today), c.Stamp(today))
	}
	if c.Follow(wire.TrustedTime{}, today); !c.Cutoff(today).Equal(today) || isValid(c.Reading(today)) {
		t.Errorf("with a leader of 0.6.0: %v, %+v", c.Cutoff(today), c.Reading(today))
	}
}

func TestWhoKnowsBetter(t *testing.T) {
	ahead := today.Add(100 * day)
	for name, c := range map[string]struct {
		own, theirs wire.TrustedTime
		now, want   time.Time
	}{
		"the leader was away":                  {kept(today), kept(ahead), ahead, ahead},
		"the server was away":                  {kept(ahead), kept(today), ahead, ahead},
		"the server's clock runs away":         {kept(today), kept(ahead), today, today},
		"the leader has lost its directory":    {beginning(ahead, 0), kept(today), ahead, today},
		"the server has followed a new master": {kept(today), beginning(ahead, 0), ahead, today},
		"the leader has missed a confirmation": {kept(ahead), beginning(today, 1), today, today},
		"the server has missed a confirmation": {beginning(ahead, 1), kept(today), ahead, ahead},
		"nonsense":                             {kept(today), wire.TrustedTime{Time: 1 << 62, Since: 1, Confirmations: 9}, today, today},
	} {
		leader := New()
		leader.Recall(c.own, c.now)
		leader.Begin(c.now)
		if leader.Consider(c.theirs, c.now); !leader.Trusted(c.now).Equal(c.want) {
			t.Errorf("%s: %v, want %v", name, leader.Trusted(c.now), c.want)
		}
	}
}

func TestKeep(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const length = 10*time.Hour + 30*time.Minute + time.Second
		ctx, cancel := context.WithTimeout(t.Context(), length)
		defer cancel()
		var files [][]byte
		booted(time.Now()).Keep(ctx, time.Now, slog.New(slog.DiscardHandler), time.Hour, func(file []byte) error {
			if files = append(files, file); len(files) == 1 {
				return errors.New("no space")
			}
			return nil
		})
		if last, _ := decode(files[len(files)-1]); len(files) != 13 || last != kept(today.Add(length)) {
			t.Errorf("want a failure, its repetition, ten hours and the stop: %q", files)
		}
	})
}

func FuzzFile(f *testing.F) {
	f.Add(Encode(kept(today)), uint(8))
	f.Fuzz(func(t *testing.T, file []byte, bit uint) {
		if New().Load(today, file) {
			file = append([]byte(nil), file...)
			if file[bit/8%uint(len(file))] ^= 1 << (bit % 8); New().Load(today, file) {
				t.Errorf("%q has a flipped bit", file)
			}
		}
	})
}

func TestFalseReportDoesNotOutrankAConfirmation(t *testing.T) {
	for _, confirmations := range []uint32{1, math.MaxUint32} {
		leader, past := booted(today), kept(today.Add(-100*day))
		past.Confirmations = confirmations
		leader.Consider(past, today)
		leader.Confirm(today)
		if leader.Consider(past, today); leader.InDoubt(today) { // a server has followed the false time, and reports it again
			t.Errorf("a report with %d confirmations stays", confirmations)
		}
	}
}

// jump returns the machine's clock after a jump. The monotonic clock does not jump, so the anchor keeps its distance from that clock.
func jump(c *Clock, now time.Time, by time.Duration) time.Time {
	a := c.anchor.Load()
	c.anchor.Store(&anchor{a.TrustedTime, a.at.Add(by)})
	return now.Add(by)
}

func TestAJumpWhileTheServerRuns(t *testing.T) {
	for _, by := range []time.Duration{3650 * day, time.Unix(0, 0).Sub(today)} {
		c := New()
		c.Begin(today)
		now := jump(c, today, by).Add(day)
		if !c.Cutoff(now).Equal(today.Add(day)) || !c.Latest(now).Equal(c.Stamp(now)) {
			t.Errorf("a day after a jump of %v: cutoff %v, latest %v", by, c.Cutoff(now), c.Latest(now))
		}
		if c.InDoubt(jump(c, now, -by)) {
			t.Errorf("the clock has come back by %v, and is still in doubt", by)
		}
	}
}

func TestNoCorrectionShortensALife(t *testing.T) {
	for _, off := range []time.Duration{0, day, MaxJump, MaxJump + day} {
		now := time.Unix(0, 0)
		leader, filer := booted(now), NewAwaiting()
		filer.Follow(leader.Reading(now), now)
		born := filer.Latest(now)
		now = jump(leader, now, today.Add(off).Sub(now))
		if leader.Cutoff(now).After(born) || !leader.Latest(now).Equal(now) {
			t.Errorf("off for %v: born %v, cutoff %v, latest %v", off, born, leader.Cutoff(now), leader.Latest(now))
		}
	}
}

func TestOneGoodClockEndsTheLag(t *testing.T) {
	unset, truth := time.Unix(0, 0), today.Add(day)
	leader := booted(unset)
	if leader.Consider(booted(truth).Reading(truth), unset); !leader.Latest(unset).Equal(truth) {
		t.Error(leader.Latest(unset))
	}
}

func TestASaveThatHangsBlocksNoStop(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		c, saves, disk := booted(time.Now()), make(chan []byte, 100), make(chan error)
		defer close(disk)
		c.Keep(ctx, time.Now, slog.New(slog.DiscardHandler), time.Hour, func(file []byte) error {
			saves <- file
			return <-disk
		})
		if !c.Unsaved() || len(saves) != 1 {
			t.Errorf("unsaved: %v, after %d saves", c.Unsaved(), len(saves))
		}
	})
}
