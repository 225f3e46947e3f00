package objects

import (
	"context"
	"fmt"
	"io"
	"time"

	"weed/filer/codec"
	"weed/filer/store"
	"weed/internal/bucket/sse"
)

const (
	// windowChunks is how many chunks a read opens at a time. It holds only these by itself.
	windowChunks = 256
	// relistAfter is the least time between two lists of one read. Without it, very large reads would drop each other's lists all the time.
	relistAfter = time.Minute
)

// lostChecker is a Blobs that remembers lost chunks. With it, a read fails before its first byte.
type lostChecker interface {
	CheckLost(ctx context.Context, chunks []codec.Chunk, start, length int64) error
}

// A partsReader reads a range of a multipart object, window by window.
type partsReader struct {
	ctx    context.Context
	owner  *contents
	bucket string
	object *Object

	window      io.ReadCloser // nil between windows
	start, left int64         // the range after the window
	list        *chunkList    // nil if the range has only one window
	listed      time.Time
}

// openParts opens a range of a multipart object. All its chunks are held before the first byte is read.
func (c *contents) openParts(ctx context.Context, bucket string, o *Object, start, length int64) (io.ReadCloser, error) {
	r := &partsReader{ctx: ctx, owner: c, bucket: bucket, object: o, start: start, left: length}
	if err := r.openWindow(); err != nil {
		_ = r.Close() // nothing was read
		return nil, err
	}
	return r, nil
}

// partsIn returns the parts that hold a range of the stored content, and where the range begins in the first of them.
func (o *Object) partsIn(start, length int64) (parts []partSize, skip int64) {
	if length == 0 {
		return nil, 0
	}
	stored := func(p partSize) int64 {
		if o.veil != nil {
			return sse.StoredSize(p.size)
		}
		return p.size
	}
	for parts, skip = o.content.parts, start; len(parts) > 0 && skip >= stored(parts[0]); parts = parts[1:] {
		skip -= stored(parts[0])
	}
	n := 0
	for need := skip + length; need > 0 && n < len(parts); n++ {
		need -= stored(parts[n])
	}
	return parts[:n], skip
}

// eachPart visits the parts of the remaining range, as long as visit wants more. skip is where the range begins in the first part.
func (r *partsReader) eachPart(visit func(number int, chunks []codec.Chunk, skip int64) (more bool, err error)) error {
	parts, skip := r.object.partsIn(r.start, r.left)
	rows := partRows{reader: r}
	for i, p := range parts {
		chunks, found := r.list.get(p.number)
		if !found {
			var err error
			if chunks, err = rows.chunksOfFirst(parts[i:]); err != nil {
				return err
			}
		}
		if more, err := visit(p.number, chunks, skip); err != nil || !more {
			return err
		}
		skip = 0
	}
	return nil
}

// partRows reads the rows of parts in ascending order, a page at a time.
type partRows struct {
	reader *partsReader
	page   []store.Row
}

func (p *partRows) chunksOfFirst(parts []partSize) ([]codec.Chunk, error) {
	r, upload := p.reader, p.reader.object.content.upload
	first, last := parts[0].number, parts[len(parts)-1].number
	name := store.Name{Key: upload, ID: partID(first)}
	for len(p.page) > 0 && p.page[0].Name != name { // unused parts may lie between
		p.page = p.page[1:]
	}
	if len(p.page) == 0 {
		page, err := r.owner.rows.Rows(r.ctx, r.bucket, store.Parts,
			store.PageOptions{Prefix: upload, From: name, Limit: min(last-first+1, windowChunks), Bodies: true})
		if err != nil {
			return nil, err
		}
		if p.page = page.Rows; len(p.page) == 0 || p.page[0].Name != name {
			return nil, fmt.Errorf("part %d: %w", first, ErrGone)
		}
	}
	part, err := objectOf(&p.page[0])
	if err != nil {
		return nil, err
	}
	return part.content.chunks, nil
}

// openWindow opens the next chunks.
func (r *partsReader) openWindow() error {
	var window []codec.Chunk // a copy, so that a paused read does not keep a dropped list in memory
	var start, end int64
	err := r.eachPart(func(_ int, chunks []codec.Chunk, skip int64) (bool, error) {
		for ; len(chunks) > 0 && skip >= chunks[0].Size; chunks = chunks[1:] {
			skip -= chunks[0].Size
		}
		start += skip
		for _, c := range chunks[:min(len(chunks), windowChunks-len(window))] {
			window, end = append(window, c), end+c.Size
		}
		return len(window) < windowChunks, nil
	})
	if err != nil {
		return err
	}
	length := min(end-start, r.left)
	if length <= 0 && r.left > 0 {
		return fmt.Errorf("the parts end %d bytes early: %w", r.left, ErrGone)
	}
	body, err := r.owner.blobs.Open(r.ctx, window, start, length)
	if err != nil {
		return err
	}
	r.window, r.start, r.left = body, r.start+length, r.left-length
	if r.left > 0 && (r.list == nil || r.list.isDropped() && time.Since(r.listed) >= relistAfter) {
		return r.listRest()
	}
	return nil
}

// listRest adds the parts after the window to the object's list.
func (r *partsReader) listRest() error {
	r.leaveList()
	r.list, r.listed = r.owner.lists.join(listKey{r.bucket, r.object.content.upload, r.object.version}), time.Now()
	blobs, left := r.owner.blobs, r.left
	return r.eachPart(func(number int, chunks []codec.Chunk, skip int64) (bool, error) {
		if checker, ok := blobs.(lostChecker); ok {
			if err := checker.CheckLost(r.ctx, chunks, skip, left); err != nil {
				return false, err
			}
		}
		left += skip
		for i := range chunks {
			left -= chunks[i].Size
		}
		if _, found := r.list.get(number); found {
			return true, nil
		}
		hold, err := blobs.Open(context.Background(), chunks, 0, 0) // it may outlive this request
		if err != nil {
			return false, err
		}
		r.list.add(number, listedPart{chunks, hold})
		return !r.list.isDropped(), nil
	})
}

func (r *partsReader) leaveList() {
	if r.list != nil {
		r.list.leave()
		r.list = nil
	}
}

func (r *partsReader) closeWindow() {
	if r.window != nil {
		_ = r.window.Close() // it was only read
		r.window = nil
	}
}

// Read implements io.Reader.
func (r *partsReader) Read(p []byte) (int, error) {
	for r.window != nil || r.left > 0 {
		if r.window == nil {
			if err := r.openWindow(); err != nil {
				return 0, err
			}
		}
		n, err := r.window.Read(p)
		if err != io.EOF {
			return n, err
		}
		if r.closeWindow(); n > 0 {
			return n, nil
		}
	}
	return 0, io.EOF
}

// WriteTo implements io.WriterTo, so that the chunks may bypass the memory of this process.
func (r *partsReader) WriteTo(w io.Writer) (sent int64, _ error) {
	for ; r.window != nil || r.left > 0; r.closeWindow() {
		if r.window == nil {
			if err := r.openWindow(); err != nil {
				return sent, err
			}
		}
		n, err := io.Copy(w, r.window)
		if sent += n; err != nil {
			return sent, err
		}
	}
	return sent, nil
}

// Close implements io.Closer.
func (r *partsReader) Close() error {
	r.closeWindow()
	r.leaveList()
	r.left = 0
	return nil
}
