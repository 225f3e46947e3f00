package filer

import (
	"bytes"
	"context"
	"crypto/md5"  //nolint:gosec // checksums that clients choose
	"crypto/sha1" //nolint:gosec // the same
	"crypto/sha256"
	"encoding/base64"
	"errors"
	"fmt"
	"hash"
	"io"
	"math"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"

	"weed/filer/store"
	"weed/internal/blob"
)

// uploadsDir holds the uploads that can be resumed. Each is a file like others, out of sight, that grows and in the end is
// renamed to its path: so it is there for all filers on the store, its chunks are never lost or leaked, and it expires.
const uploadsDir store.Path = "/.weed/uploads"

// What an open upload's entry says besides that of a file.
const (
	tusPath     = "Tus-Path"
	tusLength   = "Tus-Length"
	tusQuery    = "Tus-Query"
	tusMetadata = "Tus-Metadata"
	tusDone     = "Tus-Done" // it was completed, and is kept for clients that have not heard of it
)

// resumeTime is how long an upload waits for its next part.
const resumeTime = 7 * 24 * time.Hour

// uploadStepBytes are added to an upload at a time: what a crash may take away.
const uploadStepBytes = 64 << 20

// openUpload is an upload that can be resumed.
type openUpload struct {
	id      string
	path    store.Path // of its entry
	entry   *Entry
	version store.Version
	length  int64 // that it will have
	done    bool
}

// size returns the bytes that are there.
func (u *openUpload) size() int64 {
	if u.done {
		return u.length
	}
	return u.entry.Size()
}

func (u *openUpload) expires() time.Time { return time.Unix(u.entry.Expires, 0) }

// beginUpload opens an upload for what q asks for.
func (f *Filer) beginUpload(ctx context.Context, q *request, query, mime, metadata string, length int64) (*openUpload, error) {
	if length/q.chunkBytes*chunkValueBytes > store.MaxValueBytes-128<<10 {
		return nil, errTooManyParts
	}
	f.place(q, nil)
	e := &Entry{Mtime: q.started, Crtime: q.started, Mode: q.mode, Mime: mime, TTL: q.ttl, Expires: uploadExpires(q.started, q.started, q.ttl),
		Extended: merge(q.tags, map[string]string{tusPath: string(q.path), tusLength: strconv.FormatInt(length, 10), tusQuery: query, tusMetadata: metadata})}
	if err := checkTags(e.Extended); err != nil {
		return nil, err
	}
	u := &openUpload{id: newID() + newID(), entry: e, length: length}
	var err error
	if u.path, err = uploadPath(u.id); err == nil {
		u.version, err = f.putRecord(ctx, u.path, 0, store.Record{Value: e.encode()}, store.Effects{})
	}
	return u, err
}

// findUpload returns an upload that has not expired.
func (f *Filer) findUpload(ctx context.Context, id string) (*openUpload, error) {
	u := &openUpload{id: id}
	var err error
	if u.path, err = uploadPath(id); err != nil {
		return nil, err
	}
	if u.entry, u.version, err = f.find(ctx, u.path); err != nil {
		if isNotFound(err) {
			err = errTusMissing
		}
		return nil, err
	}
	_, u.done = u.entry.Extended[tusDone]
	u.length, err = strconv.ParseInt(u.entry.Extended[tusLength], 10, 64)
	return u, err
}

// endUpload gives an upload up, or forgets one that was completed.
func (f *Filer) endUpload(ctx context.Context, id string) error {
	for tries := 0; ; tries++ {
		u, err := f.findUpload(ctx, id)
		if err != nil {
			return err
		}
		err = f.store.Remove(ctx, u.path, u.version, store.Effects{Drops: u.entry.fids()})
		if err == nil {
			f.drops.poke()
		}
		if !isConflict(err) || tries == maxConflicts {
			return err
		}
	}
}

// uploadRequest returns what the upload was begun with.
func (f *Filer) uploadRequest(u *openUpload) (*request, error) {
	q := &request{path: store.Path(u.entry.Extended[tusPath]), started: u.entry.Crtime}
	if err := f.parseQuery(q, u.entry.Extended[tusQuery]); err != nil {
		return nil, err
	}
	for name, value := range u.entry.Extended {
		if isTag(name) || isKept(name) {
			q.tags = merge(q.tags, map[string]string{name: value})
		}
	}
	f.place(q, nil)
	q.ttl, q.place.ttl = u.entry.TTL, u.entry.TTL.String() // whatever the rules say now: no part may be gone before the file
	return q, nil
}

// uploadExpires returns when an upload is given up whose last part came at a time. It waits for the next one, but not for
// longer than the file has to live: that counts from the beginning, as its first part does.
func uploadExpires(part, begun time.Time, ttl blob.TTL) int64 {
	until := part.Add(resumeTime)
	if end := begun.Add(ttl.Duration()); !ttl.IsZero() && end.Before(until) {
		until = end
	}
	return until.Unix()
}

