package stripe

import (
	"errors"
	"fmt"
	"math"
	"slices"

	"weed/internal/blob"
	"weed/internal/erasure"
)

// IncompleteError says that a volume would lack a fragment of a stripe that may be live.
type IncompleteError struct{ Key blob.Key }

func (e *IncompleteError) Error() string {
	return fmt.Sprintf("a piece of a large object is missing or damaged (key %x): bring back or replace any missing disks. Otherwise "+
		"upload again or delete the objects that weed check names, and run fs.verify -fix", uint64(e.Key))
}

func (c *census) incomplete(key blob.Key) error { return errors.Join(&IncompleteError{key}, c.failure) }

// checkSources returns an error unless a rebuild may go on. A column that takes puts does not count: its list may lack a late stripe.
func (c *census) checkSources() error {
	counted := c.heard &^ c.open
	// A column on a read-only disk can't be closed. But a stripe needs all columns, so one closed column lists each stripe that can still
	// be acknowledged. If the disk takes such a stripe later, the new column has skipped its key, and fetches it then.
	if c.heard&c.current&^c.open != 0 {
		counted |= c.heard & c.readOnly
	}
	if n := c.positions(counted); n < int(c.Column.Data) {
		return errors.Join(fmt.Errorf("%w: %d closed columns respond, and a rebuild needs %d", ErrTooFew, n, c.Column.Data), c.failure)
	}
	if c.Local.ID != 0 && c.heard&local == 0 {
		return fmt.Errorf("the earlier column on this server can't be read, so it stays: %w", c.failure)
	}
	return nil
}

// awaitSources is checkSources after a wait for the stalled sources. A source that has served nothing is not waited for: a dead disk
// still lists its keys, and must not hold up the rebuilds of other sets.
func (c *census) awaitSources() error {
	c.revive(c.stalled&c.served != 0, func() bool { return c.checkSources() == nil })
	return c.checkSources()
}

// Rebuild fills an empty column. After an error the caller must drop what was appended. After a success Local is not needed any more.
func (j *Job) Rebuild() (Result, error) {
	c, err := j.count(0, math.MaxUint64)
	if err != nil {
		return Result{}, err
	}
	if _, err := c.rehearse(c.keepsLocal); err != nil {
		return Result{}, err
	}
	absent, err := c.rebuild(everyKey, j.Append)
	return c.resultOf(absent), err
}

// Renew follows a Rebuild that has ended with an IncompleteError. It appends to Local what is missing there, so that Local itself can
// become the new column, with its damaged fragments. Rebuild comes first, because Local also keeps the stripes that were deleted without it.
func (j *Job) Renew() (Result, error) {
	c, err := j.countWithLocal(0, math.MaxUint64)
	if err != nil {
		return Result{}, err
	}
	absent, err := c.rebuild(func(h *holders) bool { return h.have&local == 0 }, func(key blob.Key, f Fragment) error {
		if err := j.Append(key, f); !errors.Is(err, ErrGone) {
			return err
		}
		return nil
	})
	return c.resultOf(absent), err
}

// keepsLocal reports whether the earlier column on this server has to stay if the new column lacks a key.
func (c *census) keepsLocal(h *holders) bool {
	return c.Local.ID != 0 && h.have&local != 0 && !c.isDead(h) && !c.isUseless(h)
}

// isUseless reports whether Local has only a damaged fragment of a stripe that more than m positions lack in all their columns. No silent
// column could complete that stripe. Otherwise two old disks with such fragments would wait for each other's rebuild.
func (c *census) isUseless(h *holders) bool {
	lacking := c.positionsOf(c.sure()) &^ c.positionsOf(h.have)
	return h.damaged&local != 0 && h.have&c.current == 0 && c.failure == nil && lacking.Count() > int(c.Column.Parity)
}

func (c *census) checkLocal(absent []*holders) error {
	if i := slices.IndexFunc(absent, c.keepsLocal); i >= 0 {
		return fmt.Errorf("the earlier column on this server is damaged, so it stays: %w", c.incomplete(absent[i].key))
	}
	return nil
}

// rehearse tries the needed keys that are known to be in trouble, and returns those that it can't get. It stores nothing. So a job that
// one stripe stops does not write its whole column in each attempt.
func (c *census) rehearse(needed func(*holders) bool) (absent []*holders, err error) {
	absent, err = c.collect(c.inLogOrder(func(h *holders) bool {
		intact := h.have &^ h.damaged
		return (h.key == c.Obstacle || intact&c.own == 0 && c.positions(intact) < int(c.Column.Data)) && needed(h)
	}), false, ignore)
	if err != nil {
		return nil, err
	}
	return absent, c.checkLocal(absent)
}

// rebuild passes the fragments of the wanted keys to use, and returns those that it has left out.
func (c *census) rebuild(wanted func(*holders) bool, use func(blob.Key, Fragment) error) (absent []*holders, err error) {
	// In 2+2, both sources may be older snapshots. The new column must not confirm that their newer stripes are dead. The ordinary rules
	// drop this key as soon as more than m columns can tell.
	if c.Short {
		c.of(erasure.UnseenKey)
	}
	if absent, err = c.collect(c.inLogOrder(wanted), true, use); err != nil {
		return nil, err
	}
	if slices.ContainsFunc(absent, c.isWhole) {
		c.reviveAll()
	}
	if c.revived != 0 { // most of these reads have only waited behind the bad sector of another key
		if absent, err = c.collect(absent, false, use); err != nil {
			return nil, err
		}
	}
	for i := range c.heard.All() { // a source may have gone since its last read
		if _, err := c.Reader.Keys(c.sources[i], 0, 1); err != nil {
			c.stall(i, err)
		}
	}
	if err := c.awaitSources(); err != nil {
		return nil, err
	}
	return absent, c.checkLocal(absent)
}

// collect passes the fragments of some keys to use, and returns the keys that it has left out.
func (c *census) collect(keys []*holders, inRuns bool, use func(blob.Key, Fragment) error) (absent []*holders, _ error) {
	for _, h := range keys {
		if err := c.awaitSources(); err != nil {
			return nil, err
		}
		// A fragment of an earlier self is copied even if its stripe is not whole, so that a move loses nothing.
		err := ErrTooFew
		if !c.isOver(h) && (c.isWhole(h) || h.have&c.own != 0) {
			err = c.obtain(h, c.heard, inRuns, use)
		}
		if isMissed(err) {
			absent = append(absent, h)
		} else if err != nil {
			return nil, err
		}
	}
	return absent, c.awaitSources()
}
