package stripe

import (
	"bytes"
	"errors"
	"hash/crc32"

	"weed/internal/blob"
	"weed/internal/erasure"
	"weed/internal/wire"
)

// ErrGone says that a column does not have a key, or no longer has it.
var ErrGone = errors.New("the column lacks the key")

// Fragment is what a column stores under a key.
type Fragment struct {
	Cookie blob.Cookie
	Pairs  []byte // a JSON object that has Pair
	Data   []byte
}

// Reading is the read of a fragment from one source.
type Reading struct {
	Source   wire.ColumnSource
	Fragment       // Data comes empty, with the capacity for the fragment
	Err      error // ErrGone and erasure.ErrDamaged concern the key. Any other error ends the use of the source
	ordinal  int
}

// Reader reaches the columns of a set. A source that does not have the set and the epoch gives an error.
type Reader interface {
	// Keys returns a page of the keys above after, up to until.
	Keys(source wire.ColumnSource, after, until uint64) (wire.ColumnKeys, error)
	// Read fills in all readings, which may run at once. inRuns says that the next keys of those logs will be read, too.
	Read(key blob.Key, readings []Reading, inRuns bool)
	// Buffer lends memory. Its error ends the job.
	Buffer(bytes int) (buf []byte, release func(), err error)
}

// gathering is the intact fragments of one stripe that were read so far.
type gathering struct {
	*census
	*holders
	inRuns bool
	buf    []byte // has a slot for each position
	intact [erasure.MaxShards]Fragment
}

// obtain copies or computes the job's fragment of a key from some sources, and passes it to use. It notes in h what the reads show.
// Errors: ErrTooFew, erasure.ErrDamaged, and those of use and Reader.Buffer.
func (c *census) obtain(h *holders, from group, inRuns bool, use func(blob.Key, Fragment) error) error {
	// The last piece of data is shorter than the others, by less than k bytes.
	buf, release, err := c.Reader.Buffer(Identity(c.Column).Shards() * (int(min(h.size, MaxBytes/2)) + erasure.MaxShards))
	if err != nil {
		return err
	}
	defer release()
	g := gathering{census: c, holders: h, inRuns: inRuns, buf: buf}
	f, err := g.gather(from)
	if err != nil {
		return err
	}
	return use(h.key, f)
}

func (g *gathering) slot(position int) []byte {
	n := len(g.buf) / Identity(g.Column).Shards()
	return g.buf[position*n : position*n : (position+1)*n]
}

func (g *gathering) gather(untried group) (Fragment, error) {
	own := int(uint32(g.ID) - g.Column.First)
	for g.intact[own].Data == nil {
		model, agreeing := g.majority()
		if agreeing >= int(g.Column.Data) {
			return g.compute(model, own)
		}
		untried &= g.have & g.heard
		next := g.choose(untried&^g.damaged, int(g.Column.Data)-agreeing)
		if next == nil { // a disk may read today what it could not read before
			next = g.choose(untried, 1)
		}
		if next == nil {
			return Fragment{}, ErrTooFew
		}
		g.Reader.Read(g.key, next, g.inRuns)
		for i := range next {
			untried &^= one(next[i].ordinal)
			g.take(&next[i])
		}
	}
	return g.intact[own], nil
}

// choose returns a reading of the job's own position, or else of up to n positions that are still missing.
func (g *gathering) choose(from group, n int) (next []Reading) {
	if from&g.own != 0 {
		n = 1 // those sources come first
	}
	for chosen := group(0); from != 0 && len(next) < n; from &= from - 1 {
		i := from.first()
		if position := g.position(i); g.intact[position].Data == nil && !chosen.has(position) {
			chosen |= one(position)
			next = append(next, Reading{Source: g.sources[i], Fragment: Fragment{Data: g.slot(position)}, ordinal: i})
		}
	}
	return next
}

func (g *gathering) take(r *Reading) {
	fid := blob.FileID{Volume: blob.VolumeID(r.Source.ID), Key: g.key}
	switch {
	case errors.Is(r.Err, ErrGone):
		g.have &^= one(r.ordinal)
	case r.Err != nil && !errors.Is(r.Err, erasure.ErrDamaged):
		g.fail(r.ordinal, r.Err)
	case r.Err != nil || CheckFragment(g.Column, fid, r.Pairs, len(r.Data), crc32.Checksum(r.Data, castagnoli)) != nil:
		g.damaged |= one(r.ordinal)
	default:
		g.intact[g.position(r.ordinal)] = r.Fragment
	}
}

// agrees compares what no checksum in the header covers.
func (f *Fragment) agrees(other *Fragment) bool {
	return f.Data != nil && other.Data != nil && f.Cookie == other.Cookie && bytes.Equal(f.Pairs, other.Pairs)
}

// majority returns a fragment with the cookie and the pairs that most fragments have.
func (g *gathering) majority() (model Fragment, most int) {
	all := g.intact[:Identity(g.Column).Shards()]
	for i := range all {
		n := 0
		for j := range all {
			if all[i].agrees(&all[j]) {
				n++
			}
		}
		if n > most {
			model, most = all[i], n
		}
	}
	return model, most
}

func (g *gathering) compute(model Fragment, position int) (Fragment, error) {
	h, err := HeaderIn(model.Pairs, g.key, g.Column)
	if err != nil {
		return Fragment{}, err
	}
	fragments := make([][]byte, h.Shards())
	for i := range fragments {
		if fragments[i] = g.slot(i); model.agrees(&g.intact[i]) {
			fragments[i] = g.intact[i].Data
		}
	}
	err = h.Compute(fragments, position)
	model.Data = fragments[position]
	return model, err
}

// isMissed reports whether an error of obtain concerns only its key.
func isMissed(err error) bool { return errors.Is(err, ErrTooFew) || errors.Is(err, erasure.ErrDamaged) }
