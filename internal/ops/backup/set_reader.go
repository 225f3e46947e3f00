package backup

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"iter"
	"maps"
	"math/bits"
	"slices"
	"sync"

	"weed/internal/blob"
	"weed/internal/erasure"
	"weed/internal/erasure/stripe"
	"weed/internal/wire"
)

// positions is some columns of a set.
type positions uint64

func only(position int) positions { return 1 << position }
func (p positions) count() int    { return bits.OnesCount64(uint64(p)) }
func (p positions) first() int    { return bits.TrailingZeros64(uint64(p)) }

func (p positions) all() iter.Seq[int] {
	return func(yield func(int) bool) {
		for left := p; left != 0 && yield(left.first()); {
			left &= left - 1
		}
	}
}

// listing says which columns have a key in their indexes.
type listing struct {
	in    positions
	place uint32 // in the log of the first of them
}

// A setReader reads the stripes of one set, and computes the fragments that their own columns do not give.
type setReader struct {
	source setSource
	set    *wire.SetLocation

	listed   map[blob.Key]listing
	ordinary positions // of a set that dissolves. They are not listed, and are taken to have every key
	failed   positions
	failure  error // of the first column that has failed

	fragments [erasure.MaxShards]stripe.Fragment // of the last stripe
}

// listSet asks each column for its keys. That costs no disk anything.
func listSet(ctx context.Context, source setSource, set *wire.SetLocation) *setReader {
	r := &setReader{source: source, set: set, listed: map[blob.Key]listing{}}
	for position, c := range set.Columns {
		if c.Ordinary {
			r.ordinary |= only(position)
		} else if err := r.list(ctx, position); err != nil {
			r.fail(position, err)
		}
	}
	return r
}

func (r *setReader) list(ctx context.Context, position int) error {
	for after := uint64(0); ; {
		page, err := r.source.keys(ctx, r.set, position, after)
		if err != nil {
			return err
		}
		if len(page.Places) != len(page.Keys) || page.Next != 0 && page.Next <= after {
			return errors.New("its list of keys is malformed")
		}
		for i, key := range page.Keys {
			l := cmp.Or(r.listed[blob.Key(key)], listing{place: page.Places[i]})
			r.listed[blob.Key(key)] = listing{l.in | only(position), l.place}
		}
		if after = page.Next; after == 0 {
			return nil
		}
	}
}

func (r *setReader) fail(position int, err error) {
	r.failed |= only(position)
	r.failure = cmp.Or(r.failure, fmt.Errorf("volume %d: %w", r.set.First+uint32(position), err))
}

// hasEnough reports whether k columns respond.
func (r *setReader) hasEnough() bool { return r.failed.count() <= r.set.Parity }

// isWhole reports whether k columns have a key. Any other stripe is half written, half deleted, or can't be read now.
func (r *setReader) isWhole(key blob.Key) bool {
	return (r.listed[key].in | r.ordinary).count() >= r.set.Data
}

// inLogOrder returns all keys. The columns got their fragments in nearly the same order, so one log's order suits all.
func (r *setReader) inLogOrder() []blob.Key {
	return slices.SortedFunc(maps.Keys(r.listed), func(a, b blob.Key) int {
		x, y := r.listed[a], r.listed[b]
		return cmp.Or(cmp.Compare(x.in.first(), y.in.first()), cmp.Compare(x.place, y.place))
	})
}

// read fills in some of r.fragments, and returns the wanted positions that match the checksums from the time of the write.
func (r *setReader) read(ctx context.Context, key blob.Key, wanted positions) positions {
	untried := (r.listed[key].in | r.ordinary) &^ r.failed
	var got, intact positions
	var model stripe.Fragment
	var h stripe.Header
	for wanted&^intact != 0 && intact.count() < r.set.Data {
		candidates := untried
		if model.Pairs == nil { // an ordinary volume needs the cookie
			candidates &^= r.ordinary
		}
		next := candidates & wanted
		if wanted&^(intact|next) != 0 { // a fragment has to be computed
			for position := range candidates.all() {
				if (intact | next).count() < r.set.Data {
					next |= only(position)
				}
			}
		}
		if next == 0 {
			break
		}
		untried &^= next
		got |= r.fetch(ctx, key, next, model.Cookie)
		if model, h = r.majority(key, got&^r.ordinary); model.Pairs != nil {
			intact = r.matching(&h, got)
		}
	}
	intact |= r.compute(&h, intact, wanted&^intact)
	for position := range intact.all() {
		r.fragments[position].Cookie, r.fragments[position].Pairs = model.Cookie, model.Pairs
	}
	return intact & wanted
}

// fetch reads some fragments at once, and returns those that have arrived.
func (r *setReader) fetch(ctx context.Context, key blob.Key, from positions, cookie blob.Cookie) (got positions) {
	var errs [erasure.MaxShards]error
	var reads sync.WaitGroup
	for position := range from.all() {
		r.fragments[position].Cookie = cookie
		reads.Go(func() { errs[position] = r.source.fragment(ctx, r.set, position, key, &r.fragments[position]) })
	}
	reads.Wait()
	for position := range from.all() {
		if err := errs[position]; err == nil {
			got |= only(position)
		} else if !errors.Is(err, stripe.ErrGone) && !errors.Is(err, erasure.ErrDamaged) {
			r.fail(position, err)
		}
	}
	return got
}

// majority returns the cookie and the pairs that most fragments have, because no checksum in the header covers them.
func (r *setReader) majority(key blob.Key, among positions) (model stripe.Fragment, header stripe.Header) {
	most, column := 0, wire.Column{First: r.set.First, Data: uint8(r.set.Data), Parity: uint8(r.set.Parity)}
	for position := range among.all() {
		f, agreeing := &r.fragments[position], 0
		for other := range among.all() {
			if f.Cookie == r.fragments[other].Cookie && bytes.Equal(f.Pairs, r.fragments[other].Pairs) {
				agreeing++
			}
		}
		if agreeing <= most {
			continue
		}
		if h, err := stripe.HeaderIn(f.Pairs, key, column); err == nil {
			model, header, most = *f, h, agreeing
		}
	}
	return model, header
}

func (r *setReader) matching(h *stripe.Header, among positions) (intact positions) {
	for position := range among.all() {
		if h.Intact(position, r.fragments[position].Data) {
			intact |= only(position)
		}
	}
	return intact
}

func (r *setReader) compute(h *stripe.Header, intact, missing positions) (computed positions) {
	if missing == 0 || intact.count() < r.set.Data {
		return 0
	}
	data := make([][]byte, h.Shards())
	for position := range data {
		if data[position] = r.fragments[position].Data; intact&only(position) == 0 {
			data[position] = data[position][:0]
		}
	}
	for position := range missing.all() {
		if h.Compute(data, position) == nil { // otherwise the parity is wrong, and the fragment counts as lost
			r.fragments[position].Data, computed = data[position], computed|only(position)
		}
	}
	return computed
}
