package chunks

import (
	"context"
	"sync"

	"weed/filer/internal/buffers"
	"weed/internal/erasure/stripe"
)

// stripesAtOnce bounds the buffers of one request: while one stripe is synced, the next is sent, and further ones are hashed and filled.
const stripesAtOnce = 4

// pipeline uploads the chunks and stripes of one large content concurrently.
type pipeline struct {
	owner      *Store
	at         Placement
	chunkBytes int64
	cancel     context.CancelFunc
	group      sync.WaitGroup
	sums       digests

	// Guarded by the chunker's lock.
	runLeft  int           // bytes that still go to the track in at
	inFlight int           // buffers that were sent, and whose signal on landed was not taken yet
	landed   chan struct{} // gets a signal for each buffer that is free again
	counted  bool          // in stripeMemory.uploads
	stored   []*stored     // in the order of the content. Each is final when group is done

	failure sync.Once
	err     error // the first failure
}

// waitWhile waits for this request's buffers as long as busy says so. They are in flight, and are freed without the request's help.
func (v *pipeline) waitWhile(ctx context.Context, busy func() bool) error {
	for len(v.landed) > 0 || v.inFlight > 0 && busy() {
		select {
		case <-v.landed:
			v.inFlight--
		case <-ctx.Done():
			return ctx.Err()
		}
	}
	return ctx.Err()
}

// nextChunk waits until another chunk may be in flight, and returns an empty buffer for about want bytes, or for fewer.
func (v *pipeline) nextChunk(ctx context.Context, want int64) (*payload, error) {
	pool := v.owner.cfg.Buffers
	want = min(buffers.PowerOfTwo(want), v.chunkBytes)
	// When memory is short, reading ahead would leave only small buffers for this upload and others. Each buffer becomes a chunk, which costs
	// a sync now and a lookup on every read.
	err := v.waitWhile(ctx, func() bool {
		return v.inFlight == uploadsAtOnce || pool.Crowded(int64(v.inFlight)*want) || pool.Fair(want) < want
	})
	if err != nil {
		return nil, err
	}
	buf, err := pool.Share(ctx, want)
	if err != nil {
		return nil, err
	}
	return &payload{data: buf[:0], pool: pool}, nil
}

// nextStripe is nextChunk for a stripe, and also returns how much data the buffer takes. left is the rest of the content, if it is positive.
// If those bytes have arrived already, the buffer is soon free again, and shortens no other stripe.
// The buffer is nil if the next bytes are to be an ordinary chunk, for whatever reason.
func (v *pipeline) nextStripe(ctx context.Context, want, left int64, arrived bool) (content *payload, limit int) {
	key, ok := v.at.forStripes()
	if !ok || want < 2*stripe.MinPieceBytes { // no scheme has fewer than two pieces
		return nil, 0
	}
	scheme, ok := v.owner.claims.scheme(ctx, key)
	if !ok {
		return nil, 0
	}
	memory := v.owner.stripes
	class := memory.classFor(scheme, want, v.chunkBytes)
	if class == 0 {
		return nil, 0
	}
	if !v.counted && !arrived {
		v.counted = true
		memory.uploads.Add(1)
	}
	if v.waitWhile(ctx, func() bool { return v.inFlight >= stripesAtOnce }) != nil {
		return nil, 0
	}
	content, err := memory.get(ctx, scheme, class)
	if err != nil { // an ordinary chunk needs less memory
		return nil, 0
	}
	n, shortest := int64(class), shortestStripe(scheme)
	switch {
	case left > 0 && left <= class.dataBytes():
		n = left
	case left >= 2*shortest: // the end of the content is left long enough for a stripe. As a chunk it would cost further syncs
		n = min(n, left-shortest)
	}
	return content, int(n)
}

// send stores a buffer in the background, and gives it back.
func (v *pipeline) send(ctx context.Context, content *payload) {
	v.inFlight++
	if v.runLeft <= 0 {
		v.at.track, v.runLeft = v.owner.claims.nextTrack(v.at), runBytes
	}
	v.runLeft -= len(content.data)
	at, done := v.at, new(stored)
	v.stored = append(v.stored, done)
	hashed := v.owner.hash(v.sums, content.data)
	v.group.Go(func() {
		var err error
		if *done, err = v.owner.storeBuffer(ctx, content, at, v.chunkBytes); err != nil {
			v.failure.Do(func() { v.err = err })
			v.cancel()
		}
		hashed()
		content.release()
		v.landed <- struct{}{}
	})
}

// uncount ends the upload's share of the memory, until its next stripe.
func (v *pipeline) uncount() {
	if v.counted {
		v.counted = false
		v.owner.stripes.uploads.Add(-1)
	}
}
