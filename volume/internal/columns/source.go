package columns

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	"weed/internal/blob"
	"weed/internal/disk/iosched"
	"weed/internal/erasure"
	"weed/internal/erasure/stripe"
	"weed/internal/wire"
	"weed/replica"
	"weed/storage"
)

// pageKeys bounds a page of keys to about 1 MB.
const pageKeys = 32 << 10

// Name identifies one log of a column.
type Name struct {
	ID         blob.VolumeID
	Set, Epoch uint64
}

func nameOf(id blob.VolumeID, c wire.Column) Name { return Name{id, c.Set, c.Epoch} }

// find returns a column of this server. The error is stripe.ErrOtherColumn.
func (w *Worker) find(name Name) (*replica.Volume, error) {
	v, ok := w.node.Store.Volume(name.ID)
	if !ok || name.Set == 0 || nameOf(name.ID, v.Column()) != name {
		return nil, fmt.Errorf("volume %d: %w", name.ID, stripe.ErrOtherColumn)
	}
	return v, nil
}

// Keys serves wire.PathColumnKeys.
func (w *Worker) Keys(name Name, after, until uint64) (wire.ColumnKeys, error) {
	v, err := w.findSource(name)
	if err != nil {
		return wire.ColumnKeys{}, err
	}
	// The state is read first. A column that is closed in it has all its puts in the index, and so has a key that is no longer skipped.
	state := cmp.Or(v.ColumnState(), &erasure.ColumnState{})
	page := wire.ColumnKeys{Phase: stripe.Describe(state).Phase, Unsure: state.Unsure || hasLostKeys(v),
		ReadOnly: v.ReadOnly()&(storage.CauseDisk|storage.CauseFiles) != 0}
	for key, at := range v.Keys(blob.Key(after), blob.Key(until)) {
		page.Keys, page.Places, page.Sizes = append(page.Keys, uint64(key)), append(page.Places, at.Offset), append(page.Sizes, uint32(at.Size))
		if len(page.Keys) == pageKeys {
			page.Next, until = uint64(key), uint64(key)
			break
		}
	}
	inPage := func(keys []blob.Key) (some []uint64) {
		for _, key := range keys {
			if uint64(key) > after && uint64(key) <= until {
				some = append(some, uint64(key))
			}
		}
		return some
	}
	page.Skipped, page.Later, page.Damaged = inPage(state.Skipped), inPage(state.LaterKeys()), inPage(w.damage.DamagedKeys(v))
	return page, nil
}

func hasLostKeys(v *replica.Volume) bool { return v.LostEnd() || v.HasGaps() }

// Open serves wire.PathColumnFragment. Errors: stripe.ErrOtherColumn, stripe.ErrGone, erasure.ErrDamaged, or the disk's.
func (w *Worker) Open(ctx context.Context, name Name, key blob.Key, class iosched.Class, inRuns bool) (*storage.Blob, error) {
	v, err := w.findSource(name)
	if err != nil {
		return nil, err
	}
	size, _ := v.SizeOf(key)
	_, coded := v.Coding() // its records are on other disks
	if offset, live := v.OffsetOf(key); live && inRuns && !coded {
		err = w.runs.load(ctx, v, offset, int64(size), class)
	} else if live {
		err = w.node.Turn(ctx, v.Directory(), class, int(size))
	}
	if err != nil {
		return nil, err
	}
	b, err := v.OpenFragment(key)
	switch column := v.Column(); { // a twin may have become an ordinary volume during the wait for its disk
	case errors.Is(err, storage.ErrNotFound):
		return nil, stripe.ErrGone
	case err == nil && column.Set == 0: // an ordinary volume does not know its set, so only the job checks the pair
	case err == nil:
		err = stripe.CheckFragment(column, blob.FileID{Volume: name.ID, Key: key}, b.Pairs, int(b.DataSize()), b.Checksum)
	case !errors.Is(err, storage.ErrCorrupt):
		return nil, err
	}
	if err != nil {
		if w.damage.NoteDamaged(v, key) {
			w.damage.NoteFound()
		}
		return nil, fmt.Errorf("the fragment is %w: %v", erasure.ErrDamaged, err) // not wrapped: the kind of the cause would choose the status
	}
	return b, nil
}
