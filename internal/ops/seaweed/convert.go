package seaweed

import (
	"bufio"
	"bytes"
	"compress/gzip"
	"context"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"slices"
	"strings"
	"time"

	"github.com/zeebo/xxh3"

	"weed/internal/blob"
	"weed/internal/wire"
)

// Blobs are those of the cluster, in the volumes of which the chunks are.
type Blobs interface {
	// Get returns the content of a blob.
	Get(ctx context.Context, fid string) ([]byte, error)
	// Put stores a content for a time to live, which may be none, and returns where.
	Put(ctx context.Context, content []byte, ttl blob.TTL) (fid string, err error)
}

// Report says what became of a file's entries.
type Report struct {
	Refused      int    // entries that can't come over
	FirstRefusal string // which is the first, and why

	Entries, Buckets, Objects int               // that come over
	Aside                     int               // objects that become files
	IAM                       map[string][]byte // the files about users, for ReadIAM
}

// Options of a Convert.
type Options struct {
	Blobs Blobs // nil: the entries are only counted, and the lines are of no use
	// CheckPolicy refuses a bucket's policy that gateways can't evaluate.
	CheckPolicy func(text []byte, bucket string) error
	Refused     func(why string) // is called for each entry that is not converted; may be nil
}

// maxEntryBytes bounds an entry, and so the memory that a damaged file takes. A list of chunks has 10,000 at most there
// before it goes to a blob, and contents in entries are small.
const maxEntryBytes = 64 << 20

// maxChunks bounds the chunks of a file.
const maxChunks = 10_000_000

// linkTag is the tag in which a filer of ours has the target of a symbolic link.
const linkTag = "Seaweed-Link"

// maxDepth is how deep lists of chunks may list others. SeaweedFS makes a second level at 10 million chunks.
const maxDepth = 4

// logDir is where a filer of SeaweedFS keeps the log of its own changes.
const logDir = "/topics/.system"

// gzipHead begins a file or a value that SeaweedFS has compressed.
const gzipHead = "\x1f\x8b"

// Is reports whether a file that begins so was saved by SeaweedFS. Ours are lines of JSON.
func Is(head []byte) bool {
	return len(head) >= 4 && (string(head[:len(gzipHead)]) == gzipHead || binary.BigEndian.Uint32(head) <= maxEntryBytes)
}

// Convert reads the entries of a saved tree and writes those that can come over to w, one line of JSON each.
// It reads them twice, so that nothing is written for a file that is damaged.
func Convert(ctx context.Context, r io.ReadSeeker, w io.Writer, opts Options) (Report, error) {
	var buckets bytes.Buffer
	c := converter{Options: opts, lines: json.NewEncoder(&buckets), links: map[string]bool{}, latest: map[xxh3.Uint128]uint64{}, report: Report{IAM: map[string][]byte{}}}
	if err := c.pass(ctx, r, c.noteBucket); err != nil {
		return c.report, err
	}
	out := bufio.NewWriterSize(w, 256<<10)
	_, _ = buckets.WriteTo(out) // Flush has the error
	c.lines = json.NewEncoder(out)
	err := c.pass(ctx, r, c.convert)
	if err == nil {
		err = out.Flush()
	}
	return c.report, err
}

// pass hands each entry to take.
func (c *converter) pass(ctx context.Context, r io.ReadSeeker, take func(context.Context, *entry) error) error {
	if _, err := r.Seek(0, io.SeekStart); err != nil {
		return err
	}
	in := bufio.NewReaderSize(r, 1<<20)
	if head, _ := in.Peek(len(gzipHead)); string(head) == gzipHead {
		plain, err := gzip.NewReader(in)
		if err != nil {
			return err
		}
		in = bufio.NewReader(plain)
	}
	for number := 1; ctx.Err() == nil; number++ {
		message, err := next(in)
		if err == io.EOF {
			return nil
		}
		var e *entry
		if err == nil {
			e, err = parseEntry(message)
		}
		if err != nil {
			return fmt.Errorf("entry %d: the file is damaged or was not saved by SeaweedFS: %w", number, err)
		}
		var why *refusal
		if err := take(ctx, e); errors.As(err, &why) {
			c.refuse(e, why.why)
		} else if err != nil {
			return fmt.Errorf("%s: %w", e.path(), err)
		}
	}
	return ctx.Err()
}

func (c *converter) refuse(e *entry, why string) {
	why = e.path() + ": " + why
	if c.report.Refused++; c.report.Refused == 1 {
		c.report.FirstRefusal = why
	}
	if c.Refused != nil {
		c.Refused(why)
	}
}

// convert is the second pass.
func (c *converter) convert(ctx context.Context, e *entry) (err error) {
	within := func(dir string) bool { return strings.HasPrefix(e.path()+"/", dir+"/") }
	var l *line
	switch bucket, key := e.inBucket(); {
	case e.name == "", within(logDir), within(bucketsDir + "/.system"): // the root has no name
	case within(iamDir) && len(e.chunks) > 0:
		return &refusal{"download it from SeaweedFS, and give it to user.import"}
	case within(iamDir):
		if strings.HasSuffix(e.name, ".json") && len(e.content) > 0 {
			c.report.IAM[e.path()] = e.content
		}
	case bucket != "":
		l, err = c.object(ctx, e, bucket, key)
	default:
		if l, err = c.line(ctx, e); err == nil {
			c.report.Entries++
		}
	}
	if l == nil {
		return err
	}
	return c.lines.Encode(l)
}

