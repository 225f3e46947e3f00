package storage

import (
	"fmt"
	"strings"
	"sync/atomic"
	"time"
)

// ReadOnlyCause is a set of reasons why a volume takes no puts. Each is set and cleared on its own, so
// that room on the disk does not undo what an operator ordered.
type ReadOnlyCause uint32

// The causes.
const (
	CauseOperator   ReadOnlyCause = 1 << iota // marked by an operator, or by the `.vif` of a foreign volume
	CauseDamaged                              // damage was found, or the disk failed a write
	CauseNoSpace                              // the disk is full, or nearly
	CauseFiles                                // the files can't be opened for writing
	CauseOldVersion                           // version 1 has no room for what must be kept with a blob
	CauseFull                                 // the log has reached the Store's size limit, or its share of the disk
	CauseExpired                              // its time to live is over: it is about to be deleted
	CauseDisk                                 // its whole disk has failed, hangs, is read-only or is missing
)

// causesOfPuts forbid puts alone. A delete is short, vacuum needs it, and a tombstone is the same in all
// versions.
const causesOfPuts = CauseNoSpace | CauseOldVersion | CauseFull

var causeTexts = []struct {
	cause ReadOnlyCause
	text  string
}{
	{CauseOperator, "marked by the operator"},
	{CauseDamaged, "damaged"},
	{CauseNoSpace, "no space left on the disk"},
	{CauseFiles, "its files can't be written"},
	{CauseOldVersion, "its version 1 keeps no attributes"},
	{CauseFull, "full"},
	{CauseExpired, "its time to live has expired"},
	{CauseDisk, "its disk can't be written"},
}

// String lists the causes, "" for none.
func (c ReadOnlyCause) String() string {
	var texts []string
	for _, t := range causeTexts {
		if c&t.cause != 0 {
			texts = append(texts, t.text)
		}
	}
	return strings.Join(texts, ", ")
}

// causes is a set of ReadOnlyCause that many may read and change.
type causes struct {
	bits atomic.Uint32
	// CauseFull is no bit: it is worked out whenever it is asked for, so that no growth is missed, and a higher
	// limit or a shorter log clears it. All three are nil until a Store takes the volume in.
	sizeBytes  *atomic.Int64 // of the log
	limitBytes *atomic.Int64 // 0 for none
	disk       *allowance
	// shardedBytes of the log are not here, and don't count for CauseFull.
	shardedBytes atomic.Int64
	// filledAtNs is when a put brought the log to the limit, in unix nanoseconds; 0 if none did in this process,
	// or the limit is not reached.
	filledAtNs atomic.Int64
}

// fullGrace is how long a volume that has just become full still takes puts: those of the fids that masters gave
// out before they could know. Without it every volume that fills up under load would fail some clients.
const fullGrace = 2 * time.Second

// bound sets what CauseFull and a part of CauseNoSpace follow from. It comes before anyone else knows the volume.
func (c *causes) bound(sizeBytes, limitBytes *atomic.Int64, disk *allowance) {
	c.sizeBytes, c.limitBytes, c.disk = sizeBytes, limitBytes, disk
}

// grown takes note of bytes that were added to the log.
func (c *causes) grown(bytes int64) {
	if c.disk != nil {
		c.disk.grown(bytes, c.sizeBytes.Load())
	}
}

func (c *causes) load() ReadOnlyCause {
	set := ReadOnlyCause(c.bits.Load())
	if c.limitBytes == nil {
		return set
	}
	if c.reachesLimit(c.sizeBytes.Load() - c.shardedBytes.Load()) {
		set |= CauseFull
	}
	if c.disk.spareBytes.Load() < 0 {
		set |= CauseNoSpace
	}
	return set
}

func (c *causes) reachesLimit(size int64) bool {
	limit, ofDisk := c.limitBytes.Load(), c.disk.fullBytes.Load()
	return limit > 0 && size >= limit || ofDisk > 0 && size >= ofDisk
}

// isLogFull is CauseFull by the whole log. A vacuum also copies the part that is in shards.
func (c *causes) isLogFull() bool { return c.limitBytes != nil && c.reachesLimit(c.sizeBytes.Load()) }

// noteFilled takes the time at which a put makes the volume full.
func (c *causes) noteFilled(now func() time.Time) {
	if c.noteShrunk(); c.isLogFull() {
		c.filledAtNs.CompareAndSwap(0, now().UnixNano())
	}
}

// noteShrunk forgets that time if the volume is no longer full. A volume that stays full gets no second grace.
func (c *causes) noteShrunk() {
	if c.filledAtNs.Load() != 0 && !c.isLogFull() {
		c.filledAtNs.Store(0)
	}
}

// filledWithin reports whether the volume became full less than d ago.
func (c *causes) filledWithin(now time.Time, d time.Duration) bool {
	at := c.filledAtNs.Load()
	since := now.UnixNano() - at
	return at != 0 && since >= 0 && since < int64(d)
}

// overshootShare is the inverse of the part by which a volume may exceed its share of the disk, for the fids that are on their way.
const overshootShare = 8

// overflows reports whether a log of this length takes no new key even in its grace. A small disk gets many volumes' worth of blobs in
// two seconds, and its reserve would then hold no copy of this volume.
func (c *causes) overflows(length int64) bool {
	if c.disk == nil {
		return false
	}
	share := c.disk.fullBytes.Load()
	return share > 0 && length-c.shardedBytes.Load() >= share+share/overshootShare
}

// set adds or removes a cause and tells whether that changed anything.
func (c *causes) set(cause ReadOnlyCause, on bool) bool {
	if on {
		return c.bits.Or(uint32(cause))&uint32(cause) == 0
	}
	return c.bits.And(^uint32(cause))&uint32(cause) != 0
}

// deny returns the error for an operation that these causes forbid, nil if they forbid nothing.
func (c ReadOnlyCause) deny() error {
	switch c {
	case 0:
		return nil
	case CauseNoSpace | CauseFull:
		return fmt.Errorf("%w: %w, and the volume is full", ErrReadOnly, ErrNoSpace)
	case CauseNoSpace:
		return fmt.Errorf("%w: %w", ErrReadOnly, ErrNoSpace)
	case CauseFull:
		return fmt.Errorf("%w: %w", ErrReadOnly, ErrFull)
	}
	return fmt.Errorf("%w: %s", ErrReadOnly, c)
}

// ReadOnly returns why the volume is to be given no puts. A full volume still takes some: see CheckPutOf.
func (v *Volume) ReadOnly() ReadOnlyCause { return v.readOnly.load() }

// CheckPut returns the error with which a new key would be refused at this moment, nil if the volume takes puts:
// ErrReadOnly with the causes, also ErrNoSpace or ErrFull where that is the only one.
func (v *Volume) CheckPut() error { return v.denies(false) }

// denies returns why the volume takes no put, or no delete.
func (v *Volume) denies(isDelete bool) error {
	cause := v.readOnly.load()
	switch {
	case isDelete:
		cause &^= causesOfPuts
	case cause == CauseFull && v.readOnly.filledWithin(v.cfg.Now(), fullGrace):
		cause = 0
	}
	if cause == 0 {
		return nil
	}
	return fmt.Errorf("volume %d: %w", v.id, cause.deny())
}

// Unwritable returns ErrReadOnly if the volume's files are to stay as they are: it is damaged, or they can't be written.
func (v *Volume) Unwritable() error {
	return (v.readOnly.load() & (CauseDamaged | CauseFiles | CauseDisk)).deny()
}
