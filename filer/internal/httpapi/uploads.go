package httpapi

import (
	"bytes"
	"context"
	"crypto/md5"
	"crypto/sha1"
	"crypto/sha256"
	"encoding/base64"
	"errors"
	"fmt"
	"hash"
	"io"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"

	"weed/filer/internal/chunks"
	"weed/filer/internal/tree"
	"weed/filer/store"
	"weed/internal/blob"
	"weed/internal/task/retry"
)

// uploadsDir holds the resumable uploads. Each upload is a hidden, ordinary file that grows, and is finally renamed to its path. So all filers on the
// store see the upload, its chunks are never lost or leaked, and it expires.
const uploadsDir store.Path = "/.weed/uploads"

// HasUploads reports whether a store has a resumable upload.
func HasUploads(ctx context.Context, s store.Store) (bool, error) {
	list, err := s.List(ctx, uploadsDir, store.ListOptions{Limit: 1})
	if tree.IsNotFound(err) {
		return false, nil
	}
	return len(list) > 0, err
}

// Keys that an open upload stores in Entry.Extended, besides the file's own headers.
const (
	tusPath     = "Tus-Path"
	tusLength   = "Tus-Length"
	tusQuery    = "Tus-Query"
	tusMetadata = "Tus-Metadata"
	tusDone     = "Tus-Done" // the upload is complete; its entry is kept for clients that missed the response
)

// resumeTime is how long an upload waits for its next part.
const resumeTime = 7 * 24 * time.Hour

// uploadStepBytes is how much is added to an upload at a time, and so the most that a crash can lose.
const uploadStepBytes = 64 << 20

// openUpload is an upload that can be resumed.
type openUpload struct {
	id      string
	path    store.Path // path of the upload's own entry
	entry   *tree.Entry
	version store.Version
	length  int64 // the final length
	done    bool
}

// size returns the number of bytes received so far.
func (u *openUpload) size() int64 {
	if u.done {
		return u.length
	}
	return u.entry.Size()
}

func (u *openUpload) expires() time.Time { return time.Unix(u.entry.Expires, 0) }

// beginUpload opens an upload for what q asks for.
func (a tusRoutes) beginUpload(ctx context.Context, q *request, query, mime, metadata string, length int64) (*openUpload, error) {
	if length/q.ChunkBytes*tree.ChunkValueBytes > store.MaxValueBytes-128<<10 {
		return nil, tree.ErrTooManyParts
	}
	a.Rules.Place(&q.Write, nil)
	if err := a.Files.Date(ctx, &q.Write); err != nil {
		return nil, err
	}
	e := &tree.Entry{Mtime: q.Started, Crtime: q.Born, Mode: q.Mode, Mime: mime, TTL: q.TTL, Expires: uploadExpires(q.Born, q.Born, q.TTL),
		Extended: tree.Merge(q.Tags, map[string]string{tusPath: string(q.Path), tusLength: strconv.FormatInt(length, 10), tusQuery: query, tusMetadata: metadata})}
	if err := tree.CheckTags(e.Extended); err != nil {
		return nil, err
	}
	u := &openUpload{id: chunks.NewID() + chunks.NewID(), entry: e, length: length}
	var err error
	if u.path, err = uploadPath(u.id); err == nil {
		u.version, err = a.Files.PutRecord(ctx, u.path, 0, store.Record{Value: e.Encode()}, store.Effects{})
	}
	return u, err
}

// findUpload returns an upload that has not expired.
func (a tusRoutes) findUpload(ctx context.Context, id string) (*openUpload, error) {
	u := &openUpload{id: id}
	var err error
	if u.path, err = uploadPath(id); err != nil {
		return nil, err
	}
	if u.entry, u.version, err = a.Files.Find(ctx, u.path); err != nil {
		if tree.IsNotFound(err) {
			err = errTusMissing
		}
		return nil, err
	}
	_, u.done = u.entry.Extended[tusDone]
	u.length, err = strconv.ParseInt(u.entry.Extended[tusLength], 10, 64)
	return u, err
}

