// Package objects keeps S3 buckets and objects: in the store of a filer, next to its tree, with their bytes in the same
// chunks on the volume servers.
//
// It owns what the rows of a bucket mean (filer/FORMAT.md), and the order of things: chunks first, record second, and
// what a record lets go of in the change that does so. It refuses to know HTTP, signatures and rights: those are the
// gateway's.
//
// Invariants:
//   - A change is whole or absent, and conditions are judged at the moment of the change: of several writers one wins.
//   - A request that was Judged in a bucket never reaches the objects of a later bucket of that name.
//   - A key is bytes, never a path.
//   - A repeated write that meets itself succeeds.
//   - The content of an encrypted object, its MD5 and its checksums reach Blobs and the store only as ciphertext (encrypted.go).
//   - Completing an upload writes one record, however many parts it has.
//   - Every change of a version is a mutation (mutation.go), which enforces locks and quotas, and follows the bucket's settings of that moment.
//   - Every change names its writer (writer.go), and that decides whether a read-only bucket takes it.
//   - A version with a given identity has one way in (arrival.go), which no S3 request reaches.
//   - A mutation at a bucket's home marks its keys in the same change (marks.go). A mirror deletes no content that a change replaces (aside.go).
//   - No row gets a numbered field (fields.go) before the format of the store is raised (gate.go).
//   - The latest version of a key is in the set Objects, unless it is a delete marker. All other versions are in History.
package objects

import (
	"time"

	"weed/filer/store"
	"weed/internal/bucket/events"
	"weed/internal/bucket/sse"
)

// Bucket is a bucket, with what the gateway keeps with it.
type Bucket struct {
	Name     string
	Created  time.Time
	Owner    string
	Settings map[string]string // such as "policy" or "cors", in the gateway's encoding

	Versioning Versioning
	Locking    Locking
	Quota      store.Usage // a limit of 0 is none. See Quotas.Set
	Lifecycle  string      // the rules in their stored form, "" for none
	Ownership  string      // the mode of object ownership in which ACLs count; "" if they are disabled
	Encryption sse.Rule    // see Keys.SetRule

	MFADeleteOff bool // only read back: a client has set MfaDelete to Disabled. See SetVersioning

	DropsSlash bool // the leading slashes of a client's key are dropped. See KeyFor and SetDropsSlash

	ImportedFrom string // the source of the import that has created the bucket, or ""
	Importing    bool   // that import has not finished, so clients can't write
	ForeignIDs   bool   // versions may have the ids of another server. It is never cleared

	Site Site // the link with another site; zero if the bucket has never had one. See Link

	extended bool // the bucket has or has had one of those settings, and older releases can't open it
	version  store.Version
	unknown  unknownFields

	eventRules events.Rules // of its settings; only a bucket that a mutation works in has them
}

// Object is what is known of an object, of a version of one, of an upload that will become one, or of a part. The zero
// value of a field means that there is none.
type Object struct {
	Key          string
	Size         int64
	ETag         string // without quotes
	Modified     time.Time
	VersionID    string // "" if it was written before versioning, NullVersion while versioning was suspended
	DeleteMarker bool
	Owner        string
	StorageClass string
	Checksums    []Checksum
	Headers      map[string]string // that are answered as they came: Content-Type, Cache-Control …
	Metadata     map[string]string // the user's, by their names without x-amz-meta-
	Tags         map[string]string
	Lock         Lock
	HoldOff      bool   // the legal hold was set to OFF, which S3 tells from one that was never set
	ACL          string // in its stored form; "" if only the owner is named
	WriteID      string // of the request that wrote it
	Parts        int    // that it was uploaded in; 0 for an object that came as a whole
	// Encryption is how the content is stored. A write without a mode gets the bucket's default.
	Encryption sse.Choice

	veil    *veil // nil without encryption
	content content
	lineage lineage
	version store.Version
	unknown unknownFields
	rowID   string // in History; "" in Objects
}

// lineage is the place of a version among the versions of its key. It is zero for an object that was written before versioning.
type lineage struct {
	generation uint64 // one more than the version before. It orders versions without a clock
	previous   int64  // when the version before was written, in Unix nanoseconds
	born       int64  // when the first version was written; 0 if that was before versioning
}

// Checksum is one of the service model's, as its header has it.
type Checksum struct {
	Algorithm string // CRC64NVME, SHA256 …
	Value     string // base64; of an upload that is open ""
	Composite bool   // of the checksums of the parts, and not of the object
}
