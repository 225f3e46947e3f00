package redundancy

import (
	"cmp"
	"fmt"

	"weed/internal/blob"
	"weed/internal/erasure/stripe"
	"weed/internal/wire"
	"weed/master/internal/node"
	"weed/master/internal/plan"
	"weed/master/state"
)

// Saved returns the policies for a backup, or nil if there are none.
func Saved(view *state.View) *wire.Policies {
	saved := &wire.Policies{Collections: map[string]string{}, Volumes: map[uint32]string{}}
	for collection, p := range view.Policies() {
		saved.Collections[collection] = p.String()
	}
	for v := range view.Erasures() {
		if wish := v.Coding().Wish; wish.Mode != state.Inherit {
			saved.Volumes[uint32(v.ID)] = wish.String()
		}
	}
	if len(saved.Collections)+len(saved.Volumes) == 0 {
		return nil
	}
	return saved
}

// Raised returns wire.Records.Raised.
func Raised(view *state.View) map[uint32]string {
	asked := map[uint32]string{}
	for v := range view.Erasures() {
		if v.Coding().Raised {
			asked[uint32(v.ID)] = v.Asked().String()
		}
	}
	return asked
}

// RestoreCommands returns the commands that set the policies of the collections.
func RestoreCommands(saved *wire.Policies) (commands []state.Command[state.Policy], _ error) {
	if saved == nil {
		return nil, nil
	}
	for collection, text := range saved.Collections {
		p, err := state.ParsePolicy(text)
		if err == nil {
			err = blob.CheckCollection(collection)
		}
		if err != nil {
			return nil, fmt.Errorf("%w: the policy of collection %q: %w", node.ErrRefused, collection, err)
		}
		commands = append(commands, state.SetPolicy(collection, p))
	}
	return commands, nil
}

// Restore sets the policies of a backup. It skips the volumes that are not back. A scheme need not fit: the cluster may still be smaller than it was.
func (c *Controller) Restore(saved *wire.Policies) error {
	commands, err := RestoreCommands(saved)
	if err == nil {
		err = mastersKnow(c.term)
	}
	for i := 0; i < len(commands) && err == nil; i++ {
		_, err = node.Propose(c.term.Ctx, c.term.Store, commands[i])
	}
	for id, text := range saved.Volumes {
		if err == nil {
			err = c.restoreWish(blob.VolumeID(id), text)
		}
	}
	return err
}

func (c *Controller) restoreWish(id blob.VolumeID, text string) error {
	wish, err := state.ParsePolicy(text)
	if err != nil {
		return fmt.Errorf("%w: the policy of volume %d: %w", node.ErrRefused, id, err)
	}
	defer c.touch(id)
	for range 5 { // the volume's copies are being added meanwhile
		v := c.inspect(c.look(), id).Volume
		if v == nil { // it was created after the backup had copied the volumes
			return nil
		}
		record := v.Coding()
		record.Wish = wish
		if err = c.write(v.ChangeErasure(record)); !node.IsConflict(err) {
			break
		}
	}
	return err
}

// PlaceRestore serves wire.PathSetRestore. It changes nothing.
func (s *Sets) PlaceRestore(asked *wire.SetRestore) (none wire.RestoredSet, _ error) {
	identity := stripe.Identity(asked.Column)
	identity.Epoch = 1
	if err := cmp.Or(identity.CheckFor(identity.First), blob.CheckCollection(asked.Collection)); err != nil {
		return none, err
	}
	if _, ordinary := s.c.term.Machine.Volume(identity.First); ordinary {
		return wire.RestoredSet{Begun: true, Dissolved: true}, nil
	}
	f := s.gather(s.c.look(), identity.First)
	switch err := s.mastersKnow(); {
	case err != nil:
		return none, fmt.Errorf("%w: %w", node.ErrUnreachable, err)
	case f.Blind || f.Growing: // the disks that have not reported yet may be needed
		return none, fmt.Errorf("volume %d %w; the volume servers are still reporting", identity.First, node.ErrUnreachable)
	case f.Set != nil && f.Set.ID != identity.Set:
		return none, fmt.Errorf("%w: volume %d holds other stripes", node.ErrRefused, identity.First)
	}
	r := plan.PlaceRestore(f, asked)
	_, r.Waits = s.Diagnose(identity.First)
	u := s.c.peek(setKey(identity.First))
	r.Busy = len(u.running) > 0 && u.stuck(wire.WorkRepair) == "" // a step that fails again and again is no progress
	return r, nil
}
