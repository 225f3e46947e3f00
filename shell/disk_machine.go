package shell

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"weed/internal/cluster/problems"
	"weed/internal/wire"
)

// This file gives the commands for disks the same meaning with `weed server -disks`, where each disk has a volume server of its own.

// onMachine returns the disk if a volume server of `weed server -disks` runs on it.
func (c *oneDisk) onMachine(ctx context.Context, e *Env) (wire.ServerDisk, bool) {
	list, _ := e.disks(ctx) // after an error nothing is found, and the caller's own request reports it
	i := slices.IndexFunc(list.Disks, func(d wire.ServerDisk) bool {
		return d.Server == c.server && d.Dir == strings.TrimSuffix(c.dir, "/") && d.Machine != "" && d.Role == ""
	})
	if i < 0 {
		return wire.ServerDisk{}, false
	}
	masters, _ := e.Client.ClusterStatus(ctx)
	return list.Disks[i], problems.HasOwnDisks(&masters, list.Disks[i].Machine)
}

func (c *oneDisk) isDrainedOnMachine(ctx context.Context, e *Env) bool {
	d, own := c.onMachine(ctx, e)
	return own && !d.IsBroken() && d.Volumes+d.Shards == 0 && !d.AwaitsSeat && c.isDraining(ctx, e)
}

func (c *oneDisk) hasLeftDrained(ctx context.Context, e *Env, dir string) bool {
	o, err := e.Client.Overview(ctx)
	return err == nil && problems.HasLeftDrained(&o, c.server, dir)
}

func (c *oneDisk) isDraining(ctx context.Context, e *Env) bool {
	o, _ := e.Client.Overview(ctx) // without it no drain is known
	return slices.ContainsFunc(o.Servers, func(s wire.ServerOverview) bool { return s.Address == c.server && s.Draining })
}

// drainServer is disk.drain for a disk that has a volume server of its own.
func (c *diskDrain) drainServer(ctx context.Context, e *Env) error {
	drain := &serverDrain{output: c.output, drainFlags: c.drainFlags, server: c.server, dir: c.dir}
	if c.dry {
		return drain.Run(ctx, e)
	}
	quiet := *e
	quiet.Out = io.Discard
	if err := drain.Run(ctx, &quiet); err != nil {
		return err
	}
	d, _ := c.onMachine(ctx, e)
	return c.print(e, d, func(w io.Writer) {
		if c.undo {
			fmt.Fprintf(w, "%s on %s is used again.\n", c.dir, c.server)
		} else {
			fmt.Fprintf(w, "%s on %s is drained, and can be unmounted with umount -l.\n", c.dir, c.server)
		}
	})
}

// startRebuild puts a disk to use that has just been accepted.
func (c *diskReplace) startRebuild(ctx context.Context, e *Env) error {
	if _, own := c.onMachine(ctx, e); own { // the drain of the old disk must not keep the new disk empty
		wasDrained := c.isDraining(ctx, e)
		if _, err := e.Client.DrainServer(ctx, c.server, true); err != nil {
			return explain(err)
		}
		if wasDrained {
			fmt.Fprintf(e.Err, "The drain of %s has ended, so the disk at that path takes data again.\n", c.dir)
		}
	}
	backlog, err := e.Client.ReplicateAll(ctx)
	switch {
	case err != nil:
		return fmt.Errorf("the disk is in service, but the rebuild was not started: %w. %s starts it", explain(oldMaster(err)), e.advice.Name("volume.replicate"))
	case c.wait:
		return c.awaitRebuild(ctx, e)
	case backlog.Left > 0:
		fmt.Fprintf(e.Err, "The rebuild of %s has started. weed status shows how far it is.\n", count(backlog.Left, "volume"))
	}
	return nil
}

// awaitRebuild waits for the copies and shards, and then for the masters and the metadata.
func (c *diskReplace) awaitRebuild(ctx context.Context, e *Env) error {
	quiet := *e
	quiet.Out = io.Discard
	err := new(volumeReplicate).Run(ctx, &quiet)
	if errors.Is(err, errNoProgress) {
		if others := c.othersToReplace(ctx, e); len(others) > 0 {
			fmt.Fprintf(e.Err, "The rebuild of %s has ended. The store stays degraded until you also replace %s.\n", c.dir, strings.Join(others, " and "))
			return nil
		}
	}
	if err != nil {
		return fmt.Errorf("the disk is in service, but the rebuild has not ended: %w. weed check shows whether data is lost", err)
	}
	idle, before := 0, ""
	err = e.poll(ctx, func() (progress string, done bool, err error) {
		s, err := takeSurvey(ctx, e)
		i := slices.IndexFunc(s.problems, func(p problems.Problem) bool { return p.Unsafe && !lacksOnlySpace(s.problems, p) })
		switch {
		case err != nil: // as during an election, when a master moves to the new disk
			progress = explain(err).Error()
		case i < 0:
			return "", true, nil
		default:
			progress = s.problems[i].What
		}
		if idle++; progress != before {
			idle, before = 0, progress
		}
		if idle >= settlePolls {
			return "", false, fmt.Errorf("all volumes have their copies, but weed status still says: %s", progress)
		}
		return progress, false, nil
	})
	if err == nil {
		fmt.Fprintln(e.Err, "The rebuild has ended: the store has all its copies again.")
	}
	return err
}

// othersToReplace returns the other disks that are out of service, if they alone explain what the data lacks.
func (c *diskReplace) othersToReplace(ctx context.Context, e *Env) (others []string) {
	list, listErr := e.disks(ctx)
	o, err := e.Client.Overview(ctx)
	if err != nil || listErr != nil || o.Survival == nil || o.Survival.Partial || o.Survival.Unreadable > 0 {
		return nil
	}
	for _, d := range list.Disks {
		switch {
		case !d.IsBroken() && d.Use != wire.DiskForgotten:
		case d.Server == c.server:
			return nil
		case !slices.Contains(others, d.Dir+" on "+d.Server):
			others = append(others, d.Dir+" on "+d.Server)
		}
	}
	if margin := slices.IndexFunc(o.Survival.Disks, func(volumes int) bool { return volumes > 0 }); margin+len(others) < o.Survive.Losses {
		return nil
	}
	return others
}

// lacksOnlySpace reports whether a problem follows from full disks. No rebuild ends such a problem.
func lacksOnlySpace(all []problems.Problem, p problems.Problem) bool {
	return slices.ContainsFunc(all, func(other problems.Problem) bool { return other.Kind == problems.DiskFull }) &&
		slices.Contains([]problems.Kind{problems.DiskFull, problems.TooFewDisks, problems.CopiesOnBadDisk}, p.Kind)
}

// settlePolls is how often in a row the same problem may remain after the rebuild of the volumes. That is ten minutes.
const settlePolls = 1200