// receive adds a request's body to an upload, as far as it comes: when the connection breaks, what has arrived stays.
func (f *Filer) receive(r *call, u *openUpload) (*openUpload, error) {
	q, err := f.uploadRequest(u)
	if err != nil {
		return nil, err
	}
	sum, want, err := checksumOf(r.header("Upload-Checksum"))
	if err != nil {
		return nil, err
	}
	body := io.LimitReader(r.body(), u.length-u.size())
	for {
		step := &uploadStep{r: body, left: uploadStepBytes, until: time.Now().Add(f.cfg.FillTime)}
		if sum != nil { // nothing counts before all of it is checked
			step.r, step.left, step.until = io.TeeReader(body, sum), math.MaxInt64, time.Time{}
		}
		in, err := f.ingest(r.ctx, step, -1, q.place, q.chunkBytes, blobMime(u.entry.Mime, q))
		if err != nil {
			return nil, err
		}
		if sum != nil && !bytes.Equal(sum.Sum(nil), want) {
			f.claims.abandon(in.slots...)
			return nil, errors.Join(step.err, errChecksum)
		}
		if u, err = f.extendUpload(r.ctx, u, &in); err != nil {
			return nil, err
		}
		if step.err != nil {
			return nil, fmt.Errorf("%w: %w", errSource, step.err)
		}
		if step.ended {
			return u, nil
		}
	}
}

// extendUpload adds chunks to an upload, if it still ends where they begin.
func (f *Filer) extendUpload(ctx context.Context, u *openUpload, in *ingested) (*openUpload, error) {
	if in.size == 0 {
		return u, nil
	}
	offset := u.size()
	_, err := f.commit(ctx, in, change{
		path: u.path,
		check: func(_ *Entry, err error) error {
			if isNotFound(err) {
				return errTusMissing
			}
			return err
		},
		compose: func(old *Entry) (*Entry, store.Effects, error) {
			if old.Size() != offset || old.Extended[tusDone] != "" {
				return nil, store.Effects{}, errTusOffset
			}
			e := *old
			e.Chunks, e.MD5 = slices.Concat(old.Chunks, in.chunks), nil
			if offset == 0 {
				e.MD5 = in.md5[:]
				e.Mime += in.mime
			}
			e.Expires = uploadExpires(f.now(), e.Crtime, e.TTL)
			return &e, store.Effects{}, tooLarge(&e)
		},
	}, u.entry, u.version)
	if err != nil {
		return nil, err
	}
	return f.findUpload(ctx, u.id)
}

// notInBucket refuses paths where an S3 bucket is.
func (f *Filer) notInBucket(ctx context.Context, path store.Path) error {
	in, _, err := f.bucketAt(ctx, path)
	if err == nil && in != nil {
		err = fmt.Errorf("%w: S3 has uploads in parts that can be resumed, at the gateway", errNoMeaning)
	}
	return err
}

// complete makes a file of an upload that is whole, in one change, in place of a file that is there.
func (f *Filer) complete(ctx context.Context, u *openUpload) error {
	q, err := f.uploadRequest(u)
	if err != nil {
		return err
	}
	if err := f.notInBucket(ctx, q.path); err != nil { // the directory may have become one
		return err
	}
	for tries := 0; ; tries++ {
		old, target, err := f.find(ctx, q.path)
		if err = f.checkTarget(q, http.MethodPost, old, err); err != nil && !isNotFound(err) {
			return err
		}
		e, effects, err := f.compose(q, u.entry.Mime, &ingested{chunks: u.entry.Chunks}, old)
		if err != nil {
			return err
		}
		if e.MD5 = u.entry.MD5; u.length == 0 {
			empty := md5.Sum(nil) //nolint:gosec // see the import
			e.MD5 = empty[:]
		}
		err = f.renameTo(ctx, u.path, u.version, q.path, target, e.encode(), effects)
		if err == nil {
			f.drops.poke()
			break
		}
		if !isConflict(err) && !isNotFound(err) || tries == maxConflicts {
			return err
		}
		now, err := f.findUpload(ctx, u.id) // another request may have completed it
		if err != nil || now.done {
			return err
		}
		u.entry, u.version = now.entry, now.version
	}
	// A client that did not get the answer asks what is there. If this can't be told, it uploads the file once more.
	left := *u.entry
	left.Chunks, left.MD5, left.Extended = nil, nil, merge(u.entry.Extended, map[string]string{tusDone: "true"})
	_, _ = f.putRecord(ctx, u.path, 0, store.Record{Value: left.encode()}, store.Effects{})
	u.done = true
	return nil
}

// uploadStep is as much of a body as is added to an upload at once. A body that breaks off ends it like others.
type uploadStep struct {
	r     io.Reader
	left  int64
	until time.Time // zero for no limit
	ended bool      // so has the body
	err   error     // that the body broke off with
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

// checksumOf reads an Upload-Checksum: an algorithm, and the sum in base64. Without one there is nothing to compare.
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
		return nil, nil, fmt.Errorf("%w: Upload-Checksum %.40q: md5, sha1 and sha256 are known", errParameter, name)
	}
	if want, err = base64.StdEncoding.DecodeString(coded); err != nil || len(want) != sum.Size() {
		return nil, nil, fmt.Errorf("%w: Upload-Checksum has no %s in base64", errParameter, name)
	}
	return sum, want, nil
}
