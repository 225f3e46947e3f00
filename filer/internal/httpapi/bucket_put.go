package httpapi

import (
	"crypto/md5"
	"encoding/hex"
	"errors"
	"fmt"
	"io/fs"
	"net/http"
	"slices"
	"strings"
	"unicode/utf8"

	"weed/filer/internal/buckets"
	"weed/filer/internal/tree"
	"weed/filer/objects"
	"weed/filer/store"
)

// put stores an object, or creates a directory.
func (c *bucketCall) put() error {
	if c.query.Has("cp.from") {
		return fmt.Errorf("%w: cp.from copies only files. Upload the content, or copy an object at the S3 gateway", errNoMeaning)
	}
	for name := range c.query {
		if !slices.Contains([]string{"mode", "ts", "pretty", "fsync"}, name) {
			return fmt.Errorf("%w: leave the parameter %.40s out", errNoMeaning, name)
		}
	}
	if c.header("Tus-Resumable") != "" {
		return fmt.Errorf("%w: use a multipart upload at the S3 gateway", errNoMeaning)
	}
	if c.header("X-Amz-Server-Side-Encryption")+c.header("X-Amz-Server-Side-Encryption-Customer-Key") != "" { // the object must not be stored plain
		return fmt.Errorf("%w: encryption headers work at the S3 gateway. Here the bucket's default applies: see s3.bucket.encryption", tree.ErrParameter)
	}
	q := &request{Write: tree.Write{Path: c.path}}
	if err := c.api.parse(q, c.call); err != nil {
		return err
	}
	if c.dir && c.length() == 0 && c.header("Content-Disposition") == "" {
		return c.makeDir()
	}
	c.dir = c.dir || c.key == "" && c.hasForm() // any other path may be the key of an object, even if other keys begin with it
	if !c.dir {
		if c.key == "" {
			return store.ErrIsDirectory
		}
		if err := c.mayPut(c.key, q.Tags); err != nil {
			return err
		}
	}
	body, err := writeRoutes{c.api}.open(c.call)
	if err != nil {
		return err
	}
	defer body.close()
	if c.dir {
		writeRoutes{c.api}.putInto(c.call, q, c.path, body, c.putObject)
		return nil
	}
	if err := c.putObject(q, body, body.finish); err != nil {
		return err
	}
	writeRoutes{c.api}.answerWritten(c.call, q)
	return nil
}

// putObject is the putter of a bucket.
func (c *bucketCall) putObject(q *request, body *content, whole func([md5.Size]byte) error) error {
	key := strings.TrimPrefix(string(q.Path), string(pathIn(c.in, "")))
	if err := c.mayPut(key, q.Tags); err != nil {
		return err
	}
	mode := fs.FileMode(0)
	if q.HasMode {
		mode = q.Mode
	}
	o := &objects.Object{Key: key, Owner: c.in.Owner}
	buckets.Describe(o, body.mime, q.Tags, q.Mtime, mode)
	o, err := c.buckets.Put(c.ctx, c.in.Name, o, body.r, body.size, objects.PutOptions{
		Check: objectCheck(c.method, writeConditions(c.call)),
		Seal: func(o *objects.Object) error {
			var sum [md5.Size]byte
			_, _ = hex.Decode(sum[:], []byte(o.ETag)) // the ETag is the content's MD5
			return whole(sum)
		},
	})
	if err != nil {
		return err
	}
	if o.VersionID != "" {
		c.set("X-Amz-Version-Id", o.VersionID)
	}
	q.kept, q.written = entryOf(o), entryWritten{name: tree.BaseName(q.Path), size: o.Size}
	return nil
}

// mayPut checks the rights to write an object with the headers that are kept, and its tags.
func (c *bucketCall) mayPut(key string, kept map[string]string) error {
	e := c.effect(opPut, key)
	e.Tags = buckets.ObjectTags(kept)
	if err := c.who.permit(c.in, e); err != nil {
		return err
	}
	return checkObjectTags(e.Tags)
}

// checkObjectTags refuses tags that exceed the limits of S3.
func checkObjectTags(tags map[string]string) error {
	if len(tags) > 10 {
		return fmt.Errorf("%w: an S3 object has at most 10 tags", tree.ErrParameter)
	}
	for name, value := range tags {
		if utf8.RuneCountInString(name) > 128 || utf8.RuneCountInString(value) > 256 || !utf8.ValidString(value) {
			return fmt.Errorf("%w: a tag of an S3 object has at most 128 letters, and 256 in its value", tree.ErrParameter)
		}
	}
	return nil
}

