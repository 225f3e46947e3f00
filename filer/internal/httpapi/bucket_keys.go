package httpapi

import (
	"errors"
	"fmt"
	"net/http"

	"weed/filer/objects"
	"weed/internal/auth"
	"weed/internal/httpx"
)

// Keys are the users, and what they may do with S3 buckets: what a filer asks of the gateway's rights.
type Keys interface {
	auth.Users
	// May reports whether who has an access key may do an operation of S3; "" is everybody. The key is that of an
	// object, or what the keys of a listing begin with.
	May(accessKey string, bucket *objects.Bucket, operation, key string) (bool, error)
}

// Operations of S3 that a filer asks for.
const (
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
	errNoKeys    = errors.New("this filer knows no keys of S3 clients, and lets nobody at buckets: start it with the -secretFile of the cluster, or with -s3.config")
	errForeign   = errors.New("a page of another site may not change buckets")
)

// keyHolder is who sends a request about buckets.
type keyHolder struct {
	keys      Keys
	accessKey string // "" is everybody
	hasSecret bool   // of the cluster
}

// sites tells requests that pages of other sites make a browser send: it adds the password that it knows.
var sites = http.NewCrossOriginProtection()

// whoAsks checks the key of a request. One without a key may do what everybody may.
func (g rights) whoAsks(r *call) (who keyHolder, err error) {
	caller := g.guard.Caller(r.http)
	who = keyHolder{keys: g.keys, accessKey: caller.Key, hasSecret: caller.Proof == httpx.BySecret}
	if who.keys == nil {
		return who, errNoKeys
	}
	asked := http.Request{Method: r.method, Host: httpx.Host(r.http), Header: http.Header{
		"Origin": {r.header("Origin")}, "Sec-Fetch-Site": {r.header("Sec-Fetch-Site")}}}
	if sites.Check(&asked) != nil {
		return who, errForeign
	}
	return who, caller.Err
}

// may returns nil if the client may do an operation.
func (c *keyHolder) may(bucket *objects.Bucket, operation, key string) error {
	ok, err := c.keys.May(c.accessKey, bucket, operation, key)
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

// wantsAdmin refuses a request about all buckets, or about one as a whole, of who may not do everything with them. It is
// nobody's business if there are none.
func (g rights) wantsAdmin(r *call, in *objects.Bucket) error {
	if in == nil {
		some, err := g.buckets.HasBuckets(r.ctx)
		if !some {
			return err
		}
		in = &objects.Bucket{Name: "*"}
	}
	who, err := g.whoAsks(r)
	if err == nil {
		err = who.may(in, opCreateBucket, "")
	}
	return err
}
