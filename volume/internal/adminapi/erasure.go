package adminapi

import (
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"strconv"

	"github.com/valyala/fasthttp"

	"weed/internal/blob"
	"weed/internal/disk/iosched"
	"weed/internal/disk/vfs"
	"weed/internal/erasure"
	"weed/internal/http/httpx"
	"weed/internal/wire"
	"weed/volume/internal/core"
)

// postErasure runs a step of erasure coding.
func (s *handler) postErasure(ctx *fasthttp.RequestCtx) {
	var order wire.ErasureOrder
	if err := s.readCommand(ctx, &order); err != nil {
		s.fail(ctx, err)
		return
	}
	status := s.cfg.Shards.Request(order)
	httpx.JSON(ctx, fasthttp.StatusOK, &status)
}

// getShards lists the shards of this server.
func (s *handler) getShards(ctx *fasthttp.RequestCtx) {
	all, revision := s.node.Shelf.List()
	list := wire.Shards{Hash: revision, Feeds: true, Shards: make([]wire.Shard, len(all))}
	for i, sh := range all {
		list.Shards[i] = wire.Shard{ID: uint32(sh.Volume), Code: sh.Code, Number: sh.Number, Data: sh.Data, Parity: sh.Parity, Bytes: sh.Bytes,
			Damaged: sh.Damaged}
	}
	httpx.JSON(ctx, fasthttp.StatusOK, &list)
}

// queriedCode reads volumeId and code.
func queriedCode(args *fasthttp.Args) (blob.VolumeID, uint64, error) {
	id, err := unsigned(args, "volumeId", math.MaxUint32)
	if err != nil {
		return 0, 0, err
	}
	code, err := strconv.ParseUint(string(args.Peek("code")), 10, 64)
	if err != nil {
		return 0, 0, fmt.Errorf("%w code: give its id as a decimal number", core.ErrParameter)
	}
	return blob.VolumeID(id), code, nil
}

// getCode describes a code.
func (s *handler) getCode(ctx *fasthttp.RequestCtx) {
	volume, id, err := queriedCode(ctx.QueryArgs())
	var code *erasure.Code
	if err == nil {
		code, err = s.cfg.Shards.Code(volume, id)
	}
	if err != nil {
		s.fail(ctx, err)
		return
	}
	httpx.JSON(ctx, fasthttp.StatusOK, code)
}

// getShard responds with a range of a shard.
func (s *handler) getShard(ctx *fasthttp.RequestCtx) {
	s.sendRange(ctx, func(volume blob.VolumeID, code uint64, p []byte, offset int64) error {
		args := ctx.QueryArgs()
		number, err := unsigned(args, "number", erasure.MaxShards-1)
		if err != nil {
			return err
		}
		id := erasure.ShardID{Volume: volume, Code: code, Number: int(number)}
		switch class, inBackground := iosched.ParseClass(string(args.Peek(wire.ClassParam))); {
		case args.Has("feed"):
			return s.cfg.Shards.Feed(context.Background(), class, id, p, offset)
		case inBackground || args.Has("cold"):
			return s.node.Shelf.ReadInPass(id, p, offset, s.node.Runs(context.Background(), s.node.Shelf.DirOf(id), class), args.Has("cold"))
		case args.Has("load"):
			length, err := unsigned(args, "load", erasure.MaxLoadBytes)
			if err != nil {
				return err
			}
			s.node.Shelf.Load(id, offset, length)
		}
		return s.node.Shelf.Read(id, p, offset)
	})
}

// getHead responds with a range of the head of a coded copy.
func (s *handler) getHead(ctx *fasthttp.RequestCtx) {
	s.sendRange(ctx, func(volume blob.VolumeID, code uint64, p []byte, offset int64) error {
		v, err := s.node.Volume(volume)
		if err != nil {
			return err
		}
		coding, coded := v.Coding()
		if !coded || coding.Code().ID != code {
			return core.ErrGeneration
		}
		if offset+int64(len(p)) > coding.Head().Size() {
			return fmt.Errorf("%w length: the head is shorter", core.ErrParameter)
		}
		// The checksums of the head show a bad page to the new copy, which then fetches the whole log.
		if n, _, err := vfs.ReadAround(coding.Head(), p, offset); n < len(p) {
			return err
		}
		return nil
	})
}

// sendRange responds with what read gives for volumeId, code, offset and length.
func (s *handler) sendRange(ctx *fasthttp.RequestCtx, read func(volume blob.VolumeID, code uint64, p []byte, offset int64) error) {
	args := ctx.QueryArgs()
	volume, code, err := queriedCode(args)
	offset, errOffset := unsigned(args, "offset", math.MaxInt64/2)
	length, errLength := unsigned(args, "length", erasure.ChunkBytes)
	if err = errors.Join(err, errOffset, errLength); err == nil {
		body := slices.Grow(ctx.Response.SwapBody(nil)[:0], int(length))[:length] // the response's own pooled buffer
		err = read(volume, code, body, offset)
		ctx.Response.SwapBody(body)
	}
	if err != nil {
		ctx.Response.ResetBody()
		s.fail(ctx, err)
		return
	}
	ctx.SetContentType("application/octet-stream")
}
