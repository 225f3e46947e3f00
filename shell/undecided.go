package shell

import (
	"context"
	"errors"

	"weed/client"
)

// undecidedPolls is how often a command asks before it stops waiting for reports. That takes several heartbeat intervals.
const undecidedPolls = 240

var errUndecided = errors.New("the masters still wait for the reports of volume servers, so it is not known what is lost: weed status says more")

// isUndecided reports whether a volume's loss depends on shards whose servers have not sent their current lists.
func isUndecided(v *client.Volume) bool {
	notIntact := 0
	for _, shard := range v.Shards() {
		if shard.State != "intact" {
			notIntact++
		}
	}
	return notIntact > 0 && notIntact > v.Erasure.Parity() && v.Erasure.MissingShards() <= v.Erasure.Parity()
}

// awaitDecision asks until the masters know enough. Errors: errUndecided, and the errors of ask.
func (e *Env) awaitDecision(ctx context.Context, ask func() (decided bool, err error)) error {
	polls := 0
	return e.poll(ctx, func() (progress string, done bool, err error) {
		done, err = ask()
		if polls++; err == nil && !done && polls == undecidedPolls {
			err = errUndecided
		}
		return "Waiting for the reports of volume servers.", done, err
	})
}

// listDecidedVolumes is listVolumesWithShards for commands that say what is lost. An unknown shard counts neither as present nor as lost,
// so it waits. With errUndecided it still returns the volumes.
func listDecidedVolumes(ctx context.Context, e *Env, ids ...uint32) (volumes []client.Volume, err error) {
	// In a busy store some list is always being refreshed, so the volumes need not all be decided at the same moment.
	decided := map[uint32]client.Volume{}
	err = e.awaitDecision(ctx, func() (all bool, err error) {
		volumes, err = listVolumesWithShards(ctx, e, ids...)
		all = true
		for i := range volumes {
			v := &volumes[i]
			switch before, known := decided[v.ID]; {
			case !isUndecided(v):
				decided[v.ID] = *v
			case known:
				*v = before
			default:
				all = false
			}
		}
		return all, err
	})
	return volumes, err
}
