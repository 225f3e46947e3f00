package blobapi

import (
	"errors"
	"strconv"

	"github.com/valyala/fasthttp"

	"weed/internal/blob"
	"weed/internal/http/httpx"
	"weed/replica"
	"weed/replication"
	"weed/storage"
	"weed/volume/internal/core"
	"weed/volume/internal/httperr"
)

// delete answers DELETE of a blob with the length of its content. The chunks of a manifest are deleted first, so that a delete that fails
// half-way can be repeated. With cm=false the chunks stay.
func (s *Handler) delete(ctx *fasthttp.RequestCtx, path []byte) {
	if isFragment(ctx) {
		s.deleteFragment(ctx, path)
		return
	}
	p, v, ok := s.find(ctx, path)
	if !ok {
		return
	}
	if httpx.Abandoned(ctx) { // a newer blob may have been put meanwhile
		s.fail(ctx, httperr.ErrAbandoned)
		return
	}
	if s.passOn(ctx, p.Volume, nil) {
		return
	}
	var b *storage.Blob
	err := s.node.Current(v.Member(), v, p.Key)
	if err == nil {
		err = s.doHealed(v, &p, func() (err error) {
			b, err = v.Stat(p.Key, p.Cookie)
			return err
		})
	}
	if err != nil {
		s.failDelete(ctx, v, &p, err)
		return
	}
	followed := b.Manifest && !isFalse(ctx.QueryArgs().Peek("cm"))
	total := int64(0)
	if followed {
		m, err := readManifest(b)
		if err == nil {
			err = wantedBy(ctx).check(v, &p)
		}
		if err == nil {
			total, err = m.Size, s.chunks.deleteChunks(m)
		}
		if err != nil {
			s.fail(ctx, err)
			return
		}
	}
	var size int64
	err = s.write(wantedBy(ctx), v, &p, func() (err error) {
		size, err = v.Delete(p.Key, p.Cookie)
		return err
	})
	if errors.Is(err, replication.ErrNotPrimary) && s.passOn(ctx, p.Volume, nil) {
		return
	}
	if err != nil {
		s.failDelete(ctx, v, &p, err)
		return
	}
	if followed {
		size = total
	}
	answerJSON(ctx, fasthttp.StatusAccepted, sizeBody(size))
}

// failDelete sends the error of a delete. A missing blob gets the response that clients of this API expect. A lost blob is deleted
// after all, unless the request has conditions, which can't be checked.
func (s *Handler) failDelete(ctx *fasthttp.RequestCtx, v *replica.Volume, p *blob.Path, err error) {
	if core.IsDamage(err) && wantedBy(ctx) == nil {
		if err = s.healer.DeleteLost(v, p, err); err == nil {
			answerJSON(ctx, fasthttp.StatusAccepted, sizeBody(0))
			return
		}
	}
	if errors.Is(err, storage.ErrNotFound) {
		answerJSON(ctx, fasthttp.StatusNotFound, sizeBody(0))
		return
	}
	s.fail(ctx, err)
}

func sizeBody(size int64) []byte {
	return append(strconv.AppendInt([]byte(`{"size":`), size, 10), '}')
}
