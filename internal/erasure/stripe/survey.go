package stripe

import (
	"math"

	"weed/internal/blob"
	"weed/internal/wire"
)

// A Survey lists and reads a set for a caller that is none of its columns. All its masks have positions.
type Survey struct{ c *census }

// Listed is what the columns of a set know of a key.
type Listed struct {
	Key                    blob.Key
	Have, Damaged, Skipped Mask
}

// List asks some columns of a set for their keys. That costs no disk anything. A column that fails is no error: see Failure.
func List(set wire.Column, sources []wire.ColumnSource, r Reader) (*Survey, error) {
	set.Epoch = 1 // only the epochs of the sources count
	c, err := (&Job{ID: blob.VolumeID(set.First), Column: set, Sources: sources, Reader: r}).count(0, math.MaxUint64)
	if err != nil {
		return nil, err
	}
	return &Survey{c}, nil
}

// Failure returns the errors of the columns that have failed so far. They are not asked again.
func (s *Survey) Failure() error { return s.c.failure }

// HasEnough reports whether k columns respond.
func (s *Survey) HasEnough() bool { return s.c.positions(s.c.heard) >= int(s.c.Column.Data) }

// Of returns what is known of a key.
func (s *Survey) Of(key blob.Key) Listed {
	h := s.c.keys[key]
	if h == nil {
		return Listed{Key: key}
	}
	return Listed{key, s.c.positionsOf(h.have), s.c.positionsOf(h.damaged), s.c.positionsOf(h.skipped)}
}

// IsWhole reports whether k columns have a key. Any other stripe is half written, half deleted, or can't be read now.
func (s *Survey) IsWhole(key blob.Key) bool { return s.Of(key).Have.Count() >= int(s.c.Column.Data) }

// All yields the keys in the order of the logs.
func (s *Survey) All(yield func(Listed) bool) {
	for _, h := range s.c.inLogOrder(everyKey) {
		if !yield(s.Of(h.key)) {
			return
		}
	}
}

// Read passes to use those wanted fragments that can be read or computed. Their memory is only lent. The error is that of use or Reader.Buffer.
func (s *Survey) Read(key blob.Key, wanted Mask, use func(position int, f Fragment) error) error {
	if err := s.c.fetch(s.c.of(key), wanted, s.c.heard, true, use); !isMissed(err) {
		return err
	}
	return nil
}
