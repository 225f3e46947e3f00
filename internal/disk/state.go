// Package disk knows whether the disk below a directory works.
//
// A Watch sees the calls that go to one disk, and probes the disk when it is idle. It notices failure by errors and by time.
//
// Invariants:
//   - Status never blocks, and never touches the disk.
//   - A busy disk is not a failed disk. A disk hangs only if calls wait and none of their kind returns.
//   - A paused process is not a failed disk. Time is counted in the watch's own ticks, and a pause of any length is one tick.
//   - The threads that are stuck in one disk are bounded, if their calls go through Do or Try.
//
// Use:
//
//	watch := disk.NewWatch(disk.Config{Probe: disk.Probe(vfs.OS, dir, "raft.db"), Progress: disk.DeviceProgress(dir), Idle: disk.DeviceIdle(dir)})
//	go watch.Run(ctx)
//	err := watch.Do(disk.Sync, func() error { return store.Append(entries) })
//	if !watch.Status().State.Writable() { … }
package disk

import (
	"errors"
	"runtime"
	"syscall"

	"weed/internal/disk/vfs"
)

// State is the condition of a disk. The names are part of the API and of metrics.
type State string

// The states.
const (
	OK       State = "ok"
	Slow     State = "slow"      // calls wait for seconds, but the disk is not known to hang
	Full     State = "full"      // writes find no space
	ReadOnly State = "read-only" // writes are refused, and reads work
	Failed   State = "failed"    // the disk gives I/O errors, or hangs
	Missing  State = "missing"   // the directory is gone, or its disk is not mounted
)

// States lists all states, from the best to the worst.
var States = []State{OK, Slow, Full, ReadOnly, Failed, Missing}

// Writable reports whether writes are expected to succeed.
func (s State) Writable() bool { return s == OK || s == Slow }

// Broken reports whether the disk needs a repair, and not only time or free space.
func (s State) Broken() bool { return s == ReadOnly || s == Failed || s == Missing }

// Status is what a Watch knows.
type Status struct {
	State State
	// Hung is set if the state is Failed because calls do not return. Such calls may still take effect later.
	Hung bool
	// Reason is for people. It is empty in the state OK.
	Reason string
}

var (
	// ErrHung is returned in place of a call that was not started, because the disk hangs.
	ErrHung = errors.New("the disk does not respond")
	// ErrAbandoned is returned for a call that was started and has not returned. The call may still take effect.
	ErrAbandoned = errors.New("the disk does not respond, and the outcome is unknown")
	// ErrMissing says that a directory no longer holds its files.
	ErrMissing = errors.New("the directory is gone, or its disk is not mounted")
)

// An Absence is an ErrMissing with its reason.
type Absence string

// ErrBlank says that a path has an empty directory or none, and is not known as a bare mount point.
const ErrBlank Absence = "its directory is empty or gone"

func (a Absence) Error() string { return string(a) }

// Is makes an Absence match ErrMissing.
func (a Absence) Is(target error) bool { return target == ErrMissing }

// linuxEUCLEAN is how ext4 and XFS report damage of their own structures.
const linuxEUCLEAN = syscall.Errno(117)

// StateOf returns what an error says about its disk. It returns OK for errors that say nothing, such as a missing file.
func StateOf(err error) State {
	var errno syscall.Errno
	switch {
	case errors.Is(err, ErrMissing):
		return Missing
	case !errors.As(err, &errno):
		return OK
	case errno == syscall.ENOSPC, errno == syscall.EDQUOT:
		return Full
	case errno == syscall.EROFS:
		return ReadOnly
	case vfs.IsUnreadable(errno), errno == syscall.ENXIO, errno == syscall.ENODEV, errno == syscall.ESTALE, errno == syscall.EBADMSG,
		errno == linuxEUCLEAN && runtime.GOOS == "linux":
		return Failed
	}
	return OK
}
