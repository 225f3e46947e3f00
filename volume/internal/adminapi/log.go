package adminapi

import (
	"context"
	"errors"
	"fmt"
	"math"
	"time"

	"github.com/valyala/fasthttp"

	"weed/internal/blob"
	"weed/internal/disk/iosched"
	"weed/internal/http/httpx"
	"weed/internal/wire"
	"weed/replica"
	"weed/storage"
	"weed/volume/internal/core"
	"weed/volume/internal/httperr"
)

// checksumTime bounds how long a server computes a checksum for one response.
const checksumTime = 5 * time.Second

// logRange is the part of a volume's log that a request names.
type logRange struct {
	v              *replica.Volume
	offset, length int64
	end            int64 // of what is committed
}

// readLogRange reads volumeId, offset and length, and checks that the copy here can answer for them.
func (s *handler) readLogRange(args *fasthttp.Args) (r logRange, err error) {
	id, err := unsigned(args, "volumeId", math.MaxUint32)
	if err == nil {
		r.offset, err = unsigned(args, "offset", math.MaxInt64/2)
	}
	if err == nil {
		r.length, err = unsigned(args, "length", math.MaxInt64/2)
	}
	if err != nil {
		return r, err
	}
	if r.v, err = s.node.Volume(blob.VolumeID(id)); err != nil {
		return r, err
	}
	if r.v.LostEnd() {
		return r, httperr.ErrLostEnd
	}
	if wanted := args.Peek("generation"); len(wanted) > 0 && string(wanted) != core.Generation(r.v.Origin()) {
		return r, core.ErrGeneration
	}
	r.end, err = s.node.AwaitSettled(r.v, r.offset+r.length)
	switch wanted := args.Peek("generation"); {
	case err != nil:
		return r, err
	case len(wanted) > 0 && string(wanted) != core.Generation(r.v.Origin()): // the end is that of another file
		return r, core.ErrGeneration
	case r.length == 0:
		return r, fmt.Errorf("%w length: at least 1", core.ErrParameter)
	case r.offset+r.length > r.end:
		return r, httperr.ErrBeyond
	}
	return r, nil
}

// getLog responds with committed bytes of a log, which are the same in every copy.
func (s *handler) getLog(ctx *fasthttp.RequestCtx) {
	args := ctx.QueryArgs()
	r, err := s.readLogRange(args)
	wanted := string(args.Peek("generation"))
	var b []byte
	switch {
	case r.length > wire.MaxLogBytes:
		err = fmt.Errorf("%w length: at most %d", core.ErrParameter, wire.MaxLogBytes)
	case err != nil:
	case r.v.ColumnState() != nil: // the backups of releases up to 0.6.0 would take it for an ordinary volume
		err = fmt.Errorf("%w. Save the whole store with weed backup -all, of the servers' release. volume.list -kind=volume lists no columns",
			r.v.CheckOrdinary())
	case wanted == "":
		err = fmt.Errorf("%w generation: give the generation from the response to a checksum request", core.ErrParameter)
	default:
		if class, ok := iosched.ParseClass(string(args.Peek(wire.ClassParam))); ok {
			_ = s.node.Turn(context.Background(), r.v.Directory(), class, int(r.length)) // it fails only when its context ends
		}
		b, err = s.readLog(r, wanted, args.GetBool("salvage"))
	}
	if args.Has("keep") && err == nil {
		s.kept.keep(r.v, logName{r.v.ID(), wanted}, r.end)
	} else if args.Has("keep") && errors.Is(err, core.ErrGeneration) {
		b, err = s.kept.read(logName{r.v.ID(), wanted}, r.offset, r.length)
	}
	if err != nil {
		s.fail(ctx, err)
		return
	}
	ctx.SetContentType("application/octet-stream")
	ctx.Response.SetBodyRaw(b)
}

func (s *handler) readLog(r logRange, generation string, salvage bool) (b []byte, err error) {
	if err := s.cfg.Preparations.ReadyForBackup(r.v); err != nil {
		return nil, err
	}
	var marked []storage.Damage
	if b = make([]byte, r.length); !salvage {
		_, err = r.v.ReadFile(r.offset, b)
	} else if marked, err = r.v.SalvageFile(r.offset, b); !s.cfg.Scrubber.MayMark(r.v, marked) {
		err = storage.ErrWait
	}
	if generation != core.Generation(r.v.Origin()) {
		err = core.ErrGeneration // compacted just now
	}
	if copied := s.node.Store.Member(r.v.ID()); err == nil && copied != nil && !copied.Readable() {
		err = storage.ErrWait
	}
	return b, err
}

// getChecksum computes the checksum of a range of a log, read from the disk.
func (s *handler) getChecksum(ctx *fasthttp.RequestCtx) {
	args := ctx.QueryArgs()
	r, err := s.readLogRange(args)
	crc := int64(0)
	if err == nil && args.Has("crc") {
		crc, err = unsigned(args, "crc", math.MaxUint32)
	}
	if err != nil {
		s.fail(ctx, err)
		return
	}
	within, cancel := context.WithTimeout(context.Background(), checksumTime)
	defer cancel()
	first := true // the first piece is always read, so that the caller makes progress
	of := core.Generation(r.v.Origin())
	sum, n, err := r.v.ChecksumLog(r.offset, r.length, uint32(crc), func(n int) error {
		ctx := within
		if first {
			ctx, first = context.Background(), false
		}
		return s.cfg.Scrubber.Throttle(ctx, r.v, n)
	})
	if err == nil && of != core.Generation(r.v.Origin()) {
		err = storage.ErrWait // compacted just now
	}
	if err != nil {
		s.fail(ctx, err)
		return
	}
	httpx.JSON(ctx, fasthttp.StatusOK, &wire.LogChecksum{Length: n, CRC: sum, Generation: of})
}

// serveScrub reports what scrubs have found, and starts scrubs on request.
func (s *handler) serveScrub(ctx *fasthttp.RequestCtx) {
	id := int64(0)
	if args := ctx.QueryArgs(); args.Has("volumeId") {
		var err error
		if id, err = unsigned(args, "volumeId", math.MaxUint32); err != nil {
			s.fail(ctx, err)
			return
		}
		if _, err := s.node.Volume(blob.VolumeID(id)); err != nil {
			s.fail(ctx, err)
			return
		}
	}
	if ctx.IsPost() {
		s.cfg.Scrubber.Order(blob.VolumeID(id))
	}
	status := s.cfg.Scrubber.Status(blob.VolumeID(id))
	httpx.JSON(ctx, fasthttp.StatusOK, &status)
}
