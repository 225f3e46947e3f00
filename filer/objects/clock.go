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
