package record

import (
	"errors"
	"fmt"
	"syscall"
)

var (
	// ErrTooLarge: a part of the needle does not fit its length field.
	ErrTooLarge = errors.New("too large for a needle")
	// ErrCorrupt: bytes on disk are not what was written. Errors of this kind are *CorruptError.
	ErrCorrupt = errors.New("corrupt")
)

// CorruptError says where bytes are not what they should be.
type CorruptError struct {
	Path   string
	Offset int64 // in bytes from the file's beginning
	Reason string
}

func (e *CorruptError) Error() string {
	return fmt.Sprintf("%s is damaged at byte %d: %s", e.Path, e.Offset, e.Reason)
}

// Is makes errors.Is(err, ErrCorrupt) hold.
func (e *CorruptError) Is(target error) bool { return target == ErrCorrupt }

// ErrNoSpace: the disk has no room left.
var ErrNoSpace = errors.New("no space left on the disk")

// DiskError gives a full disk its kind.
func DiskError(err error) error {
	if (errors.Is(err, syscall.ENOSPC) || errors.Is(err, syscall.EDQUOT)) && !errors.Is(err, ErrNoSpace) {
		return fmt.Errorf("%w: %w", ErrNoSpace, err)
	}
	return err
}
