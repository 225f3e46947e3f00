// Package upkeep compacts, scrubs and mends volumes while they serve.
//
// All of it is long work on a storage.Snapshot, on the caller's goroutine. The log itself is needed for short moments only, and
// is borrowed from its writer. This package knows neither that writer nor other servers: it is given functions.
package upkeep

import (
	"errors"
	"fmt"
	"io/fs"
	"sync"
	"sync/atomic"

	"weed/storage"
	"weed/storage/record"
)

// Keeper does the upkeep of one volume. Its methods may be called concurrently.
type Keeper struct {
	v          *storage.Volume
	exclusive  func(func(*storage.Log) error) error
	mayCompact func(floor int64) error
	compacting sync.Mutex // held by Compact and Survey
	surveyed   atomic.Pointer[survey]
}

// New returns the Keeper of a volume.
//
// exclusive runs a function while nobody else uses the log. It returns that function's error, or storage.ErrClosed.
//
// mayCompact returns why the log may not be compacted up to a log offset now. All below the offset must be committed for good. It
// is called within exclusive: when a compaction begins, and again before the new log takes the place of the old one.
func New(v *storage.Volume, exclusive func(func(*storage.Log) error) error, mayCompact func(floor int64) error) *Keeper {
	return &Keeper{v: v, exclusive: exclusive, mayCompact: mayCompact}
}

// Alone returns the Keeper of a volume that has no writer, for one goroutine.
func Alone(v *storage.Volume) *Keeper {
	return New(v, func(do func(*storage.Log) error) error { return do(v.Log()) }, func(int64) error { return nil })
}

// Snapshot returns how the log stands. The error is storage.ErrClosed.
func (k *Keeper) Snapshot() (s *storage.Snapshot, err error) {
	err = k.exclusive(func(l *storage.Log) error {
		s = l.Snapshot()
		return nil
	})
	return s, err
}

// failed gives an error its kind, and says what has failed.
func (k *Keeper) failed(what string, err error) error {
	if err == nil {
		return nil
	}
	if errors.Is(err, fs.ErrClosed) {
		err = storage.ErrClosed
	}
	return fmt.Errorf("%s volume %d: %w", what, k.v.ID(), record.DiskError(err))
}
