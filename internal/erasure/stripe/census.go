package stripe

import (
	"cmp"
	"errors"
	"fmt"
	"slices"

	"weed/internal/blob"
	"weed/internal/erasure"
	"weed/internal/wire"
)

// holders says what the sources know about one key.
type holders struct {
	key                    blob.Key
	have, damaged, skipped Mask
	inherited              Mask   // are current, and have lacked the key since their rebuild. An object may need it
	place                  uint32 // in the log of the first source that has it
	size                   uint32 // the largest
}

// A census is the keys of a job's sources. Indexes give it, so it costs no disk anything.
type census struct {
	*Job
	sources []wire.ColumnSource // in the order in which they are read
	keys    map[blob.Key]*holders

	heard    Mask // have listed all their keys, and have not failed since
	current  Mask
	own      Mask // have the job's position
	open     Mask // are current, and not closed
	unsure   Mask
	ordinary Mask // have become ordinary volumes
	readOnly Mask // are on disks that take no writes
	failures [maxSources]error
	failure  error // of all sources that are not heard
	probing
}

// count lists the keys above after, up to until.
func (j *Job) count(after, until uint64) (*census, error) {
	c := &census{Job: j, keys: map[blob.Key]*holders{}}
	identity := Identity(j.Column)
	if err := identity.CheckFor(j.ID); err != nil {
		return nil, err
	}
	if j.Local.ID != 0 {
		c.sources = append(c.sources, j.Local)
	}
	for _, s := range j.Sources {
		if err := identity.CheckFor(blob.VolumeID(s.ID)); err != nil {
			return nil, err
		}
		if s.ID != j.Local.ID || s.Server != j.Local.Server {
			c.sources = append(c.sources, s)
		}
	}
	if len(c.sources) > maxSources {
		return nil, fmt.Errorf("a step has at most %d sources", maxSources)
	}
	// A copy costs one read, and a computation k. Data columns come before parity, because they need no decoding.
	rank := func(s wire.ColumnSource) uint32 {
		if s.ID == uint32(j.ID) {
			return 0
		}
		return s.ID
	}
	slices.SortStableFunc(c.sources, func(a, b wire.ColumnSource) int { return cmp.Compare(rank(a), rank(b)) })
	for i, s := range c.sources {
		if c.heard |= Only(i); !s.Former {
			c.current |= Only(i)
		}
		if s.ID == uint32(j.ID) {
			c.own |= Only(i)
		}
		if s.Epoch == 0 {
			c.ordinary |= Only(i)
		}
		if err := c.list(i, after, until); err != nil {
			c.fail(i, err)
		}
	}
	return c, nil
}

func (c *census) list(source int, after, until uint64) error {
	for me := Only(source); ; {
		page, err := c.Reader.Keys(c.sources[source], after, until)
		switch {
		case err != nil:
			return err
		case len(page.Places) != len(page.Keys) || len(page.Sizes) != len(page.Keys) || page.Next != 0 && page.Next <= after:
			return errors.New("its list of keys is malformed")
		}
		if page.Phase < wire.ColumnClosed {
			c.open |= me & c.current
		}
		if page.ReadOnly {
			c.readOnly |= me
		}
		if page.Unsure || page.ReadOnly { // a file system that has given up may have dropped writes
			c.unsure |= me
		}
		for i, key := range page.Keys {
			h := c.of(blob.Key(key))
			if h.have == 0 {
				h.place = page.Places[i]
			}
			h.have, h.size = h.have|me, max(h.size, page.Sizes[i])
		}
		for _, key := range page.Damaged {
			c.of(blob.Key(key)).damaged |= me
		}
		c.noteSkipped(source, &page)
		if after = page.Next; after == 0 {
			return nil
		}
	}
}

