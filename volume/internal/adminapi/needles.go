package adminapi

import (
	"context"
	"errors"
	"math"

	"github.com/valyala/fasthttp"

	"weed/internal/http/httpx"
	"weed/internal/wire"
	"weed/replica"
	"weed/storage"
	"weed/volume/internal/blobapi"
	"weed/volume/internal/core"
	"weed/volume/internal/httperr"
)

const (
	// maxPageNeedles and maxPageBytes bound one response of getNeedles. maxPageBytes counts the strings in it.
	maxPageNeedles = 32 << 10
	maxPageBytes   = 8 << 20
)

// getNeedles lists live needles: see wire.PathVolumeNeedles.
func (s *handler) getNeedles(ctx *fasthttp.RequestCtx) {
	page, err := s.needles(ctx.QueryArgs())
	if err != nil {
		s.fail(ctx, err)
		return
	}
	httpx.JSON(ctx, fasthttp.StatusOK, page)
}

func (s *handler) needles(args *fasthttp.Args) (*wire.NeedlePage, error) {
	v, err := s.queriedVolume(args)
	if err != nil {
		return nil, err
	}
	page := &wire.NeedlePage{Needles: []wire.LiveNeedle{}, Generation: core.Generation(v.Origin())}
	from := int64(0)
	if args.Has("offset") {
		if from, err = unsigned(args, "offset", math.MaxInt64/2); err != nil {
			return nil, err
		}
		if string(args.Peek("generation")) != page.Generation {
			return nil, core.ErrGeneration
		}
	}
	limit := int64(maxPageNeedles)
	if args.Has("limit") {
		if limit, err = unsigned(args, "limit", maxPageNeedles); err != nil {
			return nil, err
		}
	}
	if page.End, err = s.node.SettledEnd(v); err != nil {
		return nil, err
	}
	verify := blobapi.IsTrue(args.Peek("verify"))
	if verify && v.Unlinked() {
		s.cfg.Scrubber.Order(v.ID()) // which reports the damage from then on
		return nil, httperr.ErrUnlinked
	}
	err = s.fillPage(page, v, from, max(int(limit), 1), verify, string(args.Peek("pair")))
	if err == nil && core.Generation(v.Origin()) != page.Generation { // compacted meanwhile: the end was another file's
		err = core.ErrGeneration
	}
	return page, err
}

// fillPage adds up to limit needles from an offset on, at least one if there is any, and the offset of the next page. pair names the
// pair to include, "" for none.
func (s *handler) fillPage(page *wire.NeedlePage, v *replica.Volume, from int64, limit int, verify bool, pair string) error {
	within, cancel := context.WithTimeout(context.Background(), checksumTime)
	defer cancel()
	pace := func(n int) error {
		ctx := within
		if len(page.Needles) == 0 { // the first needle is always read, so that the caller makes progress
			ctx = context.Background()
		}
		return s.cfg.Scrubber.Throttle(ctx, v, n)
	}
	bytes, next := 0, from
	full := false
	err := v.Live(from, page.End, verify, pace, func(n storage.LiveNeedle) bool {
		if full = len(page.Needles) >= limit || bytes >= maxPageBytes; full {
			return false
		}
		page.Needles = append(page.Needles, wire.LiveNeedle{Key: uint64(n.Key), Cookie: uint32(n.Cookie), Offset: n.Offset, Size: n.DataSize,
			CRC: n.Checksum, Name: n.Name, Mime: n.Mime, TTL: n.TTL.String(), Modified: n.LastModified, Gzipped: n.Gzipped,
			Manifest: n.Manifest, Damage: n.Damage, Lost: n.Lost})
		// The masters know of missing shards, and of a disk that has failed as a whole.
		if n.Damage != "" && !n.Lost && v.Disabled().Err() == nil {
			s.cfg.Scrubber.NoteDamaged(v, n.Key)
		}
		last := &page.Needles[len(page.Needles)-1]
		if pair != "" {
			last.Pair, last.AppendedAt = blobapi.PairOf(n.Pairs, pair), int64(n.AppendAtNs)
		}
		bytes += len(n.Name) + len(n.Mime) + len(n.Damage) + len(last.Pair)
		next = n.Offset + 8 // no record begins before that
		return true
	})
	if errors.Is(err, context.DeadlineExceeded) {
		full, err = true, nil
	}
	if full {
		page.Next = next
	}
	return err
}
