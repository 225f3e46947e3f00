// Package trustedtime keeps the time by which data expires, so that a clock that jumps deletes nothing.
//
// The trusted time runs on with the monotonic clock. While the machine's clock is within MaxJump of it, the two are the same. Otherwise the
// machine's clock is in doubt, until it comes back or an administrator confirms it. Only a leading master begins a trusted time, and all
// other servers follow the leader. So a cluster whose masters could neither show nor end a doubt has no trusted time.
package trustedtime

import (
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"time"

	"weed/internal/wire"
)

// MaxJump is the largest jump that is followed without a confirmation. The time in which a store is off counts as a jump.
const MaxJump = 30 * 24 * time.Hour

// MaxSkew is how far good clocks may differ.
const MaxSkew = 15 * time.Minute

// awaitTime is how long a write waits for the first response of a master. That is enough for an election.
const awaitTime = 5 * time.Second

// ErrUnknown refuses a write whose date must be right.
var ErrUnknown = errors.New("this write needs the trusted time, but no master has responded since this server has started: start the masters, and try again")

// endOfMonotonic is the Unix second of the year 2157, from which a time.Time has no space for the monotonic clock.
const endOfMonotonic = 5_901_206_400

// Agree reports whether two times are no further apart than MaxJump.
func Agree(a, b time.Time) bool { return a.Round(0).Sub(b).Abs() <= MaxJump }

// IsUnset reports whether a clock shows a time before this program was written. Nobody may confirm such a time: all data that is written
// with it would expire when the clock is corrected.
func IsUnset(t time.Time) bool { return t.Year() < 2025 }

// A Clock is the trusted time of one server. The argument now of its methods is a reading of the machine's clock.
// A Clock without a trusted time trusts the machine. A nil Clock does so, too, in the methods that return a time.Time, and in Await and InDoubt.
type Clock struct {
	changed chan struct{} // capacity 1: wakes Keep

	mu     sync.Mutex // orders the writers of anchor
	anchor atomic.Pointer[anchor]
	awaits atomic.Bool

	unsaved atomic.Bool
}

// An anchor ties a trusted time to the monotonic clock.
type anchor struct {
	wire.TrustedTime
	at time.Time
}

// New returns a Clock without a trusted time.
func New() *Clock { return &Clock{changed: make(chan struct{}, 1)} }

// NewAwaiting returns the Clock of a server without a directory. Nothing expires by it until a master has responded.
func NewAwaiting() *Clock {
	c := New()
	c.awaits.Store(true)
	return c
}

// Awaits reports whether a Clock of NewAwaiting has not heard from a master yet.
func (c *Clock) Awaits() bool { return c != nil && c.awaits.Load() }

// Await waits briefly until a master has responded. Errors: ErrUnknown.
func (c *Clock) Await(ctx context.Context) error {
	const step = 20 * time.Millisecond
	for waited := time.Duration(0); c.Awaits(); waited += step {
		if waited >= awaitTime || ctx.Err() != nil {
			return ErrUnknown
		}
		time.Sleep(step)
	}
	return nil
}

func (a *anchor) read(now time.Time) time.Time {
	if a == nil {
		return now
	}
	expected := time.UnixMilli(a.Time)
	// Without the monotonic clock the difference would include the jump, so the time stands still.
	if max(now.Unix(), a.at.Unix()) < endOfMonotonic {
		expected = expected.Add(now.Sub(a.at))
	}
	if Agree(now, expected) {
		return now
	}
	return expected
}

// Trusted returns the time on which the servers agree.
func (c *Clock) Trusted(now time.Time) time.Time {
	if c == nil {
		return now
	}
	return c.anchor.Load().read(now)
}

// InDoubt reports whether the machine's clock has jumped.
func (c *Clock) InDoubt(now time.Time) bool { return !c.Trusted(now).Equal(now) }

// Stamp returns the time for new data. It is the later of the two times, because either may be true, and data must not expire early.
func (c *Clock) Stamp(now time.Time) time.Time {
	if trusted := c.Trusted(now); trusted.After(now) {
		return trusted
	}
	return now
}

// Latest returns the time from which the life of new data counts. It is the same as Stamp, unless the trusted time lags. The correction of the
// clock may then move the trusted time by up to MaxJump without a confirmation, and that must not shorten the life of the data.
func (c *Clock) Latest(now time.Time) time.Time {
	if c == nil {
		return now
	}
	a := c.anchor.Load()
	switch trusted := a.read(now); {
	case !trusted.After(now):
		return now
	case a.Lags:
		return trusted.Add(MaxJump)
	default:
		return trusted
	}
}

