package objects

import (
	"errors"

	"weed/filer/store"
	"weed/internal/http/budget"
)

// After these the same request may succeed a moment later.
var (
	// ErrUnavailable says that the store did not answer: whether something has changed is unknown.
	ErrUnavailable = store.ErrUnavailable
	// ErrBusy says that there was no memory for a transfer. Nothing has changed.
	ErrBusy = budget.ErrTransfers
	// ErrNowEncrypted says that the bucket got a default encryption while a plain content was uploaded. Nothing has changed.
	ErrNowEncrypted = errors.New("the bucket's encryption was enabled during the upload: send the object again")
	// ErrTooSlow says that an upload took so long that its chunks were given up. Nothing has changed.
	ErrTooSlow = store.ErrClaimLost
)

// The other kinds of failure that callers branch on. What functions of the caller return comes back as it is, and so do
// failures of package client.
var (
	ErrNoBuckets      = store.ErrNoBuckets
	ErrNoBucket       = store.ErrNoBucket
	ErrBucketNotEmpty = store.ErrBucketNotEmpty
	ErrBucketExists   = errors.New("there is a bucket of this name")
	ErrNoKey          = errors.New("no such key")
	ErrKey            = errors.New("a key has 1 to 1,024 bytes")
	ErrNoUpload       = errors.New("no such upload: it was completed or aborted, or never begun")
	ErrPartNumber     = errors.New("a part's number is 1 to 10,000")
	ErrPart           = errors.New("a part is missing, or has another ETag")
	ErrPartOrder      = errors.New("the parts are not in order of their numbers")
	ErrTooLarge       = errors.New("the object has too much metadata")
	ErrQuota          = store.ErrQuota
	ErrNotExtended    = store.ErrNotExtended
	ErrVersionID      = errors.New("this is not a version id")
	ErrNoVersion      = errors.New("no such version")
	ErrDeleteMarker   = errors.New("this version is a delete marker")
	ErrLocked         = errors.New("the version is protected by object lock")
	ErrNoLocking      = errors.New("object lock is not enabled for the bucket")
	ErrVersioned      = errors.New("the bucket keeps versions")
	ErrNotVersioned   = errors.New("versioning is not enabled for the bucket")
	// ErrPermanent says that a change of a bucket would end its versioning or its object lock.
	ErrPermanent = errors.New("object lock can't be disabled, and versioning can only be suspended, in a bucket without object lock")
	// ErrCustomerKeysBlocked says that the bucket takes no objects that are encrypted with a key of the client.
	ErrCustomerKeysBlocked = errors.New("the bucket's encryption settings block keys of clients (SSE-C)")
	// ErrKeyInUse refuses the deletion of an encryption key.
	ErrKeyInUse = errors.New("the encryption key is in use")
	// ErrGone says that chunks of an object are not on the volume servers.
	ErrGone = errors.New("a part of the object is missing")
)

// errRepeated says that a write has found itself: it was done before, and the answer was lost.
var errRepeated = errors.New("written before")

func isConflict(err error) bool { return errors.Is(err, store.ErrConflict) }
func isMissing(err error) bool  { return errors.Is(err, store.ErrNotFound) }
