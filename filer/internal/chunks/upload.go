package chunks

import (
	"context"
	"errors"
	"fmt"
	"time"

	"golang.org/x/sync/semaphore"

	"weed/client"
	"weed/filer/codec"
	"weed/filer/internal/buffers"
	"weed/internal/blob"
	"weed/internal/erasure"
	"weed/internal/task/outage"
	"weed/internal/task/pause"
	"weed/internal/wire"
)

var serverSilent = outage.Kind{Began: "a volume server can't be reached: chunks go to others", Over: "a volume server accepts chunks again"}

// mostFilled is how many full volumes a chunk may meet before they count as failures.
const mostFilled = 16

// A payload is the bytes of one chunk or stripe.
type payload struct {
	data      []byte
	pool      *buffers.Pool // that data is from; nil if data belongs to the caller
	forfeited bool          // a put that was given up may still read data, so the buffer must not be used again

	// The buffer of a stripe has the capacity for the parity of scheme, and also counts in share.
	scheme erasure.Scheme
	share  *semaphore.Weighted
}

// isStripe reports whether the buffer is made for a stripe, and has enough data.
func (p *payload) isStripe() bool {
	return p.share != nil && int64(len(p.data)) >= shortestStripe(p.scheme)
}

// release gives the buffer back to its pool.
func (p *payload) release() {
	if p.forfeited {
		p.pool.Forget(p.data)
	} else {
		p.pool.Put(p.data)
	}
	if p.share != nil {
		p.share.Release(int64(cap(p.data)))
	}
}

// uploadChunk stores data as a blob. If a volume refuses the blob, uploadChunk gives up the claim and tries another volume.
func (s *Store) uploadChunk(ctx context.Context, content *payload, at Placement, mime string) (codec.Chunk, slot, error) {
	m, err := s.Marks(ctx)
	if err != nil {
		return codec.Chunk{}, slot{}, err
	}
	pairs := m.file
	if at.Bucket {
		pairs = m.object
	}
	data := content.data
	b := client.Blob{Data: data, Mime: mime, TTL: at.TTL, Pairs: pairs}
	if content.pool != nil {
		b.Forfeit = func() { content.forfeited = true }
	}
	at.InlineBytes, at.Stripes = 0, false // they must not be part of the claim's key
	var avoid blob.VolumeID
	var last error
	if err := s.claims.pace.wait(ctx, len(data)); err != nil {
		return codec.Chunk{}, slot{}, err
	}
	began := time.Now()
	for attempt, filled := 0, 0; attempt < uploadAttempts || s.awaitVolumes(ctx, last, began); {
		taken, err := s.claims.take(ctx, at, len(data), avoid)
		if err != nil {
			if last != nil && ctx.Err() == nil {
				err = fmt.Errorf("%w (after: %w)", err, last)
			}
			return codec.Chunk{}, slot{}, err
		}
		var done client.UploadResult
		if attempt < uploadAttempts-1 {
			done, err = s.cfg.Uploads.UploadNew(ctx, at.options(s.cfg.Near), taken.claim.host, taken.fid.String(), &b)
		} else { // the last attempts wait for the volume
			done, err = s.cfg.Uploads.UploadTo(ctx, taken.claim.host, taken.fid.String(), &b)
		}
		if err == nil && done.Size != int64(len(data)) {
			err = fmt.Errorf("%w: the volume server kept %d bytes of %d", client.ErrUnavailable, done.Size, len(data))
		}
		if err == nil {
			s.putBytes.Add(uint64(len(data)))
			if s.cfg.Troubles.Any() {
				s.cfg.Troubles.Note(&serverSilent, taken.claim.host, nil, "server", taken.claim.host)
			}
			return codec.Chunk{FID: taken.fid, Size: int64(len(data)), Mtime: s.cfg.Clock.Stamp(s.cfg.Now()).UnixNano(), ETag: unquote(done.ETag)}, taken, nil
		}
		s.claims.abandon(taken)
		if ctx.Err() != nil {
			return codec.Chunk{}, slot{}, ctx.Err()
		}
		if !refused(err) {
			return codec.Chunk{}, slot{}, err
		}
		if errors.Is(err, client.ErrNotReached) {
			s.cfg.Troubles.Note(&serverSilent, taken.claim.host, err, "server", taken.claim.host, "fid", taken.fid.String())
		} else { // logged once for each volume, because its claim is given up
			s.cfg.Log.Info("a volume refused a chunk: trying another one", "fid", taken.fid.String(), "error", err)
		}
		s.claims.giveUp(taken.claim)
		avoid, last = taken.fid.Volume, err
		// On small disks, several volumes fill at once. That is no fault, and the masters say when no space is left.
		if isFilled(err) && filled < mostFilled {
			filled++
		} else {
			attempt++
		}
	}
	return codec.Chunk{}, slot{}, last
}

// statusUnsettled is the status of a write that its volume's group has not decided in time.
const statusUnsettled = 504

// regroupPause is the time between the further attempts of awaitVolumes.
const regroupPause = 500 * time.Millisecond

// awaitVolumes pauses, and reports whether a chunk gets a further attempt. When servers stall, many volumes refuse writes at once, until their
// groups are whole again or the masters have noticed. Each attempt has a new fid, so no write is sent twice.
func (s *Store) awaitVolumes(ctx context.Context, refusal error, began time.Time) bool {
	status, ok := errors.AsType[*client.StatusError](refusal)
	passes := ok && !isFilled(refusal) && (status.RetryAfter > 0 || status.Status == statusUnsettled)
	return passes && time.Since(began) < s.late.limit && pause.For(ctx, regroupPause)
}

// isFilled reports whether a volume or its disk has no space for a write.
func isFilled(err error) bool {
	return errors.Is(err, client.ErrNoSpace) || client.RefusalOf(err) == wire.RefusedVolumeFull
}

// refused reports whether another volume may accept the write that failed with err.
func refused(err error) bool {
	var status *client.StatusError
	return errors.Is(err, client.ErrUnavailable) || errors.Is(err, client.ErrNotFound) || errors.Is(err, client.ErrNoSpace) ||
		errors.As(err, &status) && status.Status >= 500
}

func unquote(etag string) string {
	if len(etag) >= 2 && etag[0] == '"' && etag[len(etag)-1] == '"' {
		return etag[1 : len(etag)-1]
	}
	return etag
}
