package httpapi

import (
	"errors"
	"fmt"
	"net/http"
	"strings"

	"weed/filer/internal/buckets"
	"weed/filer/internal/tree"
	"weed/filer/objects"
	"weed/filer/store"
	"weed/internal/bucket/effect"
	"weed/internal/http/httpx"
	"weed/internal/security/auth"
)

var (
	errMove        = errors.New("files can't be moved into, within or out of an S3 bucket: copy the file, then delete the source")
	errHasBuckets  = errors.New("S3 buckets are in this directory: delete those first")
	errHasVersions = errors.New("the bucket has versions, which only S3 requests delete: use mc rb --force, or a lifecycle rule")
	errNoMeaning   = errors.New("this has no meaning for S3 objects")
)

// bucketCall is a request for a path at or below /buckets/NAME, where NAME is an S3 bucket. The rest of the path is an object key. With a trailing
// slash it is a key prefix, which is shown as a directory. Keys that are not valid paths can't be addressed here.
type bucketCall struct {
	*call
	api     *Server
	buckets *objects.Buckets
	in      *objects.Bucket
	who     keyHolder
	path    store.Path
	key     string // "" is the bucket itself
	version string // that is read; "" is the current object
	dir     bool   // the path ended in a slash

	tree      walker // lists the ordinary directories beside the buckets
	hidesTree bool   // the client may not see those directories
}

// serveBucket serves a request for S3 buckets. It returns false if the request is not for buckets.
func (a *Server) serveBucket(r *call, path store.Path, dir bool) bool {
	moves := !isRead(r.method) && r.query.Has("mv.from")
	if !moves && path != buckets.Dir && !strings.HasPrefix(string(path), string(buckets.Dir)+"/") {
		return false // most requests
	}
	c := &bucketCall{call: r, api: a, path: path, dir: dir}
	var err error
	if c.buckets, err = a.Buckets.Objects(); err != nil {
		return false // this store keeps no buckets
	}
	var serve func() error
	switch {
	case moves:
		serve, err = c.openMove()
	case path == buckets.Dir:
		serve, err = c.openAll()
	default:
		if c.in, c.key, err = a.Buckets.BucketAt(r.ctx, path); c.in != nil {
			serve, c.ctx = c.serve, objects.Judged(c.ctx, c.in, nil)
		}
		if errors.Is(err, objects.ErrConverting) && c.key != "" && !dir && (r.method == http.MethodGet || r.method == http.MethodHead) {
			serve, err = c.getEither, nil
		}
	}
	if err == nil && serve == nil {
		return false
	}
	if err == nil {
		c.who, err = a.rights.authenticate(r)
	}
	if err == nil {
		c.noteOrigin()
		r.span.Checked()
		err = serve()
	}
	if err != nil {
		a.fail(r, err)
	}
	return true
}

// openAll returns the handler for a request for the directory of all buckets, or nil if the tree handles the request.
func (c *bucketCall) openAll() (func() error, error) {
	isRead := c.method == http.MethodGet || c.method == http.MethodHead
	if !isRead && (c.method != http.MethodDelete || c.query.Has("tagging")) {
		return nil, nil
	}
	some, err := c.api.Buckets.HasBuckets(c.ctx)
	switch {
	case err != nil || !some:
		return nil, err
	case isRead && c.query.Get("metadata") == "true":
		return nil, nil
	case isRead:
		c.tree, c.hidesTree = (readRoutes{c.api}).treeFor(c.call, c.path), c.api.rights.may(c.call, auth.List, c.path) != nil
		return func() error { return (readRoutes{c.api}).list(c.call, c.path, c.walkAll) }, nil
	}
	return func() error { return errHasBuckets }, c.api.rights.permit(c.call, c.path)
}

// openMove returns the handler for a move that involves buckets, or nil for any other move.
func (c *bucketCall) openMove() (func() error, error) {
	if err := c.api.rights.permit(c.call, c.path); err != nil {
		return nil, err
	}
	from, to, err := fromTo(c.query.Get("mv.from"), c.path, c.dir)
	if err != nil {
		return nil, nil //nolint:nilerr // the tree's handler reports the error
	}
	if from == buckets.Dir {
		some, err := c.api.Buckets.HasBuckets(c.ctx)
		if !some {
			return nil, err
		}
		return func() error { return errHasBuckets }, err
	}
	for _, path := range []store.Path{from, to} {
		if in, _, err := c.api.Buckets.BucketAt(c.ctx, path); in != nil || err != nil {
			return func() error { return errMove }, err
		}
	}
	return nil, nil
}

// serve serves a request for a bucket or its objects.
func (c *bucketCall) serve() error {
	tagging := c.query.Has("tagging")
	if c.query.Has("versionId") && !isRead(c.method) { // without this check the request would change the current object
		return fmt.Errorf("%w: versionId goes with GET and HEAD. Change or delete a version through the S3 API", tree.ErrParameter)
	}
	switch c.method {
	case http.MethodGet, http.MethodHead:
		return c.get()
	case http.MethodPut:
		if tagging {
			return c.tag()
		}
		return c.put()
	case http.MethodPost:
		if tagging {
			return fmt.Errorf("%w: tagging needs PUT or DELETE", tree.ErrParameter)
		}
		return c.put()
	case http.MethodDelete:
		if tagging {
			return c.untag()
		}
		return c.delete()
	}
	httpx.AllowOnly(c.http, treeMethods...)
	return nil
}

// permit checks the rights for an operation that gives the object nothing, with the request's version and conditions.
func (c *bucketCall) permit(op, key string) error {
	return c.who.permit(c.in, c.effect(op, key))
}

// effect describes an operation of this request.
func (c *bucketCall) effect(op, key string) *effect.Effect {
	return &effect.Effect{Op: op, Key: key, Version: c.version, Compares: !isRead(c.method) && compares(c.call)}
}

// prefix returns the key prefix of the directory at the path.
func (c *bucketCall) prefix() string {
	if c.key == "" {
		return ""
	}
	return c.key + "/"
}
