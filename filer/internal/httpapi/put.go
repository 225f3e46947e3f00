package httpapi

import (
	"context"
	"crypto/md5"
	"errors"
	"net/http"
	"strconv"
	"time"

	"weed/filer/internal/tree"
	"weed/filer/store"
	"weed/internal/http/httpx"
	"weed/internal/security/auth"
)

// put stores a file, appends to a file, or creates a directory.
func (a writeRoutes) put(r *call, path store.Path, dir bool) {
	ctx := r.ctx
	if dir && r.length() == 0 && r.header("Content-Disposition") == "" {
		a.makeDir(r, path)
		return
	}
	q := &request{Write: tree.Write{Path: path, Started: a.Now()}}
	err := a.parse(q, r)
	var old *tree.Entry
	var version store.Version
	if err == nil && !dir { // refuse as early as possible, before the body is sent
		old, version, err = a.Files.Find(ctx, path)
		err = q.Condition.CheckTarget(old, err)
		dir = errors.Is(err, store.ErrIsDirectory) && r.hasForm() // a form names its files, so the last slash may be left out
		if dir || errors.Is(err, store.ErrNotFound) {
			err = nil
		}
	}
	var c *content
	if err == nil {
		c, err = a.open(r)
	}
	if err != nil {
		a.fail(r, err)
		return
	}
	defer c.close()
	if dir {
		a.putInto(r, q, path, c, a.putFile(r))
		return
	}
	if err = a.putContent(ctx, q, c, old, version, c.finish); err != nil {
		a.fail(r, err)
		return
	}
	a.answerWritten(r, q)
}

// putContent stores a content at the path of q. old is the current entry there. whole checks the body after it has been read.
func (a writeRoutes) putContent(ctx context.Context, q *request, c *content, old *tree.Entry, version store.Version, whole func([md5.Size]byte) error) error {
	a.Rules.Place(&q.Write, old)
	if err := a.Files.Date(ctx, &q.Write); err != nil {
		return err
	}
	in, err := a.Chunks.Write(ctx, c.r, c.size, q.Place, q.ChunkBytes, blobMime(c.mime, q))
	if err != nil {
		return err
	}
	if err = whole(in.MD5); err != nil {
		in.Abort()
		return err
	}
	q.written = entryWritten{name: tree.BaseName(q.Path), size: in.Size}
	q.kept, err = a.Files.Keep(ctx, &q.Write, c.mime, &in, old, version)
	return err
}

func (a writeRoutes) answerWritten(r *call, q *request) {
	if q.Kind == tree.Replaces || a.rights.may(r, auth.Read, q.Path) == nil { // after an empty append it is the MD5 of the old content
		r.set("ETag", q.kept.ETag())
	}
	answerJSON(r, http.StatusCreated, q.written.json())
}

// entryWritten is the response to a write.
type entryWritten struct {
	name string
	size int64
}

func (e entryWritten) json() []byte {
	b := append(make([]byte, 0, 64), `{"name":`...)
	b = httpx.AppendString(b, e.name)
	b = append(b, `,"size":`...)
	b = strconv.AppendInt(b, e.size, 10)
	return append(b, '}')
}

// makeDir creates a directory. An existing directory is not an error.
func (a writeRoutes) makeDir(r *call, path store.Path) {
	if err := a.Files.EnsureDir(r.ctx, path); err != nil {
		a.fail(r, err)
		return
	}
	answerJSON(r, http.StatusCreated, entryWritten{name: tree.BaseName(path)}.json())
}

// unixSeconds returns t for Last-Modified, which must not be later than the date of the response.
func unixSeconds(t, now time.Time) int64 { return min(t.Unix(), now.Unix()) }
