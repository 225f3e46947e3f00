package storage

import (
	"errors"
	"fmt"

	"weed/storage/record"
)

// The kinds of failure that callers branch on.
var (
	// ErrNotFound: no such needle, or it was deleted, has expired, or the cookie is wrong.
	ErrNotFound = errors.New("not found")
	// ErrCookie: the key holds a needle with another cookie, so this caller may not overwrite it.
	ErrCookie = errors.New("the key is taken by a blob with another cookie")
	// ErrReadOnly: the volume takes no puts; the wrapping text says why.
	ErrReadOnly = errors.New("volume is read-only")
	// ErrFull: the log has reached the Store's size limit, or the needle would end beyond what a volume can
	// address (32 GiB).
	ErrFull = errors.New("volume is full")
	// ErrNoHeadroom is ErrFull for a put that a full volume would take, if that left space for its deletes and its vacuum.
	ErrNoHeadroom = fmt.Errorf("%w, and needs its remaining space for deletes and its vacuum", ErrFull)
	// ErrNoSpace: the disk has no room left.
	ErrNoSpace = record.ErrNoSpace
	// ErrWait: nothing is taken now, but will be soon.
	ErrWait = errors.New("wait")
	// ErrUnsettled: a replicated volume took nothing for too long. The operation changed nothing.
	ErrUnsettled = errors.New("the copies of the volume are disconnected: nothing was changed, try again in a moment")
	// ErrOutcomeUnknown: it was not settled in time whether a replicated operation has happened. It will be settled
	// in the same way on all copies.
	ErrOutcomeUnknown = errors.New("outcome unknown: the copies of the volume are disconnected, and will agree on the outcome later")
	// ErrCompacting: the volume, or another one on its disks, is being compacted.
	ErrCompacting = errors.New("a compaction is under way")
	// ErrCompacted: a log was replaced by one without what was deleted; offsets mean something else now.
	ErrCompacted = errors.New("the volume was compacted meanwhile")
	// ErrSeveralCopies: the log has copies elsewhere, and nothing here is in touch with them.
	ErrSeveralCopies = errors.New("the volume has, or had, copies on other servers, and one copy is not compacted alone")
	// ErrHalfSwapped: the disk failed while a Successor took the log's place. The volume is read-only until it is opened again.
	ErrHalfSwapped = errors.New("the disk failed while the log was replaced")
	// ErrClosed: the volume or store was closed.
	ErrClosed = errors.New("closed")
	// ErrVolumeExists: a volume of that id is here already.
	ErrVolumeExists = errors.New("volume exists already")
	// ErrNoVolume: no volume of that id is here.
	ErrNoVolume = errors.New("no such volume here")
	// ErrInUse: another process has the directory open.
	ErrInUse = errors.New("a server or another tool has it open: stop that first, or work on a copy")
	// ErrNoSlot: every directory holds as many volumes as it may.
	ErrNoSlot = errors.New("no free volume slot")
)
