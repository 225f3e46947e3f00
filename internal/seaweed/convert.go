package seaweed

import (
	"bufio"
	"context"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"strings"
	"time"

	"weed/internal/blob"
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

// Is reports whether a file that begins so was saved by SeaweedFS. Ours are lines of JSON.
func Is(head []byte) bool {
	return len(head) >= 4 && head[0] != '{' && binary.BigEndian.Uint32(head) <= maxEntryBytes
}

// Convert reads the entries of a saved tree and writes those that can come over to w, one line of JSON each.
func Convert(ctx context.Context, r io.Reader, w io.Writer, blobs Blobs) (Report, error) {
	c := converter{blobs: blobs, links: make(map[string]bool)}
	in, out := bufio.NewReaderSize(r, 1<<20), bufio.NewWriterSize(w, 256<<10)
	lines := json.NewEncoder(out)
	lines.SetEscapeHTML(false)
	for number := 1; ; number++ {
		message, err := next(in)
		if err == io.EOF {
			return c.report, out.Flush()
		}
		var e *entry
		if err == nil {
			e, err = parseEntry(message)
		}
		if err != nil {
			return c.report, fmt.Errorf("entry %d: the file is damaged or was not saved by SeaweedFS: %w", number, err)
		}
		if e.name == "" || e.path() == logDir || strings.HasPrefix(e.path(), logDir+"/") { // the root has no name
			continue
		}
		l, err := c.line(ctx, e)
		var why *refusal
		if errors.As(err, &why) {
			if c.report.Refused++; c.report.Refused == 1 {
				c.report.FirstRefusal = e.path() + ": " + why.Error()
			}
			continue
		}
		if err != nil {
			return c.report, fmt.Errorf("%s: %w", e.path(), err)
		}
		if err := lines.Encode(l); err != nil {
			return c.report, err
		}
	}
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
	blobs  Blobs
	links  map[string]bool // hard links of which one path has the chunks
	report Report
}

// line is an entry in the form in which a filer loads it: docs/filer.md explains the fields.
type line struct {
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
	if len(e.content) > 0 && len(e.chunks) == 0 {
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
		content, err := c.blobs.Get(ctx, p.fid)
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
	fid, err := c.blobs.Put(ctx, content, e.ttl())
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
		content, err := c.blobs.Get(ctx, one.fid)
		if err != nil {
			return nil, fmt.Errorf("the list of chunks in blob %s: %w", one.fid, err)
		}
		listed, err := parseList(content)
		if err != nil {
			return nil, &refusal{fmt.Sprintf("blob %s is no list of chunks: %v", one.fid, err)}
		}
		if all, err = c.expand(ctx, listed, all, depth+1); err != nil {
			return nil, err
		}
	}
	return all, nil
}
