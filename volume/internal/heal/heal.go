package heal

import (
	"context"
	"errors"
	"fmt"
	"path"
	"slices"
	"sync"
	"syscall"

	"weed/internal/blob"
	"weed/internal/disk/iosched"
	"weed/internal/wire"
	"weed/replica"
	"weed/storage"
	"weed/storage/upkeep"
	"weed/volume/internal/core"
	"weed/volume/internal/scrub"
)

// A Healer repairs damaged records from other copies: for scrubs, compactions and requests.
type Healer struct {
	// Fragment repairs a fragment of a column. The owner sets it before anything runs.
	Fragment func(*replica.Volume, blob.Key) error

	node    *core.Node
	scrub   *scrub.Scrubber // finds damage, and keeps the list of it
	healing [64]sync.Mutex  // by the place of the damaged blob, so that its readers wait for each other
	// cookiePace bounds healCookie.
	cookiePace allowance
}

// New returns a healer, and the scrubber that reports to it. The caller runs the scrubber.
func New(node *core.Node, cfg scrub.Config) (*Healer, *scrub.Scrubber) {
	h := &Healer{node: node}
	h.scrub = scrub.New(h, cfg, node.Log)
	return h, h.scrub
}

// Volumes implements scrub.Target.
func (h *Healer) Volumes() []storage.PlacedStatus { return h.node.Store.Volumes() }

// Volume implements scrub.Target.
func (h *Healer) Volume(id blob.VolumeID) (*replica.Volume, bool) { return h.node.Store.Volume(id) }

// KeepFile implements scrub.Target.
func (h *Healer) KeepFile(name string, content []byte) error {
	return h.node.Store.KeepFile(name, content)
}

// KeptFiles implements scrub.Target.
func (h *Healer) KeptFiles(name string) ([][]byte, error) { return h.node.Store.KeptFiles(name) }

// Extent implements scrub.Target.
func (h *Healer) Extent(id blob.VolumeID) (*replica.Volume, string, int64, error) {
	v, ok := h.node.Store.Volume(id)
	if !ok {
		return nil, "", 0, storage.ErrNoVolume
	}
	of := core.Generation(v.Origin())
	end, err := h.node.SettledEnd(v)
	return v, of, end, err
}

// Turn implements scrub.Target.
func (h *Healer) Turn(ctx context.Context, v *replica.Volume, bytes int) error {
	return h.node.Turn(ctx, v.Directory(), iosched.Upkeep, bytes)
}

// Repair implements scrub.Target.
func (h *Healer) Repair(v *replica.Volume, d storage.Damage, end int64) error {
	if v.ColumnState() != nil {
		return h.repairFragment(v, d.Offset)
	}
	var failures error
	verdict := core.ErrNoIntactCopy
	for _, other := range h.node.OthersOf(v.ID()) {
		err := h.mend(v, d, end, other, h.node.LogOf(other, v))
		if err == nil || errors.Is(err, upkeep.ErrNotKept) {
			return err
		}
		if failures = errors.Join(failures, fmt.Errorf("from %s: %w", other, err)); !errors.Is(err, upkeep.ErrUnfit) {
			verdict = nil
		}
	}
	if h.mendFromOldFiles(v, d, end) {
		return nil
	}
	return errors.Join(verdict, failures)
}

// mend repairs a record from one source.
func (h *Healer) mend(v *replica.Volume, d storage.Damage, end int64, name string, from upkeep.Source) error {
	repaired, err := v.Mend(d, end, from)
	if err != nil {
		return err
	}
	if h.scrub.NoteRepaired(v, d.Offset, repaired.Changed > 0); repaired.Changed > 0 {
		h.node.Log.Warn("a damaged record of a volume was replaced from another copy", "volume", v.ID(),
			"offset", d.Offset, "bytes", repaired.Length, "written", repaired.Changed, "from", name)
	}
	return nil
}

// Recreate implements scrub.Target. The copy stays in its group meanwhile, so the volume never has a copy less.
func (h *Healer) Recreate(ctx context.Context, v *replica.Volume) error {
	if v.Foreign() || v.ReadOnly()&storage.CauseFiles != 0 {
		return errors.New("its files are another program's, or can't be written: move the copy to another server with volume.move")
	}
	dir := slices.IndexFunc(h.node.Store.Directories(), func(d storage.DirectoryStatus) bool { return path.Clean(d.Path) == v.Directory() })
	if dir < 0 {
		return storage.ErrNoVolume
	}
	if err := h.node.Store.MoveWith(ctx, v, dir, h.node.Self, otherCopies{h.node, v}); err != nil {
		return err
	}
	h.node.Log.Warn("the files of a damaged volume were written again", "volume", v.ID())
	h.node.Changed()
	return nil
}

// otherCopies reads a log from any other member, for storage.Move.FillFrom.
type otherCopies struct {
	node *core.Node
	v    *replica.Volume
}

// ReadAt fails with EIO unless it is worth waiting for a member. A copy that takes no writes any more waits for none, because the others may be
// waiting for it.
func (o otherCopies) ReadAt(p []byte, offset int64) (int, error) {
	var failure error = syscall.EIO
	for _, other := range o.node.OthersOf(o.v.ID()) {
		err := o.node.LogOf(other, o.v)(p, offset)
		if err == nil {
			return len(p), nil
		}
		if !core.IsDamage(err) && !errors.Is(err, core.ErrGeneration) && o.v.Unwritable() == nil {
			failure = err
		}
	}
	return 0, failure
}

// SumsOfOthers implements scrub.Target.
func (h *Healer) SumsOfOthers(ctx context.Context, v *replica.Volume) func(first int64) []upkeep.Sums {
	others, of := h.node.OthersOf(v.ID()), core.Generation(v.Origin())
	return func(first int64) (all []upkeep.Sums) {
		// A server that fails is not asked again in this pass: each page would wait for it.
		others = slices.DeleteFunc(others, func(other string) bool {
			ctx, cancel := context.WithTimeout(ctx, core.FetchTimeout)
			defer cancel()
			var sums upkeep.Sums
			err := h.node.Client.GetJSON(ctx, other, fmt.Sprintf("%s?volumeId=%d&generation=%s&first=%d", wire.PathVolumeRecords, v.ID(), of, first), &sums)
			if all = append(all, sums); err != nil {
				h.node.Log.Info("another copy does not report its checksums", "volume", v.ID(), "server", other, "error", err)
			}
			return err != nil
		})
		return all
	}
}

// Healed implements scrub.Target: a volume that was opened damaged, and is whole now, is opened again, and with that
// its copy can take part in its group.
func (h *Healer) Healed(v *replica.Volume, end int64) {
	if end != v.SizeBytes() || !v.DamagedWhenOpened() {
		return
	}
	id := v.ID()
	again, err := h.node.Store.Reopen(id)
	if err != nil {
		h.node.Log.Error("a repaired volume can't be opened again", "volume", id, "error", err)
		return
	}
	h.node.Log.Info("a damaged volume is intact again", "volume", id, "readOnly", again.ReadOnly().String())
	h.node.Changed()
}
