package heal

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"

	"weed/internal/blob"
	"weed/internal/disk/iosched"
	"weed/internal/wire"
	"weed/replica"
	"weed/storage"
	"weed/storage/upkeep"
	"weed/volume/internal/core"
	"weed/volume/internal/scrub"
)

var errNoOtherCopy = errors.New("there is no other copy to repair it from")

// A Healer repairs damaged records from other copies: for scrubs, compactions and requests.
type Healer struct {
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
	others := h.node.OthersOf(v.ID())
	if len(others) == 0 {
		return errNoOtherCopy
	}
	var failures error
	for _, other := range others {
		repaired, err := v.Mend(d, end, h.node.LogOf(other, v))
		if err != nil {
			failures = errors.Join(failures, fmt.Errorf("from %s: %w", other, err))
			continue
		}
		if repaired.Changed > 0 { // else another caller was faster
			h.scrub.NoteRepaired(v.ID(), d.Offset)
			h.node.Log.Warn("a damaged record of a volume was replaced from another copy", "volume", v.ID(),
				"offset", d.Offset, "bytes", repaired.Length, "written", repaired.Changed, "from", other)
		}
		return nil
	}
	return failures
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
