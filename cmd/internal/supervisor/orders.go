package supervisor

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"time"

	"weed/client"
	"weed/internal/task/pause"
	"weed/internal/wire"
)

// fetchOrders asks the masters for commands about the disks that seem to be in service. An operator may have swapped such a disk a
// moment ago. The responses also say which disks are drained.
// The function has a goroutine of its own, because a master that hangs must not delay the rounds.
func fetchOrders(ctx context.Context, c *client.Client, masters, volumes []string, drained *drains, orders chan<- wire.DiskOrder) {
	for next := 0; pause.For(ctx, 2*roundTime); {
		var order wire.DiskOrder
		within, cancel := context.WithTimeout(ctx, time.Second)
		err := c.PostJSON(within, masters[next], wire.PathDiskOrders, &wire.DiskOrderRequest{Servers: volumes, Seats: drained.report()}, &order)
		if cancel(); err != nil {
			next = (next + 1) % len(masters)
			continue
		}
		drained.hear(order.Draining)
		if order.Command != nil {
			select {
			case orders <- order:
			case <-ctx.Done():
			}
		}
	}
}

// obey carries out an order of fetchOrders, and reports the outcome. The round has just looked at all disks.
func (r *reporter) obey(ctx context.Context, order wire.DiskOrder) {
	var answer wire.DiskAnswer
	var err error
	switch i := slices.Index(addresses(r.Volumes), order.Server); {
	case i < 0 || filepath.Clean(r.Disks.Path(i)) != filepath.Clean(order.Command.Dir):
		err = fmt.Errorf("%.200q is not the directory of this server: disk.list shows the directories", order.Command.Dir)
	case r.isServed(i): // the same disk is still there. Its volume server knows whether it was given up, and is to be taken back
		within, cancel := context.WithTimeout(ctx, wire.DiskOrderTime/2)
		defer cancel()
		err = r.client.PostJSON(within, order.Server, wire.PathDisk, order.Command, &answer)
	default:
		err = r.command(ctx, i, *order.Command)
	}
	outcome := &wire.DiskOutcome{Same: answer.Same}
	if refused := (*client.StatusError)(nil); errors.As(err, &refused) {
		outcome.Refusal = refused.Message
	} else if err != nil {
		outcome.Refusal = err.Error()
	}
	about := wire.ServerDisk{Server: order.Server, Role: wire.RoleMachine, Machine: r.Disks.Machine, Disk: wire.Disk{Dir: filepath.Clean(order.Command.Dir)}}
	_, _ = r.client.ReportDisk(ctx, &wire.DiskReport{ServerDisk: about, Outcome: outcome}, askTime) // after a failure the shell points to disk.list
}
