package store

import (
	"context"
	"errors"
	"strings"
)

// The kinds of failure that only S3 buckets have, besides those of the tree.
var (
	// ErrNoBuckets says that this kind of store keeps no S3 buckets.
	ErrNoBuckets = errors.New("this store does not support S3 buckets: use the embedded store, PostgreSQL or Redis")
	// ErrNoBucket says that there is no bucket of the name.
	ErrNoBucket = errors.New("no such bucket")
	// ErrBucketNotEmpty says that a bucket has objects or versions of them in it.
	ErrBucketNotEmpty = errors.New("the bucket is not empty")
	// ErrInBucket says that something was to be written to the tree where a bucket is.
	ErrInBucket = errors.New("an S3 bucket is there")
	// ErrInTree says that a bucket was to be made where the tree has something.
	ErrInTree = errors.New("the filer has a directory or a file of this name")
)

// BucketsDir is the directory in which buckets have their places: the bucket NAME has that of BucketsDir/NAME, and all below.
// Put and Rename bring nothing there (ErrInBucket), and no bucket is made where the tree has something (ErrInTree).
const BucketsDir Path = "/buckets"

// BucketPlace returns the name of the bucket whose place a path lies in, if there is such a bucket; "" for other paths.
func BucketPlace(path Path) string {
	rest, ok := strings.CutPrefix(string(path), string(BucketsDir)+"/")
	if !ok {
		return ""
	}
	name, _, _ := strings.Cut(rest, "/")
	return name
}

// OverDir, as the version that a bucket has to have, is that of none, where the tree has a directory. What is in it can still be
// read, removed and moved away, and taken into the bucket by changes.
const OverDir = ^Version(1)

// Set is one of the sets of rows that every bucket has. A store treats all alike, but for what RemoveBucket says.
type Set byte

// The sets, with what the Key and the ID of their rows' names are.
const (
	Objects Set = 1 + iota // key, "": the current objects. A plain listing reads nothing else
	History                // key, in the order in which versions are listed: older versions and delete markers
	Uploads                // key, upload: multipart uploads that are open
	Parts                  // upload, number: parts of open uploads, and of the objects that were made of them
	// Aliases lead from the version ids of other servers to rows in Objects and History. Only a store with a raised format has any.
	Aliases
	// The next sets belong to buckets that are linked with another site, and need a raised format, too.
	Marks // key, "": keys whose changes the mirror has not confirmed
	Aside // key, time: what a mirror has removed or replaced. These rows own chunks and parts
	Notes // name, "": the state of the link

	// LastSet is the highest set. The rows of the sets after Parts do not count as usage.
	LastSet = Notes
)

// Name is that of a row. Rows are in byte order of their keys, and those of one key in byte order of their IDs. A key
// is 1 to MaxKeyBytes bytes, an ID 0 to MaxIDBytes, and both may hold any bytes: a key is no path.
type Name struct{ Key, ID string }

// Row is a record in a bucket. Its value has two halves: the head is what listings need, and the body may be long.
type Row struct {
	Name
	Version Version
	Head    []byte // opaque, at most MaxHeadBytes
	Body    []byte // opaque, at most MaxValueBytes; nil if there is none, or it was not asked for
}

// Bounds that callers keep to and implementations rely on, besides those of the tree.
const (
	MaxKeyBytes  = 1024
	MaxIDBytes   = 64
	MaxHeadBytes = 64 << 10
	// MaxPageBytes is about what the heads and bodies of one page have: it ends with the row that exceeds that.
	MaxPageBytes = 4 << 20
)

// Any, as the version that a row has to have, is that of any row that is there.
const Any = ^Version(0)

// Action is what an edit does.
type Action byte

// The actions.
const (
	Write  Action = iota // puts Head and Body there
	Remove               // takes the row away
	Touch                // gives the row a new version, and leaves its value
	Check                // only compares the version. It needs an Extended store
	// The next actions never conflict, are for rows without a body, and need a raised format.
	Mark   // writes Head, whatever Was is. A row that is there keeps the first MarkBytes of its head
	Unmark // removes the row if it has the version Was. Otherwise a row that is there gets the first MarkBytes of Head
)

// MarkBytes is the part of a head that says since when a row is marked. The heads of Mark and Unmark are at least that long.
const MarkBytes = 9

// Edit is the part of a change that concerns one row.
type Edit struct {
	Set        Set
	Name       Name
	Was        Version // that the row has to have now: 0 for none, which only Write goes with, or Any
	Do         Action
	Head, Body []byte // a store may keep them: nobody changes them afterwards
}

