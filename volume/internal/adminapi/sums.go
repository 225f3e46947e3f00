package adminapi

import (
	"errors"
	"math"

	"github.com/valyala/fasthttp"

	"weed/internal/http/httpx"
	"weed/replica"
	"weed/storage"
	"weed/storage/upkeep"
	"weed/volume/internal/core"
)

// getRecordSums reports the sums of a page of records.
func (s *handler) getRecordSums(ctx *fasthttp.RequestCtx) {
	s.answerAboutSums(ctx, "first", func(v *replica.Volume, first int64) (any, error) {
		rows, err := v.Rows(first)
		sums := make(upkeep.Sums, len(rows))
		for _, row := range rows {
			sums[row.Offset] = row.Sum
		}
		return sums, err
	})
}

// answerAboutSums sends what read returns for the number in a parameter, if this copy is current and of the generation that is asked for.
func (s *handler) answerAboutSums(ctx *fasthttp.RequestCtx, parameter string, read func(*replica.Volume, int64) (any, error)) {
	args := ctx.QueryArgs()
	v, err := s.queriedVolume(args)
	number, numberErr := unsigned(args, parameter, math.MaxInt32)
	var answer any
	if err = errors.Join(err, numberErr); err == nil {
		answer, err = read(v, number)
	}
	switch {
	case err != nil:
		s.fail(ctx, err)
	case v.Member() != nil && !v.Member().Readable():
		s.fail(ctx, storage.ErrWait)
	case string(args.Peek("generation")) != core.Generation(v.Origin()):
		s.fail(ctx, core.ErrGeneration)
	default:
		httpx.JSON(ctx, fasthttp.StatusOK, answer)
	}
}
