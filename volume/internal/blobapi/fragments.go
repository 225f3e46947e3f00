package blobapi

import (
	"errors"
	"fmt"
	"strconv"

	"github.com/valyala/fasthttp"

	"weed/internal/blob"
	"weed/internal/erasure/stripe"
	"weed/internal/http/httpx"
	"weed/internal/wire"
	"weed/replica"
	"weed/storage"
	"weed/volume/internal/core"
	"weed/volume/internal/httperr"
)

// The fragments of stripes use the routes of blobs, with wire.HeaderColumn.

var headerColumn = []byte(wire.HeaderColumn)

func isFragment(ctx *fasthttp.RequestCtx) bool {
	return len(ctx.Request.Header.PeekCanonical(headerColumn)) > 0
}

func epochOf(ctx *fasthttp.RequestCtx) (uint64, error) {
	return strconv.ParseUint(string(ctx.Request.Header.PeekCanonical(headerColumn)), 10, 64)
}

// isOfOtherSet is needed because masters with older records give out volume ids and epochs again. Releases up to 0.7.0 name no set.
func isOfOtherSet(ctx *fasthttp.RequestCtx, v *replica.Volume) bool {
	text := ctx.Request.Header.Peek(wire.HeaderSet)
	if len(text) == 0 {
		return false
	}
	set, err := strconv.ParseUint(string(text), 10, 64)
	return err != nil || set != 0 && set != v.Column().Set
}

// admitFragment returns why a request for a fragment is refused. v is nil if the volume is not here.
func admitFragment(ctx *fasthttp.RequestCtx, v *replica.Volume, op stripe.Operation) error {
	epoch, err := epochOf(ctx)
	switch {
	case err != nil:
		return fmt.Errorf("%w %s: give the epoch of the column as a decimal number", core.ErrParameter, wire.HeaderColumn)
	case v == nil, isOfOtherSet(ctx, v):
		return stripe.ErrOtherColumn
	}
	// A reopening raises the epochs before the masters record them. The log stays the same, so reads go on.
	if c := v.ColumnState(); op == stripe.Read && c != nil && epoch >= c.Epoch && epoch <= c.Reopened {
		return nil
	}
	return stripe.Admit(v.Column(), epoch, op)
}

// findColumn returns the fragment that a path names, and its column.
func (s *Handler) findColumn(ctx *fasthttp.RequestCtx, path []byte, op stripe.Operation) (blob.Path, *replica.Volume, error) {
	p, err := blob.ParsePath(path)
	if err != nil {
		return p, nil, err
	}
	v, _ := s.node.Store.Volume(p.Volume)
	return p, v, admitFragment(ctx, v, op)
}

// putFragment stores the body as it is, because the parity was computed from exactly these bytes. The caller sends the error.
func (s *Handler) putFragment(ctx *fasthttp.RequestCtx, path []byte) error {
	p, v, err := s.findColumn(ctx, path, stripe.Put)
	if err == nil {
		err = s.admit(v, &p, false)
	}
	if err == nil {
		err = s.cfg.ConfirmColumn(v)
	}
	if err != nil {
		return err
	}
	body, err := httpx.ReadBody(ctx, s.cfg.Budget, min(s.cfg.FileSizeLimitBytes, stripe.MaxBytes/2))
	if err != nil {
		return err
	}
	defer body.Release()
	if httpx.Abandoned(ctx) { // the stripe has gone to another set
		return httperr.ErrAbandoned
	}
	w := writers.Get().(*writer)
	defer s.release(w)
	w.body, w.needle = body, storage.Needle{Key: p.Key, Cookie: p.Cookie, Data: body.Bytes, LastModified: httpx.Date()}
	if w.needle.Pairs, err = pairsOf(&ctx.Request.Header); err != nil {
		return err
	}
	defer s.uncountIfStuck(v, w)()
	size := int64(len(w.needle.Data))
	epoch, _ := epochOf(ctx) // findColumn has checked it
	if err = s.notePut(v, size, v.PutFragment(&w.needle, epoch)); err == nil {
		w.answer(ctx, size)
	}
	return err
}

func (s *Handler) deleteFragment(ctx *fasthttp.RequestCtx, path []byte) {
	p, v, err := s.findColumn(ctx, path, stripe.Delete)
	var size int64
	if err == nil {
		_, _, _ = v.CookieOf(p.Key) // the writer then finds the record in memory, so puts don't wait for these seeks
		err = s.doHealed(v, &p, func() (err error) {
			size, err = v.DeleteFragment(p.Key, p.Cookie)
			return err
		})
	}
	switch {
	case err == nil:
		answerJSON(ctx, fasthttp.StatusAccepted, sizeBody(size))
	case errors.Is(err, storage.ErrNotFound):
		answerJSON(ctx, fasthttp.StatusNotFound, sizeBody(0))
	default:
		s.fail(ctx, err)
	}
}
