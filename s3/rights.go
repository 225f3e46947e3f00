package s3

import (
	"crypto/sha256"
	"crypto/subtle"
	"fmt"

	"weed/client"
	"weed/filer/objects"
	"weed/s3/access"
	"weed/s3/request"
)

// Rights judge clients of a filer, which send their access key and its secret, as the gateway judges those that sign.
type Rights struct {
	Keys Keys
	// Heard reports whether all keys are known; nil if they always are.
	Heard func() bool
}

// Knows implements filer.Keys. Which access keys there are is no secret.
func (r *Rights) Knows(accessKey, secret string) (bool, error) {
	kept, found := r.Keys.Secret(accessKey)
	if !found && r.Heard != nil && !r.Heard() {
		return false, fmt.Errorf("%w: no master has said which keys S3 clients have", client.ErrUnavailable)
	}
	// Hashes have the same length, so that the time tells nothing about the secret.
	want, got := sha256.Sum256([]byte(kept)), sha256.Sum256([]byte(secret))
	return subtle.ConstantTimeCompare(want[:], got[:]) == 1 && found, nil
}

// May implements filer.Keys.
func (r *Rights) May(accessKey string, in *objects.Bucket, operation, key string) (bool, error) {
	b, err := readBucket(in)
	if err != nil {
		return false, err
	}
	return access.Allowed(r.Keys.Of(accessKey), b.policy, request.Operation(operation), in.Name, key), nil
}
