package stripe

import (
	"bytes"
	"errors"
	"fmt"
	"math"

	"weed/internal/blob"
)

// The jobs of a set that dissolves. Nothing computes a fragment for an ordinary volume, so that volume has to be complete from its start.

// Twin is Rebuild, but it skips only the keys of stripes that are dead, or that the missing columns could not complete.
func (j *Job) Twin() error {
	c, err := j.count(0, math.MaxUint64)
	if err != nil {
		return err
	}
	absent, err := c.rehearse(func(h *holders) bool { return c.mayBeLive(h) || c.keepsLocal(h) })
	if len(absent) > 0 && err == nil {
		lacks := map[blob.Key]bool{}
		for _, h := range absent {
			lacks[h.key] = true
		}
		err = j.checkTwin(func(key blob.Key) bool { return lacks[key] })
	}
	if err != nil {
		return err
	}
	appended := map[blob.Key]bool{}
	_, err = c.rebuild(everyKey, func(key blob.Key, f Fragment) error {
		appended[key] = true
		return j.Append(key, f)
	})
	if err != nil {
		return err
	}
	return j.checkTwin(func(key blob.Key) bool { return !appended[key] })
}

// checkTwin returns nil if a twin may lack some keys. It lists the keys again, because the deletions that were half done have ended by now.
func (j *Job) checkTwin(lacks func(blob.Key) bool) error {
	c, err := j.count(0, math.MaxUint64)
	if err != nil {
		return err
	}
	if n := c.positions(c.heard & c.current &^ c.open); n <= int(j.Column.Parity) { // they may all lack the same live stripe
		return errors.Join(fmt.Errorf("%w: only %d closed columns respond", ErrTooFew, n), c.failure)
	}
	for _, h := range c.inLogOrder(func(h *holders) bool { return lacks(h.key) && c.mayBeLive(h) }) {
		if !c.isOrdinaryBlob(h) {
			return c.incomplete(h.key)
		}
	}
	return nil
}

// isOrdinaryBlob reports whether a key has never belonged to a stripe. In 2+1, it would seem live beside one silent or read-only column.
func (c *census) isOrdinaryBlob(h *holders) bool {
	if h.have&^c.ordinary != 0 || h.have.Count() != 1 {
		return false
	}
	if h.size > MaxBytes {
		return true
	}
	pairs, err := c.readPairs(h.have.First(), h)
	return err == nil && !bytes.Contains(pairs, []byte(Pair)) // a damaged header still belongs to a fragment
}

// mayBeLive reports whether a twin needs a key. All other columns skip a leaked fragment, so their excuses would stop the set for ever.
// Only a stripe that may still be whole counts.
func (c *census) mayBeLive(h *holders) bool {
	telling := c.heard & c.current & (h.have | ^(h.inherited | c.unsure)) // the others may have replaced a column that has the key
	k, silent := int(c.Column.Data), Identity(c.Column).Shards()-c.positions(telling)
	// A damaged fragment also shows that the stripe may be live. It counts unless even the silent columns would leave too few intact ones.
	intact := h.have &^ h.damaged
	hopeless := intact&c.current == 0 && c.positions(intact)+silent < k && c.failure == nil
	failedFormers := (Only(len(c.sources)) - 1) &^ (c.heard | c.current) // they may have what their successors have skipped
	mayBeWhole := h.have&c.current != 0 && !hopeless && c.positions(h.have|failedFormers)+silent >= k
	return (mayBeWhole || c.mayReturn(h)) && !c.isRefuted(h)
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
	for _, h := range c.inLogOrder(everyKey) {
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
	return have&local == 0 && c.positions(have) >= k && c.position(have.First()) < k
}
