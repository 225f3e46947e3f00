package chunks

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"

	"weed/client"
	"weed/filer/codec"
	"weed/internal/blob"
	"weed/internal/erasure/stripe"
	"weed/internal/task/outage"
)

const (
	// stripeAttempts bounds the sets that fail for one stripe.
	stripeAttempts = 2
	// stallTime is how long a column may stay behind the others at least.
	stallTime = 3 * time.Second
	// failedSetsTime is how long a placement gets copies after its sets have failed. It is long against the stalls that find this out.
	failedSetsTime = 15 * time.Second
)

var (
	errStalled    = fmt.Errorf("%w: the server does not respond", client.ErrUnavailable)
	columnRefuses = outage.Kind{Began: "a volume server stores no fragments: large objects go to other disks, or are stored as copies",
		Over: "a volume server stores fragments again"}
)

// stored is what has become of one buffer.
type stored struct {
	chunks []codec.Chunk
	slots  []slot
}

// storeBuffer stores a buffer of a large content: as a stripe if it is made for that and a set takes it, and else as ordinary chunks.
// The caller settles the slots, also after an error.
func (s *Store) storeBuffer(ctx context.Context, content *payload, at Placement, chunkBytes int64) (stored, error) {
	if key, ok := at.forStripes(); ok && content.isStripe() {
		if done, err := s.uploadStripe(ctx, content.data, key); !errors.Is(err, errNoSet) {
			return done, err
		}
	}
	var parts []payload
	for data := range slices.Chunk(content.data, int(chunkBytes)) {
		parts = append(parts, payload{data: data, pool: content.pool})
	}
	done := stored{make([]codec.Chunk, len(parts)), make([]slot, len(parts))}
	all, ctx := errgroup.WithContext(ctx)
	for i := range parts {
		all.Go(func() (err error) {
			done.chunks[i], done.slots[i], err = s.uploadChunk(ctx, &parts[i], at, "")
			return err
		})
	}
	err := all.Wait()
	content.forfeited = slices.ContainsFunc(parts, func(p payload) bool { return p.forfeited })
	done.slots = slices.DeleteFunc(done.slots, func(s slot) bool { return s.claim == nil })
	return done, err
}

// uploadStripe stores data in all columns of one set, or in none. The parity goes into the capacity of data. With errNoSet, copies may do better.
func (s *Store) uploadStripe(ctx context.Context, data []byte, key Placement) (stored, error) {
	marks, err := s.Marks(ctx)
	if err != nil {
		return stored{}, err
	}
	if err := s.claims.pace.wait(ctx, len(data)); err != nil {
		return stored{}, err
	}
	var failed blob.VolumeID
	for attempt, filled := 0, 0; attempt < stripeAttempts; {
		taken, err := s.claims.take(ctx, key, len(data), failed)
		if err != nil { // if the cause also stops copies, their error says so
			return stored{}, cmp.Or(ctx.Err(), errNoSet)
		}
		l := stripe.Layout{Scheme: taken.claim.scheme(), First: taken.fid.Volume, Bytes: len(data)}
		if l.BufferBytes() > cap(data) { // the scheme has changed while the buffer was filled
			s.claims.abandon(taken)
			return stored{}, errNoSet
		}
		position, err := s.putFragments(ctx, taken, l, data, marks.object)
		if err == nil {
			s.putBytes.Add(uint64(len(data)))
			return stored{codec.AppendStripe(nil, l, taken.fid.Key, taken.fid.Cookie), []slot{taken}}, nil
		}
		// There is no quorum. A stripe that began with a fragment less would survive less than the store promises.
		s.claims.abandon(taken)
		if ctx.Err() != nil {
			return stored{}, ctx.Err()
		}
		s.claims.giveUp(taken.claim)
		if failed = l.Volume(position); isFilled(err) && filled < mostFilled {
			filled++
			continue
		}
		attempt++
		host := taken.claim.set.Columns[position].URL
		s.cfg.Troubles.Note(&columnRefuses, host, err, "server", host)
	}
	s.claims.pause(key, failedSetsTime)
	return stored{}, errNoSet
}

// putFragments computes the parity, and sends all fragments at once. It returns the first error with its position, when no put reads data any more.
func (s *Store) putFragments(ctx context.Context, taken slot, l stripe.Layout, data []byte, pairs map[string]string) (position int, err error) {
	set, fragments := taken.claim.set, l.Split(data)
	header, err := l.Encode(fragments)
	if err != nil {
		return 0, err
	}
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	errs, ended, began := make([]error, len(fragments)), make(chan int, len(fragments)), time.Now()
	for i, fragment := range fragments {
		go func() {
			fid := taken.fid
			fid.Volume = l.Volume(i)
			errs[i] = s.cfg.Uploads.Columns().Put(ctx, set, fid, &header, fragment, pairs)
			ended <- i
		}()
	}
	// The columns have equal work, so those that have responded show how long a put takes under this load.
	stall := time.AfterFunc(math.MaxInt64, func() { cancel(errStalled) })
	defer stall.Stop()
	for range fragments {
		switch i := <-ended; {
		case errs[i] == nil:
			stall.Reset(s.stallTime + 4*time.Since(began))
			if host := set.Columns[i].URL; s.cfg.Troubles.Any() {
				s.cfg.Troubles.Note(&columnRefuses, host, nil, "server", host)
			}
		case err == nil:
			cancel(errs[i])
			position, err = i, context.Cause(ctx)
		}
	}
	return position, err
}
