package columns

import (
	"context"
	"errors"
	"fmt"

	"weed/internal/erasure/stripe"
	"weed/internal/wire"
	"weed/replica"
	"weed/volume/internal/core"
)

// errNotRecorded keeps an earlier column from repairing itself. It is only a source.
var errNotRecorded = errors.New("the masters have another column on record")

// recordOf asks the masters for the set of a column. It fails unless that set has this very column.
func (w *Worker) recordOf(ctx context.Context, v *replica.Volume) (*wire.SetLocation, error) {
	ctx, cancel := context.WithTimeout(ctx, core.FetchTimeout)
	defer cancel()
	set, err := w.node.Client.Columns().Relocate(ctx, v.ID())
	if err != nil {
		return nil, fmt.Errorf("find the other columns: %w", err)
	}
	own := v.Column()
	if set == nil || set.Set != own.Set || set.Columns[uint32(v.ID())-set.First].Epoch != own.Epoch || own.Phase == wire.ColumnFormer {
		return nil, errNotRecorded
	}
	v.ConfirmColumn()
	return set, nil
}

// Confirm returns stripe.ErrUnconfirmed unless the masters know a column that is about to take a put. Disks that return as older snapshots
// may have the open columns of a deleted set, and a gateway may still have keys in that set. The leader would delete such a stripe.
func (w *Worker) Confirm(v *replica.Volume) error {
	if v.IsConfirmedColumn() {
		return nil
	}
	if _, err := w.recordOf(v.Disabled(), v); err != nil {
		return fmt.Errorf("%w (%v)", stripe.ErrUnconfirmed, err)
	}
	return nil
}
