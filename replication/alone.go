package replication

import "math"

// Alone decides for the only copy of a volume, as a Group does for several: everything may be appended, and what is durable
// here is committed. It knows no epochs and no leases, keeps nothing, and needs no master.
type Alone struct{}

// Accepts returns nil.
func (Alone) Accepts(bool) error { return nil }

// Sync does nothing: there is nobody else to sync.
func (Alone) Sync(int64) {}

// Propose does nothing: there is nobody to ship to, and nobody asks for the offset.
func (Alone) Propose(int64, bool, Instant) (offset int64, effects []Effect, err error) {
	return 0, nil, nil
}

// AllPersisted commits all that there is.
func (Alone) AllPersisted(Instant) []Effect { return commitAll }

var commitAll = []Effect{{Kind: EffectCommit, Offset: math.MaxInt64}}

// MayCompact returns nil: between two appends all of the log is committed.
func (Alone) MayCompact(int64) error { return nil }

// Compacted does nothing: no offset changes by a compaction.
func (Alone) Compacted(Origin) {}

// Idle does nothing: nobody has to be told.
func (Alone) Idle() []Effect { return nil }

// Readable returns true.
func (Alone) Readable(Instant) bool { return true }
