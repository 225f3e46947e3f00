package tree

import (
	"crypto/md5"
	"encoding/binary"
	"encoding/hex"
	"errors"
	"fmt"
	"io/fs"
	"math"
	"strconv"
	"strings"
	"time"

	"weed/filer/codec"
	"weed/filer/internal/chunks"
	"weed/filer/store"
	"weed/internal/blob"
	"weed/internal/http/upload"
)

// Entry is a file or a directory. It holds the attributes and, for a file, the list of chunks.
type Entry struct {
	Mtime, Crtime time.Time
	Mode          fs.FileMode // permissions, and fs.ModeDir for a directory
	UID, GID      uint32
	Mime          string // if "", the type is derived from the name
	Replication   string // as requested; "" means the masters' default
	Collection    string
	TTL           blob.TTL
	Expires       int64 // expiry time in unix seconds, 0 for never
	MD5           []byte
	Extended      map[string]string // "Seaweed-…" tags
	Chunks        []codec.Chunk     // in order; each chunk starts where the previous chunk ends
	ObjectBytes   int64             // size of an S3 object, which is shown without its chunks; never stored
	ObjectChunks  int               // chunk count of an S3 object, if a listing asked for it; never stored
}

// IsDir reports whether the entry is a directory.
func (e *Entry) IsDir() bool { return e.Mode.IsDir() }

// Size returns the length of a file in bytes.
func (e *Entry) Size() int64 { return e.ObjectBytes + chunks.SizeOf(e.Chunks) }

// IsOneBlob reports whether the content is exactly one whole blob.
func (e *Entry) IsOneBlob() bool { return len(e.Chunks) == 1 && e.Chunks[0].IsBlob() }

// Expired reports whether the entry's time to live is over.
func (e *Entry) Expired(now time.Time) bool { return e.Expires != 0 && now.Unix() >= e.Expires }

// ETag returns the quoted entity tag of a file's content. The tag is the MD5. If the MD5 is unknown, as after an append, the tag is a hash of the
// chunk list. That is safe because a fid is never reused for other bytes.
func (e *Entry) ETag() string {
	if len(e.MD5) == md5.Size {
		var text [2 + 2*md5.Size]byte
		text[0], text[len(text)-1] = '"', '"'
		hex.Encode(text[1:], e.MD5)
		return string(text[:])
	}
	sum := md5.New() //nolint:gosec // see the import
	var b [24]byte
	for _, c := range e.Chunks {
		binary.BigEndian.PutUint32(b[0:], uint32(c.FID.Volume))
		binary.BigEndian.PutUint64(b[4:], uint64(c.FID.Key))
		binary.BigEndian.PutUint32(b[12:], uint32(c.FID.Cookie))
		binary.BigEndian.PutUint64(b[16:], uint64(c.Size))
		_, _ = sum.Write(b[:])
		if !c.IsBlob() {
			binary.BigEndian.PutUint64(b[16:], uint64(c.Skip))
			_, _ = sum.Write(b[16:])
		}
	}
	return fmt.Sprintf(`"%x-%d"`, sum.Sum(nil), len(e.Chunks))
}

// FIDs returns the fids of an entry without duplicates, in the form that the store takes for drops.
func (e *Entry) FIDs() []string {
	if e == nil || len(e.Chunks) == 0 {
		return nil
	}
	return codec.FIDs(e.Chunks)
}

// TypeOf returns a file's MIME type: the stored type, or else the type that the name suggests. It does not read the content.
func TypeOf(path store.Path, e *Entry) string {
	if e.Mime != "" {
		return e.Mime
	}
	if kind := upload.TypeByName(BaseName(path)); kind != "" {
		return kind
	}
	return chunks.DefaultMime
}

// WithoutFields returns the entry without its tags and the other headers of its upload. The target of a link stays.
func (e *Entry) WithoutFields() *Entry {
	shown := *e
	shown.Extended = nil
	if e.IsLink() {
		shown.Extended = map[string]string{linkTag: e.Extended[linkTag]}
	}
	return &shown
}

// WithoutFIDs returns a copy of the entry in which one gap replaces all chunks.
func (e *Entry) WithoutFIDs() *Entry {
	shown := *e
	if len(e.Chunks) > 0 {
		shown.Chunks = []codec.Chunk{{Size: e.Size()}}
	}
	return &shown
}

// maxUnixSeconds is the latest time that a record can hold.
const maxUnixSeconds = math.MaxInt64/1_000_000_000 - 1

// ParseTime reads unix seconds, with or without decimals.
func ParseTime(text string) (time.Time, error) {
	whole, part, decimal := strings.Cut(text, ".")
	seconds, err := strconv.ParseUint(whole, 10, 63)
	nanoseconds := uint64(0)
	if err == nil && decimal && len(part) <= 9 {
		nanoseconds, err = strconv.ParseUint((part + "000000000")[:9], 10, 63)
	}
	if errors.Is(err, strconv.ErrRange) || err == nil && seconds > maxUnixSeconds {
		return time.Time{}, fmt.Errorf("%w ts %.40q: %d is the last second that is kept, in the year %d", ErrParameter, text,
			int64(maxUnixSeconds), time.Unix(maxUnixSeconds, 0).UTC().Year())
	}
	if err != nil || decimal && (part == "" || len(part) > 9) {
		return time.Time{}, fmt.Errorf("%w ts %.40q: give unix seconds, such as 1700000000 or 1700000000.25", ErrParameter, text)
	}
	return time.Unix(int64(seconds), int64(nanoseconds)), nil
}
