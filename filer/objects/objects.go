// Package objects keeps S3 buckets and objects: in the store of a filer, next to its tree, with their bytes in the same
// chunks on the volume servers.
//
// It owns what the rows of a bucket mean (filer/FORMAT.md), and the order of things: chunks first, record second, and
// what a record lets go of in the change that does so. It refuses to know HTTP, signatures and rights: those are the
// gateway's.
//
// Invariants:
//   - A change is whole or absent, and conditions are judged at the moment of the change: of several writers one wins.
//   - A key is bytes, never a path.
//   - A repeated write that meets itself succeeds.
//   - Completing an upload writes one record, however many parts it has.
package objects

import (
	"time"

	"weed/filer/store"
)

// Bucket is a bucket, with what the gateway keeps with it.
type Bucket struct {
	Name     string
	Created  time.Time
	Owner    string
	Settings map[string]string // such as "versioning" or "cors", in the gateway's encoding
}

// Object is what is known of an object, of a version of one, of an upload that will become one, or of a part. The zero
// value of a field means that there is none.
type Object struct {
	Key          string
	Size         int64
	ETag         string // without quotes
	Modified     time.Time
	VersionID    string
	DeleteMarker bool
	Owner        string
	StorageClass string
	Checksums    []Checksum
	Headers      map[string]string // that are answered as they came: Content-Type, Cache-Control …
	Metadata     map[string]string // the user's, by their names without x-amz-meta-
	Tags         map[string]string
	Lock         Lock
	WriteID      string // of the request that wrote it
	Parts        int    // that it was uploaded in; 0 for an object that came as a whole

	content content
	version store.Version
}

// Checksum is one of the service model's, as its header has it.
type Checksum struct {
	Algorithm string // CRC64NVME, SHA256 …
	Value     string // base64; of an upload that is open ""
	Composite bool   // of the checksums of the parts, and not of the object
}

// Lock keeps a version from being deleted.
type Lock struct {
	Mode  string    // GOVERNANCE or COMPLIANCE
	Until time.Time // of the mode, in whole seconds
	Hold  bool      // a legal hold
}
