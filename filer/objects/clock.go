package objects

import (
	"time"

	"weed/internal/cluster/trustedtime"
)

// WithClock lets locks end by a trusted time. It must come before the first use of b.
func (b *Buckets) WithClock(clock *trustedtime.Clock) *Buckets {
	b.clock = clock
	return b
}

// Clock returns the trusted time of WithClock, or nil.
func (b *Buckets) Clock() *trustedtime.Clock { return b.clock }

// now returns the time for new data.
func (b *Buckets) now() time.Time { return b.clock.Stamp(b.machine()) }

// cutoff returns the time by which locks end.
func (b *Buckets) cutoff() time.Time { return b.clock.Cutoff(b.machine()) }

// latest returns the time from which the life of new data counts.
func (b *Buckets) latest() time.Time { return b.clock.Latest(b.machine()) }

// date keeps a wrong clock from shortening the life of a new version. It returns the time from which a default retention counts.
// Errors: trustedtime.ErrUnknown.
func (m *mutation) date(next *Object) (time.Time, error) {
	clock, expires := m.b.clock, m.in.Lifecycle != ""
	if clock == nil || !expires && m.in.Locking.Mode == "" && !trustedtime.IsUnset(next.Modified) {
		return m.now, nil
	}
	if err := clock.Await(m.ctx); err != nil {
		return m.now, err
	}
	latest := m.b.latest()
	// Only lifecycle rules justify a date that may be in the future, because tools that synchronize compare these dates.
	modified := latest
	if !expires {
		modified = m.b.now()
	}
	if modified.Sub(next.Modified) > trustedtime.MaxSkew {
		next.Modified = modified
	}
	return latest, nil
}
