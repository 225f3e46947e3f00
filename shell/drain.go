package shell

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"slices"
	"strings"

	"weed/client"
	"weed/internal/cluster/problems"
	"weed/internal/wire"
)

// drainFlags are the flags that server.drain and disk.drain share.
type drainFlags struct{ undo, dry bool }

func (c *drainFlags) add(f *Flags, what string) {
	f.Switch(&c.undo, "undo", "Use the "+what+" again. What has been moved stays where it is.")
	f.Switch(&c.dry, "dryRun", "Only check that everything fits elsewhere.")
}

type serverDrain struct {
	output
	drainFlags
	server    string
	dir       string // of the server, if it is known to be a disk of -disks
	isMachine bool   // server is the name or the host of a machine
}

func (c *serverDrain) Flags(f *Flags) {
	c.add(f, "server")
	c.output.Flags(f)
}

func (c *serverDrain) Check(args []string) (err error) {
	c.server, err = oneArg(args, "the host:port of a server is")
	return err
}

// idlePolls is how often in a row nothing may move before server.drain ends.
const idlePolls = 60

func (c *serverDrain) Run(ctx context.Context, e *Env) (err error) {
	order := client.DrainOrder{Undo: c.undo, DryRun: c.dry}
	if c.undo && c.dry {
		return usageErrorf("give either -undo or -dryRun")
	} else if c.isMachine {
		order.Machine = c.server
	} else if order.Server, err = e.findServer(ctx, c.server); err != nil {
		return err
	}
	if c.server = cmp.Or(order.Server, c.server); c.undo || c.dry {
		d, err := e.Client.Drain(ctx, order)
		if err != nil {
			return explain(oldMaster(err))
		}
		if c.dry && d.Seat == wire.SeatBlocked {
			return fmt.Errorf("the blobs fit elsewhere, but %s. Nothing was changed", c.seatObstacle(d.Seat))
		}
		return c.print(e, d, func(w io.Writer) {
			if c.undo {
				fmt.Fprintf(w, "%s is used again.\n", c.server)
			} else {
				fmt.Fprintf(w, "%s has copies or shards of %s, and all of them fit elsewhere%s. Nothing was changed.\n", c.server, count(d.Left, "volume"),
					dissolvingText(d.Dissolving, "would"))
			}
		})
	}
	d, err := c.await(ctx, e, order)
	if err != nil {
		return err
	}
	if c.isMachine && len(d.Masters) == 0 { // a leader of 0.7.0 names none
		if d.Masters, err = mastersOn(ctx, e, c.server); err != nil {
			return fmt.Errorf("its blobs have moved, but it is not known whether %s runs a master: repeat the command: %w", c.server, err)
		}
	}
	return c.print(e, d, func(w io.Writer) {
		if len(d.Masters) == 0 {
			fmt.Fprintf(w, "%s holds no volume any more and can be stopped.\n", c.server)
		} else {
			fmt.Fprintf(w, "%s holds no volume any more, but a drain does not move its master or its copy of the metadata.\n"+
				"If the machine is in -peers, first put another machine in its place there. Then stop it, and run:\n", c.server)
		}
		for _, master := range d.Masters {
			fmt.Fprintf(w, "  weed shell -c 'cluster.remove %s'\n", master)
		}
		list := "volume.list"
		if !c.isMachine {
			list += " -server=" + c.server
		}
		if d.Strays > 0 {
			fmt.Fprintf(w, "It has %s that no volume needs: %s\n", count(d.Strays, "orphan replica", "orphan replicas"), list)
		}
	})
}

// await repeats the order until the volumes and the seat have left.
func (c *serverDrain) await(ctx context.Context, e *Env, order client.DrainOrder) (d client.Drain, err error) {
	idle, failures, warned := 0, 0, false
	err = e.poll(ctx, func() (progress string, done bool, err error) {
		now, err := e.Client.Drain(ctx, order)
		if err != nil {
			// The drain itself restarts a master, which may be the leader, or the only master that this command knows.
			if failures++; d.Draining && failures < stuckPolls {
				return "", false, nil
			}
			return "", false, err
		}
		if idle++; len(now.Moving) > 0 || now.Left != d.Left || now.Dissolving != d.Dissolving || now.Seat != d.Seat {
			idle = 0
		}
		d, failures = now, 0
		if d.Left == 0 && len(d.Moving) == 0 {
			if d.Seat == "" && c.dir == "" && !c.isMachine { // a leader of 0.7.0 reports no seats
				if c.dir, err = ownDiskOf(ctx, e, c.server); err != nil {
					return "", false, fmt.Errorf("its blobs have moved, but it is not known whether a master needs the disk of %s: %w", c.server, err)
				}
			}
			done, err = c.hasSeatLeft(d.Seat, idle)
			return drainProgress(&d), done, err
		}
		if d.Seat == wire.SeatBlocked && !warned {
			warned = true
			fmt.Fprintf(e.Err, "The blobs are being moved, but %s.\n", c.seatObstacle(d.Seat))
		}
		if idle >= idlePolls {
			return "", false, c.stuck(&d)
		}
		return drainProgress(&d), false, nil
	})
	return d, err
}