// makeDir creates a directory, unless a key with its prefix exists. Like other tools, it stores an empty object whose key ends in a slash.
func (c *bucketCall) makeDir() error {
	key := c.prefix()
	if err := c.permit(opPut, key); err != nil {
		return err
	}
	there, err := c.isDir(key)
	if err == nil && !there {
		o := &objects.Object{Key: key, Headers: map[string]string{"Content-Type": "application/x-directory"}}
		_, err = c.buckets.Put(c.ctx, c.in.Name, o, http.NoBody, 0, objects.PutOptions{})
	}
	if err != nil {
		return err
	}
	answerJSON(c.call, http.StatusCreated, entryWritten{name: tree.BaseName(c.path)}.json())
	return nil
}

// delete deletes an object or a directory. A directory must be empty, unless the request is recursive.
func (c *bucketCall) delete() error {
	recursive := isTrue(c.query.Get("recursive"))
	if c.key != "" && !c.dir {
		if err := c.permit(opDelete, c.key); err != nil {
			return err
		}
		old, err := c.buckets.Delete(c.ctx, c.in.Name, c.key, objectCheck(c.method, writeConditions(c.call)))
		if err != nil {
			return err
		}
		// If an object was deleted, a directory of the same name stays. A directory that the client may not delete also stays, and the response
		// does not reveal it.
		if old != nil || c.permit(opDelete, c.prefix()) != nil {
			c.api.answerRemoved(c.call)
			return nil
		}
	}
	if err := c.deleteDir(recursive); err != nil {
		return err
	}
	c.api.answerRemoved(c.call)
	return nil
}

func (c *bucketCall) deleteDir(recursive bool) error {
	ctx, prefix := c.ctx, c.prefix()
	op := opDelete
	if c.key == "" {
		op = opDeleteBucket
	}
	if err := c.permit(op, prefix); err != nil { // check first, or the response would reveal whether the directory is empty
		return err
	}
	if c.key == "" && c.in.Versioning != objects.Unversioned { // delete markers would hide all objects, and the bucket would stay
		if err := c.buckets.RemoveBucket(ctx, c.in.Name); !errors.Is(err, objects.ErrBucketNotEmpty) {
			return err
		}
		return errHasVersions
	}
	may := func(key string) error {
		if !recursive && key != prefix { // the directory's own marker object does not count
			return store.ErrNotEmpty
		}
		return c.permit(opDelete, key)
	}
	if err := c.buckets.DeleteAll(ctx, c.in.Name, prefix, may); err != nil || c.key != "" {
		return err
	}
	return c.buckets.RemoveBucket(ctx, c.in.Name)
}

// tag adds tags to an object.
func (c *bucketCall) tag() error {
	tags, err := tagsOf(c.call)
	if err == nil && len(tags) == 0 {
		err = fmt.Errorf("%w: give tags as headers, %sName: value", tree.ErrParameter, tree.TagPrefix)
	}
	if err != nil {
		return err
	}
	return c.changeTags(opTag, func(now map[string]string) map[string]string { return tree.Merge(now, buckets.ObjectTags(tags)) })
}

// untag removes the named tags of an object, or all tags if none is named.
func (c *bucketCall) untag() error {
	return c.changeTags(opUntag, func(now map[string]string) map[string]string {
		left := make(map[string]string)
		for name, value := range now {
			if !isNamed(c.query.Get("tagging"), tree.TagPrefix+name) {
				left[name] = value
			}
		}
		return left
	})
}

func (c *bucketCall) changeTags(op string, change func(map[string]string) map[string]string) error {
	if c.key == "" || c.dir {
		return fmt.Errorf("%w: only objects have tags here, no directories", errNoMeaning)
	}
	if err := c.permit(op, c.key); err != nil {
		return err
	}
	_, err := c.buckets.Change(c.ctx, c.in.Name, c.key, func(o *objects.Object) error {
		if check := objectCheck(c.method, writeConditions(c.call)); check != nil {
			if err := check(o); err != nil {
				return err
			}
		}
		o.Tags = change(o.Tags)
		return checkObjectTags(o.Tags)
	})
	if err == nil {
		answerJSON(c.call, http.StatusAccepted, []byte(`{"error":""}`))
	}
	return err
}
