package httpapi

import (
	"fmt"
	"net/http"

	"weed/filer/internal/tree"
	"weed/filer/objects"
	"weed/internal/http/httpx"
	"weed/internal/wire"
)

// maxCounted bounds the objects that one request counts. It applies where the store keeps no count.
const maxCounted = 1_000_000

// inBucket turns a bucket handler into the handler of a fixed path. The query names the bucket.
func inBucket(serve func(*bucketCall) error) func(adminRoutes, *call) {
	return func(a adminRoutes, r *call) {
		c := &bucketCall{call: r, api: a.Server}
		err := c.openByName(r.query.Get("bucket"))
		if err == nil {
			err = serve(c)
		}
		if err != nil {
			a.fail(r, err)
		}
	}
}

func (c *bucketCall) openByName(name string) (err error) {
	if name == "" {
		return fmt.Errorf("%w bucket: give the name of a bucket", tree.ErrParameter)
	}
	if c.buckets, err = c.api.Buckets.Objects(); err != nil {
		return tree.ErrNothing // this store keeps no buckets
	}
	if c.in, err = c.buckets.Bucket(c.ctx, name); err != nil {
		return err
	}
	c.ctx = objects.Judged(c.ctx, c.in, nil)
	c.who, err = c.api.rights.authenticate(c.call)
	return err
}

// listKeys answers wire.PathKeys.
func (c *bucketCall) listKeys() error {
	prefix := c.query.Get("prefix")
	if err := c.permit(opList, prefix); err != nil {
		return err
	}
	if c.api.cfg.DisableDirListing {
		return errListing
	}
	page, err := c.buckets.List(c.ctx, c.in.Name, objects.ListOptions{Prefix: prefix, Delimiter: "/", From: c.query.Get("from"), Limit: tree.MaxBatch})
	if err != nil {
		return err
	}
	keys := wire.Keys{Prefixes: page.Prefixes, Next: page.Next}
	for i := range page.Objects {
		o := &page.Objects[i]
		keys.Objects = append(keys.Objects, wire.KeyInfo{Key: o.Key, Bytes: o.Size, Modified: entryOf(o).Mtime})
	}
	httpx.JSON(c.http, http.StatusOK, &keys)
	return nil
}

// getByKey answers wire.PathObject.
func (c *bucketCall) getByKey() error {
	c.key = c.query.Get("key")
	c.path = pathIn(c.in, c.key)
	if err := c.permit(opGet, c.key); err != nil {
		return err
	}
	return c.getObject()
}

// count answers wire.PathBucketSize.
func (c *bucketCall) count() error {
	if err := c.api.rights.requireAdminOf(c.call, c.in, opAdminister); err != nil { // a public bucket must not let everybody cause this work
		return err
	}
	sum, err := c.buckets.Usage(c.ctx, c.in.Name, maxCounted)
	if err != nil {
		return err
	}
	httpx.JSON(c.http, http.StatusOK, &wire.BucketSize{Objects: uint64(sum.Objects), Bytes: uint64(sum.Bytes), More: sum.More, Kept: !sum.Listed})
	return nil
}

// countUnlisted answers wire.PathUnlisted.
func (c *bucketCall) countUnlisted() error {
	if err := c.api.rights.requireAdminOf(c.call, c.in, opAdminister); err != nil { // as in count
		return err
	}
	sum, err := c.buckets.Quotas().Unlisted(c.ctx, c.in, c.query.Get("prefix"), maxCounted)
	if err != nil {
		return err
	}
	httpx.JSON(c.http, http.StatusOK, &wire.UnlistedCount{Rows: uint64(sum.Rows), More: sum.More, Unlisted: wire.Unlisted{
		OldVersions: uint64(sum.OldVersions.Objects), OldVersionBytes: uint64(sum.OldVersions.Bytes),
		Uploads: uint64(sum.Uploads.Objects), UploadBytes: uint64(sum.Uploads.Bytes)}})
	return nil
}
