package repair

import (
	"errors"
	"fmt"
	"time"

	"weed/internal/blob"
	"weed/master/internal/node"
	"weed/topology"
)

// stuckAfter is how long a job may make no progress before its work is reported as stuck.
const stuckAfter = 30 * time.Second

// refusalOf returns why the repair of a volume has not begun, or nil.
func (c *Jobs) refusalOf(id blob.VolumeID) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.refused[id]
}

// withRemedy returns why a copy can't be created, and what helps. It returns "" for nil.
func withRemedy(err error) string {
	switch err { // a wrapped error has its remedy already
	case nil:
		return ""
	case topology.ErrCannotPlace, topology.ErrNoFreeSlots:
		return err.Error() + ": start another volume server, or raise -max"
	case node.ErrNoPrimary:
		return err.Error() + ": bring back the disk or the server that has the volume"
	}
	return err.Error()
}

// whyIdle says why a job does not advance, or "" if it does.
func (c *Job) whyIdle(now time.Time) string {
	if c.idleFor(now) < stuckAfter {
		return ""
	}
	p := c.Progress()
	return fmt.Sprintf("there is no progress (%s): check the disk and the network of %s", p.Doing, p.To)
}

// WhyRepairIsStuck names the first volume whose missing copy can't be created, with the remedy. It returns "" if all repairs can go on.
func (rp *Controller) WhyRepairIsStuck() string {
	for _, l := range rp.lacks(rp.term.Now()) {
		reason := withRemedy(rp.Copies.refusalOf(l.v.ID))
		if job := rp.Copies.Of(l.v.ID); job != nil {
			reason = job.whyIdle(rp.term.Now())
		} else if reason == "" && rp.IsStarved(l.v) {
			reason = "its other copy can't catch up on a full disk: free some space there"
		}
		if reason != "" {
			return fmt.Sprintf("volume %d waits: %s", l.v.ID, reason)
		}
	}
	return ""
}

// WhyDrainIsStuck is WhyRepairIsStuck for the copies that have to leave their servers.
func (rp *Controller) WhyDrainIsStuck() string {
	for _, server := range rp.drains.all() {
		for v := range rp.term.Machine.View().VolumesOn(server) {
			reason := ""
			if job := rp.Copies.Of(v.ID); job != nil {
				reason = job.whyIdle(rp.term.Now())
			} else if err := rp.drains.stuck(server, v.ID); !errors.Is(err, errServersBusy) {
				reason = withRemedy(err)
			}
			if reason != "" {
				return fmt.Sprintf("volume %d waits: %s", v.ID, reason)
			}
		}
	}
	return ""
}
