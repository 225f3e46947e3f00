package httpapi

import (
	"cmp"
	"errors"
	"fmt"
	"net/http"

	"weed/filer/objects"
	"weed/internal/bucket/effect"
	"weed/internal/http/httpx"
	"weed/internal/security/auth"
)

// Keys is the filer's view of the gateway's access control: the users, and what they may do with S3 buckets.
type Keys interface {
	auth.Users
	// May reports whether an access key allows an S3 operation. An empty access key is the anonymous user. key is an object key, or the prefix of a
	// listing.
	May(accessKey string, bucket *objects.Bucket, operation, key string) (bool, error)
}

// mayFunc is Keys.May for one access key.
type mayFunc = func(bucket *objects.Bucket, operation, key string) (bool, error)

// forRequest returns the function for all questions of one request. The gateway's Keys bound the work for them together.
func forRequest(keys Keys, accessKey string) mayFunc {
	if batched, ok := keys.(interface {
		ForRequest(accessKey string) mayFunc
	}); ok {
		return batched.ForRequest(accessKey)
	}
	return func(bucket *objects.Bucket, operation, key string) (bool, error) {
		return keys.May(accessKey, bucket, operation, key)
	}
}

// The S3 operations for which a filer checks rights.
const (
	opAdminister   = "AdministerBucket" // no S3 request needs this operation, and no policy gives it
	opExport       = "ExportBucket"     // the same, for reading all rows
	opCreateBucket = "CreateBucket"
	opDelete       = "DeleteObject"
	opDeleteBucket = "DeleteBucket"
	opGet          = "GetObject"
	opGetTags      = "GetObjectTagging"
	opList         = "ListObjectsV2"
	opListBuckets  = "ListBuckets"
	opPut          = "PutObject"
	opTag          = "PutObjectTagging"
	opUntag        = "DeleteObjectTagging"
)

var (
	errKeyNeeded = errors.New("S3 buckets need a key: give its access key as user and its secret key as password (Authorization: Basic)")
	errDenied    = errors.New("this access key may not do this")
	errNoKeys    = errors.New("this filer has no S3 keys, so it refuses all access to buckets: start it with the -secretFile of the cluster, or with -s3.config")
	errForeign   = errors.New("a page of another site may not change buckets")
)

// keyHolder is the client that sends a request for buckets.
type keyHolder struct {
	ask       mayFunc
	accessKey string // "" for an anonymous client
	hasSecret bool   // the client has the cluster's secret
}

// sites detects cross-site requests. A page of another site can make a browser send a request, and the browser adds its stored password.
var sites = http.NewCrossOriginProtection()

// authenticate checks the key of a request. A request without a key gets the rights of the anonymous user.
func (g rights) authenticate(r *call) (who keyHolder, err error) {
	caller := g.guard.Caller(r.http)
	if g.keys == nil {
		return who, errNoKeys
	}
	who = keyHolder{ask: forRequest(g.keys, caller.Key), accessKey: caller.Key, hasSecret: caller.Proof == httpx.BySecret}
	asked := http.Request{Method: r.method, Host: httpx.Host(r.http), Header: http.Header{
		"Origin": {r.header("Origin")}, "Sec-Fetch-Site": {r.header("Sec-Fetch-Site")}}}
	if sites.Check(&asked) != nil {
		return who, errForeign
	}
	return who, caller.Err
}

// may returns nil if the client may do an operation.
func (c *keyHolder) may(bucket *objects.Bucket, operation, key string) error {
	ok, err := c.ask(bucket, operation, key)
	switch {
	case err != nil:
		return fmt.Errorf("rights in bucket %s: %w", bucket.Name, err)
	case ok, c.hasSecret:
		return nil
	case c.accessKey == "":
		return errKeyNeeded
	}
	return fmt.Errorf("%w: %s in the bucket %s", errDenied, operation, bucket.Name)
}

// ofVersion are the operations for a version, where the filer has such requests.
var ofVersion = map[string]string{opGet: "GetObjectVersion", opGetTags: "GetObjectVersionTagging"}

// permit returns nil if the client may have an effect in a bucket.
func (c *keyHolder) permit(bucket *objects.Bucket, e *effect.Effect) (err error) {
	refused := effect.Judge(e, func(op string) bool {
		if e.Version != "" {
			op = ofVersion[op]
		}
		err = c.may(bucket, op, e.Key)
		return err == nil
	})
	if refused != nil && refused.Why != "" {
		return fmt.Errorf("%w: %s", err, refused.Why)
	}
	return err
}

// requireAdmin refuses a request about all buckets, unless the client is an administrator of the cluster. In an open cluster, too: buckets
// need keys there.
func (g rights) requireAdmin(r *call) error {
	return g.requireAdminOf(r, nil, "")
}

// requireAdminOf is requireAdmin that also accepts a client that may do operation in one bucket.
func (g rights) requireAdminOf(r *call, in *objects.Bucket, operation string) error {
	who, err := g.authenticate(r)
	switch {
	case err != nil:
		return err
	case g.guard.Caller(r.http).May(auth.Administer, ""):
	case in != nil:
		if err := who.may(in, operation, ""); err != nil {
			return err
		}
	case who.accessKey == "":
		return errKeyNeeded
	default:
		return fmt.Errorf("%w: it needs a lasting key with the action Admin for the whole cluster", errDenied)
	}
	return who.may(cmp.Or(in, &objects.Bucket{Name: "*"}), opCreateBucket, "") // a Deny of everything binds an administrator, too
}

// requireAdminIfBuckets is requireAdmin, but needs no right while no bucket exists.
func (g rights) requireAdminIfBuckets(r *call) error {
	if some, err := g.buckets.HasBuckets(r.ctx); !some {
		return err
	}
	return g.requireAdmin(r)
}
