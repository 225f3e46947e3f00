// Package effect decides which rights a request needs, from what the request is about to do with an object.
//
// There are many ways to the same result. An object gets tags from a header, a form, the source of a copy or a rewind, through S3 or
// through the filer's port. So a handler does not pick rights. It describes the Effect, and calls Judge. The console has no rules of its own,
// because it sends S3 requests with its visitor's key.
//
// The package knows no users and no policies. A Door says whether its client has one right.
package effect

// The operations of S3, and the parts of operations, that an effect can need besides its own operation.
const (
	GetObject          = "GetObject"
	GetObjectTagging   = "GetObjectTagging"
	PutObjectTagging   = "PutObjectTagging"
	PutObjectRetention = "PutObjectRetention"
	PutObjectLegalHold = "PutObjectLegalHold"
	GrantToOthers      = "GrantToOthers"
)

// An Effect is what a request is about to read or write.
type Effect struct {
	Op      string // the S3 operation, such as PutObject
	Key     string
	Version string // that is read or changed; "" for the current object, and for a new one

	// Compares says that the outcome depends on the ETag or the time of the object that is there.
	Compares bool
	// ReadsTags says that the object's tags are taken somewhere else, as by a copy.
	ReadsTags bool

	// What the object gets, from wherever that comes.
	Tags      map[string]string
	Retention bool
	Hold      bool
	Shared    bool // its ACL grants something to others than the owners
}

// A Door reports whether the client may do an operation with the key and the version of an effect. Doors differ in what they know:
// the filer's port has no facts for conditions, and ignores ACLs.
type Door func(op string) bool

// A Refusal names the first right that is missing.
type Refusal struct {
	Op  string
	Why string // the effect needs that right; "" for the effect's own operation
}

// Judge returns nil if the client has all rights that an effect needs.
func Judge(e *Effect, allows Door) *Refusal {
	for _, need := range [...]struct {
		applies bool
		Refusal
	}{
		{true, Refusal{e.Op, ""}},
		{e.Compares, Refusal{GetObject, "a condition can confirm a guess of the content, so it needs the right to read"}},
		{e.ReadsTags, Refusal{GetObjectTagging, "copying the source's tags needs the right to read them"}},
		{len(e.Tags) > 0, Refusal{PutObjectTagging, "an object with tags needs Tagging or s3:PutObjectTagging"}},
		{e.Retention, Refusal{PutObjectRetention, "a retention needs Write or s3:PutObjectRetention"}},
		{e.Hold, Refusal{PutObjectLegalHold, "a legal hold needs Write or s3:PutObjectLegalHold"}},
		{e.Shared, Refusal{GrantToOthers, "an ACL that grants something to others needs Admin or s3:PutObjectAcl"}},
	} {
		if need.applies && !allows(need.Op) {
			return &Refusal{need.Op, need.Why}
		}
	}
	return nil
}
