package stripe

import (
	"errors"
	"fmt"
	"math"

	"weed/internal/blob"
)

// The jobs of a set that dissolves. Nothing computes a fragment for an ordinary volume, so that volume has to be complete from its start.

// ErrIncomplete says that a volume lacks a fragment of a stripe that may be live.
var ErrIncomplete = errors.New("a piece of a large object is missing or damaged")

func (c *census) incomplete(key blob.Key) error {
	return errors.Join(fmt.Errorf("%w (key %x): bring back the missing disks, or delete the objects that weed check names, "+
		"and run fs.verify -fix", ErrIncomplete, uint64(key)), c.failure)
}

// Twin is Rebuild, but it skips only the keys of stripes that are dead, or that the missing columns could not complete.
func (j *Job) Twin() error {
	appended, filling := map[blob.Key]bool{}, *j
	filling.Append = func(key blob.Key, f Fragment) error {
		appended[key] = true
		return j.Append(key, f)
	}
	if _, err := filling.Rebuild(); err != nil {
		return err
	}
	// The deletions that were half done at the first look have ended by now.
	c, err := j.count(0, math.MaxUint64)
	if err != nil {
		return err
	}
	if n := c.positions(c.heard & c.current &^ c.open); n <= int(j.Column.Parity) { // they may all lack the same live stripe
		return errors.Join(fmt.Errorf("%w: only %d closed columns respond", ErrTooFew, n), c.failure)
	}
	// All other columns skip a leaked fragment, so their excuses would stop the set for ever. Only a stripe that may still be whole counts.
	silent := Identity(j.Column).Shards() - c.positions(c.heard&c.current)
	for key, h := range c.keys {
		// A damaged fragment also shows that the stripe may be live. It counts unless even the silent columns would leave too few intact ones.
		intact := h.have &^ h.damaged
		hopeless := intact&c.current == 0 && c.positions(intact)+silent < int(j.Column.Data) && c.failure == nil
		if !appended[key] && h.have&c.current != 0 && !hopeless && c.positions(h.have)+silent >= int(j.Column.Data) && !c.isRefuted(h) {
			return c.incomplete(key)
		}
	}
	return nil
}

// Clone appends all fragments of the only source, in the order of its log. The job has no Local.
func (j *Job) Clone() error {
	c, err := j.count(0, math.MaxUint64)
	if err != nil {
		return err
	}
	if len(c.sources) != 1 || c.own == 0 {
		return fmt.Errorf("%w sources: a clone needs exactly one twin", blob.ErrMalformed)
	}
	for _, h := range c.inLogOrder(func(*holders) bool { return true }) {
		if err := c.obtain(h, c.own, true, j.Append); err != nil {
			return errors.Join(err, c.failure)
		}
	}
	return c.failure
}

// Verify returns nil if Local, which is an ordinary volume, has an intact fragment of each stripe. pause is as for Complete.
func (j *Job) Verify(pause func() error) error {
	c, err := j.countWithLocal(0, math.MaxUint64)
	if err != nil {
		return err
	}
	if missing := c.inLogOrder(c.isMissing); len(missing) > 0 {
		if err := pause(); err != nil {
			return err
		}
		if c, err = j.countWithLocal(0, math.MaxUint64); err != nil {
			return err
		}
		for _, h := range missing {
			if c.isMissing(c.of(h.key)) {
				return c.incomplete(h.key)
			}
		}
	}
	if c.failure != nil {
		return c.failure
	}
	// A key that no other source has may be an ordinary blob, and loses nothing with the parity.
	for _, h := range c.inLogOrder(func(h *holders) bool { return h.have&local != 0 && h.have != local }) {
		switch err := c.obtain(h, local, true, ignore); {
		case c.failure != nil:
			return c.failure
		case isMissed(err) && h.have&local != 0: // else it has just been deleted
			return c.incomplete(h.key)
		case err != nil && !isMissed(err):
			return err
		}
	}
	return nil
}

// isMissing reports whether Local lacks a key that k current sources have. Parity alone proves nothing, because it misses deletions when
// all data volumes are ordinary.
func (c *census) isMissing(h *holders) bool {
	have, k := h.have&c.current, int(c.Column.Data)
	return have&local == 0 && c.positions(have) >= k && c.position(have.first()) < k
}
