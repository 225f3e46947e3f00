package chunks

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"time"

	"weed/client"
	"weed/internal/blob"
	"weed/internal/erasure"
	"weed/internal/erasure/stripe"
	"weed/internal/wire"
)

const (
	// leastComputeBytes is the smallest budget for computed fragments. It has space for the longest fragment.
	leastComputeBytes = 12 << 20
	// computeClassBytes is the step between the sizes of their buffers.
	computeClassBytes = 512 << 10
)

// errNoBlocks says that only the checksums of whole fragments can decide.
var errNoBlocks = errors.New("the checksums of the blocks are missing, or do not match")

// compute returns the beginning of a piece of a fragment that its column has failed to give. Only that window is kept in memory. The read gets
// the rest of the stripe from the page caches of its servers. Errors: stripe.ErrTooFew, client.ErrLate, and client.ErrNotFound for a stripe that is gone.
func (s *Store) compute(ctx context.Context, p piece, set *wire.SetLocation, failure error, end time.Time) (source, error) {
	l := p.chunk.Stripe()
	from := siblings{owner: s, set: set, layout: l, fid: p.chunk.FID, end: end, failures: make([]error, l.Shards()),
		window: l.Around(int(p.offset), int(min(p.length, cmp.Or(p.appetite, firstAppetite))))}
	from.failures[p.chunk.Fragment.Position] = failure
	opened, err := from.computeWindow(ctx, p)
	if errors.Is(err, errNoBlocks) {
		whole := from // late requests of the first attempt still read its window
		whole.window = l.Whole()
		return whole.computeWindow(ctx, p)
	}
	return opened, err
}

func (b *siblings) computeWindow(ctx context.Context, p piece) (source, error) {
	pool := b.owner.computing
	buf, err := pool.Get(ctx, (b.layout.StreamBytes(b.window)/computeClassBytes+1)*computeClassBytes)
	if err != nil {
		return nil, err
	}
	for {
		data, err := b.compute(ctx, int(p.chunk.Fragment.Position), buf)
		if bad, ok := errors.AsType[*stripe.SiblingError](err); ok && ctx.Err() == nil {
			b.failures[bad.Position] = bad.Err
			continue
		}
		if err != nil {
			pool.Put(buf)
			return nil, cmp.Or(ctx.Err(), err)
		}
		b.report()
		data = data[p.offset-int64(b.window.From):]
		return newComputed(pool, buf, data[:min(p.length, int64(len(data)))]), nil
	}
}

// siblings is the fragments of one stripe, as sources for another.
type siblings struct {
	owner    *Store
	set      *wire.SetLocation
	layout   stripe.Layout
	window   stripe.Window
	fid      blob.FileID // of the fragment to compute
	failures []error     // by position
	end      time.Time   // of the wait for late columns
}

type siblingResponse struct {
	position int
	body     *client.Download
	texts    stripe.Texts
	err      error
}

func (b *siblings) at(position int) blob.FileID {
	return blob.FileID{Volume: b.layout.Volume(position), Key: b.fid.Key, Cookie: b.fid.Cookie}
}

// compute makes one attempt, with the first k siblings that respond.
func (b *siblings) compute(ctx context.Context, position int, buf []byte) ([]byte, error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	open := b.open(ctx)
	readers := make([]io.Reader, b.layout.Shards())
	var header *stripe.Header
	for _, r := range open {
		defer r.body.Close() //nolint:errcheck // it returns nil
		readers[r.position] = r.body
		if h, err := r.texts.Parse(b.fid.Key); err == nil && h.Layout == b.layout && (header == nil || h.Verifies(b.window)) {
			header = &h
		}
	}
	switch {
	case len(open) < b.layout.Data:
		return nil, b.verdict()
	case header == nil:
		return nil, fmt.Errorf("%w: no sibling of %s has the header of its stripe", ErrMismatch, b.fid)
	case !header.Verifies(b.window):
		return nil, errNoBlocks
	}
	data, err := header.Stream(readers, position, b.window, buf)
	if errors.Is(err, erasure.ErrDamaged) && b.window != b.layout.Whole() {
		return nil, errNoBlocks
	}
	if _, ofSibling := errors.AsType[*stripe.SiblingError](err); err != nil && !ofSibling {
		err = fmt.Errorf("%w: %w", ErrMismatch, err)
	}
	return data, err
}

