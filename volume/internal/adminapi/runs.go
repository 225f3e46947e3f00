package adminapi

import (
	"cmp"
	"errors"

	"github.com/valyala/fasthttp"

	"weed/internal/wire"
	"weed/replica"
	"weed/storage/idxfile"
	"weed/storage/record"
	"weed/volume/internal/httperr"
)

// Servers of the first release keep one sum for each run of 64 records. They ask for ours while a cluster is being upgraded.

// getRun reports the stored sum of a run, and the sum computed from the bytes on this server.
func (s *handler) getRun(ctx *fasthttp.RequestCtx) {
	s.answerAboutSums(ctx, "number", func(v *replica.Volume, number int64) (any, error) {
		records, recordsErr := unsigned(ctx.QueryArgs(), "records", idxfile.RunRecords)
		log, logErr := v.Snapshot()
		rows, err := v.Rows(number * idxfile.RunRecords)
		if err = errors.Join(recordsErr, logErr, err); err != nil || int64(len(rows)) < records {
			return nil, cmp.Or(err, httperr.ErrBeyond)
		}
		kept := idxfile.Fold(rows[:records])
		for i, row := range rows[:records] {
			_, rows[i].Sum = record.ReadSum(log.Dat, log.Super.Version, row.At())
		}
		return &wire.RestSums{Sum: uint32(kept.CRC()), Doubted: kept != kept.CRC(), Here: uint32(idxfile.Fold(rows[:records]))}, nil
	})
}

// getRuns reports the firsthand sums of whole runs.
func (s *handler) getRuns(ctx *fasthttp.RequestCtx) {
	s.answerAboutSums(ctx, "from", func(v *replica.Volume, from int64) (any, error) {
		runs, runsErr := unsigned(ctx.QueryArgs(), "runs", wire.MaxRunSums)
		log, err := v.Snapshot()
		var answer wire.RunSums
		if err = errors.Join(runsErr, err); err != nil || !log.Chained {
			return &answer, err
		}
		var run []idxfile.Row
		for rows := log.Read(from * idxfile.RunRecords); int64(len(answer.Sums)) < runs && rows.Next(); {
			if rows.Row.Sum&record.Secondhand != 0 {
				rows.Row.Sum = 0
			}
			if run = append(run, rows.Row); len(run) == idxfile.RunRecords {
				answer.Sums, run = append(answer.Sums, uint32(idxfile.Fold(run))), run[:0]
			}
		}
		return &answer, nil
	})
}
