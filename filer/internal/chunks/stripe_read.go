package chunks

import (
	"context"
	"errors"
	"fmt"
	"time"

	"weed/client"
	"weed/internal/blob"
	"weed/internal/erasure/stripe"
	"weed/internal/task/pause"
	"weed/internal/wire"
)

// lostWait is the pause before the second look at a stripe with too few fragments. A column that has just moved or returned is found by then.
const lostWait = time.Second

// openFragment opens a piece of a fragment. If its column fails, is late, or lacks the key, the fragment is computed from its siblings.
func (s *Store) openFragment(ctx context.Context, p piece) (source, error) {
	set, err := setOf(ctx, p, s.cfg.Client.Columns().Locate)
	if err != nil {
		return nil, err
	}
	end := time.Now().Add(s.late.limit)
	opened, err := s.openOrCompute(ctx, p, set, end)
	if errors.Is(err, stripe.ErrTooFew) && pause.For(ctx, lostWait) {
		if later, lookupErr := setOf(ctx, p, s.cfg.Client.Columns().Relocate); lookupErr == nil {
			set = later
		}
		opened, err = s.openOrCompute(ctx, p, set, end)
	}
	if errors.Is(err, stripe.ErrTooFew) {
		s.lost.add(p.chunk.FID)
		err = fmt.Errorf("%w: %w: %w", client.ErrUnavailable, client.ErrShardsLost, err)
	}
	return opened, err
}

// setOf returns where the columns of a fragment's stripe are. It returns nil if the set is dissolved: the fragment is an ordinary blob then.
func setOf(ctx context.Context, p piece, locate func(context.Context, blob.VolumeID) (*wire.SetLocation, error)) (*wire.SetLocation, error) {
	l := p.chunk.Stripe()
	set, err := locate(ctx, l.First)
	switch {
	case err == nil && set == nil, errors.Is(err, client.ErrNotFound): // the other volumes of a dissolved set can outlast the first
		return nil, nil
	case err != nil:
		return nil, fmt.Errorf("look up volume %d: %w", l.First, err)
	case set.First != uint32(l.First) || set.Data != l.Data || set.Parity != l.Parity:
		return nil, fmt.Errorf("%w: the masters know no set of %s from volume %d", client.ErrUnavailable, l.Scheme, l.First)
	}
	return set, nil
}

// openOrCompute waits until end for late columns, if the others are too few.
func (s *Store) openOrCompute(ctx context.Context, p piece, set *wire.SetLocation, end time.Time) (source, error) {
	direct, failure := s.openUnlessLate(ctx, p, set)
	if failure == nil || set == nil || ctx.Err() != nil {
		return direct, failure
	}
	computed, err := s.compute(ctx, p, set, failure, end)
	if err == nil || !errors.Is(failure, client.ErrLate) || time.Until(end) <= 0 {
		return computed, err
	}
	// The column was only slow, or is the last way.
	direct, failure = s.openInColumn(ctx, p, set, client.FragmentOptions{Patient: true, Timeout: max(time.Until(end), lateAfter)})
	if failure == nil || errors.Is(failure, client.ErrLate) {
		return direct, failure
	}
	return s.compute(ctx, p, set, failure, end)
}

// openUnlessLate reads a piece from its column, or fails with client.ErrLate.
func (s *Store) openUnlessLate(ctx context.Context, p piece, set *wire.SetLocation) (source, error) {
	if set == nil {
		return s.openBlob(ctx, p)
	}
	host := set.Columns[p.chunk.Fragment.Position].URL
	timeout, avoided := s.late.patience(set, host)
	switch {
	case p.interruptions >= mostInterruptions && !p.stalled:
		return nil, fmt.Errorf("%w: the responses of %s break off", client.ErrUnavailable, host)
	case avoided, p.interruptions >= mostInterruptions:
		return nil, fmt.Errorf("%w: %s is %w", client.ErrUnavailable, host, client.ErrLate)
	}
	return s.openInColumn(ctx, p, set, client.FragmentOptions{Timeout: timeout})
}

// mostInterruptions is how many responses for a piece may break off before its column is avoided. A client that pauses also causes them.
const mostInterruptions = 2

func (s *Store) openInColumn(ctx context.Context, p piece, set *wire.SetLocation, opts client.FragmentOptions) (source, error) {
	opts.Range = p.byteRange()
	d, _, err := s.askColumn(ctx, set, p.chunk.FID, opts)
	if err != nil {
		return nil, err
	}
	return p.accept(d)
}

// askColumn is client.Columns.Open, and notes whether the server was late.
func (s *Store) askColumn(ctx context.Context, set *wire.SetLocation, fid blob.FileID, opts client.FragmentOptions) (*client.Download, stripe.Texts, error) {
	began := time.Now()
	opts.ByBlocks = true
	d, texts, err := s.cfg.Client.Columns().OpenWithPairs(ctx, set, fid, opts)
	if late := errors.Is(err, client.ErrLate) || time.Since(began) >= s.late.after; late || err == nil {
		s.late.note(set.Columns[uint32(fid.Volume)-set.First].URL, late)
	}
	return d, texts, err
}
