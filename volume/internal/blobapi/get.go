package blobapi

import (
	"bytes"
	"errors"
	"sync"

	"github.com/valyala/fasthttp"

	"weed/client"
	"weed/internal/blob"
	"weed/internal/erasure/stripe"
	"weed/replica"
	"weed/storage"
	"weed/volume/internal/core"
)

// CopyLimitBytes is the size up to which a blob is read into memory and copied into the response. Larger blobs go from the page cache to the
// socket without passing through this process.
const CopyLimitBytes = 64 << 10

// reader is the scratch memory of one GET.
type reader struct {
	needle storage.Needle
	buf    []byte
	text   []byte
	lent   bytes.Reader // what a client in this process reads
	held   *heldData    // see findCoded
	blocks []byte       // see rangeByBlocks
}

var readers = sync.Pool{New: func() any { return new(reader) }}

func (r *reader) release() {
	r.needle, r.blocks = storage.Needle{}, nil
	r.lent.Reset(nil)
	r.dropHeld()
	if cap(r.buf) > 2*CopyLimitBytes { // the blob was replaced by a large one in the middle
		r.buf = nil
	}
	readers.Put(r)
}

// get answers GET and HEAD of a blob.
func (s *Handler) get(ctx *fasthttp.RequestCtx, path []byte) {
	p, err := blob.ParsePath(path)
	if err != nil {
		s.fail(ctx, err)
		return
	}
	v, ok := s.node.Store.Volume(p.Volume)
	if isFragment(ctx) {
		if err := admitFragment(ctx, v, stripe.Read); err != nil {
			s.fail(ctx, err)
			return
		}
	}
	if !ok {
		s.redirect(ctx, p.FileID)
		return
	}
	r := readers.Get().(*reader)
	defer r.release()
	copied := v.Member() // not by its id: a copy that a move has just deleted would pass for the only copy
	whole := len(ctx.URI().QueryString())+len(ctx.Request.Header.PeekCanonical(headerRange)) == 0
	if !whole {
		r.blocks = rangeByBlocks(ctx)
	}
	c, ok, err := s.lookUp(r, copied, v, &p, whole)
	if ok && err != nil {
		if s.healer.HealAfter(v, &p, err) {
			c, ok, err = s.lookUp(r, copied, v, &p, whole)
		}
		if ok && copied != nil && core.IsDamage(err) && s.answerFromOther(ctx, copied, p.FileID) {
			s.healer.NoteFailedRead(v, p.Key, true)
			return
		}
	}
	if !ok {
		s.redirectUnsure(ctx, copied, p.FileID)
		return
	}
	if err != nil {
		if core.IsDamage(err) {
			s.healer.NoteFailedRead(v, p.Key, copied != nil)
		}
		s.fail(ctx, err)
		return
	}
	if c.needle.Manifest && !isFalse(ctx.QueryArgs().Peek("cm")) {
		s.getManifest(ctx, &p, &c, r)
		return
	}
	if len(ctx.URI().QueryString()) > 0 && s.sendResized(ctx, &p, &c, r) {
		return
	}
	s.send(ctx, &p, &c, r)
}

// lookUp finds a blob for a read. whole says that all of it is sent as it is. It returns false if this copy may be stale.
func (s *Handler) lookUp(r *reader, copied *replica.Member, v *replica.Volume, p *blob.Path, whole bool) (c content, ok bool, err error) {
	resets := v.Resets()
	if err := s.node.Current(copied, v, p.Key); err != nil {
		return c, false, err
	}
	var done bool
	if whole {
		c, done, err = s.findCoded(r, v, p)
	}
	if !done {
		c, err = r.find(v, p)
	}
	if key, cookie := p.Key, p.Cookie; c.blob != nil {
		c.onFailure = func(err error) {
			s.node.Log.Error("a download was interrupted, because its blob is no longer intact", "volume", v.ID(), "error", err)
			if _, err := v.Open(key, cookie); core.IsDamage(err) { // else it was repaired or replaced meanwhile
				s.healer.NoteFailedRead(v, key, false)
			}
		}
	}
	return c, v.Resets() == resets, err // else the log was reset meanwhile, and may lack anything
}

// find looks a blob up in a volume.
func (r *reader) find(v *replica.Volume, p *blob.Path) (c content, err error) {
	if size, _ := v.SizeOf(p.Key); size <= CopyLimitBytes { // Get also says why a blob is not there
		r.needle, r.buf, err = v.Get(p.Key, p.Cookie, r.buf)
		return content{needle: &r.needle, size: int64(len(r.needle.Data))}, err
	}
	b, err := r.open(v, p.FileID)
	if err != nil {
		return c, err
	}
	return content{needle: &b.Needle, blob: b, size: b.DataSize()}, nil
}

func isNotFound(err error) bool {
	return errors.Is(err, storage.ErrNotFound) || errors.Is(err, client.ErrNotFound)
}
