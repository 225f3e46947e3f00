package httpapi

import (
	"cmp"
	"errors"
	"io"
	"maps"
	"net/http"

	"weed/client"
	"weed/filer/internal/chunks"
	"weed/filer/internal/dump"
	"weed/filer/internal/tree"
	"weed/filer/objects"
	"weed/filer/store"
	"weed/internal/bucket/sse"
	"weed/internal/http/httprange"
)

// get serves GET and HEAD. If an object and a directory have the same name, a trailing slash selects the directory.
func (c *bucketCall) get() error {
	if c.key == "" || c.dir {
		return c.getDir()
	}
	if c.query.Has("versionId") {
		return c.getVersion()
	}
	denied := c.permit(opGet, c.key)
	if denied == nil {
		if err := c.getObject(); !errors.Is(err, objects.ErrNoKey) {
			return err
		}
	}
	err := c.getDir()
	if denied != nil && (tree.IsNotFound(err) || errors.Is(err, errDenied)) {
		return denied // do not reveal whether the object exists
	}
	return err
}

// getVersion serves GET and HEAD of a version.
func (c *bucketCall) getVersion() error {
	c.version = c.query.Get("versionId")
	if err := c.permit(opGet, c.key); err != nil {
		return err
	}
	return c.getObject()
}

// getDir lists a directory, or shows its entry. A client that may not list is denied even if the directory is missing, so that it can't probe for
// names.
func (c *bucketCall) getDir() error {
	if err := c.permit(opList, c.prefix()); err != nil {
		return err
	}
	there, err := c.isDir(c.prefix())
	if err != nil {
		return err
	}
	if !there {
		return store.ErrNotFound
	}
	if c.query.Get("metadata") == "true" {
		answerJSON(c.call, http.StatusOK, dump.AppendEntry(nil, c.path, dirEntry(c.in)))
		return nil
	}
	return readRoutes{c.api}.list(c.call, c.path, c.walk)
}

// isDir reports whether there is a key with a prefix.
func (c *bucketCall) isDir(prefix string) (bool, error) {
	if prefix == "" {
		return true, nil
	}
	page, err := c.buckets.List(c.ctx, c.in.Name, objects.ListOptions{Prefix: prefix, Limit: 1})
	return len(page.Objects) > 0, err
}

// objectRead is the part of an object that a GET or HEAD asks for.
type objectRead struct {
	found   *objects.Object
	outcome httprange.Outcome
	part    *httprange.Range // nil for the whole object
}

// choose evaluates the conditions, and returns the byte range to send.
func (q *objectRead) choose(r *call, o *objects.Object, modified int64) (start, length int64, err error) {
	*q = objectRead{found: o}
	conditions, some := readConditions(r)
	if some {
		q.outcome = httprange.Evaluate(r.method, conditions, objectETag(o), modified)
	}
	switch q.outcome {
	case httprange.PreconditionFailed:
		return 0, 0, tree.ErrPrecondition
	case httprange.NotModified:
		return 0, 0, errNotModified
	case httprange.Partial:
		ranges, err := httprange.Parse(conditions.Range, o.Size)
		if err != nil {
			return 0, 0, err
		}
		if len(ranges) == 1 { // a request for several ranges gets the whole object, as in S3
			q.part = &ranges[0]
			return q.part.Start, q.part.Length, nil
		}
	}
	return 0, o.Size, nil
}

// errNotModified ends a read if the client's copy is current.
var errNotModified = errors.New("not modified")

