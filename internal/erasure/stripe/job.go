package stripe

import (
	"errors"
	"fmt"
	"iter"
	"math"
	"slices"

	"weed/internal/blob"
	"weed/internal/wire"
)

// A Job gives one column the fragments that it lacks. It only adds: rows alone know which stripes are live.
type Job struct {
	ID      blob.VolumeID
	Column  wire.Column
	Sources []wire.ColumnSource
	// Needless has the ids of the current sources whose skipped keys no object needs.
	Needless []uint32
	// Short says that a source is shorter than it once was.
	Short bool
	// Local is the column that the job completes. For a rebuild it is the column that the new one replaces on its server, or zero.
	Local  wire.ColumnSource
	Reader Reader
	// Append stores a verified fragment, whose memory is only lent. ErrGone says that the key was deleted since the job began.
	Append func(blob.Key, Fragment) error
	// Missing is told how many absent fragments Complete is about to compute. It may be nil.
	Missing func(int)
	// Retries yields before each probe of the sources whose reads have failed, and ends when they are to be given up. patient says that
	// the job's work is lost without them. If Retries is nil, one failure ends the use of a source.
	Retries func(patient bool) iter.Seq[int]
	// Obstacle is the key of the IncompleteError that has ended the last attempt, or 0. It is tried before anything is written.
	Obstacle blob.Key
}

// local is the Job.Local of a census that has one.
const local Mask = 1

// Result is what a column still lacks after a job.
type Result struct {
	Skipped []blob.Key // in ascending order; to be stored with the column
	Lacking int        // counts those of Skipped that k columns have. They could not be read or stored
	// Unheard is nil if all other columns have responded.
	Unheard error
	Covered []wire.ColumnSource // see wire.ColumnStatus
	// Unnoticed is a key of the column that too few other columns have, and that none of them has skipped yet, or 0. Complete sets it.
	Unnoticed blob.Key
}

// ErrLost says that all other columns have responded, and that they can't give a fragment.
var ErrLost = errors.New("the other columns can't give the fragment")

func (c *census) unheard() error {
	if c.heardAll() {
		return nil
	}
	return errors.Join(errors.New("not all columns of the set respond"), c.failure)
}

// resultOf accounts for the keys that the column still does not have.
func (c *census) resultOf(absent []*holders) Result {
	r := Result{Unheard: c.unheard()}
	for _, h := range absent {
		if c.isOver(h) {
			continue
		}
		if r.Skipped = append(r.Skipped, h.key); c.isWhole(h) {
			r.Lacking++
		}
	}
	slices.Sort(r.Skipped)
	return r
}

// countWithLocal is count for a job that needs its own column.
func (j *Job) countWithLocal(after, until uint64) (*census, error) {
	c, err := j.count(after, until)
	if err == nil && c.heard&local == 0 {
		return nil, c.failure
	}
	return c, err
}

// isAbsent reports whether Local lacks a key that it should have, or has to remember.
func (c *census) isAbsent(h *holders) bool {
	return h.have&local == 0 && (h.have != 0 || (h.skipped|c.unsure)&local != 0) && !c.isOver(h)
}

// denseShare is the inverse of the share of keys from which on it is cheaper to read whole logs than to seek.
const denseShare = 4

