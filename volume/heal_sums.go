package volume

import (
	"context"
	"errors"
	"fmt"
	"math"
	"slices"

	"github.com/valyala/fasthttp"

	"weed/internal/httpx"
	"weed/internal/wire"
	"weed/replica"
	"weed/storage"
	"weed/storage/upkeep"
)

// sumsOfOthers implements scrubTarget.
func (s *Server) sumsOfOthers(ctx context.Context, v *replica.Volume) func(first int64) []upkeep.Sums {
	others, of := s.othersOf(v.ID()), generation(v.Origin())
	return func(first int64) (all []upkeep.Sums) {
		// A server that fails is not asked again in this pass: each page would wait for it.
		others = slices.DeleteFunc(others, func(other string) bool {
			ctx, cancel := context.WithTimeout(ctx, fetchTimeout)
			defer cancel()
			var sums upkeep.Sums
			err := s.client.GetJSON(ctx, other, fmt.Sprintf("%s?volumeId=%d&generation=%s&first=%d", wire.PathVolumeRecords, v.ID(), of, first), &sums)
			if all = append(all, sums); err != nil {
				s.cfg.Logger.Info("another copy does not report its checksums", "volume", v.ID(), "server", other, "error", err)
			}
			return err != nil
		})
		return all
	}
}

// getRecordSums reports the sums of a page of records.
func (s *Server) getRecordSums(ctx *fasthttp.RequestCtx) {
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
func (s *Server) answerAboutSums(ctx *fasthttp.RequestCtx, parameter string, read func(*replica.Volume, int64) (any, error)) {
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
	case string(args.Peek("generation")) != generation(v.Origin()):
		s.fail(ctx, errGeneration)
	default:
		httpx.JSON(ctx, fasthttp.StatusOK, answer)
	}
}
