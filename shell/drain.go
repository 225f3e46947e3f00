package shell

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"weed/client"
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
	isMachine bool // server is the name or the host of a machine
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
		return c.print(e, d, func(w io.Writer) {
			if c.undo {
				fmt.Fprintf(w, "%s is used again.\n", c.server)
			} else {
				fmt.Fprintf(w, "%s has copies or shards of %s, and all of them fit elsewhere%s. Nothing was changed.\n", c.server, count(d.Left, "volume"),
					dissolvingText(d.Dissolving, "would"))
			}
		})
	}
	var d client.Drain
	idle := 0
	err = e.poll(ctx, func() (progress string, done bool, err error) {
		before := d
		if d, err = e.Client.Drain(ctx, order); err != nil {
			return "", false, err
		}
		if idle++; len(d.Moving) > 0 || d.Left != before.Left || d.Dissolving != before.Dissolving {
			idle = 0
		}
		if idle >= idlePolls {
			return "", false, c.stuck(&d)
		}
		return drainProgress(&d), d.Left == 0 && len(d.Moving) == 0, nil
	})
	if err != nil {
		return err
	}
	return c.print(e, d, func(w io.Writer) {
		fmt.Fprintf(w, "%s holds no volume any more and can be stopped.\n", c.server)
		list := "volume.list"
		if !c.isMachine {
			list += " -server=" + c.server
		}
		if d.Strays > 0 {
			fmt.Fprintf(w, "It has %s that no volume needs: %s\n", count(d.Strays, "orphan replica", "orphan replicas"), list)
		}
	})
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
