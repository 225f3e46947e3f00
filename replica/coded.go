package replica

import (
	"cmp"
	"encoding/json"
	"fmt"

	"weed/internal/erasure/stripe"
	"weed/replication"
	"weed/storage"
)

// Seed replaces a copy that is no member, at the request of the primary of an epoch. The new copy has no history, like a copy on a
// new disk. The error is storage.ErrWait if the copy is a member as far as it knows, or knows a later epoch.
func (s *Set) Seed(v *Volume, epoch uint64, seed storage.Seed) error {
	m, err := s.Join(v, nil)
	if err != nil {
		return err
	}
	outside := func(now *Volume) bool {
		status := m.Status()
		return now == v && status.Role == replication.Outside && status.Config.Epoch <= epoch
	}
	if !outside(v) {
		return fmt.Errorf("%w: the copy of volume %d does not know yet that it is no member", storage.ErrWait, v.ID())
	}
	// With anything kept, a restart never takes the copy for the only one.
	if seed.Kept, err = json.Marshal(replication.Durable{Config: m.Status().Config}); err != nil {
		return err
	}
	if err := v.Sow(seed); err != nil {
		return err
	}
	_, err = s.reopen(v.ID(), outside, s.Store.Seed)
	return err
}

// GiveUp is Delete for a blob that storage.Volume.Live has listed as lost.
func (v *Volume) GiveUp(n *storage.LiveNeedle) error {
	op := operations.Get().(*operation)
	defer op.release()
	v.PrepareDelete(&op.Change, n.Key, storage.LostCookie)
	op.GiveUp(n.Offset)
	if v.ColumnState() != nil {
		op.fragment = stripe.Delete
	}
	err := v.do(op)
	return cmp.Or(stripe.ConfirmDelete(v.Column()), err)
}
