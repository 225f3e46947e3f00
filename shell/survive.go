package shell

import (
	"context"
	"fmt"
	"io"

	"weed/internal/wire"
)

var storeSurviveSpec = Spec{
	Name: "store.survive", Args: "1|2", Short: "Say how many disks may fail at the same moment. A cluster counts machines.",
	Long: "The store gives its blobs, its shards and its metadata the copies for that, while it serves. 2 needs five disks or machines,\n" +
		"and enough free space. The command asks before it lowers the number. The number stays when the server starts with another -survive.",
	Example: "store.survive 2", New: func() Command { return new(storeSurvive) },
}

type storeSurvive struct {
	output
	consent
	losses int
	dry    bool
}

func (c *storeSurvive) Flags(f *Flags) {
	f.Switch(&c.dry, "dryRun", "Only check it, and show what would be copied and deleted.")
	c.consent.Flags(f)
	c.output.Flags(f)
}

func (c *storeSurvive) Check(args []string) error {
	number, err := oneArg(args, "the number of losses, 1 or 2, is")
	if c.losses = map[string]int{"1": 1, "2": 2}[number]; err == nil && c.losses == 0 {
		return usageErrorf("%q is not 1 or 2", number)
	}
	return err
}

func (c *storeSurvive) Run(ctx context.Context, e *Env) error {
	plan, err := e.Client.SetSurvive(ctx, c.losses, true)
	switch {
	case err != nil:
		return explain(oldMaster(err))
	case plan.Before == plan.Losses:
		return c.print(e, plan, func(w io.Writer) {
			fmt.Fprintf(w, "The store is set to survive the loss of %s already.\n", count(plan.Losses, plan.Unit))
		})
	case c.dry:
		return c.print(e, plan, func(w io.Writer) { fmt.Fprintf(w, "%s.\n", describeSurvive(&plan, "would")) })
	case plan.Losses < plan.Before:
		if err := c.obtain(ctx, e, describeSurvive(&plan, "will")); err != nil {
			return err
		}
	}
	if plan, err = e.Client.SetSurvive(ctx, c.losses, false); err != nil {
		return explain(err)
	}
	return c.print(e, plan, func(w io.Writer) {
		fmt.Fprintf(w, "%s.\nThe data moves in the background. weed status shows what may fail now.\n", describeSurvive(&plan, "will"))
		if o, err := e.Client.Overview(ctx); err == nil && o.Survive.Flag > 0 && o.Survive.Flag != plan.Losses { // after an error, status says it
			fmt.Fprintf(w, "The server runs with -survive=%d. Change that flag to -survive=%d.\n", o.Survive.Flag, plan.Losses)
		}
	})
}

// describeSurvive says what a plan will do, or would do, without the last dot.
func describeSurvive(plan *wire.SurvivePlan, will string) string {
	text := fmt.Sprintf("The store %s survive the loss of %s", will, count(plan.Losses, plan.Unit))
	if plan.Losses < plan.Before {
		text += fmt.Sprintf(", and no longer of %d", plan.Before)
	}
	if plan.Volumes > 0 {
		text += fmt.Sprintf(". %s %s change: %s to copy, %s to delete", count(plan.Volumes, "volume"), will, size(plan.CopyBytes), size(plan.FreeBytes))
	}
	return text + dissolvingText(plan.Dissolving, will)
}