// ownDiskOf returns the directory of a volume server of -disks, or "" for any other server.
func ownDiskOf(ctx context.Context, e *Env, server string) (string, error) {
	masters, err := e.Client.ClusterStatus(ctx)
	if err != nil || !slices.ContainsFunc(masters.Members, func(m client.Member) bool { return m.Machine != "" }) {
		return "", err
	}
	list, err := e.disks(ctx)
	for _, d := range list.Disks {
		if d.Server == server && d.Role == "" && problems.HasOwnDisks(&masters, d.Machine) {
			return d.Dir, nil
		}
	}
	return "", err
}

// mastersOn returns the masters of the machine with a name or a host. Only a master of -disks names its machine, so the others go by their host.
func mastersOn(ctx context.Context, e *Env, machine string) (masters []string, err error) {
	list, err := e.disks(ctx)
	if err != nil {
		return nil, err
	}
	names := map[string]bool{machine: true}
	for _, d := range list.Disks {
		if host, _, _ := net.SplitHostPort(d.Server); d.Machine != "" && (d.Machine == machine || host == machine) {
			names[d.Machine], names[host] = true, true
		}
	}
	status, err := e.Client.ClusterStatus(ctx)
	for _, m := range status.Members {
		if host, _, _ := net.SplitHostPort(m.Address); names[cmp.Or(m.Machine, host)] {
			masters = append(masters, m.Address)
		}
	}
	return masters, err
}

// hasSeatLeft decides on a drain whose volumes have left, and whose seat has been in a state for so many polls.
func (c *serverDrain) hasSeatLeft(seat wire.SeatState, idle int) (bool, error) {
	// A disk may have become free a moment ago, so even a blocked seat gets a few polls. Large metadata takes long to fetch.
	patience := map[wire.SeatState]int{wire.SeatBlocked: stuckPolls, wire.SeatUnknown: idlePolls, wire.SeatWaits: 4 * idlePolls, wire.SeatFetches: 6 * settlePolls}
	switch {
	case seat == wire.SeatNone, seat == "" && c.dir == "":
		return true, nil
	case idle < patience[seat]:
		return false, nil
	}
	return false, fmt.Errorf("do not remove the disk yet. Its blobs have moved, but %s", c.seatObstacle(seat))
}

func (c *serverDrain) seatObstacle(seat wire.SeatState) string {
	what := "the master and the copy of the metadata on " + cmp.Or(c.dir, c.server)
	switch seat {
	case wire.SeatBlocked:
		return "no other disk can take " + what + ": add a disk to -disks, or free space on a disk without a master, and repeat the command"
	case wire.SeatWaits:
		return what + " move only when all masters and copies are in sync: see weed status, and repeat the command"
	case wire.SeatFetches:
		return what + " have not caught up on their new disk: see weed status, and repeat the command"
	default:
		return "its machine does not say whether a master is stored there: upgrade all servers, and repeat the command"
	}
}

func drainProgress(d *client.Drain) string {
	var moving []string
	for _, m := range d.Moving {
		moving = append(moving, fmt.Sprint(m.VolumeID))
	}
	slices.SortFunc(moving, naturally)
	moving = slices.Compact(moving) // a volume's copy and its shard may move at once
	text := count(d.Left, "volume") + " left"
	if d.Dissolving.Bytes > 0 {
		text += ", " + size(d.Dissolving.Bytes) + " of stripes to dissolve"
	}
	if len(moving) > 0 {
		text += ", moving " + strings.Join(moving, " ")
	}
	switch d.Seat {
	case wire.SeatWaits:
		text += ", a master and its metadata wait for their move"
	case wire.SeatFetches:
		text += ", moving a master and its metadata"
	default:
	}
	return text
}

// stuck says why nothing moves.
func (c *serverDrain) stuck(d *client.Drain) error {
	text := fmt.Sprintf("%s left on %s, and there is no progress", count(d.Left, "volume"), c.server)
	if len(d.Stuck) > 0 {
		text += fmt.Sprintf("; volume %d: %s", d.Stuck[0].VolumeID, d.Stuck[0].Reason)
	}
	return errors.New(text)
}
