package s3

import (
	"crypto/md5" //nolint:gosec // the protocol checks the transfer of a key with it
	"encoding/base64"
	"errors"
	"net/http"
	"strings"

	"weed/filer/objects"
	"weed/internal/bucket/sse"
	"weed/internal/cluster/trace"
	"weed/internal/http/httpx"
	"weed/s3/request"
	"weed/s3/s3err"
	"weed/s3/xmlbody"
)

const (
	encryptionField        = "x-amz-server-side-encryption"
	keyIDField             = encryptionField + "-aws-kms-key-id"
	contextField           = encryptionField + "-context"
	customerAlgorithmField = encryptionField + "-customer-algorithm"
)

// keyFields are the names of the headers with a key of the client.
type keyFields struct{ algorithm, key, md5 string }

var (
	ownKey    = keyFields{customerAlgorithmField, encryptionField + "-customer-key", encryptionField + "-customer-key-MD5"}
	sourceKey = keyFields{"x-amz-copy-source-server-side-encryption-customer-algorithm", "x-amz-copy-source-server-side-encryption-customer-key",
		"x-amz-copy-source-server-side-encryption-customer-key-MD5"}
)

// customerKey reads a key of the client. It is nil if the request has none. No error repeats the key.
func (c *call) customerKey(names *keyFields) (*sse.CustomerKey, error) {
	algorithm, text, claimed := c.Get(names.algorithm), c.Get(names.key), c.Get(names.md5)
	if algorithm == "" && text == "" && claimed == "" {
		return nil, nil
	}
	key, err := base64.StdEncoding.DecodeString(text)
	sum := md5.Sum(key) //nolint:gosec // see the import
	switch {
	case !httpx.ClientOf(c.http).HTTPS:
		return nil, s3err.InvalidArgument.Because("Requests specifying Server Side Encryption with Customer provided keys must be made over a secure connection.").
			For("give the gateway a certificate, or name its TLS proxy in -trustedProxies")
	case algorithm != "AES256":
		return nil, badArgument(names.algorithm, "Requests specifying Server Side Encryption with Customer provided keys must provide a valid encryption algorithm: AES256.")
	case err != nil || len(key) != len(sse.CustomerKey{}):
		return nil, s3err.InvalidArgument.Because("The secret key was invalid for the specified algorithm: it has 32 bytes, in base64.").With("ArgumentName", names.key)
	case claimed != base64.StdEncoding.EncodeToString(sum[:]):
		return nil, s3err.InvalidArgument.Because("The calculated MD5 hash of the key did not match the hash that was provided.").With("ArgumentName", names.md5)
	}
	return (*sse.CustomerKey)(key), nil
}

// readEncryption returns the encryption that a write asks for.
func (c *call) readEncryption() (sse.Choice, error) {
	customer, err := c.customerKey(&ownKey)
	algorithm, id := c.Get(encryptionField), c.Get(keyIDField)
	switch mode := sse.ModeOf(algorithm); {
	case err != nil:
		return sse.Choice{}, err
	case customer != nil && algorithm != "":
		err = badArgument(encryptionField, "Server Side Encryption with Customer provided key is incompatible with the encryption method specified")
	case mode == sse.None && algorithm != "":
		err = badArgument(encryptionField, "The encryption method specified is not supported: use AES256 or aws:kms")
	case mode != sse.KMS && (id != "" || c.Get(contextField) != ""):
		err = badArgument(encryptionField, "A key id or an encryption context needs x-amz-server-side-encryption: aws:kms")
	case customer != nil:
		return sse.Choice{Mode: sse.Customer, Customer: customer}, nil
	case mode == sse.KMS:
		return sse.Choice{Mode: mode, Key: strings.Clone(sse.KeyName(id))}, nil
	default:
		return sse.Choice{Mode: mode}, nil
	}
	return sse.Choice{}, err
}

// unlock checks the client's key against an object or an upload, also if one of them has none.
func (c *call) unlock(o *objects.Object, names *keyFields) error {
	key, err := c.customerKey(names)
	if err != nil {
		return err
	}
	return o.Unlock(key)
}

// unlockIfSent is unlock for requests that work without the client's key. It reports whether the response may have checksums, which tell
// something about the content.
func (c *call) unlockIfSent(o *objects.Object) (showsChecksums bool, err error) {
	if err = c.unlock(o, &ownKey); errors.Is(err, sse.ErrCustomerKeyNeeded) {
		return false, nil
	}
	return err == nil, err
}

// showEncryption responds with the encryption of an object.
func (c *call) showEncryption(e sse.Choice) {
	switch e.Mode {
	case sse.None:
	case sse.Customer:
		c.set(ownKey.algorithm, "AES256")
		if sum := c.Get(ownKey.md5); sum != "" {
			c.set(ownKey.md5, sum)
		}
	case sse.KMS:
		c.set(keyIDField, e.Key)
		fallthrough
	case sse.S3:
		c.set(encryptionField, e.Mode.Algorithm())
	}
}

// uploadFields are the headers of CreateMultipartUpload that a policy may demand. The later requests of an upload don't repeat them,
// so the upload keeps them among its headers until it is completed.
var uploadFields = [...]string{encryptionField, keyIDField, customerAlgorithmField}

// askedEncryption returns one of the uploadFields as a policy sees it.
func (c *call) askedEncryption(name string) string {
	if c.Op != request.UploadPart && c.Op != request.UploadPartCopy && c.Op != request.CompleteMultipartUpload {
		return c.Get(name)
	}
	ctx := trace.With(c.server.life, c.id) // c.ctx could start a second judgement in the middle of this one
	upload, err := c.server.buckets.Upload(ctx, c.Bucket, c.Key, c.uploadID())
	if err == nil {
		return upload.Headers[name]
	}
	if !errors.Is(err, objects.ErrNoUpload) {
		c.undecided = err
		return ""
	}
	// A completion may be repeated after its upload is gone. No request can write to that upload any more.
	o, err := c.server.buckets.Head(ctx, c.Bucket, c.Key)
	switch {
	case err != nil:
	case name == encryptionField:
		return o.Encryption.Mode.Algorithm()
	case name == keyIDField:
		return o.Encryption.Key
	case o.Encryption.Mode == sse.Customer:
		return "AES256"
	}
	return ""
}

// errReencrypt says that a copy of an object to itself has to write the content again.
var errReencrypt = errors.New("the encryption changes")

// encryptionInPlace returns what a copy of an object to itself asks for. A change of metadata must not decrypt the object.
func encryptionInPlace(asked sse.Choice, source *objects.Object) sse.Choice {
	if asked.Mode == sse.None && source.Encryption.Mode != sse.Customer {
		return source.Encryption
	}
	return asked
}

func (c *call) getEncryption() error {
	if c.in.Encryption == (sse.Rule{}) {
		return s3err.EncryptionConfigurationNotFound.With("BucketName", c.Bucket)
	}
	return c.xml(xmlbody.AppendEncryption(nil, c.in.Encryption))
}

func (c *call) putEncryption() error {
	rule, err := parse(c, xmlbody.ReadEncryption)
	if err != nil {
		return err
	}
	return c.setEncryption(rule, http.StatusOK)
}

func (c *call) deleteEncryption() error { return c.setEncryption(sse.Rule{}, http.StatusNoContent) }

func (c *call) setEncryption(rule sse.Rule, status int) error {
	if err := c.server.buckets.Keys().SetRule(c.ctx, c.Bucket, rule); err != nil {
		return err
	}
	return c.nothing(status)
}
