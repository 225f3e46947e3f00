package httpapi

import (
	"encoding/hex"
	"io/fs"
	"strconv"

	"weed/filer/internal/buckets"
	"weed/filer/internal/tree"
	"weed/filer/objects"
	"weed/filer/store"
	"weed/internal/http/httprange"
)

// entryOf returns an object as the entry of a file, without its chunks.
func entryOf(o *objects.Object) *tree.Entry {
	e := &tree.Entry{Mtime: o.Modified, Crtime: o.Modified, Mode: tree.DefaultFileMode, Mime: o.Headers["Content-Type"], ObjectBytes: o.Size}
	if o.ETag == o.PlainETag() { // a masked ETag is not an MD5
		e.MD5, _ = hex.DecodeString(o.ETag) // and neither is the ETag of a multipart object
	}
	if t, err := tree.ParseTime(o.Metadata[buckets.MetaMtime]); err == nil {
		e.Mtime = t
	}
	if n, err := strconv.ParseUint(o.Metadata[buckets.MetaMode], 0, 32); err == nil { // some tools write the mode in decimal
		e.Mode = fs.FileMode(n) & fs.ModePerm
	}
	e.Extended = make(map[string]string, len(o.Tags))
	for name, value := range o.Tags {
		e.Extended[tree.TagPrefix+name] = value
	}
	for name, value := range o.Headers {
		if tree.IsKept(name) {
			e.Extended[name] = value
		}
	}
	return e
}

// dirEntry returns the entry for a bucket, or for a directory in it.
func dirEntry(in *objects.Bucket) *tree.Entry {
	return &tree.Entry{Mtime: in.Created, Crtime: in.Created, Mode: fs.ModeDir | tree.DefaultDirMode}
}

// objectETag returns an object's entity tag in quotes, as the header needs it.
func objectETag(o *objects.Object) string { return `"` + o.ETag + `"` }

// objectCheck converts the conditions of a write into a check for package objects. It returns nil if there are no conditions.
func objectCheck(method string, c httprange.Conditions) func(now *objects.Object) error {
	if len(c.IfMatch)+len(c.IfNoneMatch)+len(c.IfUnmodifiedSince) == 0 {
		return nil
	}
	return func(now *objects.Object) error {
		etag, modified := "", int64(0)
		if now != nil {
			etag, modified = objectETag(now), entryOf(now).Mtime.Unix()
		}
		if httprange.Evaluate(method, c, etag, modified) == httprange.PreconditionFailed {
			return tree.ErrPrecondition
		}
		return nil
	}
}

// isName reports whether a part of a key can be a name in a directory.
func isName(name string) bool { return tree.CheckName(name) == nil }

// pathIn returns the path of a key.
func pathIn(in *objects.Bucket, key string) store.Path {
	return buckets.Dir + "/" + store.Path(in.Name+"/"+key)
}
