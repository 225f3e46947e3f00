package filer

import (
	"context"
	"crypto/md5" //nolint:gosec // an ETag, not a signature
	"errors"
	"fmt"
	"io/fs"
	"math"
	"net/http"
	"slices"
	"strconv"
	"time"

	"weed/filer/store"
	"weed/internal/httpx"
)

const (
	defaultFileMode = fs.FileMode(0o644)
	defaultDirMode  = fs.FileMode(0o755)

	maxConflicts = 1000 // changes of one path by others that a write lives through
)

// put stores a file, appends to one, or makes a directory.
func (f *Filer) put(r *call, path store.Path, dir bool) {
	ctx := r.ctx
	if dir && r.length() == 0 && r.header("Content-Disposition") == "" {
		f.makeDir(r, path)
		return
	}
	q := &request{path: path, started: f.now()}
	err := f.parse(q, r)
	var old *Entry
	var version store.Version
	if err == nil && !dir { // what can be refused is refused before the body comes
		old, version, err = f.find(ctx, path)
		if err = f.checkTarget(q, r.method, old, err); errors.Is(err, store.ErrNotFound) {
			err = nil
		}
	}
	var c *content
	if err == nil {
		c, err = f.open(r)
	}
	if err != nil {
		f.fail(r, err)
		return
	}
	defer c.close()
	if dir {
		f.putInto(r, q, path, c, f.putFile(r))
		return
	}
	if err = f.putContent(ctx, q, r.method, c, old, version, c.finish); err != nil {
		f.fail(r, err)
		return
	}
	f.answerWritten(r, q)
}

// putContent stores a content at the path of q, where old is. whole checks the body when it has been read.
func (f *Filer) putContent(ctx context.Context, q *request, method string, c *content, old *Entry, version store.Version, whole func([md5.Size]byte) error) error {
	f.place(q, old)
	in, err := f.ingest(ctx, c.r, c.size, q.place, q.chunkBytes, blobMime(c.mime, q))
	if err != nil {
		return err
	}
	if err = whole(in.md5); err != nil {
		f.claims.abandon(in.slots...)
		return err
	}
	q.written = entryWritten{name: baseName(q.path), size: in.size}
	return f.keep(ctx, q, method, c.mime, &in, old, version)
}

func (f *Filer) answerWritten(r *call, q *request) {
	r.set("ETag", q.kept.etag())
	answerJSON(r, http.StatusCreated, q.written.json())
}

// entryWritten is what a write answers.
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

// maxUnixSeconds is the last second that a record can tell.
const maxUnixSeconds = math.MaxInt64/1_000_000_000 - 1

// find returns the entry at a path; one that has expired is not there, but has its version, and its chunks are
// returned along with store.ErrNotFound.
func (f *Filer) find(ctx context.Context, path store.Path) (*Entry, store.Version, error) {
	if path == "/" {
		return &Entry{Mode: fs.ModeDir | defaultDirMode}, 0, nil
	}
	rec, err := f.store.Find(ctx, path)
	if err != nil {
		return nil, 0, err
	}
	e, err := decodeEntry(rec.Value)
	if err != nil {
		return nil, 0, fmt.Errorf("%s: %w", path, err)
	}
	if e.expired(f.now()) {
		return e, rec.Version, store.ErrNotFound
	}
	return e, rec.Version, nil
}

// directoryTag stands for the entity tag of a directory: it has none that a client could name, so only `*` matches.
const directoryTag = "\"\x00\""

// keep writes the entry of a content that was uploaded. old and version are what was at the path before the upload.
func (f *Filer) keep(ctx context.Context, q *request, method, mime string, in *ingested, old *Entry, version store.Version) (err error) {
	q.kept, err = f.commit(ctx, in, change{
		path:    q.path,
		check:   func(old *Entry, err error) error { return f.checkTarget(q, method, old, err) },
		compose: func(old *Entry) (*Entry, store.Effects, error) { return f.compose(q, mime, in, old) },
	}, old, version)
	return err
}

// change is how uploaded chunks come into the tree.
type change struct {
	path store.Path
	// check refuses what is at the path by now, and what find said about it. That nothing is there is no refusal.
	check func(old *Entry, err error) error
	// compose makes the entry, in place of old, which may be nil or expired.
	compose func(old *Entry) (*Entry, store.Effects, error)
}

