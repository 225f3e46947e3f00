package plan

import (
	"bytes"
	"errors"
	"fmt"
	"slices"

	"weed/internal/blob"
	"weed/internal/erasure"
	"weed/internal/erasure/stripe"
	"weed/internal/wire"
	"weed/master/state"
)

// The gateways of the simulation of sets, and what they may expect.

const simStripeBytes = 23 // so that the last piece is shorter

type simStripe struct {
	set       *state.Set // as it was assigned
	key       blob.Key
	header    stripe.Header
	fragments [][]byte
	unsent    []int // positions
	refused   int
}

func (s *simStripe) fragment(position int) stripe.Fragment {
	return stripe.Fragment{Pairs: fmt.Appendf(nil, `{%q:%q}`, stripe.Pair, s.header.Text(s.key)), Data: s.fragments[position]}
}

func (s *simStripe) isIn(c *simColumn, id blob.VolumeID) bool {
	return c != nil && bytes.Equal(c.fragments[s.key].Data, s.fragments[id-s.set.First])
}

func (w *setSim) encode(set *state.Set, key blob.Key) *simStripe {
	l := stripe.Layout{Scheme: set.Scheme, First: set.First, Bytes: simStripeBytes}
	buf := make([]byte, l.BufferBytes())
	for i := range l.Bytes {
		buf[i] = byte(w.rng.Uint32())
	}
	s := &simStripe{set: set, key: key, fragments: l.Split(buf), unsent: w.rng.Perm(l.Shards())}
	s.header, _ = l.Encode(s.fragments)
	return s
}

// write begins a stripe, or sends some fragments. A gateway may have had its assignment for a long time.
func (w *setSim) write() {
	if len(w.writes) < 3 && len(w.assigned) > 0 {
		w.lastKey++
		w.writes = append(w.writes, w.encode(anyOf(w, w.assigned), w.lastKey))
	}
	s := anyOf(w, w.writes)
	if s == nil {
		return
	}
	for n := 1 + w.rng.IntN(8); n > 0 && len(s.unsent) > 0; n, s.unsent = n-1, s.unsent[1:] {
		if position := s.unsent[0]; !w.put(s.set.Columns[position], s.set.VolumeID(position), s.key, s.fragment(position)) {
			s.refused++
		}
	}
	if len(s.unsent) > 0 {
		return
	}
	w.writes = without(w.writes, s)
	if s.refused == 0 || w.bug == quorumIsEnough && s.refused <= s.set.Scheme.Parity {
		w.rows = append(w.rows, s)
		w.seen["write"]++
	} else {
		w.drops = append(w.drops, s)
	}
}

// crashGateway leaves half-written stripes, whose reservations become pending deletions.
func (w *setSim) crashGateway() { w.drops, w.writes = append(w.drops, w.writes...), nil }

func (w *setSim) deleteRow() {
	if s := anyOf(w, w.rows); s != nil {
		w.rows, w.drops = without(w.rows, s), append(w.drops, s)
	}
}

func (w *setSim) copyRow() {
	if s := anyOf(w, w.rows); s != nil && w.bug == rowsShareAStripe {
		w.rows = append(w.rows, new(*s))
	} else {
		w.write()
	}
}

// drop deletes some fragments of a stripe. The deletion is confirmed when all columns have responded in one pass.
func (w *setSim) drop() {
	s, confirmed := anyOf(w, w.drops), true
	if s == nil {
		return
	}
	if set := w.machine.View().SetOf(s.set.First); set != nil {
		for position, c := range set.Columns {
			confirmed = w.rng.IntN(8) > 0 && w.erase(c, set.VolumeID(position), s.key) && confirmed
		}
	}
	if confirmed {
		w.drops = without(w.drops, s)
	}
}