// Cutoff returns the time by which data and locks expire.
func (c *Clock) Cutoff(now time.Time) time.Time {
	if c.Awaits() {
		return time.Unix(0, 0)
	}
	return c.Trusted(now)
}

// Reading returns the trusted time for another server or for a file, or the zero value if there is none.
func (c *Clock) Reading(now time.Time) wire.TrustedTime {
	a := c.anchor.Load()
	if a == nil {
		return wire.TrustedTime{}
	}
	reading, trusted := a.TrustedTime, a.read(now)
	reading.Time, reading.Lags = max(trusted.UnixMilli(), 1), a.Lags && !trusted.Equal(now)
	return reading
}

// Report returns the times of a server for the leader.
func (c *Clock) Report(server string, now time.Time) *wire.ClockReport {
	return &wire.ClockReport{Server: server, Machine: now.UnixMilli(), Trusted: c.Reading(now)}
}

func isValid(t wire.TrustedTime) bool {
	return min(t.Time, t.Since) > 0 && max(t.Time, t.Since)/1000 < endOfMonotonic
}

// change sets the result of next, unless that is not valid.
func (c *Clock) change(now time.Time, next func(own wire.TrustedTime) wire.TrustedTime) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	own := c.Reading(now)
	t := next(own)
	if !isValid(t) {
		return false
	}
	c.anchor.Store(&anchor{t, now})
	c.awaits.Store(false)
	if differ(own, t, MaxJump) {
		select {
		case c.changed <- struct{}{}:
		default:
		}
	}
	return true
}

func differ(a, b wire.TrustedTime, by time.Duration) bool {
	return a.Since != b.Since || a.Confirmations != b.Confirmations || max(a.Time-b.Time, b.Time-a.Time) >= by.Milliseconds()
}

func beginning(now time.Time, confirmations uint32) wire.TrustedTime {
	at := max(now.UnixMilli(), 1)
	return wire.TrustedTime{Time: at, Since: at, Confirmations: confirmations}
}

// Recall takes a time if the Clock has none.
func (c *Clock) Recall(t wire.TrustedTime, now time.Time) {
	c.change(now, func(own wire.TrustedTime) wire.TrustedTime {
		if isValid(own) {
			return wire.TrustedTime{}
		}
		return t
	})
}

// Begin lets a leader trust the machine's clock, if the store has no trusted time yet.
func (c *Clock) Begin(now time.Time) { c.Recall(beginning(now, 0), now) }

// Confirm lets a leader trust the machine's clock after a jump. It returns false for a date that can't be true.
func (c *Clock) Confirm(now time.Time) bool {
	return c.change(now, func(own wire.TrustedTime) wire.TrustedTime { return beginning(now, own.Confirmations+1) })
}

// Follow takes the leader's response to a Report. If the leader has no trusted time, the Clock keeps what it has.
func (c *Clock) Follow(leader wire.TrustedTime, now time.Time) {
	c.change(now, func(wire.TrustedTime) wire.TrustedTime { return leader })
	c.awaits.Store(false)
}

// maxMissedConfirmations is more than an administrator gives in the life of a store.
const maxMissedConfirmations = 100

// Consider lets a leader take the time of a server that knows better.
func (c *Clock) Consider(theirs wire.TrustedTime, now time.Time) {
	c.change(now, func(own wire.TrustedTime) wire.TrustedTime {
		// A false number near the end of its range would outrank every later confirmation.
		if int64(theirs.Confirmations)-int64(own.Confirmations) > maxMissedConfirmations {
			return wire.TrustedTime{}
		}
		// A leader with a good clock ignores a later time. Otherwise one bad clock could drag the store along, in steps below MaxJump.
		if outranks(theirs, own) && (theirs.Since != own.Since || theirs.Confirmations != own.Confirmations || c.InDoubt(now)) {
			return theirs
		}
		return wire.TrustedTime{}
	})
}

// outranks prefers the later confirmation, and then the time that has been kept for longer. So neither a master that was away nor a master
// that has lost its directory overrules the store.
func outranks(a, b wire.TrustedTime) bool {
	if a.Confirmations != b.Confirmations {
		return a.Confirmations > b.Confirmations
	}
	return !isValid(b) || a.Time-a.Since > b.Time-b.Since
}
