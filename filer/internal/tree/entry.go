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
	"weed/internal/upload"
)

// Entry is a file or a directory: its attributes and, of a file, where its bytes are.
type Entry struct {
	Mtime, Crtime time.Time
	Mode          fs.FileMode // permissions, and fs.ModeDir for a directory
	UID, GID      uint32
	Mime          string // "" is found out from the name
	Replication   string // as asked for, "" left it to the masters
	Collection    string
	TTL           blob.TTL
	Expires       int64 // unix seconds from which on it is not there any more, 0 for never
	MD5           []byte
	Extended      map[string]string // "Seaweed-…" tags
	Chunks        []codec.Chunk     // one after the other, without gaps
	ObjectBytes   int64             // of an S3 object, which is shown without its chunks; never kept
	ObjectChunks  int               // of such an object, if a listing was asked to count them; never kept
}

// IsDir tells directories from files.
func (e *Entry) IsDir() bool { return e.Mode.IsDir() }

// Size returns the bytes of a file.
func (e *Entry) Size() int64 { return e.ObjectBytes + chunks.SizeOf(e.Chunks) }

// IsOneBlob reports whether the content is that of a blob.
func (e *Entry) IsOneBlob() bool { return len(e.Chunks) == 1 && e.Chunks[0].IsBlob() }

// Expired reports whether the entry is not to be seen any more.
func (e *Entry) Expired(now time.Time) bool { return e.Expires != 0 && now.Unix() >= e.Expires }

// ETag returns the entity tag of a file's content, quoted: its MD5, or for a content that was appended to what
// its chunks make, whose fids never come again with other bytes.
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

// FIDs returns the blobs of an entry, each once, as the store is to drop them.
func (e *Entry) FIDs() []string {
	if e == nil || len(e.Chunks) == 0 {
		return nil
	}
	return codec.FIDs(e.Chunks)
}

// TypeOf returns a file's type: as it was sent, or by its name. It does not look into the content.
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

// WithoutFIDs returns the entry with a gap in the place of its chunks.
func (e *Entry) WithoutFIDs() *Entry {
	shown := *e
	if len(e.Chunks) > 0 {
		shown.Chunks = []codec.Chunk{{Size: e.Size()}}
	}
	return &shown
}

// maxUnixSeconds is the last second that a record can tell.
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