// confuse sends what no gateway should: other bytes under a key that is in use, and an ordinary delete.
func (w *setSim) confuse() {
	if s := anyOf(w, w.rows); s != nil {
		position := w.rng.IntN(len(s.fragments))
		at, id := s.set.Columns[position], s.set.VolumeID(position)
		if w.erase(state.Column{Holder: at.Holder}, id, s.key); s.isIn(w.holder(at.Holder).disk[id], id) {
			w.put(at, id, s.key, w.encode(s.set, s.key).fragment(position))
		}
	}
}

// read computes the first piece of a stripe from k fragments that it has not checked. It may fail, but must not give wrong bytes.
func (w *setSim) read() {
	s := anyOf(w, w.rows)
	if s == nil || w.machine.View().SetOf(s.set.First) == nil {
		return
	}
	got := s.header.Split(make([]byte, s.header.BufferBytes()))
	for position, at := range w.machine.View().SetOf(s.set.First).Columns {
		got[position] = got[position][:0]
		if c := w.reach(at.Holder, s.set.VolumeID(position), at.Epoch, stripe.Read); c != nil && position > 0 {
			got[position] = append(got[position], c.fragments[s.key].Data...)
		}
	}
	err := s.header.Compute(got, 0)
	if w.bug == computedBytesGoUnverified && errors.Is(err, erasure.ErrDamaged) {
		got[0], err = got[0][:s.header.PieceBytes()], nil
	}
	if err == nil && !bytes.Equal(got[0], s.fragments[0]) {
		w.failf("a read of the stripe %d is wrong", s.key)
	}
}

// kept counts the positions at which a stripe is intact, on any server. A column counts as deleted as soon as it may be deleted.
func (w *setSim) kept(s *simStripe) (n int) {
	for position := range s.fragments {
		id := s.set.VolumeID(position)
		if slices.ContainsFunc(w.holders, func(h *simHolder) bool {
			c := h.disk[id]
			return s.isIn(c, id) && !w.doomed[wire.ColumnSource{ID: uint32(id), Server: string(h.name), Epoch: c.Epoch, Former: true}]
		}) {
			n++
		}
	}
	return n
}

// recorded counts the recorded columns and volumes in which a stripe is intact.
func (w *setSim) recorded(s *simStripe) (n int) {
	for position := range s.set.Scheme.Data {
		if w.isInVolume(s, s.set.VolumeID(position)) {
			n++
		}
	}
	if set := w.machine.View().SetOf(s.set.First); set != nil {
		for position, at := range set.Columns {
			if w.has(s, at.Holder, set.VolumeID(position), at.Epoch) {
				n++
			}
		}
	}
	return n
}

func (w *setSim) has(s *simStripe, server state.ServerID, id blob.VolumeID, epoch uint64) bool {
	c := w.holder(server).disk[id]
	return s.isIn(c, id) && c.Epoch == epoch
}

func (w *setSim) isInAll(s *simStripe, sources []wire.ColumnSource) bool {
	return !slices.ContainsFunc(sources, func(at wire.ColumnSource) bool {
		return !w.has(s, state.ServerID(at.Server), blob.VolumeID(at.ID), at.Epoch)
	})
}

// collect deletes the fragments that no row names, as fs.verify does.
func (w *setSim) collect() {
	for set := range w.machine.View().Sets() {
		for key := range w.lastKey + 1 {
			if slices.ContainsFunc(w.rows, func(s *simStripe) bool { return s.key == key }) {
				continue
			}
			for position, c := range set.Columns {
				w.erase(c, set.VolumeID(position), key)
			}
		}
	}
}

// check is the verification that follows skipped keys.
func (w *setSim) check() {
	w.checked = map[blob.VolumeID]uint64{}
	if slices.ContainsFunc(w.rows, func(s *simStripe) bool { return w.recorded(s) < s.set.Scheme.Data }) {
		return
	}
	for set := range w.machine.View().Sets() {
		if slices.ContainsFunc(set.Columns, func(c state.Column) bool { return !c.Ordinary && w.holder(c.Holder).down }) {
			continue
		}
		for position, c := range set.Columns {
			w.checked[set.VolumeID(position)] = c.Epoch
		}
	}
}
