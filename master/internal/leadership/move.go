package leadership

import (
	"context"
	"fmt"
	"time"

	"golang.org/x/sync/errgroup"

	"weed/internal/task/pause"
	"weed/master/internal/node"
)

// Masters that have new addresses may be a copy of a store whose own masters were stopped when the copy started. The recorded addresses of
// the volume servers would then lead to the original's servers. So a leader that has moved forgets these addresses before its term begins,
// and each volume server gets its address back with its next heartbeat. Until then, a master that has moved answers no lookup itself.

const (
	concurrentProposals = 64
	moveCheckInterval   = 100 * time.Millisecond
)

// forgetAddresses is the leader's part of a move.
func (ls *Watcher) forgetAddresses(ctx context.Context) error {
	if !ls.node.Store.Moved() {
		return nil
	}
	var proposals errgroup.Group
	proposals.SetLimit(concurrentProposals)
	for _, command := range node.ForgetAddresses(ls.node.Machine) {
		proposals.Go(func() error {
			_, err := node.Propose(ctx, ls.node.Store, command)
			return err
		})
	}
	if err := proposals.Wait(); err != nil {
		return fmt.Errorf("forget the addresses of the volume servers: %w", err)
	}
	ls.confirmMove()
	return nil
}

// awaitMove is a follower's part. It returns when this master has the records of a leader whose term has begun, or when ctx ends.
func (ls *Watcher) awaitMove(ctx context.Context) {
	for ls.node.Store.Moved() && pause.For(ctx, moveCheckInterval) {
		if to, ok := ls.OtherLeader(); ok && ls.hasTerm(ctx, to.Leader) && ls.node.Store.CheckSynced(ctx) == nil {
			ls.confirmMove()
		}
	}
}

func (ls *Watcher) hasTerm(ctx context.Context, master string) bool {
	ctx, cancel := context.WithTimeout(ctx, time.Second)
	defer cancel()
	var status struct{ IsLeader bool }
	return ls.node.Client.GetJSON(ctx, master, "/cluster/status", &status) == nil && status.IsLeader
}

func (ls *Watcher) confirmMove() {
	if err := ls.node.Store.ConfirmMove(); err != nil {
		ls.node.Log.Warn("the next start of this master probes its former address again", "error", err)
	}
}