// Complete appends to Local what is missing or damaged there. Puts and deletes reach the columns at different times, so a key counts as
// missing only if it still is after pause. The result is nil if nothing was learned, and may come with an error.
func (j *Job) Complete(pause func() error) (*Result, error) {
	c, err := j.countWithLocal(0, math.MaxUint64)
	if err != nil {
		return nil, err
	}
	missing := map[blob.Key]bool{}
	for _, h := range c.inLogOrder(c.isAbsent) {
		if h.skipped&local == 0 { // else this is a later look already
			missing[h.key] = true
		}
	}
	if len(missing) > 0 {
		if err := pause(); err != nil {
			return nil, err
		}
		if c, err = j.countWithLocal(0, math.MaxUint64); err != nil {
			return nil, err
		}
	}
	due := c.inLogOrder(func(h *holders) bool {
		return h.have&h.damaged&local != 0 || c.isAbsent(h) && (missing[h.key] || h.skipped&local != 0)
	})
	if j.Missing != nil {
		j.Missing(c.resultOf(slices.DeleteFunc(slices.Clone(due), func(h *holders) bool { return h.have&local != 0 })).Lacking)
	}
	var absent []*holders
	for _, h := range due {
		if err == nil && c.isWhole(h) {
			err = c.restore(h, len(due)*denseShare > len(c.keys))
			c.reviveAll() // or one bad sector would hide all later keys from each comparison
		}
		if errors.Is(err, ErrGone) {
			err = nil
		} else if h.have&local == 0 {
			absent = append(absent, h)
		}
	}
	r := c.resultOf(absent)
	if few := c.inLogOrder(func(h *holders) bool { return h.have&local != 0 && h.skipped == 0 && !c.isWhole(h) }); len(few) > 0 {
		r.Unnoticed = few[0].key
	}
	if n := c.positions(c.heard &^ local); err == nil && n < int(j.Column.Data) { // an old snapshot must not pass for complete
		err = errors.Join(fmt.Errorf("%w: %d other columns respond, and a comparison needs %d", ErrTooFew, n, j.Column.Data), c.failure)
	}
	if err == nil {
		r.Covered, err = c.covered()
	}
	return &r, err
}

// restore appends a fragment to Local if the others can give it, and notes that in h.
func (c *census) restore(h *holders, inRuns bool) error {
	err := c.obtain(h, ^local, inRuns, c.Append)
	if err == nil {
		h.have, h.damaged = h.have|local, h.damaged&^local
	} else if isMissed(err) {
		return nil
	}
	return err
}

func ignore(blob.Key, Fragment) error { return nil }

// covered returns the earlier selves of Local that may be deleted.
func (c *census) covered() (all []wire.ColumnSource, err error) {
	candidates := c.own & c.heard &^ c.current
	exclude := func(h *holders) {
		if h.have&^h.damaged&c.heard&local == 0 && !c.isDead(h) {
			candidates &^= h.have
		}
	}
	for _, h := range c.keys {
		exclude(h)
	}
	// The index does not know of damage that no read has met. So each fragment is read before its last spare goes.
	for _, h := range c.inLogOrder(func(h *holders) bool { return h.have&local != 0 && h.have&candidates != 0 }) {
		if err = c.obtain(h, local, true, ignore); isMissed(err) && h.damaged&local != 0 {
			err = c.restore(h, false)
		}
		if err != nil && !isMissed(err) && !errors.Is(err, ErrGone) {
			return nil, err
		}
		if h.have&local != 0 { // else this column has taken its delete just now
			exclude(h)
		}
	}
	for i := range candidates.All() {
		all = append(all, c.sources[i])
	}
	return all, nil
}

// Repair replaces a damaged fragment of Local. Errors: ErrGone, ErrLost, ErrTooFew, and those of Append and Reader.
func (j *Job) Repair(key blob.Key) error {
	c, err := j.countWithLocal(uint64(key)-1, uint64(key))
	if err != nil {
		return err
	}
	h := c.of(key)
	if h.have&local == 0 {
		return ErrGone
	}
	switch err := c.obtain(h, ^local, false, j.Append); {
	case !isMissed(err):
		return err
	case c.heardAll():
		return fmt.Errorf("%w: %w", ErrLost, err)
	}
	return errors.Join(ErrTooFew, c.unheard())
}

// Prove computes the job's fragment of a key from the other columns, and stores nothing. erasure.ErrDamaged says that the stripe was
// written with wrong parity. A stripe that can't be read is no error, because the comparison of keys and the other columns report that.
func (j *Job) Prove(key blob.Key) error {
	c, err := j.count(uint64(key)-1, uint64(key))
	if err == nil {
		err = c.obtain(c.of(key), ^c.own, false, ignore)
	}
	if errors.Is(err, ErrTooFew) {
		return nil
	}
	return err
}
