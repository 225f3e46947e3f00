package shell

import (
	"context"
	"fmt"
	"io"
	"time"

	"weed/internal/wire"
)

var clockCommands = []Spec{{
	Name: "clock.confirm", Args: "date", Short: "Trust the clock after a jump of more than 30 days.",
	Long: "Give today's date, which has to match the leader's clock. The store then deletes all that has expired by that date,\n" +
		"and locks end by it. That can't be undone. If the clock is wrong, correct the clock instead.",
	Example: "clock.confirm 2027-03-31", New: func() Command { return new(clockConfirm) },
}}

type clockConfirm struct {
	output
	date string
}

func (c *clockConfirm) Check(args []string) error {
	if len(args) == 1 {
		c.date = args[0]
	}
	if _, err := time.Parse(time.DateOnly, c.date); err != nil {
		return usageErrorf("give today's date as YYYY-MM-DD")
	}
	return nil
}

func (c *clockConfirm) Run(ctx context.Context, e *Env) error {
	leader, err := leaderForAdmin(ctx, e, "a confirmation")
	if err != nil {
		return err
	}
	var done wire.ClockConfirmed
	if err := e.Client.PostJSON(ctx, leader, wire.PathClockConfirm+"?date="+c.date, struct{}{}, &done); err != nil {
		return oldMaster(err)
	}
	return c.print(e, done, func(w io.Writer) {
		if !done.Changed {
			fmt.Fprint(w, "The clock was not in doubt. ")
		}
		fmt.Fprintf(w, "The trusted time is %s UTC.\n", time.UnixMilli(done.Time).UTC().Format(time.DateTime))
	})
}
