package replica

import (
	"fmt"

	"weed/internal/blob"
	"weed/internal/erasure"
	"weed/internal/erasure/stripe"
	"weed/internal/wire"
	"weed/storage"
)

// A renewal gives an earlier column the epoch of its successor, instead of replacing its log. See stripe.Job.Renew.

// BeginRenewal is BeginRepairs for a column in any phase.
func (v *Volume) BeginRenewal() (*Repairs, error) {
	if c := v.ColumnState(); c == nil || c.Twin {
		return nil, fmt.Errorf("volume %d has the log of an ordinary volume", v.ID())
	}
	if err := v.Unwritable(); err != nil {
		return nil, err
	}
	return v.beginRepairs(stripe.Renewal), nil
}

// RenewColumn makes the column of a renewal the closed column of a later epoch. One file changes, so a crash leaves the one or the other.
func (s *Set) RenewColumn(renewal *Repairs, epoch uint64, skipped []blob.Key) error {
	v := renewal.v
	if err := v.Unwritable(); err != nil { // its turn may be stuck
		return err
	}
	defer s.lock(v.ID())() // a command to discard the earlier epoch comes before or after
	return v.Exclusive(func(*storage.Log) error {
		if now, _ := s.Volume(v.ID()); now != v || v.Column().Epoch >= epoch {
			return fmt.Errorf("volume %d has changed on this server during its rebuild", v.ID())
		}
		return v.ChangeColumn(func(c *erasure.ColumnState) bool {
			c.Reopened, c.Phase = epoch, uint8(wire.ColumnClosed)
			c.SkipInRebuild(skipped)
			return true
		})
	})
}
