package call

import (
	"crypto/md5" //nolint:gosec // the protocol checks the transfer of a key with it
	"encoding/base64"
	"errors"

	"weed/filer/objects"
	"weed/internal/bucket/sse"
	"weed/s3/internal/arg"
	"weed/s3/s3err"
)

// CustomerKey reads a client's encryption key. It returns nil if the request has none. No error repeats the key.
func (c *Request) CustomerKey(names *arg.KeyHeaders) (*sse.CustomerKey, error) {
	algorithm, text, claimed := c.Get(names.Algorithm), c.Get(names.Key), c.Get(names.MD5)
	if algorithm == "" && text == "" && claimed == "" {
		return nil, nil
	}
	key, err := base64.StdEncoding.DecodeString(text)
	sum := md5.Sum(key) //nolint:gosec // see the import
	switch {
	case !c.Client.HTTPS:
		return nil, s3err.InvalidArgument.Because("Requests specifying Server Side Encryption with Customer provided keys must be made over a secure connection.").
			For("give the gateway a certificate, or name its TLS proxy in -trustedProxies")
	case algorithm != "AES256":
		return nil, arg.Invalid(names.Algorithm, "Requests specifying Server Side Encryption with Customer provided keys must provide a valid encryption algorithm: AES256.")
	case err != nil || len(key) != len(sse.CustomerKey{}):
		return nil, s3err.InvalidArgument.Because("The secret key was invalid for the specified algorithm: it has 32 bytes, in base64.").With("ArgumentName", names.Key)
	case claimed != base64.StdEncoding.EncodeToString(sum[:]):
		return nil, s3err.InvalidArgument.Because("The calculated MD5 hash of the key did not match the hash that was provided.").With("ArgumentName", names.MD5)
	}
	return (*sse.CustomerKey)(key), nil
}

// Unlock checks the client's key against an object or an upload, also if one of them has none.
func (c *Request) Unlock(o *objects.Object, names *arg.KeyHeaders) error {
	key, err := c.CustomerKey(names)
	if err != nil {
		return err
	}
	return o.Unlock(key)
}

// UnlockIfSent is Unlock for requests that work without the client's key. It reports whether the response may have checksums, which reveal
// something about the content.
func (c *Request) UnlockIfSent(o *objects.Object) (showsChecksums bool, err error) {
	if err = c.Unlock(o, &arg.OwnKey); errors.Is(err, sse.ErrCustomerKeyNeeded) {
		return false, nil
	}
	return err == nil, err
}
