package columns

import (
	"context"
	"errors"
	"fmt"

	"weed/internal/blob"
	"weed/internal/erasure/stripe"
	"weed/internal/wire"
	"weed/replica"
	"weed/volume/internal/core"
)

// errNotRecorded keeps an earlier column from repairing itself. It is only a source.
var errNotRecorded = errors.New("the masters have another column on record")

// recordOf asks the masters for the set of a column. It fails unless that set has this very column.
func recordOf(ctx context.Context, v *replica.Volume, locate func(context.Context, blob.VolumeID) (*wire.SetLocation, error)) (*wire.SetLocation, error) {
	ctx, cancel := context.WithTimeout(ctx, core.FetchTimeout)
	defer cancel()
	set, err := locate(ctx, v.ID())
	if err != nil {
		return nil, fmt.Errorf("find the other columns: %w", err)
	}
	own := v.Column()
	if set == nil || set.Set != own.Set || set.Columns[uint32(v.ID())-set.First].Epoch != own.Epoch || own.Phase == wire.ColumnFormer {
		return nil, errNotRecorded
	}
	return set, nil
}

// Confirm returns stripe.ErrUnconfirmed unless the leader has a column in an open set. Disks that return as older snapshots
// may have the open columns of a deleted set, and a gateway may still have keys in that set. The leader would delete such a stripe.
// An ordinary lookup is not enough: a follower may have missed the deletion, and a closed set may be deleted at any moment.
func (w *Worker) Confirm(v *replica.Volume) error {
	if v.IsConfirmedColumn() {
		return nil
	}
	_, err := recordOf(v.Disabled(), v, w.node.Client.Columns().LocateOpen)
	if errors.Is(err, errNotRecorded) {
		return fmt.Errorf("%w (no open set has this column)", stripe.ErrUnconfirmed)
	}
	if err != nil {
		return fmt.Errorf("%w (%v)", stripe.ErrUnconfirmed, err)
	}
	v.ConfirmColumn()
	return nil
}
