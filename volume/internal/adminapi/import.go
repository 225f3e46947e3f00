package adminapi

import (
	"fmt"
	"math"

	"github.com/valyala/fasthttp"

	"weed/internal/blob"
	"weed/internal/http/httpx"
	"weed/storage"
	"weed/storage/offline"
	"weed/volume/internal/core"
)

// postImport answers wire.PathVolumeImport. The masters adopt the volume when they hear of it.
func (s *handler) postImport(ctx *fasthttp.RequestCtx) {
	if err := s.importVolume(ctx); err != nil {
		s.fail(ctx, err)
		return
	}
	s.node.Changed()
	httpx.JSON(ctx, fasthttp.StatusOK, struct{}{})
}

func (s *handler) importVolume(ctx *fasthttp.RequestCtx) error {
	args, length, body := ctx.QueryArgs(), int64(ctx.Request.Header.ContentLength()), httpx.Stream(ctx)
	id, err := unsigned(args, "volumeId", math.MaxUint32)
	if err != nil || id == 0 || length <= 0 || body == nil {
		return fmt.Errorf("%w: give a volumeId, and a log with its Content-Length", core.ErrParameter)
	}
	v, err := s.node.Store.Import(blob.VolumeID(id), string(args.Peek("collection")), uint64(length), func(f storage.Files) error {
		return offline.Receive(f, body, length, args.GetBool("damaged"))
	})
	if err != nil {
		return err
	}
	s.node.Log.Info("volume restored", "volume", id, "collection", v.Collection())
	return s.group(v, nil)
}