// Run names the parts of an upload from one ID up to, but without, another one; To "" is behind the last.
type Run struct{ Upload, From, To string }

// Change is all that happens to a bucket at once: whole or not at all.
type Change struct {
	Edits []Edit // of different rows
	// Detach gives parts up that no row refers to any more, however many they are. Sweep takes them away and turns
	// their chunks into drops; until then pages may still show them. They are never written again.
	Detach []Run
	// Takes are files that leave the tree, if each has its version still. Their chunks stay: rows of this change refer to them.
	Takes []TreeFile
	Effects

	// Only an Extended store looks at the following fields.

	// Bucket, unless 0, is the version that the bucket's record must have. So no change follows settings that are out of date.
	Bucket Version
	// Absent are keys that must have no row in Objects and History.
	Absent []string
	// Quota refuses the change with ErrQuota if it raises a figure of Held above the limit. A limit of 0 is none.
	Quota Usage
	// Frees says that the change frees more space than it takes. A full store accepts it.
	Frees bool

	// Events are appended in this order. Only a store with Queues looks at them.
	Events []Event
}

// TreeFile is a file of the tree in one version.
type TreeFile struct {
	Path Path
	Was  Version
}

// PageOptions select a page of a set.
type PageOptions struct {
	Prefix string // of keys
	// Delimiter, unless "", makes one common prefix of all keys that are the same up to and with the first delimiter
	// behind Prefix.
	Delimiter string
	From      Name // the first name that may be in the page; it need not be there
	Limit     int  // of rows and common prefixes together, 1 to MaxListLimit
	Bodies    bool // with them
}

// Page is a part of a listing.
type Page struct {
	Rows     []Row    // in order
	Prefixes []string // in order
	More     bool     // there is something behind the page
	Next     Name     // with More: From of the next page
}

// Buckets is the part of a store that keeps S3 buckets. It shares transactions, claims, drops and sweeps with the tree,
// and promises the same. A bucket is rows with raw names in several sets:
//
//	Objects  photos/a.jpg            the object, what its chunks are (or which parts)
//	History  photos/a.jpg, 1         what it was before
//	Uploads  film.mp4, u7            an upload that is open
//	Parts    u7, 1                   a part, and its chunks. The object that is made of an upload takes its parts over
//	Parts    u7, 2                   as they are; when it goes, they are detached
//
// A page shows each row and each common prefix that is there all the time exactly once, whatever the pages' size. It
// need not show one moment.
type Buckets interface {
	// Bucket returns a bucket's own record. Errors: ErrNoBucket, ErrUnavailable.
	Bucket(ctx context.Context, bucket string) (Record, error)
	// Buckets returns the records of buckets in order of their names, as Store.List does those of a directory.
	Buckets(ctx context.Context, opts ListOptions) ([]Record, error)
	// PutBucket makes a bucket (was is 0 or OverDir), or changes its value. Errors: ErrConflict, ErrInTree, ErrNotDirectory
	// (there is none to be over), ErrUnavailable.
	PutBucket(ctx context.Context, bucket string, was Version, value []byte) (Version, error)
	// RemoveBucket takes a bucket away that has no row in Objects and History, and Sweep what is in the other sets.
	// Errors: ErrNoBucket, ErrConflict, ErrBucketNotEmpty, ErrUnavailable.
	RemoveBucket(ctx context.Context, bucket string, was Version) error

	// Row returns a row with its body. Errors: ErrNoBucket, ErrNotFound, ErrUnavailable.
	Row(ctx context.Context, bucket string, set Set, name Name) (Row, error)
	// Rows returns a page of a set. Common prefixes cost no more than rows, however many keys are below them. Errors:
	// ErrNoBucket, ErrUnavailable.
	Rows(ctx context.Context, bucket string, set Set, opts PageOptions) (Page, error)
	// Change carries a change out, and returns the version that all rows have that it has written or touched. Errors:
	// ErrNoBucket, ErrNotFound (a row that was to be there with Any is not), ErrConflict (also of a file of Takes),
	// ErrClaimLost, ErrUnavailable.
	Change(ctx context.Context, bucket string, change Change) (Version, error)
}

// ErrNotCounted says that the store keeps no count of a bucket. A listing gives the figures.
var ErrNotCounted = errors.New("the store does not count this bucket")

// Usage sums up the current objects of a bucket.
type Usage struct{ Objects, Bytes int64 }

// Counter is a Buckets that updates the usage of a bucket in the transaction that changes an object.
type Counter interface {
	// Usage returns the usage of a bucket. Errors: ErrNoBucket, ErrNotCounted, ErrUnavailable.
	Usage(ctx context.Context, bucket string) (Usage, error)
}
