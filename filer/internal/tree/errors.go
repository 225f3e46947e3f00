package tree

import (
	"errors"

	"weed/filer/store"
)

// Errors of the tree. The store's errors are returned, too.
var (
	ErrParameter    = errors.New("malformed parameter")
	ErrBody         = errors.New("malformed body")
	ErrPrecondition = errors.New("the file is not as If-Match, If-None-Match or If-Unmodified-Since of the request wants it")
	ErrExists       = errors.New("something is there already: delete it before, or choose another name")
	ErrRoot         = errors.New("the root directory stays where it is")
	ErrTooManyParts = errors.New("the file has too many chunks: write it anew with larger ones (maxMB)")
	ErrLifetime     = errors.New("the file was replaced by one with another time to live meanwhile: try again")
	ErrNothing      = errors.New("nothing is here")
)

// IsConflict reports whether err is store.ErrConflict.
func IsConflict(err error) bool { return errors.Is(err, store.ErrConflict) }

// IsNotFound reports whether err is store.ErrNotFound.
func IsNotFound(err error) bool { return errors.Is(err, store.ErrNotFound) }