// commit carries a change out, whatever others do to the path meanwhile, and settles the slots of the upload, whatever comes
// of it. old and version are what was there when it was looked at.
func (f *Filer) commit(ctx context.Context, in *ingested, c change, old *Entry, version store.Version) (*Entry, error) {
	uses := make([]store.Use, len(in.slots))
	for i, s := range in.slots {
		uses[i] = s.use()
	}
	for tries := 0; ; tries++ {
		e, effects, err := c.compose(old)
		if err == nil {
			effects.Uses = uses
			_, err = f.putRecord(ctx, c.path, version, store.Record{Value: e.encode()}, effects)
		}
		switch {
		case err == nil:
			f.claims.settle(in.slots...)
			if len(effects.Drops) > 0 {
				f.drops.poke()
			}
			return e, nil
		case errors.Is(err, store.ErrClaimLost):
			f.claims.giveUpAll(f.now())
		case isConflict(err) && tries < maxConflicts:
			old, version, err = f.find(ctx, c.path)
			if err = c.check(old, err); err == nil || isNotFound(err) {
				continue
			}
		}
		f.claims.abandon(in.slots...)
		return nil, err
	}
}

// compose makes the entry that a write leaves behind, in place of old, which may be nil or expired.
func (f *Filer) compose(q *request, mime string, in *ingested, old *Entry) (*Entry, store.Effects, error) {
	now := f.now()
	mtime := q.mtime
	if mtime.IsZero() {
		mtime = now
	}
	var effects store.Effects
	if old != nil && old.expired(now) {
		effects.Drops = old.fids()
		old = nil
	}
	if old != nil && q.keeps(old) {
		e, err := q.extend(old, mime, in)
		if err == nil {
			e.Mtime = mtime
			effects.Drops = append(effects.Drops, without(old.fids(), e.fids())...)
		}
		return e, effects, err
	}
	e := &Entry{Mtime: mtime, Crtime: now, Mode: q.mode, Mime: mime + in.mime, Replication: q.place.replication,
		Collection: q.place.collection, TTL: q.ttl, MD5: in.md5[:], Extended: q.tags, Chunks: in.chunks}
	if d := q.ttl.Duration(); d > 0 {
		if e.Expires = q.started.Add(d).Unix(); e.expired(now) {
			return nil, store.Effects{}, fmt.Errorf("%w ttl: it was over before all of the file had come", errParameter)
		}
	}
	if q.kind == overlays {
		e.Chunks = overlay(nil, q.offset, in.chunks)
		if q.offset > 0 { // what the middle looks like says nothing
			e.Mime = mime
		}
	}
	if old != nil {
		e.Crtime, e.UID, e.GID = old.Crtime, old.UID, old.GID
		if !q.hasMode {
			e.Mode = old.Mode
		}
		if q.kind == overlays { // parts that came at the same time stay
			e.Chunks = overlay(since(old.Chunks, q.started), 0, in.chunks)
		}
		effects.Drops = append(effects.Drops, without(old.fids(), e.fids())...)
	}
	if len(e.Chunks) != len(in.chunks) {
		e.MD5 = nil
	}
	return e, effects, tooLarge(e)
}

// extend returns old with the request's bytes in it.
func (q *request) extend(old *Entry, mime string, in *ingested) (*Entry, error) {
	if q.ttl != old.TTL { // it was replaced during the upload
		return nil, errLifetime
	}
	e := *old
	if q.kind == overlays {
		e.Chunks = overlay(old.Chunks, q.offset, in.chunks)
		if q.offset == 0 && e.Mime == "" { // only the beginning says what it is
			e.Mime = mime + in.mime
		}
	} else {
		e.Chunks = slices.Concat(old.Chunks, in.chunks)
	}
	switch {
	case len(in.chunks) == 0:
	case len(e.Chunks) == len(in.chunks): // nothing else is left
		e.MD5 = in.md5[:]
	default:
		e.MD5 = nil
	}
	e.Extended = merge(old.Extended, q.tags)
	return &e, errors.Join(checkTags(e.Extended), tooLarge(&e))
}

// chunkValueBytes is what a chunk that is a blob takes in a value, at most.
const chunkValueBytes = 48

// tooLarge refuses an entry whose value may exceed what a store takes.
func tooLarge(e *Entry) error {
	chunkBytes := chunkValueBytes
	if slices.ContainsFunc(e.Chunks, func(c Chunk) bool { return !c.IsBlob() }) {
		chunkBytes = 64
	}
	if len(e.Chunks)*chunkBytes > store.MaxValueBytes-128<<10 {
		return errTooManyParts
	}
	return nil
}

// makeDir answers a request for a directory, which may be there.
func (f *Filer) makeDir(r *call, path store.Path) {
	if err := f.ensureDir(r.ctx, path); err != nil {
		f.fail(r, err)
		return
	}
	answerJSON(r, http.StatusCreated, entryWritten{name: baseName(path)}.json())
}

// unixSeconds is a time as Last-Modified tells it: not later than the answer's own date.
func unixSeconds(t, now time.Time) int64 { return min(t.Unix(), now.Unix()) }
