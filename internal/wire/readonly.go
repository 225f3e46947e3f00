package wire

// ReadOnlyCauses is the set of reasons why a copy accepts no new blobs.
type ReadOnlyCauses uint16

// The causes. Their values are part of the protocol.
const (
	ReadOnlyMarked        ReadOnlyCauses = 1 << iota // by an operator
	ReadOnlyDamaged                                  // damage was found, or the disk has failed a write
	ReadOnlyNoSpace                                  // the disk is full
	ReadOnlyFiles                                    // the files can't be opened for writing
	ReadOnlyOldVersion                               // the log has version 1
	ReadOnlyFull                                     // the log has reached its size limit
	ReadOnlyExpired                                  // the time to live is over
	ReadOnlyDisk                                     // the whole disk is broken
	ReadOnlyLostEnd                                  // the log is shorter than what was acknowledged; it replaces ReadOnlyDamaged
	ReadOnlyUnknown                                  // the server has sent only words, which this release does not know
	ReadOnlyUnknownWrites                            // damage hides which blobs some writes have changed; it comes with ReadOnlyDamaged
)

// ReadOnlyAnyDamage has both kinds of damage.
const ReadOnlyAnyDamage = ReadOnlyDamaged | ReadOnlyLostEnd

// Has reports whether the set has at least one of some causes.
func (c ReadOnlyCauses) Has(some ReadOnlyCauses) bool { return c&some != 0 }

// IsHarmless reports whether all causes are part of a volume's normal life.
func (c ReadOnlyCauses) IsHarmless() bool { return c&^(ReadOnlyFull|ReadOnlyExpired) == 0 }

// Causes returns why the copy accepts no new blobs, whichever release has reported it.
func (v *VolumeInfo) Causes() ReadOnlyCauses { return v.ReadOnlyCauses.OrWords(v.ReadOnlyReason) }
