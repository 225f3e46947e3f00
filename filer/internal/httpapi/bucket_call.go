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
	"weed/internal/auth"
	"weed/internal/httpx"
)

var (
	errMove       = errors.New("nothing is moved into an S3 bucket, within one, or out of it: copy it and delete what was there")
	errHasBuckets = errors.New("S3 buckets are in this directory: delete those first")
	errNoMeaning  = errors.New("this has no meaning for S3 objects")
)

// bucketCall is a request about a path at or below /buckets/NAME where an S3 bucket is. The rest of the path is the key
// of an object, or with a slash what keys begin with: a directory. Keys that are no valid paths can't be named here.
type bucketCall struct {
	*call
	api     *Server
	buckets *objects.Buckets
	in      *objects.Bucket
	who     keyHolder
	path    store.Path
	key     string // "" is the bucket itself
	dir     bool   // the path ended in a slash

	tree      walker // of the ordinary directories beside the buckets
	hidesTree bool   // the client may not see those directories
}

// serveBucket answers a request about S3 buckets, and reports whether it is one.
func (a *Server) serveBucket(r *call, path store.Path, dir bool) bool {
	moves := !isRead(r.method) && r.query.Has("mv.from")
	if !moves && path != buckets.Dir && !strings.HasPrefix(string(path), string(buckets.Dir)+"/") {
		return false // most requests
	}
	c := &bucketCall{call: r, api: a, path: path, dir: dir}
	var err error
	if c.buckets, err = a.Buckets.Objects(); err != nil {
		return false // this store keeps none
	}
	var serve func() error
	switch {
	case moves:
		serve, err = c.openMove()
	case path == buckets.Dir:
		serve, err = c.openAll()
	default:
		if c.in, c.key, err = a.Buckets.BucketAt(r.ctx, path); c.in != nil {
			serve = c.serve
		}
		if errors.Is(err, objects.ErrConverting) && c.key != "" && !dir && (r.method == http.MethodGet || r.method == http.MethodHead) {
			serve, err = c.getEither, nil
		}
	}
	if err == nil && serve == nil {
		return false
	}
	if err == nil {
		c.who, err = a.rights.whoAsks(r)
	}
	if err == nil {
		err = serve()
	}
	if err != nil {
		a.fail(r, err)
	}
	return true
}

// openAll returns what answers a request about the directory of all buckets; nil if the tree does.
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

// openMove returns what answers a move that has to do with buckets; nil if it has not.
func (c *bucketCall) openMove() (func() error, error) {
	if err := c.api.rights.permit(c.call, c.path); err != nil {
		return nil, err
	}
	from, to, err := fromTo(c.query.Get("mv.from"), c.path, c.dir)
	if err != nil {
		return nil, nil //nolint:nilerr // the tree complains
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

// serve answers a request about a bucket or what is in it.
func (c *bucketCall) serve() error {
	tagging := c.query.Has("tagging")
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
			return fmt.Errorf("%w: tagging goes with PUT and DELETE", tree.ErrParameter)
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

// prefix is what the keys in the directory of the path begin with.
func (c *bucketCall) prefix() string {
	if c.key == "" {
		return ""
	}
	return c.key + "/"
}
