package redundancy

import (
	"errors"
	"fmt"
	"slices"

	"weed/internal/blob"
	"weed/internal/cluster/space"
	"weed/master/internal/compaction"
	"weed/master/internal/node"
	"weed/master/internal/plan"
)

// ErrLater is the kind of error for a volume that is vacuumed when its turn comes.
var ErrLater = errors.New("it is vacuumed in the background")

// IsStarved reports whether a volume lacks a copy that needs a vacuum to come back.
func (c *Controller) IsStarved(id blob.VolumeID) bool { return c.peek(volumeKey(id)).outlook.Starved }

// LacksShards reports whether a volume has lost more shards than its scheme survives.
func (c *Controller) LacksShards(id blob.VolumeID) bool {
	return c.peek(volumeKey(id)).outlook.Margin < 0
}

// Vacuum compacts a volume under the lock of its unit. Vacuums of a plain volume may overlap, because their commands can be repeated.
func (c *Controller) Vacuum(at compaction.Volume) error {
	end, err := c.admitVacuum(at.ID)
	if err != nil {
		return err
	}
	defer end(errSkipped) // the caller reports a failure
	claims := space.Claims{}
	for _, server := range at.Servers() {
		claims.Add(server, space.Claim{Takes: int64(at.CopyBytes), Frees: int64(at.CopyBytes)})
	}
	c.term.Ledger.Set(space.Compacting, at.ID, claims)
	defer c.term.Ledger.Set(space.Compacting, at.ID, nil)
	return compaction.Run(c.term, at)
}

func (c *Controller) admitVacuum(id blob.VolumeID) (end func(error), err error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if set := c.term.Machine.View().SetOf(id); set != nil && !set.Columns[id-set.First].Ordinary {
		position := int(id - set.First)
		repair := plan.Attempt{Action: plan.RebuildColumn, Number: position}
		if set.Columns[position].Target != "" || set.HasTwins(position) || c.find(setKey(set.First)).isLocked(repair) {
			err = fmt.Errorf("volume %d %w: vacuum it again when its repair has ended", id, node.ErrBusy)
		}
		return func(error) {}, err
	}
	defer c.touch(id)
	f, u := c.gather(c.survey(), id), c.unitOf(volumeKey(id))
	d, record := &decision{key: u.key, volume: f}, f.Volume.Coding()
	f.Memory.Vacuum, f.Blind = true, false
	switch coded := record.Code.ID != 0; {
	case u.memory.Transfer.IsOpen():
		return nil, fmt.Errorf("volume %d %w: vacuum it again when the copy is complete", id, node.ErrBusy)
	case !record.Sealed:
		return c.begin(d, &plan.Step{Action: plan.Vacuum}), nil
	case u.changesLog() || u.memory.Draft != nil || coded && !slices.ContainsFunc(plan.Decide(f).Steps, plan.IsCompaction):
		u.memory.Vacuum = coded
		return nil, fmt.Errorf("%w, because it is erasure-coded and has to wait: erasure.status shows why", ErrLater)
	}
	return c.begin(d, &plan.Step{Action: plan.Compact, Turn: true, Doing: "vacuuming it"}), nil
}
