package term

import (
	"testing"
	"time"
)

func TestMeterFollowsTheWork(t *testing.T) {
	var m Meter
	now := time.Unix(1e9, 0)
	work := func(d time.Duration, bytesPerSecond uint64) uint64 {
		m.Add(now, 0)
		for range d / (5 * time.Second) {
			now = now.Add(5 * time.Second)
			m.Add(now, 5*bytesPerSecond)
		}
		return m.Rate(now, 0)
	}
	if rate := work(time.Minute, 1000); rate != 1000 {
		t.Errorf("%d bytes per second, want 1000", rate)
	}
	if rate := work(3*time.Hour, 100); rate != 100 {
		t.Errorf("%d bytes per second long after the work has slowed down to 100", rate)
	}
	if now = now.Add(2 * meterIdle); m.Rate(now, 0) != 0 {
		t.Error("work that has stopped has a rate")
	}
	if m.IsRunning(now) || work(time.Minute, 0) != 0 || !m.IsRunning(now) {
		t.Error("a long step must run before it has a rate, and stopped work must not")
	}
	now = now.Add(2 * meterIdle)
	if rate := work(time.Minute, 7000); rate != 7000 {
		t.Errorf("%d bytes per second after a pause, want 7000", rate)
	}
}

func TestMeterEstimatesNothingFromTheFirstBytes(t *testing.T) {
	for name, c := range map[string]struct{ seconds, rate, left, want uint64 }{
		"an empty volume is done": {10, 3, 80 << 20, 0},
		"a small repair":          {10, 1 << 20, 80 << 20, 1 << 20},
		"a whole disk":            {20, 100 << 20, 20 << 40, 100 << 20},
		"the work really crawls":  {1200, 3, 80 << 20, 3},
	} {
		var m Meter
		now := time.Unix(1e9, 0)
		m.Add(now, 0)
		for range c.seconds {
			now = now.Add(time.Second)
			m.Add(now, c.rate)
		}
		if got := m.Rate(now, c.left); got != c.want {
			t.Errorf("%s: %d bytes per second, want %d", name, got, c.want)
		}
	}
}
