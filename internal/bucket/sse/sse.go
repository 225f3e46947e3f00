// Package sse encrypts the contents of S3 objects.
//
// It owns the format of encrypted contents, the key of an object, and the ring of named keys that wrap those keys. It knows nothing
// of rows, chunks or HTTP. filer/FORMAT.md describes all bytes.
//
//	cluster secret  --seals-->  a version of a named key  --wraps-->  the key of an object  --derives-->  the key of a stream
//
// Invariants:
//   - Every stream has a new random salt, and so a key of its own. A part that is uploaded twice repeats no nonce.
//   - A reader returns no byte of a frame before the frame is authenticated.
//   - A version of a named key is stored durably before it wraps anything.
package sse

import (
	"errors"
	"fmt"
	"io"
	"regexp"
	"strings"
)

// The kinds of failure that callers branch on. Their texts are written for users.
var (
	ErrNoSecret = errors.New("encryption needs the cluster's secret: start all filers and S3 gateways with the same -secretFile")
	ErrSecret   = errors.New("the secret of this server does not open the encryption keys: give the server the -secretFile that they were sealed with")
	ErrNoKey    = errors.New("there is no such encryption key")
	ErrDeleting = errors.New("the encryption key is being deleted")
	ErrExists   = errors.New("there is an encryption key of this name")
	ErrName     = errors.New("the name of an encryption key has 1 to 64 letters, digits, dots, dashes or underscores, and begins with a letter or a digit")
	ErrFull     = errors.New("there are too many versions of encryption keys: delete keys that are not used")
	ErrDamaged  = errors.New("encrypted data is damaged")

	ErrCustomerKeyNeeded = errors.New("the object is encrypted with a key of its client (SSE-C): send that key with an S3 request")
	ErrCustomerKeyWrong  = errors.New("the object is encrypted with another key")
	ErrCustomerKeyUnused = errors.New("the object is not encrypted with a key of its client (SSE-C): leave the key out")
)

// Mode says who chooses the key. The values are stored.
type Mode byte

// The modes.
const (
	None     Mode = iota
	S3            // SSE-S3: the default key
	KMS           // SSE-KMS: a named key
	Customer      // SSE-C: the default key together with a key that the client sends with each request
)

// Algorithm returns the mode as x-amz-server-side-encryption names it, or "" if that header does not apply.
func (m Mode) Algorithm() string {
	switch m {
	case S3:
		return "AES256"
	case KMS:
		return "aws:kms"
	default:
		return ""
	}
}

// ModeOf is the inverse of Algorithm. It returns None for an unknown algorithm.
func ModeOf(algorithm string) Mode {
	switch algorithm {
	case S3.Algorithm():
		return S3
	case KMS.Algorithm():
		return KMS
	}
	return None
}

// DefaultKey is the named key that counts where none is named. Its first use creates it, and it can't be deleted.
const DefaultKey = "default"

// CustomerKey is the key of SSE-C. It is never stored.
type CustomerKey [keyBytes]byte

// Format implements fmt.Formatter, so that no log has the key.
func (CustomerKey) Format(f fmt.State, _ rune) { _, _ = io.WriteString(f, "(a client's key)") }

// Choice says how an object is encrypted, or is to be. The zero value is no encryption.
type Choice struct {
	Mode     Mode
	Key      string       // the named key of the mode KMS
	Customer *CustomerKey // for a write in the mode Customer

	// These two are only read back, in the mode KMS.
	KeyID     string // as the client wrote it, if that is an ARN: see KeyName
	BucketKey bool
}

// NamedKey returns the choice of the mode KMS, with the id of a key as a client has written it.
func NamedKey(id string, bucketKey bool) Choice {
	c := Choice{Mode: KMS, Key: KeyName(id), BucketKey: bucketKey}
	if strings.HasPrefix(id, "arn:") && len(id) <= maxARNBytes {
		c.KeyID = id
	}
	return c
}

// maxARNBytes is the limit of AWS for the id of a key.
const maxARNBytes = 2048

// Stored returns the choice without the client's key.
func (c Choice) Stored() Choice {
	c.Customer = nil
	return c
}

// Same reports whether two choices encrypt with the same named key, or in the same other mode.
func (c Choice) Same(other Choice) bool { return c.Mode == other.Mode && c.Key == other.Key }

// Rule is the encryption setting of a bucket.
type Rule struct {
	Mode           Mode   // of objects that ask for none: None, S3 or KMS
	KeyID          string // as the client wrote it: see KeyName
	BucketKey      bool   // only read back: no request goes to an outside service, so there is nothing to save
	BlocksCustomer bool   // new objects may not use the mode Customer
	BlocksNone     bool   // only read back: the client has said that no mode is blocked
}

// Apply returns the encryption of a new object.
func (r Rule) Apply(asked Choice) Choice {
	switch {
	case asked.Mode != None:
		return asked
	case r.Mode == KMS:
		return NamedKey(r.KeyID, r.BucketKey)
	}
	return Choice{Mode: r.Mode}
}

// KeyName returns the name in the id of a key. Clients write NAME, alias/NAME, or an ARN that ends in one of those or in key/NAME.
func KeyName(id string) string {
	if strings.HasPrefix(id, "arn:") {
		id = strings.TrimPrefix(id[strings.LastIndexByte(id, ':')+1:], "key/")
	} else if id == "" {
		return DefaultKey
	}
	if id = strings.TrimPrefix(id, "alias/"); id == "aws/s3" {
		return DefaultKey
	}
	return id
}

var keyName = regexp.MustCompile(`^[A-Za-z0-9][A-Za-z0-9._-]{0,63}$`)

// CheckName returns ErrName unless a key may have the name.
func CheckName(name string) error {
	if !keyName.MatchString(name) {
		return fmt.Errorf("%.80q: %w", name, ErrName)
	}
	return nil
}
