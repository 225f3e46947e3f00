package write

import (
	"weed/filer/objects"
	"weed/s3/internal/call"
	"weed/s3/internal/read"
	"weed/s3/s3err"
)

// Condition returns the check of a write's conditions against the current object, or nil if the write has no conditions.
func Condition(c *call.Request) func(now *objects.Object) error {
	match, noneMatch := c.Get("if-match"), c.Get("if-none-match")
	if match == "" && noneMatch == "" {
		return nil
	}
	if noneMatch != "" && (noneMatch != "*" || match != "") { // S3 knows no other form of it for writes, and not both together
		return func(*objects.Object) error { return s3err.NotImplemented.With("Header", "If-None-Match") }
	}
	key := c.Key
	return func(now *objects.Object) error {
		switch {
		case match != "" && now == nil:
			return s3err.NoSuchKey.With("Key", key)
		case match != "":
			return Compare(c, match, "", now)
		case noneMatch != "" && now != nil:
			return read.Failed("If-None-Match")
		}
		return nil
	}
}

// Compare evaluates If-Match for the object or version that a write or a deletion has found.
func Compare(c *call.Request, list, version string, found *objects.Object) error {
	if list != "*" && len(found.Tags) > 0 {
		if err := c.Rights.PermitComparison(found.Key, version, list, found); err != nil {
			return err
		}
	}
	if !read.HasETag(list, found.ETag) {
		return read.Failed("If-Match")
	}
	return nil
}

// ID is the same for all tries of one conditional write, because SDKs send the same invocation id again. So a client that has
// lost the response does not get 412 for its own write. A write without a condition needs no id: it may happen twice.
func ID(c *call.Request) string {
	id := c.Get("amz-sdk-invocation-id")
	if id == "" || len(id) > 64 || c.Get("if-match") == "" && c.Get("if-none-match") == "" {
		return ""
	}
	return c.Who.Name + "/" + id
}
