package tree

import (
	"cmp"

	"weed/filer/store"
)

// Condition reports whether a change may replace an entry, which is nil if nothing is there. A nil condition always holds.
type Condition func(current *Entry) bool

// check takes the results of Find, and returns ErrPrecondition if the condition does not hold.
func (c Condition) check(e *Entry, findErr error) error {
	if findErr != nil {
		e = nil // an expired entry counts as missing
	}
	if c != nil && !c(e) {
		return ErrPrecondition
	}
	return nil
}

// CheckTarget checks the condition for a file that is about to be written, and refuses a directory. If the write may proceed, it returns findErr,
// which is then nil or store.ErrNotFound.
func (c Condition) CheckTarget(old *Entry, findErr error) error {
	switch {
	case findErr != nil && !IsNotFound(findErr):
		return findErr
	case findErr == nil && old.IsDir():
		return store.ErrIsDirectory
	}
	return cmp.Or(c.check(old, findErr), findErr)
}
