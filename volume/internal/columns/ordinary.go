package columns

import (
	"fmt"
	"slices"

	"weed/internal/blob"
	"weed/internal/erasure/stripe"
	"weed/internal/wire"
	"weed/replica"
	"weed/replication"
	"weed/volume/internal/core"
)

// The ordinary volumes that the data columns of a dissolving set become.

// release is wire.StepRelease.
func (w *Worker) release(name Name, members []string) error {
	v, err := w.find(name)
	if err != nil {
		return err
	}
	if len(members) != v.Placement().Copies() || !slices.Contains(members, w.node.Self.Name) {
		return fmt.Errorf("%w members: volume %d needs %d, with this server among them", core.ErrParameter, name.ID, v.Placement().Copies())
	}
	return w.node.Store.ReleaseTwin(v, core.ConfigOf(wire.VolumeConfig{Epoch: name.Epoch, Primary: members[0], Members: members, Copies: len(members)}))
}

// verify is wire.StepVerify.
func (w *Worker) verify(r *reader, c *wire.ColumnCommand) error {
	r.local = wire.ColumnSource{ID: c.ID, Server: w.node.Self.Name}
	return r.job(blob.VolumeID(c.ID), c.Sources).Verify(r.pause)
}

// findSource is find that takes the epoch 0 for an ordinary volume. A copy that is being filled, or was left out, is no source.
func (w *Worker) findSource(name Name) (*replica.Volume, error) {
	if name.Epoch != 0 || name.Set == 0 {
		return w.find(name)
	}
	v, ok := w.node.Store.Volume(name.ID)
	if !ok || v.ColumnState() != nil {
		return nil, fmt.Errorf("volume %d: %w", name.ID, stripe.ErrOtherColumn)
	}
	if m := v.Member(); m != nil {
		if s := m.Status(); !hasAllFragments(replication.Server(w.node.Self.Name), s.Config, s.WholeIn) {
			return nil, fmt.Errorf("volume %d is not in sync: %w", name.ID, stripe.ErrOtherColumn)
		}
	}
	return v, nil
}

// hasAllFragments also holds for a member that enters the next epoch. So a change of the group does not end a job of hours.
func hasAllFragments(self replication.Server, group replication.Config, wholeIn uint64) bool {
	return group.Has(self) && wholeIn != 0 && wholeIn+1 >= group.Epoch
}
