package shell

import (
	"context"
	"errors"
	"fmt"
	"io"
	"strings"

	"weed/client"
	"weed/internal/blob"
	"weed/internal/wire"
)

var volumeCopiesSpec = Spec{
	Name: "volume.copies", Short: "Give existing volumes more or fewer copies, while they are served.",
	Long: "Without -collection, -volumeId and -from it changes all volumes. It asks before it removes copies. If you interrupt the\n" +
		"command, the change continues, also under another leader. The same command shows its progress again. New data still follows the\n" +
		"masters' -defaultReplication and the rules of fs.configure.",
	Example: "volume.copies -replication=001 -dryRun",
	New:     func() Command { return new(volumeCopies) },
}

type volumeCopies struct {
	noArgs
	output
	consent
	change                   client.CopiesChange
	collection, volume, from string
	dry                      bool
}

// notGiven is the value of a flag that was left out. An empty value must not select all volumes: it may be an unset variable.
const notGiven = "\x00"

func (c *volumeCopies) Flags(f *Flags) {
	f.String(&c.change.Replication, "replication", "xyz", "Three digits for their copies, such as 001 for two servers of a rack.", nil)
	f.String(&c.collection, "collection", "name", "Only volumes of this collection; -collection= is the default one.", completeCollections)
	f.String(&c.volume, "volumeId", "id", "Only this volume.", completeVolumes)
	f.String(&c.from, "from", "xyz", "Only volumes that have this replication now.", nil)
	f.Switch(&c.dry, "dryRun", "Only check it, and show what would be copied and deleted.")
	c.consent.Flags(f)
	c.output.Flags(f)
	c.collection, c.volume, c.from = notGiven, notGiven, notGiven
}

func (c *volumeCopies) Check(args []string) (err error) {
	if c.change.Replication == "" {
		return usageErrorf("-replication is needed, such as -replication=001 for two copies")
	}
	if c.change.Replication, err = threeDigits("replication", c.change.Replication); err != nil {
		return err
	}
	if c.from != notGiven {
		if c.change.From, err = threeDigits("from", c.from); err != nil {
			return err
		}
	}
	if c.collection != notGiven {
		c.change.Collection = &c.collection
	}
	if c.volume != notGiven {
		id, err := blob.ParseVolumeID(c.volume)
		if err != nil || id == 0 {
			return usageErrorf("-volumeId: %q is not a volume id", c.volume)
		}
		c.change.VolumeID = uint32(id)
	}
	return c.noArgs.Check(args)
}

// threeDigits checks a replication code. It refuses the short forms: -replication=2 would be three copies.
func threeDigits(flag, text string) (string, error) {
	if _, err := blob.ParsePlacement(text); err != nil || len(text) != 3 {
		return "", usageErrorf("-%s: %q is not three digits xyz, such as 000 for one copy or 001 for two", flag, text)
	}
	return text, nil
}

func (c *volumeCopies) Run(ctx context.Context, e *Env) error {
	plan, err := e.Client.ChangeCopies(ctx, c.change, true)
	if err != nil {
		return explain(oldMaster(err))
	}
	if c.dry || plan.Volumes == 0 {
		return c.print(e, plan, func(w io.Writer) { fmt.Fprintf(w, "%s.\n", c.describe(&plan, "would")) })
	}
	if plan.Weakened == 0 {
		fmt.Fprintf(e.Err, "%s.\n", c.describe(&plan, "will"))
	} else if err := c.obtain(ctx, e, c.describe(&plan, "will")); err != nil {
		return err
	}
	if _, err := e.Client.ChangeCopies(ctx, c.change, false); err != nil {
		return explain(err)
	}
	err = e.awaitBacklog(ctx, func() (client.Backlog, error) { return e.Client.CopiesBacklog(ctx, c.change) })
	if err != nil {
		return err
	}
	return c.print(e, plan, func(w io.Writer) {
		fmt.Fprintf(w, "%s the replication %s now.\n", count(plan.Volumes, "volume has", "volumes have"), c.change.Replication)
		if plan.DefaultReplication != c.change.Replication {
			fmt.Fprintf(w, "New data still gets the masters' -defaultReplication, %s, unless fs.configure or its writer names another one.\n", plan.DefaultReplication)
		}
	})
}

// oldMaster says what to do about a master of an earlier release, which does not know the path of a request.
func oldMaster(err error) error {
	if client.RefusalOf(err) == wire.RefusedNoRoute {
		return errors.New("the master is too old for this: upgrade all masters")
	}
	return err
}

// describe says what a plan will do, or would do, in sentences without the last dot.
func (c *volumeCopies) describe(plan *client.CopiesPlan, will string) string {
	if plan.Volumes == 0 {
		return fmt.Sprintf("Nothing to do: %s the replication %s already", count(plan.Unchanged, "volume has", "volumes have"), c.change.Replication)
	}
	text := fmt.Sprintf("%s %s get the replication %s: %s to copy, %s to delete", count(plan.Volumes, "volume"), will, c.change.Replication,
		size(plan.CopyBytes), size(plan.FreeBytes))
	if plan.Weakened > 0 {
		text += fmt.Sprintf(". %s %s survive fewer failures than now", count(plan.Weakened, "volume"), will)
	}
	return text + dissolvingText(plan.Dissolving, will)
}

var errNoProgress = errors.New("there is no progress, and the masters keep trying")

// awaitBacklog calls ask until nothing is left, and shows the progress. It gives up when nothing has moved for a while.
func (e *Env) awaitBacklog(ctx context.Context, ask func() (client.Backlog, error)) error {
	idle, left := 0, 0
	return e.poll(ctx, func() (progress string, done bool, err error) {
		b, err := ask()
		if err != nil {
			return "", false, err
		}
		if idle++; len(b.Copying) > 0 || len(b.Stuck) == 0 || b.Left != left {
			idle = 0
		}
		left, progress = b.Left, backlogProgress(&b)
		if idle >= idlePolls {
			return "", false, fmt.Errorf("%w; %s", errNoProgress, progress)
		}
		return progress, b.Left == 0, nil
	})
}

func backlogProgress(b *client.Backlog) string {
	text := count(b.Left, "volume") + " left"
	var copying []string
	for _, c := range b.Copying {
		if c.To == "" && c.Of == 0 { // a set of stripes
			copying = append(copying, fmt.Sprint(c.VolumeID))
			continue
		}
		copying = append(copying, fmt.Sprintf("%d to %s (%d%%)", c.VolumeID, c.To, 100*c.Bytes/max(c.Of, 1)))
	}
	if len(copying) > 0 {
		text += ", copying " + strings.Join(copying, ", ")
	}
	if len(b.Stuck) > 0 {
		text += fmt.Sprintf("; volume %d: %s", b.Stuck[0].VolumeID, b.Stuck[0].Reason)
	}
	return text
}

// replicateAll is volume.replicate without ids.
func (c *volumeReplicate) replicateAll(ctx context.Context, e *Env) error {
	var report struct {
		Repaired int `json:"repaired"` // the most volumes that lacked a copy at one time
	}
	err := e.awaitBacklog(ctx, func() (client.Backlog, error) {
		b, err := e.Client.ReplicateAll(ctx)
		report.Repaired = max(report.Repaired, b.Left)
		return b, oldMaster(err)
	})
	if err != nil {
		return err
	}
	return c.print(e, report, func(w io.Writer) {
		if report.Repaired > 0 {
			fmt.Fprintf(w, "%s repaired. ", count(report.Repaired, "volume"))
		}
		fmt.Fprintln(w, "All volumes have all their copies.")
	})
}
