package adminapi

import (
	"math"

	"github.com/valyala/fasthttp"

	"weed/internal/http/httpx"
	"weed/internal/wire"
	"weed/replica"
	"weed/storage"
	"weed/volume/internal/httperr"
)

// latestPage is how many records one response describes. Each may cost a seek.
const latestPage = 1000

// serveUnmerged serves this server's unmerged copy to the server that compares it. See wire.PathVolumeUnmerged.
func (s *handler) serveUnmerged(ctx *fasthttp.RequestCtx) {
	if err := s.answerUnmerged(ctx, ctx.QueryArgs()); err != nil {
		s.fail(ctx, err)
	}
}

func (s *handler) answerUnmerged(ctx *fasthttp.RequestCtx, args *fasthttp.Args) error {
	v, err := s.queriedVolume(args)
	switch {
	case err != nil:
		return err
	case !v.Unmerged():
		return storage.ErrNotFound
	case ctx.IsPost():
		defer s.node.Changed()
		return s.node.Store.Yield(v.ID())
	}
	return answerRecords(ctx, v, args)
}

// answerRecords lists the records of a copy from an offset on, or with a length responds with its bytes.
func answerRecords(ctx *fasthttp.RequestCtx, v *replica.Volume, args *fasthttp.Args) error {
	offset, err := unsigned(args, "offset", math.MaxInt64/2)
	if err != nil {
		return err
	}
	if !args.Has("length") {
		var page []storage.Latest
		err = v.Latest(offset, func(l storage.Latest) bool {
			page = append(page, l)
			return len(page) < latestPage
		})
		httpx.JSON(ctx, fasthttp.StatusOK, page)
		return err
	}
	length, err := unsigned(args, "length", wire.MaxLogBytes)
	if err != nil {
		return err
	}
	b := make([]byte, length)
	if _, err = v.ReadFile(offset, b); err == nil {
		ctx.Response.SetBodyRaw(b)
	} else if offset+length > v.SizeBytes() { // the request is wrong, and the copy is not damaged
		return httperr.ErrBeyond
	}
	return err
}