func (c *census) noteSkipped(source int, page *wire.ColumnKeys) {
	me, needless := Only(source), slices.Contains(c.Needless, c.sources[source].ID)
	for _, key := range page.Skipped {
		h := c.of(blob.Key(key))
		if h.skipped |= me; !needless {
			h.inherited |= me & c.current
		}
	}
	for _, key := range page.Later {
		c.of(blob.Key(key)).inherited &^= me
	}
	if h := c.keys[erasure.UnseenKey]; h != nil {
		c.unsure |= h.inherited
	}
}

func (c *census) of(key blob.Key) *holders {
	if c.keys[key] == nil {
		c.keys[key] = &holders{key: key}
	}
	return c.keys[key]
}

func (c *census) fail(source int, err error) {
	c.heard &^= Only(source)
	c.failures[source] = fmt.Errorf("volume %d on %s: %w", c.sources[source].ID, c.sources[source].Server, err)
	c.failure = errors.Join(c.failures[:]...)
}

func (c *census) position(source int) int { return int(c.sources[source].ID - c.Column.First) }

func (c *census) positionsOf(sources Mask) (all Mask) {
	for i := range sources.All() {
		all |= Only(c.position(i))
	}
	return all
}

// positions counts the different positions of some sources. A column and its former self are one.
func (c *census) positions(sources Mask) int { return c.positionsOf(sources).Count() }

func everyKey(*holders) bool { return true }

// inLogOrder returns the keys that pass a test. All columns got their fragments in nearly the same order, so one log's order suits all.
func (c *census) inLogOrder(wanted func(*holders) bool) (all []*holders) {
	for _, h := range c.keys {
		if wanted(h) {
			all = append(all, h)
		}
	}
	slices.SortFunc(all, func(a, b *holders) int {
		return cmp.Or(cmp.Compare(a.have.First(), b.have.First()), cmp.Compare(a.place, b.place), cmp.Compare(a.key, b.key))
	})
	return all
}

// heardAll reports whether the current column of each other position has responded.
func (c *census) heardAll() bool {
	return c.positions(c.heard&c.current&^c.own) == int(c.Column.Data+c.Column.Parity)-1
}

// isDead reports whether a stripe is proved to be deleted, or never to have been acknowledged. An acknowledged stripe was in all columns,
// and a set bears the loss of m fragments. So no current column may have the key, and more than m must lack it without an excuse.
func (c *census) isDead(h *holders) bool {
	// Columns also skip a stripe that is half deleted. If a former column still has that key, the excuse would keep the column for ever.
	// So no excuse counts once all current columns lack the key, and the former columns are too few to give it.
	hopeless := c.sure() == c.current && c.heardAll() && c.failure == nil && c.positions(h.have&^h.damaged) < int(c.Column.Data)
	// An ordinary volume also has blobs that have never been fragments.
	return h.have&c.current == 0 && hopeless && !c.mayReturn(h) || h.have&c.current&^c.ordinary == 0 && c.isRefuted(h)
}

// mayReturn reports whether the disks that rebuilds have replaced could make a stripe whole again. They may return one by one, so such a
// key is neither forgotten nor called dead until the rows have been asked: see Job.Needless.
func (c *census) mayReturn(h *holders) bool {
	lacking := c.positionsOf(c.heard&c.current&^h.inherited) &^ c.positionsOf(h.have&^h.damaged)
	return h.inherited != 0 && lacking.Count() <= int(c.Column.Parity)
}

// sure returns the sources whose lists are complete.
func (c *census) sure() Mask { return c.heard & c.current &^ (c.open | c.unsure) }

// isRefuted reports whether more than m current columns lack a key without an excuse.
func (c *census) isRefuted(h *holders) bool {
	return c.positions(c.sure()&^(h.have|h.skipped)) > int(c.Column.Parity)
}

// isOver reports whether a key needs neither a fragment nor a place among the skipped keys.
func (c *census) isOver(h *holders) bool {
	return c.isDead(h) || h.have == 0 && c.heardAll() && c.failure == nil && !c.mayReturn(h)
}

// isWhole reports whether k positions have a key, intact or not.
func (c *census) isWhole(h *holders) bool { return c.positions(h.have) >= int(c.Column.Data) }
