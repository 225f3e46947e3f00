package term

import (
	"math"
	"sync"
	"time"

	"weed/internal/wire"
)

const (
	// meterMemory is the age at which progress counts for a third. It is longer than most steps, whose bytes count only at their end.
	meterMemory = 30 * time.Minute
	// meterIdle is the silence after which work counts as stopped. Running steps report every few seconds.
	meterIdle = time.Minute
	// meterWarmUp is the time after which a rate counts, however little is done.
	meterWarmUp = 10 * time.Minute
	// stepSilence is the silence after which no step is running.
	stepSilence = 15 * time.Second
)

// Meters measure the background work that the leader directs.
type Meters map[wire.WorkKind]*Meter

// A Meter measures the recent rate of one kind of work. The zero value is ready, and its methods may be called concurrently.
type Meter struct {
	mu             sync.Mutex
	last           time.Time
	bytes, seconds float64 // both fade with their age
	done           uint64
}

// Add counts bytes that are done. Work that is under way adds 0, so that its time counts.
func (m *Meter) Add(now time.Time, bytes uint64) {
	m.mu.Lock()
	defer m.mu.Unlock()
	switch passed := now.Sub(m.last); {
	case passed > meterIdle:
		m.last, m.bytes, m.seconds, m.done = now, 0, 0, 0
	case passed > 0:
		kept := math.Exp(-passed.Seconds() / meterMemory.Seconds())
		m.last, m.bytes, m.seconds = now, m.bytes*kept, m.seconds*kept+passed.Seconds()
	}
	m.bytes += float64(bytes)
	m.done += bytes
}

// Done returns the bytes since the work last stood still.
func (m *Meter) Done() uint64 {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.done
}

// Rate returns bytes per second. It is 0 for work that has stopped, or has only just begun.
func (m *Meter) Rate(now time.Time, leftBytes uint64) uint64 {
	m.mu.Lock()
	defer m.mu.Unlock()
	// The smallest volumes end first, and say nothing about the large volumes that are still under way.
	isEarly := m.seconds < meterWarmUp.Seconds() && m.bytes < float64(min(leftBytes/100, 1<<30))
	if now.Sub(m.last) > meterIdle || m.seconds < 1 || isEarly {
		return 0
	}
	return uint64(math.Round(m.bytes / m.seconds))
}

// IsRunning reports whether a step of the work is under way.
func (m *Meter) IsRunning(now time.Time) bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	return now.Sub(m.last) <= stepSilence
}