// next reads a message with its length before it. The error is io.EOF at the end of the file only.
func next(r io.Reader) ([]byte, error) {
	var length [4]byte
	if _, err := io.ReadFull(r, length[:]); err != nil {
		return nil, err
	}
	n := int64(binary.BigEndian.Uint32(length[:]))
	if n > maxEntryBytes {
		return nil, fmt.Errorf("it has %d bytes, more than %d", n, maxEntryBytes)
	}
	message, err := io.ReadAll(io.LimitReader(r, n)) // which takes memory for what is there only
	if err == nil && int64(len(message)) < n {
		err = io.ErrUnexpectedEOF
	}
	return message, err
}

// refusal says why an entry can't come over. The others do.
type refusal struct{ why string }

func (r *refusal) Error() string { return r.why }

type converter struct {
	Options
	lines  *json.Encoder
	latest map[xxh3.Uint128]uint64 // see noteBucket
	links  map[string]bool         // hard links of which one path has the chunks
	report Report
}

// line is an entry in the form in which a filer loads it: docs/reference/filer.md explains the fields.
type line struct {
	S3       *wire.Imported `json:"S3Import,omitempty"`
	FullPath string
	Mtime    time.Time
	Crtime   time.Time
	Mode     uint32
	UID      uint32 `json:"Uid"`
	GID      uint32 `json:"Gid"`
	Mime     string
	TTL      int64             `json:"TtlSec"`
	Expires  int64             `json:",omitempty"`
	MD5      []byte            `json:"Md5"`
	Size     int64             `json:"FileSize"`
	Extended map[string][]byte `json:",omitempty"`
	Chunks   []lineChunk       `json:"chunks,omitempty"`
}

type lineChunk struct {
	FID    string `json:"file_id"`
	Offset int64  `json:"offset"`
	Size   int64  `json:"size"`
	Mtime  int64  `json:"mtime"`
	ETag   string `json:"e_tag"`
	Skip   int64  `json:"blob_offset,omitempty"`
	Blob   int64  `json:"blob_size,omitempty"`
}

func (c *converter) line(ctx context.Context, e *entry) (*line, error) {
	l := &line{FullPath: e.path(), Mtime: e.mtime.UTC(), Crtime: e.crtime.UTC(), Mode: uint32(e.mode), UID: e.uid, GID: e.gid, Mime: e.mime,
		Extended: e.tags}
	if e.mode.IsDir() {
		return l, nil
	}
	if e.ttlSeconds > 0 {
		l.TTL, l.Expires = int64(e.ttl().Duration()/time.Second), e.crtime.Unix()+e.ttlSeconds
	}
	if e.mode&fs.ModeSymlink != 0 {
		l.Extended = map[string][]byte{linkTag: []byte(e.target)}
		return l, nil
	}
	pieces, err := c.pieces(ctx, e)
	if err != nil {
		return nil, err
	}
	l.MD5 = e.md5Of(pieces)
	for _, p := range pieces {
		l.Chunks = append(l.Chunks, lineChunk{FID: p.fid, Offset: l.Size, Size: p.size, Mtime: p.modified, Skip: p.skip, Blob: p.blob})
		l.Size += p.size
	}
	return l, nil
}

// pieces returns the content of a file.
func (c *converter) pieces(ctx context.Context, e *entry) ([]piece, error) {
	switch {
	case e.isRemote && len(e.chunks)+len(e.content) == 0:
		return nil, &refusal{"its content is in a remote storage"}
	case slices.ContainsFunc(e.chunks, func(c chunk) bool { return c.encrypted }):
		return nil, &refusal{"its content is encrypted"}
	case c.Blobs == nil:
		return nil, nil
	case len(e.content) > 0 && len(e.chunks) == 0:
		return c.store(ctx, e, e.content)
	}
	chunks, err := c.expand(ctx, e.chunks, nil, 0)
	if err != nil {
		return nil, err
	}
	pieces := resolve(chunks, e.size)
	if e.hardLink == "" || !c.links[e.hardLink] {
		c.links[e.hardLink] = true
		return pieces, nil
	}
	var own []piece
	for _, p := range pieces {
		if p.fid == "" {
			own = append(own, p)
			continue
		}
		content, err := c.Blobs.Get(ctx, p.fid)
		if err != nil {
			return nil, err
		}
		if int64(len(content)) < p.skip+p.size {
			return nil, &refusal{fmt.Sprintf("blob %s has %d bytes, not %d", p.fid, len(content), p.skip+p.size)}
		}
		stored, err := c.store(ctx, e, content[p.skip:p.skip+p.size])
		if err != nil {
			return nil, err
		}
		own = append(own, stored...)
	}
	return own, nil
}

func (c *converter) store(ctx context.Context, e *entry, content []byte) ([]piece, error) {
	fid, err := c.Blobs.Put(ctx, content, e.ttl())
	return []piece{{fid: fid, size: int64(len(content)), modified: e.mtime.UnixNano()}}, err
}

// expand appends chunks to all, and in place of a blob with a list what that lists.
func (c *converter) expand(ctx context.Context, chunks, all []chunk, depth int) ([]chunk, error) {
	for i := range chunks {
		one := &chunks[i]
		switch {
		case one.encrypted:
			return nil, &refusal{"its content is encrypted"}
		case depth > maxDepth:
			return nil, &refusal{"its lists of chunks have no end"}
		case len(all) >= maxChunks:
			return nil, &refusal{fmt.Sprintf("it has more than %d chunks", maxChunks)}
		case !one.isList:
			all = append(all, *one)
			continue
		}
		content, err := c.Blobs.Get(ctx, one.fid)
		if err != nil {
			return nil, fmt.Errorf("the list of chunks in blob %s: %w", one.fid, err)
		}
		listed, err := parseList(content)
		if err != nil {
			return nil, &refusal{fmt.Sprintf("blob %s is not a list of chunks: %v", one.fid, err)}
		}
		if all, err = c.expand(ctx, listed, all, depth+1); err != nil {
			return nil, err
		}
	}
	return all, nil
}
