package cleanup

import (
	"errors"
	"fmt"

	"weed/master/internal/node"
	"weed/master/state"
	"weed/topology"
)

// ErrBrokenDisk says that a volume is not forgotten, because a broken disk may have a copy. Older shells look for "disk.forget" in it.
var ErrBrokenDisk = errors.New("bring it back, or give it up with disk.forget")

// Forget removes the record of a volume whose files are lost. It deletes no copy: a copy that turns up later is an orphan replica.
// The shards of a coded volume are deleted, because nothing can be read from them without the index of a member.
// It fails with node.ErrRefused unless every member has said that it lacks the volume, and has no disk that may bring the volume back.
func (cl *Controller) Forget(v *state.Volume) error {
	if why := cl.whyNotLost(v); why != nil {
		return fmt.Errorf("%w: volume %d may not be lost: %w", node.ErrRefused, v.ID, why)
	}
	for _, member := range v.Members {
		cl.Gone.Add(v.ID, member)
	}
	if err := cl.term.Records.SetState(v, state.Deleting); err != nil {
		cl.Gone.forget(v.ID)
		return err
	}
	cl.term.Log.Warn("an operator has given up a lost volume", "volume", uint32(v.ID), "collection", v.Collection)
	return cl.DeleteVolume(v.ID)
}

func (cl *Controller) whyNotLost(v *state.Volume) error {
	t := cl.term
	for _, member := range v.Members {
		address, broken := t.LastAddressOf(member), topology.BrokenDisks(t.Tree.DisksOf(string(member)))
		denied := node.PermissionError(address, t.Tree.DisksOf(string(member)))
		switch p := t.Presence(v.ID, member); {
		case !p.Here || !p.Heard:
			return node.MayReturn(address)
		case p.Holds:
			return errors.New(address + " has a copy")
		case denied != nil:
			return denied
		case len(broken) > 0:
			return fmt.Errorf("the disk of %s on %s %s: %w", broken[0].Dir, address, broken[0].Predicate(), ErrBrokenDisk)
		}
	}
	if orphans := t.Tree.Strays(v.ID); len(orphans) > 0 {
		return errors.New(orphans[0].At.URL + " has an orphan replica, which volume.adopt accepts")
	}
	return nil
}
