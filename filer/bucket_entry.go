package filer

import (
	"encoding/hex"
	"io/fs"
	"strconv"
	"strings"
	"time"

	"weed/filer/objects"
	"weed/filer/store"
	"weed/internal/httprange"
	"weed/internal/upload"
)

// User metadata that tools such as rclone keep with objects, for what a file has and an object has not.
const (
	metaMode  = "mode"  // octal, with the bits of a file's kind
	metaMtime = "mtime" // unix seconds, with decimals
)

// entryOf returns an object as the entry of a file, without its chunks.
func entryOf(o *objects.Object) *Entry {
	e := &Entry{Mtime: o.Modified, Crtime: o.Modified, Mode: defaultFileMode, Mime: o.Headers["Content-Type"], ObjectBytes: o.Size}
	e.MD5, _ = hex.DecodeString(o.ETag) // that of an object in parts is none
	if t, err := parseTime(o.Metadata[metaMtime]); err == nil {
		e.Mtime = t
	}
	if n, err := strconv.ParseUint(o.Metadata[metaMode], 0, 32); err == nil { // some write it with decimal digits
		e.Mode = fs.FileMode(n) & fs.ModePerm
	}
	e.Extended = make(map[string]string, len(o.Tags))
	for name, value := range o.Tags {
		e.Extended[tagPrefix+name] = value
	}
	for name, value := range o.Headers {
		if isKept(name) {
			e.Extended[name] = value
		}
	}
	return e
}

// dirEntry is that of a directory in a bucket, or of the bucket.
func dirEntry(in *objects.Bucket) *Entry {
	return &Entry{Mtime: in.Created, Crtime: in.Created, Mode: fs.ModeDir | defaultDirMode}
}

// describe keeps with an object what a file has: its type, tags and other fields, and where they are said the time and the
// permissions.
func describe(o *objects.Object, mime string, kept map[string]string, mtime time.Time, mode fs.FileMode) {
	if mime == "" {
		mime = upload.TypeByName(o.Key[strings.LastIndexByte(o.Key, '/')+1:])
	}
	if mime == "" {
		mime = defaultMime
	}
	o.Headers, o.Metadata, o.Tags = map[string]string{"Content-Type": mime}, map[string]string{}, objectTags(kept)
	for name, value := range kept {
		if isKept(name) {
			o.Headers[name] = value
		}
	}
	if !mtime.IsZero() {
		o.Metadata[metaMtime] = strconv.FormatInt(mtime.Unix(), 10) + fractionOf(mtime)
	}
	if mode != 0 {
		o.Metadata[metaMode] = "0100" + strconv.FormatUint(uint64(mode.Perm()), 8)
	}
}

func fractionOf(t time.Time) string {
	if t.Nanosecond() == 0 {
		return ""
	}
	return "." + strings.TrimRight(strconv.Itoa(1_000_000_000 + t.Nanosecond())[1:], "0")
}

// objectTags returns the tags among what is kept with a file as those of an object.
func objectTags(kept map[string]string) map[string]string {
	tags := map[string]string{}
	for name, value := range kept {
		if isTag(name) {
			tags[name[len(tagPrefix):]] = value
		}
	}
	return tags
}

// objectETag is an object's entity tag as its header field has it.
func objectETag(o *objects.Object) string { return `"` + o.ETag + `"` }

// objectCheck returns the conditions of a write as objects has them, nil if there are none.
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
			return errPrecondition
		}
		return nil
	}
}

// isName reports whether a part of a key can be a name in a directory.
func isName(name string) bool { return checkName(name) == nil }

// pathIn returns the path of a key.
func pathIn(in *objects.Bucket, key string) store.Path {
	return bucketsDir + "/" + store.Path(in.Name+"/"+key)
}
