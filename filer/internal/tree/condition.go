package tree

import (
	"cmp"

	"weed/filer/store"
)

// Condition reports whether a change may replace an entry, which is nil if nothing is there. A nil condition always holds.
type Condition func(current *Entry) bool

// check takes what Find has returned, and refuses it if the condition does not hold.
func (c Condition) check(e *Entry, findErr error) error {
	if findErr != nil {
		e = nil // it has expired
	}
	if c != nil && !c(e) {
		return ErrPrecondition
	}
	return nil
}

// CheckTarget is check for a file that is written. It returns findErr if the write may go on, even if that is store.ErrNotFound.
func (c Condition) CheckTarget(old *Entry, findErr error) error {
	switch {
	case findErr != nil && !IsNotFound(findErr):
		return findErr
	case findErr == nil && old.IsDir():
		return store.ErrIsDirectory
	}
	return cmp.Or(c.check(old, findErr), findErr)
}
