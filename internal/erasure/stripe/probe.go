package stripe

import (
	"errors"
	"math"

	"weed/internal/erasure"
)

// A drive may try a bad sector for so long that its server takes the disk out of service, and opens it again. That looks like the death of
// the disk. Only the reads of other keys tell the difference.

// probing is the part of a census that brings failed sources back.
type probing struct {
	served  Mask // have given a fragment
	stalled Mask // have failed after their listing, and are not given up yet
	revived Mask
	probed  []*holders // all keys, once a probe has needed them
	probes  [maxSources]int
}

func (c *census) stall(source int, err error) {
	c.fail(source, err)
	c.stalled |= Only(source)
}

// revive probes the stalled sources until enough of them work. It gives them up if the retries end first.
func (c *census) revive(patient bool, enough func() bool) {
	if c.Retries == nil || c.stalled == 0 || enough() {
		return
	}
	for range c.Retries(patient) {
		for i := range c.stalled.All() {
			if me := Only(i); c.probe(i) {
				// It may have opened its files again, so a key that it no longer has proves nothing.
				c.stalled, c.heard, c.revived, c.unsure = c.stalled&^me, c.heard|me, c.revived|me, c.unsure|me
				c.failures[i] = nil
				c.failure = errors.Join(c.failures[:]...)
			}
		}
		if c.stalled == 0 || enough() {
			return
		}
	}
	c.stalled = 0
}

// reviveAll brings back the stalled sources that work now.
func (c *census) reviveAll() { c.revive(false, func() bool { return false }) }

// probe reports whether a source reads one of its keys. A source calls a fragment damaged only if its disk works.
func (c *census) probe(source int) bool {
	h := c.nextProbe(source)
	if h == nil {
		return false
	}
	_, err := c.readPairs(source, h)
	return err == nil || errors.Is(err, erasure.ErrDamaged)
}

// readPairs reads a key from one source, and drops its data.
func (c *census) readPairs(source int, h *holders) ([]byte, error) {
	buf, release, err := c.Reader.Buffer(h.slotBytes())
	if err != nil {
		return nil, err
	}
	defer release()
	readings := []Reading{{Source: c.sources[source], Fragment: Fragment{Data: buf[:0]}}}
	c.Reader.Read(h.key, readings, false)
	return readings[0].Pairs, readings[0].Err
}

// nextProbe returns a key of a source, or nil. Bad sectors are often neighbours, so the golden ratio spreads the probes over the log.
func (c *census) nextProbe(source int) *holders {
	if c.probed == nil {
		c.probed = c.inLogOrder(everyKey)
	}
	c.probes[source]++
	_, share := math.Modf(float64(c.probes[source]) * math.Phi)
	first := int(share * float64(len(c.probed)))
	for i := range c.probed {
		if h := c.probed[(first+i)%len(c.probed)]; h.have.Has(source) {
			return h
		}
	}
	return nil
}