func (c *bucketCall) getObject() error {
	ctx := c.ctx
	if c.query.Get("metadata") == "true" {
		o, err := c.buckets.Versions().Head(ctx, c.in.Name, c.key, c.version)
		if err == nil {
			answerJSON(c.call, http.StatusOK, dump.AppendEntry(nil, c.path, c.read(o)))
		}
		return err
	}
	if c.query.Has("width") || c.query.Has("height") {
		if done, err := c.getResized(); done || err != nil {
			return err
		}
	}
	var want objectRead
	var e *tree.Entry
	var modified int64
	choose := func(o *objects.Object) (start, length int64, err error) {
		if err := o.Unlock(nil); err != nil {
			return 0, 0, err
		}
		if e = c.read(o); o.VersionID != "" {
			c.set("X-Amz-Version-Id", o.VersionID)
		}
		modified = unixSeconds(e.Mtime, c.api.Now())
		start, length, err = want.choose(c.call, o, modified)
		return start, length, cmp.Or(err, httprange.CheckLength(length))
	}
	var body io.ReadCloser
	var err error
	if c.method == http.MethodGet {
		_, body, err = c.buckets.Versions().Get(ctx, c.in.Name, c.key, c.version, choose)
	} else {
		var o *objects.Object
		if o, err = c.buckets.Versions().Head(ctx, c.in.Name, c.key, c.version); err == nil {
			_, _, err = choose(o)
		}
	}
	switch {
	case errors.Is(err, errNotModified):
		c.setValidators(objectETag(want.found), modified)
		c.status(http.StatusNotModified)
		return nil
	case errors.Is(err, httprange.ErrUnsatisfiable):
		c.set("Content-Range", string(httprange.AppendUnsatisfied(nil, want.found.Size)))
		return err
	case err != nil:
		return err
	}
	c.describe(&shown{path: c.path, e: e, mime: tree.TypeOf(c.path, e), etag: objectETag(want.found), modified: modified})
	if coding := want.found.Headers["Content-Encoding"]; coding != "" { // S3 stores encoded content as it was sent
		c.set("Content-Encoding", coding)
	}
	c.sandbox()
	length := want.found.Size
	if want.part != nil {
		length = want.part.Length
		c.status(http.StatusPartialContent)
		c.set("Content-Range", string(httprange.AppendContentRange(nil, *want.part, want.found.Size)))
	}
	if body == nil {
		c.http.Response.SkipBody = true
		c.http.Response.Header.SetContentLength(int(length))
		return nil
	}
	chunks.NameBody(body, string(c.path))
	c.api.sendContent(c.call, body, length)
	return nil
}

// read returns an object as its reader sees it. A public policy may allow the content and not the tags.
func (c *bucketCall) read(o *objects.Object) *tree.Entry {
	e := entryOf(o)
	if len(o.Tags) > 0 && (c.who.may(c.in, opGetTags, o.Key) != nil || c.permit(opGetTags, o.Key) != nil) { // the version's right, too
		maps.DeleteFunc(e.Extended, func(name, _ string) bool { return tree.IsTag(name) })
	}
	return e
}

// sandbox blocks scripts in an object if the browser may have stored a password for this filer.
func (c *bucketCall) sandbox() {
	if c.who.accessKey != "" || c.api.cfg.Guard.Closed() {
		c.call.sandbox()
	}
}

// getResized responds with a smaller picture, as for files. It returns false if there is nothing to resize, and for a multipart or encrypted object.
func (c *bucketCall) getResized() (bool, error) {
	o, err := c.buckets.Versions().Head(c.ctx, c.in.Name, c.key, c.version)
	if err != nil || len(o.Chunks()) == 0 || o.Encryption.Mode != sse.None {
		return false, err
	}
	e := c.read(o)
	e.Chunks, e.ObjectBytes = o.Chunks(), 0
	c.sandbox()
	done, err := readRoutes{c.api}.sendResized(c.call, c.path, e)
	if errors.Is(err, client.ErrNotFound) { // the object was replaced: the caller looks it up again and sends it whole
		return false, nil
	}
	return done, err
}

// getEither reads a file of a directory that is being converted to a bucket. It looks in the tree first, and then in the bucket.
func (c *bucketCall) getEither() error {
	if err := c.permit(opGet, c.key); err != nil {
		return err
	}
	if rec, err := c.api.Store.Find(c.ctx, c.path); err == nil && rec.Dir {
		return objects.ErrConverting // some of the directory's files may already be in the bucket
	}
	c.granted = c.path
	err := readRoutes{c.api}.tryGet(c.call, c.path, false)
	if tree.IsNotFound(err) {
		return c.getObject()
	}
	return err
}