// endUpload aborts an upload, or removes the entry of a completed upload.
func (a tusRoutes) endUpload(ctx context.Context, id string) error {
	return retry.While(tree.IsConflict, func() error {
		u, err := a.findUpload(ctx, id)
		if err != nil {
			return err
		}
		err = a.Store.Remove(ctx, u.path, u.version, store.Effects{Drops: u.entry.FIDs()})
		if err == nil {
			a.Chunks.Collect()
		}
		return err
	})
}

// uploadRequest rebuilds the request that started the upload.
func (a tusRoutes) uploadRequest(u *openUpload) (*request, error) {
	q := &request{Write: tree.Write{Path: store.Path(u.entry.Extended[tusPath]), Started: u.entry.Crtime, Born: u.entry.Crtime}}
	if err := a.parseQuery(q, u.entry.Extended[tusQuery]); err != nil {
		return nil, err
	}
	for name, value := range u.entry.Extended {
		if tree.IsTag(name) || tree.IsKept(name) {
			q.Tags = tree.Merge(q.Tags, map[string]string{name: value})
		}
	}
	a.Rules.Place(&q.Write, nil)
	q.TTL, q.Place.TTL = u.entry.TTL, u.entry.TTL.String() // ignore later rule changes: no chunk may expire before the file
	return q, nil
}

// uploadExpires returns the expiry time of an upload whose last part arrived at the time part. The upload waits resumeTime for the next part, but not
// beyond the file's time to live. That time counts from begun, as it does for the first chunk.
func uploadExpires(part, begun time.Time, ttl blob.TTL) int64 {
	until := part.Add(resumeTime)
	if end := begun.Add(ttl.Duration()); !ttl.IsZero() && end.Before(until) {
		until = end
	}
	return until.Unix()
}

// receive appends a request's body to an upload. If the connection breaks, the bytes that have arrived are kept.
func (a tusRoutes) receive(r *call, u *openUpload) (*openUpload, error) {
	q, err := a.uploadRequest(u)
	if err != nil {
		return nil, err
	}
	sum, want, err := checksumOf(r.header("Upload-Checksum"))
	if err != nil {
		return nil, err
	}
	body := io.LimitReader(r.body(), u.length-u.size())
	for {
		step := &uploadStep{r: body, left: uploadStepBytes, until: time.Now().Add(a.cfg.FillTime)}
		if sum != nil { // with a checksum, nothing is committed until the whole body is verified
			step.r, step.left, step.until = io.TeeReader(body, sum), math.MaxInt64, time.Time{}
		}
		in, err := a.Chunks.Write(r.ctx, step, -1, q.Place, q.ChunkBytes, blobMime(u.entry.Mime, q))
		if err != nil {
			return nil, err
		}
		if sum != nil && !bytes.Equal(sum.Sum(nil), want) {
			in.Abort()
			return nil, errors.Join(step.err, errChecksum)
		}
		if u, err = a.extendUpload(r.ctx, u, &in); err != nil {
			return nil, err
		}
		if step.err != nil {
			return nil, fmt.Errorf("%w: %w", chunks.ErrSource, step.err)
		}
		if step.ended {
			return u, nil
		}
	}
}

// extendUpload adds chunks to an upload, if it still ends where they begin.
func (a tusRoutes) extendUpload(ctx context.Context, u *openUpload, in *chunks.Pending) (*openUpload, error) {
	if in.Size == 0 {
		return u, nil
	}
	offset := u.size()
	_, err := a.Files.Commit(ctx, in, tree.Change{
		Path: u.path,
		Check: func(_ *tree.Entry, err error) error {
			if tree.IsNotFound(err) {
				return errTusMissing
			}
			return err
		},
		Compose: func(old *tree.Entry) (*tree.Entry, store.Effects, error) {
			if old.Size() != offset || old.Extended[tusDone] != "" {
				return nil, store.Effects{}, errTusOffset
			}
			e := *old
			e.Chunks, e.MD5 = slices.Concat(old.Chunks, in.Chunks), nil
			if offset == 0 {
				e.MD5 = in.MD5[:]
				e.Mime += in.Mime
			}
			e.Expires = uploadExpires(a.Files.Latest(), e.Crtime, e.TTL)
			return &e, store.Effects{}, tree.CheckSize(&e)
		},
	}, u.entry, u.version)
	if err != nil {
		return nil, err
	}
	return a.findUpload(ctx, u.id)
}

