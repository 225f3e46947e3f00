package adminapi

import (
	"context"
	"fmt"
	"io"
	"math"
	"strconv"
	"strings"

	"github.com/valyala/fasthttp"

	"weed/internal/blob"
	"weed/internal/disk/iosched"
	"weed/internal/erasure/columnclient"
	"weed/internal/http/httpx"
	"weed/internal/wire"
	"weed/storage"
	"weed/storage/record"
	"weed/volume/internal/columns"
	"weed/volume/internal/core"
)

// postColumn runs a step of a column.
func (s *handler) postColumn(ctx *fasthttp.RequestCtx) {
	var command wire.ColumnCommand
	if err := s.readCommand(ctx, &command); err != nil {
		s.fail(ctx, err)
		return
	}
	status := s.cfg.Columns.Request(command)
	httpx.JSON(ctx, fasthttp.StatusOK, &status)
}

// queriedColumn reads volumeId, set and epoch, and those of some more numbers that the request has.
func queriedColumn(args *fasthttp.Args, more map[string]*uint64) (name columns.Name, err error) {
	more["set"], more["epoch"] = &name.Set, &name.Epoch
	for parameter, number := range more {
		if text := args.Peek(parameter); len(text) > 0 {
			if *number, err = strconv.ParseUint(string(text), 10, 64); err != nil {
				return name, fmt.Errorf("%w %s: give a decimal number", core.ErrParameter, parameter)
			}
		}
	}
	id, err := unsigned(args, "volumeId", math.MaxUint32)
	name.ID = blob.VolumeID(id)
	return name, err
}

// getColumnKeys serves wire.PathColumnKeys.
func (s *handler) getColumnKeys(ctx *fasthttp.RequestCtx) {
	var page wire.ColumnKeys
	var after, until uint64 = 0, math.MaxUint64
	name, err := queriedColumn(ctx.QueryArgs(), map[string]*uint64{"after": &after, "until": &until})
	if err == nil {
		page, err = s.cfg.Columns.Keys(name, after, until)
	}
	if err != nil {
		s.fail(ctx, err)
		return
	}
	httpx.JSON(ctx, fasthttp.StatusOK, &page)
}

// getFragment serves wire.PathColumnFragment.
func (s *handler) getFragment(ctx *fasthttp.RequestCtx) {
	var key uint64
	var b *storage.Blob
	args := ctx.QueryArgs()
	name, err := queriedColumn(args, map[string]*uint64{"key": &key})
	if err == nil {
		class, _ := iosched.ParseClass(string(args.Peek(wire.ClassParam)))
		b, err = s.cfg.Columns.Open(context.Background(), name, blob.Key(key), class, args.GetBool("runs"))
	}
	if err != nil {
		s.fail(ctx, err)
		return
	}
	ctx.SetContentType("application/octet-stream")
	ctx.Response.Header.Set(wire.HeaderFragment, columnclient.HeaderOf(b.Cookie, b.Pairs))
	ctx.Response.SetBodyStream(fragmentBody{io.NewSectionReader(b, 0, b.DataSize())}, int(b.DataSize()))
}

// fragmentBody sends a fragment through one pooled buffer. fasthttp's own buffer would cost a read and a TLS record for each 4 KiB.
type fragmentBody struct{ io.Reader }

func (f fragmentBody) WriteTo(w io.Writer) (int64, error) {
	buf := record.Scratch.Get().(*[]byte)
	defer record.Scratch.Put(buf)
	return io.CopyBuffer(struct{ io.Writer }{w}, f.Reader, *buf)
}

// postSuspect serves wire.PathColumnSuspect.
func (s *handler) postSuspect(ctx *fasthttp.RequestCtx) {
	fid, err := blob.ParseFileID(string(ctx.QueryArgs().Peek("fid")))
	if err == nil {
		err = s.cfg.Columns.Suspect(fid)
	}
	if err != nil {
		s.fail(ctx, err)
		return
	}
	httpx.JSON(ctx, fasthttp.StatusOK, struct{}{})
}

// postColumnDelete serves wire.PathColumnDelete.
func (s *handler) postColumnDelete(ctx *fasthttp.RequestCtx) {
	var sizes map[string]int64
	name, err := queriedColumn(ctx.QueryArgs(), map[string]*uint64{})
	if err == nil {
		sizes, err = s.cfg.Columns.Delete(name, strings.Split(string(ctx.QueryArgs().Peek("fids")), ";"))
	}
	if err != nil {
		s.fail(ctx, err)
		return
	}
	httpx.JSON(ctx, fasthttp.StatusOK, sizes)
}
