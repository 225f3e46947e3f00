// Package arg names the headers of S3 that several packages use, and parses the query parameters that several operations take.
package arg

import (
	"weed/internal/bucket/acl"
	"weed/internal/http/field"
	"weed/s3/s3err"
	"weed/s3/xmlbody"
)

// Headers that describe an object.
const (
	MetaPrefix = "x-amz-meta-"
	Redirect   = "x-amz-website-redirect-location" // only websites follow it; other reads show it

	LockMode  = "x-amz-object-lock-mode"
	LockUntil = "x-amz-object-lock-retain-until-date"
	LockHold  = "x-amz-object-lock-legal-hold"
)

// StandardClass is the storage class of an object that names none.
const StandardClass = "STANDARD"

// StoredHeaders are the headers of a write that are stored with the object, spelled as in a response.
var StoredHeaders = [...]string{"Content-Type", "Cache-Control", "Content-Disposition", "Content-Encoding", "Content-Language", "Expires"}

// Headers that choose the encryption.
const (
	Encryption        = "x-amz-server-side-encryption"
	KMSKeyID          = Encryption + "-aws-kms-key-id"
	KMSContext        = Encryption + "-context"
	BucketKey         = Encryption + "-bucket-key-enabled"
	CustomerAlgorithm = Encryption + "-customer-algorithm"
)

// KeyHeaders are the names of the headers that carry a client's encryption key.
type KeyHeaders struct{ Algorithm, Key, MD5 string }

// The key of the request's own object, and the key of a copy's source.
var (
	OwnKey    = KeyHeaders{CustomerAlgorithm, Encryption + "-customer-key", Encryption + "-customer-key-MD5"}
	SourceKey = KeyHeaders{"x-amz-copy-source-server-side-encryption-customer-algorithm", "x-amz-copy-source-server-side-encryption-customer-key",
		"x-amz-copy-source-server-side-encryption-customer-key-MD5"}
)

// UploadHeaders are the headers of CreateMultipartUpload that a policy may demand. The later requests of an upload don't repeat them,
// so the upload keeps them among its headers until it is completed.
var UploadHeaders = [...]string{Encryption, KMSKeyID, CustomerAlgorithm}

// GrantHeaders are the headers that each grant one permission of an ACL.
var GrantHeaders = []struct {
	Name       string
	Permission acl.Permission
}{{"x-amz-grant-full-control", acl.FullControl}, {"x-amz-grant-read", acl.Read}, {"x-amz-grant-read-acp", acl.ReadList},
	{"x-amz-grant-write", acl.Write}, {"x-amz-grant-write-acp", acl.WriteList}}

// Invalid refuses the value of a header or a parameter.
func Invalid(name, message string) *s3err.Error {
	return s3err.InvalidArgument.Because("%s", message).With("ArgumentName", name)
}

// InvalidHeader refuses a value that can't be sent as a response header. Links and forms can carry any bytes.
func InvalidHeader(name string) error {
	return s3err.InvalidArgument.Because("%.100q can't be a header: %s.", name, field.Rule).With("ArgumentName", name)
}

// TagMap returns tags as objects store them, or nil for none.
func TagMap(list []xmlbody.Tag) map[string]string {
	if len(list) == 0 {
		return nil
	}
	tags := make(map[string]string, len(list))
	for _, t := range list {
		tags[t.Key] = t.Value
	}
	return tags
}
