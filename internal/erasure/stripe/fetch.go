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
	Err      error // ErrGone and erasure.ErrDamaged concern the key. After any other error the source has to prove that it works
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

// gathering is the intact fragments of one stripe that were read or computed so far.
type gathering struct {
	*census
	*holders
	inRuns    bool
	buf       []byte // has a slot for each position
	intact    Mask   // positions
	fragments [erasure.MaxShards]Fragment
}

// slotBytes holds any fragment of the key. The last piece of data is shorter than the others, by less than k bytes.
func (h *holders) slotBytes() int { return int(min(h.size, MaxBytes/2)) + erasure.MaxShards }

// obtain is fetch for the job's own position.
func (c *census) obtain(h *holders, from Mask, inRuns bool, use func(blob.Key, Fragment) error) error {
	return c.fetch(h, Only(int(uint32(c.ID)-c.Column.First)), from, inRuns, func(_ int, f Fragment) error { return use(h.key, f) })
}

// fetch copies or computes the fragments of the wanted positions from some sources, and passes to use all that it gets. It notes in h what
// the reads show. Errors: ErrTooFew, erasure.ErrDamaged, and those of use and Reader.Buffer.
func (c *census) fetch(h *holders, wanted, from Mask, inRuns bool, use func(position int, f Fragment) error) error {
	buf, release, err := c.Reader.Buffer(Identity(c.Column).Shards() * h.slotBytes())
	if err != nil {
		return err
	}
	defer release()
	g := gathering{census: c, holders: h, inRuns: inRuns, buf: buf}
	err = g.gather(wanted, from)
	for position := range (wanted & g.intact).All() {
		if err := use(position, g.fragments[position]); err != nil {
			return err
		}
	}
	if wanted&^g.intact == 0 { // a fragment that too few others contradict is still the best that there is
		return nil
	}
	return err
}

func (g *gathering) slot(position int) []byte {
	n := len(g.buf) / Identity(g.Column).Shards()
	return g.buf[position*n : position*n : (position+1)*n]
}

func (g *gathering) gather(wanted, untried Mask) error {
	for {
		agreeing := g.intact.Majority(g.agree)
		missing, short := wanted&^agreeing, int(g.Column.Data)-agreeing.Count()
		if missing == 0 {
			return nil
		}
		if short <= 0 {
			return g.compute(agreeing, missing)
		}
		untried &= g.have & g.heard
		next := g.choose(untried&^g.damaged, missing, short)
		if next == nil { // a disk may read today what it could not read before
			next = g.choose(untried, missing, 1)
		}
		if next == nil {
			return ErrTooFew
		}
		g.Reader.Read(g.key, next, g.inRuns)
		for i := range next {
			untried &^= Only(next[i].ordinal)
			g.take(&next[i])
		}
	}
}

// choose returns readings of the missing positions if the sources have them all. Otherwise it returns up to n readings for a computation.
func (g *gathering) choose(from, missing Mask, n int) (next []Reading) {
	unread := g.positionsOf(from) &^ g.intact
	if missing&^unread == 0 {
		unread, n = missing, missing.Count()
	}
	for i := range from.All() {
		if position := g.position(i); unread.Has(position) && len(next) < n {
			unread &^= Only(position)
			next = append(next, Reading{Source: g.sources[i], Fragment: Fragment{Data: g.slot(position)}, ordinal: i})
		}
	}
	return next
}

func (g *gathering) take(r *Reading) {
	fid := blob.FileID{Volume: blob.VolumeID(r.Source.ID), Key: g.key}
	switch {
	case errors.Is(r.Err, ErrGone):
		g.have &^= Only(r.ordinal)
	case r.Err != nil && !errors.Is(r.Err, erasure.ErrDamaged):
		g.stall(r.ordinal, r.Err)
	case r.Err != nil || CheckFragment(g.Column, fid, r.Pairs, len(r.Data), crc32.Checksum(r.Data, castagnoli)) != nil:
		g.damaged |= Only(r.ordinal)
	default:
		position := g.position(r.ordinal)
		g.fragments[position], g.intact, g.served = r.Fragment, g.intact|Only(position), g.served|Only(r.ordinal)
	}
}

// agree compares what no checksum in the header covers.
func (g *gathering) agree(i, j int) bool {
	a, b := &g.fragments[i], &g.fragments[j]
	return a.Cookie == b.Cookie && bytes.Equal(a.Pairs, b.Pairs)
}

// compute gives the missing positions the cookie and all pairs of the agreeing positions, whatever those pairs mean.
func (g *gathering) compute(agreeing, missing Mask) error {
	model := g.fragments[agreeing.First()]
	h, err := HeaderIn(model.Pairs, g.key, g.Column)
	if err != nil {
		return err
	}
	data := make([][]byte, h.Shards())
	for i := range data {
		if data[i] = g.slot(i); agreeing.Has(i) {
			data[i] = g.fragments[i].Data
		}
	}
	g.intact = agreeing
	for position := range missing.All() {
		if err := h.Compute(data, position); err != nil {
			return err
		}
		model.Data = data[position]
		g.fragments[position], g.intact = model, g.intact|Only(position)
	}
	return nil
}

// isMissed reports whether an error of obtain concerns only its key.
func isMissed(err error) bool { return errors.Is(err, ErrTooFew) || errors.Is(err, erasure.ErrDamaged) }