// open returns the responses of k siblings, or of all that respond. It asks a further sibling for each that fails, and all when one is late.
//
// When the prompt siblings are too few, it waits for all late columns at once, because any of them may hang permanently. The fragment's own
// column may be among them, and its response ends the wait.
func (b *siblings) open(ctx context.Context) (open []siblingResponse) {
	untried, responses, inFlight := b.candidates(), make(chan siblingResponse), 0
	awaited := make([]bool, len(b.failures))
	late, limit := time.After(b.owner.late.after), time.After(time.Until(b.end))
	for wanted := b.layout.Data; len(open) < b.layout.Data; {
		for ; len(open)+inFlight < wanted && len(untried) > 0; untried = untried[1:] {
			inFlight++
			go b.request(ctx, untried[0], client.FragmentOptions{}, responses)
		}
		if len(open)+inFlight < wanted && b.maySuffice() {
			wanted = b.layout.Shards()
			for i, failure := range b.failures {
				if errors.Is(failure, client.ErrLate) && !awaited[i] {
					awaited[i] = true
					inFlight++
					go b.request(ctx, i, client.FragmentOptions{Patient: true}, responses)
				}
			}
		}
		if inFlight == 0 {
			break
		}
		select {
		case r := <-responses:
			inFlight--
			if r.err == nil && b.at(r.position) == b.fid {
				_ = r.body.Close()
				return open
			}
			if b.failures[r.position] = r.err; r.err == nil {
				open = append(open, r)
			}
		case <-late:
			wanted = b.layout.Shards()
		case <-limit:
			return open
		case <-ctx.Done():
			return open
		}
	}
	return open
}

// maySuffice reports whether the fragment can be computed once the late columns respond.
func (b *siblings) maySuffice() bool {
	failed := 0
	for _, failure := range b.failures {
		if failure != nil && !errors.Is(failure, client.ErrLate) {
			failed++
		}
	}
	return failed <= b.layout.Parity
}

// candidates returns the positions that have not failed. Data comes before parity, because the read needs the data anyway.
func (b *siblings) candidates() []int {
	var prompt, late []int
	for i, failure := range b.failures {
		switch {
		case failure != nil:
		case b.owner.late.has(b.set.Columns[i].URL):
			late = append(late, i)
		default:
			prompt = append(prompt, i)
		}
	}
	return append(prompt, late...)
}

func (b *siblings) request(ctx context.Context, position int, opts client.FragmentOptions, responses chan<- siblingResponse) {
	r := siblingResponse{position: position}
	if w := b.window; w != b.layout.Whole() {
		opts.Range = rangeOf(int64(w.From), int64(b.layout.StoredBytes(position, w)))
	}
	r.body, r.texts, r.err = b.owner.askColumn(ctx, b.set, b.at(position), opts)
	select {
	case responses <- r:
	case <-ctx.Done():
		if r.err == nil {
			_ = r.body.Close()
		}
	}
}

// verdict returns the error for too few siblings. It wraps none of their errors: one 404 must not make an outage look like a deletion.
func (b *siblings) verdict() error {
	absent := 0
	var other error
	for _, err := range b.failures {
		if errors.Is(err, client.ErrNotFound) {
			absent++
		} else if err != nil {
			other = err
		}
	}
	if absent > b.layout.Parity {
		return fmt.Errorf("download %s: %w in %d columns of %s", b.fid, client.ErrNotFound, absent, b.layout.Scheme)
	}
	if b.maySuffice() {
		return fmt.Errorf("%w: the columns of %s are %w: %v", client.ErrUnavailable, b.fid, client.ErrLate, other)
	}
	return fmt.Errorf("%w for %s: %v", stripe.ErrTooFew, b.fid, other)
}

// report queues the repair of the fragments that are missing or wrong. Servers that are away are the masters' concern.
func (b *siblings) report() {
	for i, err := range b.failures {
		if errors.Is(err, client.ErrNotFound) || errors.Is(err, ErrMismatch) || errors.Is(err, erasure.ErrDamaged) {
			select {
			case b.owner.suspects <- suspect{b.set, b.at(i)}:
			default: // the scrub finds it
			}
		}
	}
}

// maxSuspects bounds the reports that wait to be sent.
const maxSuspects = 1024

type suspect struct {
	set *wire.SetLocation
	fid blob.FileID
}

// reportSuspects asks the columns to repair what reads have missed, until ctx ends.
func (s *Store) reportSuspects(ctx context.Context) {
	for {
		select {
		case <-ctx.Done():
			return
		case f := <-s.suspects:
			_ = s.cfg.Client.Columns().Suspect(ctx, f.set, f.fid) // the next read reports it again
		}
	}
}
