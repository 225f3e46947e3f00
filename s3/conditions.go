package s3

import (
	"strings"

	"weed/filer/objects"
	"weed/internal/http/httprange"
	"weed/s3/request"
	"weed/s3/s3err"
)

// conditions are those of a read, or of the source of a copy.
type conditions struct{ match, noneMatch, modifiedSince, unmodifiedSince string }

// readConditions returns those whose names begin with a prefix, "" for those of the request itself.
func (c *call) readConditions(prefix string) conditions {
	return conditions{c.Get(prefix + "if-match"), c.Get(prefix + "if-none-match"), c.Get(prefix + "if-modified-since"), c.Get(prefix + "if-unmodified-since")}
}

// judge returns NotModified or PreconditionFailed when they don't hold. An entity tag counts before a date.
func (w *conditions) judge(o *objects.Object) error {
	if *w == (conditions{}) {
		return nil
	}
	modified := o.Modified.Unix()
	if w.match != "" {
		if !names(w.match, o.ETag) {
			return failed("If-Match")
		}
	} else if date, ok := httprange.ParseDate([]byte(w.unmodifiedSince)); ok && modified > date {
		return failed("If-Unmodified-Since")
	}
	if w.noneMatch != "" {
		if names(w.noneMatch, o.ETag) {
			return s3err.NotModified
		}
	} else if date, ok := httprange.ParseDate([]byte(w.modifiedSince)); ok && modified <= date {
		return s3err.NotModified
	}
	return nil
}

func failed(condition string) error { return s3err.PreconditionFailed.With("Condition", condition) }

// names reports whether a list of entity tags has that of an object, or is a star. Quotes may be missing: many clients
// leave them out, and our tags need none.
func names(list, etag string) bool {
	for tag := range strings.SplitSeq(list, ",") {
		tag = strings.TrimPrefix(strings.TrimSpace(tag), "W/")
		if tag == "*" || strings.Trim(tag, `"`) == etag {
			return true
		}
	}
	return false
}

// checkNarrowing refuses what would narrow the write or the deletion of an object, and is not evaluated.
func (c *call) checkNarrowing() error {
	deletes := c.Op == request.DeleteObject
	if !deletes && c.Op != request.PutObject && c.Op != request.PostObject && c.Op != request.CopyObject && c.Op != request.CompleteMultipartUpload {
		return nil
	}
	for i := range c.Fields {
		f := &c.Fields[i]
		is := func(name string) bool { return len(f.Name) == len(name) && strings.EqualFold(f.Name, name) }
		switch {
		case is("content-range"), is("if-unmodified-since"), is("x-amz-copy-source-range"), deletes && is("if-none-match"):
			return s3err.NotImplemented.With("Header", f.Name)
		case (is("if-match") || is("if-none-match")) && f.Value == "":
			return s3err.InvalidArgument.Because("%s is empty.", f.Name)
		}
	}
	if version, named := c.Params.Lookup("versionId"); deletes && (c.Params.Get("partNumber") != "" || named && version == "") {
		return s3err.InvalidArgument.Because("A deletion takes no partNumber, and no empty versionId.")
	}
	if match := c.Get("if-match"); match != "" && match != "*" {
		return c.permitComparison(c.Key, c.versionID(), nil)
	}
	return nil
}

// writeCondition returns what a write asks of the object that is there, nil for nothing.
func (c *call) writeCondition() func(now *objects.Object) error {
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
			return c.compare(match, "", now)
		case noneMatch != "" && now != nil:
			return failed("If-None-Match")
		}
		return nil
	}
}

// compare evaluates If-Match for the object or version that a write or a deletion has found.
func (c *call) compare(list, version string, found *objects.Object) error {
	if list != "*" && len(found.Tags) > 0 {
		if err := c.permitComparison(found.Key, version, found); err != nil {
			return err
		}
	}
	if !names(list, found.ETag) {
		return failed("If-Match")
	}
	return nil
}

// writeID is the same for every try of one conditional write: SDKs number their requests, and send the number again. So a
// client that lost the answer is not told 412 for its own write. Without a condition a write may just happen twice.
func (c *call) writeID() string {
	id := c.Get("amz-sdk-invocation-id")
	if id == "" || len(id) > 64 || c.Get("if-match") == "" && c.Get("if-none-match") == "" {
		return ""
	}
	return c.who.Name + "/" + id
}
