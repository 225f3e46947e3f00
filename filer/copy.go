package filer

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"slices"

	"weed/client"
	"weed/filer/store"
)

// copyTo answers POST /new?cp.from=/old: it makes a file with the same content and attributes, on chunks of its own.
func (f *Filer) copyTo(r *call, path store.Path, dir bool, text string) {
	from, to, err := fromTo(text, path, dir)
	if err == nil {
		err = f.copyFile(r, from, to)
		if errors.Is(err, client.ErrNotFound) { // it was replaced, and its chunks are gone: there is another one now
			err = f.copyFile(r, from, to)
		}
		if errors.Is(err, client.ErrNotFound) {
			err = fmt.Errorf("%w: %s: %w", errChunk, from, err)
		}
	}
	if err != nil {
		f.fail(r, err)
		return
	}
	r.status(http.StatusNoContent)
}

func (f *Filer) copyFile(r *call, from, to store.Path) error {
	ctx, q := r.ctx, &request{path: to, started: f.now()}
	if err := f.parse(q, r); err != nil {
		return err
	}
	if q.kind != replaces {
		return fmt.Errorf("%w: a copy is of a whole file, without op and offset", errParameter)
	}
	if in, _, err := f.bucketAt(ctx, from); in != nil || err != nil {
		return errors.Join(err, fmt.Errorf("%w cp.from: S3 objects are copied at the S3 gateway", errParameter))
	}
	reading := f.reads.begin()
	defer f.reads.end(reading)
	e, _, err := f.find(ctx, from)
	if err != nil {
		return err
	}
	if e.IsDir() {
		return fmt.Errorf("%w cp.from: %s is a directory, and files are copied one by one. A directory can be moved (mv.from)", errParameter, from)
	}
	reading.hold(e.Chunks)

	free := func(old *Entry, err error) error {
		if err == nil {
			return errExists
		}
		return f.checkTarget(q, r.method, old, err)
	}
	old, version, err := f.find(ctx, to)
	if err = free(old, err); !isNotFound(err) {
		return err
	}
	if f.place(q, nil); q.ttl.IsZero() {
		q.ttl, q.place.ttl = e.TTL, e.TTL.String()
	}
	in, err := f.copyContent(ctx, e, q, typeOf(from, e))
	if err != nil {
		return err
	}
	_, err = f.commit(ctx, &in, change{path: to, check: free, compose: func(old *Entry) (*Entry, store.Effects, error) {
		made, effects, err := f.compose(q, e.Mime, &in, old)
		made.describeAs(e, q)
		return made, effects, errors.Join(err, checkTags(made.Extended))
	}}, old, version)
	return err
}

// describeAs takes what is said about another file over, but for what the request says.
func (e *Entry) describeAs(other *Entry, q *request) {
	if !q.hasMode {
		e.Mode = other.Mode
	}
	if q.mtime.IsZero() {
		e.Mtime = other.Mtime
	}
	e.UID, e.GID, e.Extended = other.UID, other.GID, merge(other.Extended, q.tags)
	if len(other.MD5) > 0 || slices.ContainsFunc(e.Chunks, func(c Chunk) bool { return c.IsGap() }) {
		e.MD5 = other.MD5
	}
}

// copyContent uploads the content of e once more, a run of blobs after the other, through as much memory as any upload has.
// Gaps stay gaps. On an error nothing is left to settle.
func (f *Filer) copyContent(ctx context.Context, e *Entry, q *request, mime string) (all ingested, err error) {
	defer func() {
		if err != nil {
			f.claims.abandon(all.slots...)
		}
	}()
	for i := 0; i < len(e.Chunks); {
		if e.Chunks[i].IsGap() {
			all.chunks = append(all.chunks, e.Chunks[i])
			all.size += e.Chunks[i].Size
			i++
			continue
		}
		run := i
		for i < len(e.Chunks) && !e.Chunks[i].IsGap() {
			i++
		}
		in, err := f.copyRun(ctx, e.Chunks[run:i], q, mime)
		if err != nil {
			return all, err
		}
		all.chunks, all.slots = append(all.chunks, in.chunks...), append(all.slots, in.slots...)
		all.size += in.size
		all.md5 = in.md5 // of the whole content, if that has no gaps
	}
	if len(e.MD5) > 0 && len(e.Chunks) > 0 && !bytes.Equal(e.MD5, all.md5[:]) {
		return all, fmt.Errorf("%w: the MD5 of what was read is %x instead of %x", errChunk, all.md5, e.MD5)
	}
	return all, nil
}

func (f *Filer) copyRun(ctx context.Context, chunks []Chunk, q *request, mime string) (ingested, error) {
	size := sizeOf(chunks)
	body, err := f.openContent(ctx, chunks, 0, size)
	if err != nil {
		return ingested{}, err
	}
	defer body.Close()
	r := &notedReader{r: body}
	in, err := f.ingest(ctx, r, size, q.place, q.chunkBytes, mime)
	if err != nil && r.err != nil { // no fault of the client's, as it would be in a body
		err = r.err
	}
	in.mime = ""
	return in, err
}

// notedReader keeps the error that reading ended with.
type notedReader struct {
	r   io.Reader
	err error
}

func (n *notedReader) Read(b []byte) (int, error) {
	m, err := n.r.Read(b)
	if err != nil && err != io.EOF {
		n.err = err
	}
	return m, err
}