// notInBucket refuses a path inside an S3 bucket.
func (a tusRoutes) notInBucket(ctx context.Context, path store.Path) error {
	in, _, err := a.Buckets.BucketAt(ctx, path)
	if err == nil && in != nil {
		err = fmt.Errorf("%w: use a multipart upload at the S3 gateway", errNoMeaning)
	}
	return err
}

// complete turns a fully received upload into a file in one change. It replaces any existing file.
func (a tusRoutes) complete(ctx context.Context, u *openUpload) error {
	q, err := a.uploadRequest(u)
	if err != nil {
		return err
	}
	if err := a.notInBucket(ctx, q.Path); err != nil { // the directory may have become a bucket meanwhile
		return err
	}
	var raced, renamed bool
	err = retry.While(func(error) bool { return raced }, func() error {
		raced = false
		old, target, err := a.Files.Find(ctx, q.Path)
		if err = q.Condition.CheckTarget(old, err); err != nil && !tree.IsNotFound(err) {
			return err
		}
		e, effects, err := q.Compose(a.Files.Now(), u.entry.Mime, &chunks.Pending{Chunks: u.entry.Chunks}, old)
		if err != nil {
			return err
		}
		if e.MD5 = u.entry.MD5; u.length == 0 {
			empty := md5.Sum(nil) //nolint:gosec // see the import
			e.MD5 = empty[:]
		}
		err = a.Files.RenameTo(ctx, u.path, u.version, q.Path, target, e.Encode(), effects)
		if renamed = err == nil; !tree.IsConflict(err) && !tree.IsNotFound(err) {
			return err
		}
		now, failure := a.findUpload(ctx, u.id) // another request may have completed it
		if failure != nil || now.done {
			return failure
		}
		u.entry, u.version, raced = now.entry, now.version, true
		return err
	})
	if !renamed {
		return err
	}
	a.Chunks.Collect()
	// Keep a marker for a client that missed the response and asks again. If the marker can't be written, that client uploads the file again.
	left := *u.entry
	left.Chunks, left.MD5, left.Extended = nil, nil, tree.Merge(u.entry.Extended, map[string]string{tusDone: "true"})
	_, _ = a.Files.PutRecord(ctx, u.path, 0, store.Record{Value: left.Encode()}, store.Effects{})
	u.done = true
	return nil
}

// uploadStep reads the part of a body that is added to an upload in one change. A broken body ends the step with io.EOF, too, so that the received
// bytes are kept.
type uploadStep struct {
	r     io.Reader
	left  int64
	until time.Time // zero for no limit
	ended bool      // the body has ended
	err   error     // the error that broke the body
}

func (s *uploadStep) Read(b []byte) (int, error) {
	if s.ended || s.left == 0 || !s.until.IsZero() && time.Now().After(s.until) {
		return 0, io.EOF
	}
	n, err := s.r.Read(b[:min(int64(len(b)), s.left)])
	s.left -= int64(n)
	if err != nil {
		s.ended = true
		if err != io.EOF {
			s.err = err
		}
		return n, io.EOF
	}
	return n, nil
}

// checksumOf parses an Upload-Checksum: an algorithm, and the sum in base64. It returns a nil hash if the header is empty.
func checksumOf(text string) (sum hash.Hash, want []byte, err error) {
	if text == "" {
		return nil, nil, nil
	}
	name, coded, _ := strings.Cut(text, " ")
	switch name {
	case "md5":
		sum = md5.New() //nolint:gosec // see the import
	case "sha1":
		sum = sha1.New() //nolint:gosec // see the import
	case "sha256":
		sum = sha256.New()
	default:
		return nil, nil, fmt.Errorf("%w: Upload-Checksum %.40q: md5, sha1 and sha256 are known", tree.ErrParameter, name)
	}
	if want, err = base64.StdEncoding.DecodeString(coded); err != nil || len(want) != sum.Size() {
		return nil, nil, fmt.Errorf("%w: Upload-Checksum has no %s in base64", tree.ErrParameter, name)
	}
	return sum, want, nil
}
