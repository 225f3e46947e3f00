package core

import (
	"errors"
	"fmt"

	"weed/internal/disk/vfs"
	"weed/storage"
)

// ErrParameter marks a malformed parameter of a request.
var ErrParameter = errors.New("malformed parameter")

// ErrUnsettled: this copy does not know how much of its log is committed.
var ErrUnsettled = fmt.Errorf("%w: this copy does not know what the others have", storage.ErrWait)

var errCopyOf = errors.New("another copy can't confirm these bytes")

// ErrNoIntactCopy says that every member was asked for a damaged record, and that none has it.
var ErrNoIntactCopy = errors.New("no other copy has it intact")

// ErrGarbage says that a damaged record of a column stays, and that no fragment needs it any more.
var ErrGarbage = errors.New("the damaged record is garbage")

// ErrOtherMasters is for masters of another cluster than the one that this server belongs to.
var ErrOtherMasters = errors.New("this volume server belongs to another cluster of masters")

// ErrGeneration: offsets in the two files do not mean the same.
var ErrGeneration = errors.New("the log is of another generation here: it was compacted")

// IsDamage reports whether an error of a read says that the disk has lost what it held.
func IsDamage(err error) bool {
	return errors.Is(err, storage.ErrCorrupt) || vfs.IsUnreadable(err)
}
