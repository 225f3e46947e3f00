package columns

import (
	"errors"
	"path"

	"weed/internal/blob"
	"weed/internal/erasure/stripe"
	"weed/replica"
	"weed/storage"
	"weed/storage/upkeep"
)

// appendMargin is the space above a disk's reserve without which no damaged fragment is appended. It covers the repairs in flight, and
// the growth of the reserve with their logs.
const appendMargin = 2 * memoryBytes

// appendTo lets a job store fragments in a column, until end is called.
func (r *reader) appendTo(v *replica.Volume, repairs *replica.Repairs, job *stripe.Job) (end func()) {
	job.Append = func(key blob.Key, f stripe.Fragment) error {
		err := r.w.node.Turn(r.Ctx, v.Directory(), r.Class, len(f.Data))
		if err == nil {
			err = r.w.store(v, repairs, needleOf(key, f))
		}
		if errors.Is(err, storage.ErrNotFound) {
			return stripe.ErrGone
		}
		return err
	}
	return repairs.End
}

// store appends a fragment, which moves it away from bad sectors. But only a vacuum frees the damaged record, and that vacuum needs the
// disk's reserve and a column without damage. So on a full disk the fragment is written over its damaged record.
func (w *Worker) store(v *replica.Volume, repairs *replica.Repairs, n *storage.Needle) error {
	disk, bytes := w.diskOf(v), int64(len(n.Data))
	_, isDamaged := v.OffsetOf(n.Key)
	switch {
	case isDamaged && (disk.SpareBytes < appendMargin || v.SizeBytes()+appendMargin > storage.MaxVolumeSizeBytes):
		err := w.overwrite(v, n)
		// Only an append gets away from a sector that stays bad. The vacuum of this column must still fit afterwards.
		if !errors.Is(err, upkeep.ErrNotKept) || int64(disk.CopyBytes) < bytes+v.Status().CopyBytes() {
			return err
		}
	case int64(disk.CopyBytes) < bytes: // a missing fragment may use the reserve, as a rebuild does, but deletes need the last bytes
		return &storage.NoRoomError{Dir: v.Directory(), NeedBytes: bytes, RoomBytes: int64(disk.CopyBytes)}
	}
	return repairs.Put(n)
}

func (w *Worker) overwrite(v *replica.Volume, n *storage.Needle) error {
	if err := v.Unwritable(); err != nil {
		return err
	}
	done, err := v.Overwrite(n)
	if err == nil {
		w.damage.NoteRepaired(v, done.Offset, true)
	}
	return err
}

func (w *Worker) diskOf(v *replica.Volume) storage.DirectoryStatus {
	for _, d := range w.node.Store.Directories() {
		if path.Clean(d.Path) == v.Directory() {
			return d
		}
	}
	return storage.DirectoryStatus{}
}
