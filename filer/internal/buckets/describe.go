package buckets

import (
	"io/fs"
	"strconv"
	"strings"
	"time"

	"weed/filer/internal/chunks"
	"weed/filer/internal/tree"
	"weed/filer/objects"
	"weed/internal/http/upload"
)

// Keys of the user metadata in which tools such as rclone store file attributes that objects lack.
const (
	MetaMode  = "mode"  // octal, including the file type bits
	MetaMtime = "mtime" // unix seconds, with decimals
)

// Describe stores a file's attributes in an object: the MIME type, tags and other headers. It also stores mtime and mode, unless they are zero.
func Describe(o *objects.Object, mime string, kept map[string]string, mtime time.Time, mode fs.FileMode) {
	if mime == "" {
		mime = upload.TypeByName(o.Key[strings.LastIndexByte(o.Key, '/')+1:])
	}
	if mime == "" {
		mime = chunks.DefaultMime
	}
	o.Headers, o.Metadata, o.Tags = map[string]string{"Content-Type": mime}, map[string]string{}, ObjectTags(kept)
	for name, value := range kept {
		if tree.IsKept(name) {
			o.Headers[name] = value
		}
	}
	if !mtime.IsZero() {
		o.Metadata[MetaMtime] = strconv.FormatInt(mtime.Unix(), 10) + fractionOf(mtime)
	}
	if mode != 0 {
		o.Metadata[MetaMode] = "0100" + strconv.FormatUint(uint64(mode.Perm()), 8)
	}
}

func fractionOf(t time.Time) string {
	if t.Nanosecond() == 0 {
		return ""
	}
	return "." + strings.TrimRight(strconv.Itoa(1_000_000_000 + t.Nanosecond())[1:], "0")
}

// ObjectTags picks the tags from a file's stored headers, and returns them as object tags.
func ObjectTags(kept map[string]string) map[string]string {
	tags := map[string]string{}
	for name, value := range kept {
		if tree.IsTag(name) {
			tags[name[len(tree.TagPrefix):]] = value
		}
	}
	return tags
}
