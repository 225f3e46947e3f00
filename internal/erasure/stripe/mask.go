package stripe

import (
	"iter"
	"math/bits"
)

// A Mask has a bit for each position of a set, or for each source of a census.
type Mask uint64

// maxSources is what a Mask can hold.
const maxSources = 64

// Only returns the mask with one bit.
func Only(i int) Mask { return 1 << i }

// Has reports whether the mask has a bit.
func (m Mask) Has(i int) bool { return m&Only(i) != 0 }

// First returns the lowest bit, or 64 for the empty mask.
func (m Mask) First() int { return bits.TrailingZeros64(uint64(m)) }

// Count returns the number of bits.
func (m Mask) Count() int { return bits.OnesCount64(uint64(m)) }

// All yields the bits in ascending order.
func (m Mask) All() iter.Seq[int] {
	return func(yield func(int) bool) {
		for left := m; left != 0 && yield(left.First()); {
			left &= left - 1
		}
	}
}

// Majority returns the largest part of the mask whose bits agree. The lowest bit decides a tie.
func (m Mask) Majority(agree func(i, j int) bool) (most Mask) {
	for i := range m.All() {
		var same Mask
		for j := range m.All() {
			if agree(i, j) {
				same |= Only(j)
			}
		}
		if same.Count() > most.Count() {
			most = same
		}
	}
	return most
}
