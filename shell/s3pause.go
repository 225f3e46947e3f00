package shell

import (
	"cmp"
	"context"
	"fmt"
	"io"

	"weed/internal/meta/paused"
	"weed/internal/wire"
)

var s3PauseCommands = []Spec{
	{
		Name: "s3.pause", Short: "Pause the delivery of events and the lifecycle rules of all buckets.",
		Long:    "Clients can still read and write, and their events wait in the queues. The pause lasts until s3.resume, also across restarts.",
		Example: "s3.pause -reason='the receiver is moving'", New: func() Command { return new(s3Pause) },
	},
	{
		Name: "s3.resume", Short: "Resume the delivery of events and the lifecycle rules.",
		Long:    "Waiting events are delivered, and the rules remove what has become due. s3.bucket.lifecycle -dryRun shows that beforehand.",
		Example: "s3.resume", New: func() Command { return &s3Pause{resumes: true} },
	},
}

type s3Pause struct {
	output
	resumes bool
	reason  string
}

func (c *s3Pause) Flags(f *Flags) {
	if c.output.Flags(f); !c.resumes {
		f.String(&c.reason, "reason", "text", "What the log and the status commands show.", nil)
	}
}

func (c *s3Pause) Check(args []string) error {
	if !paused.Valid(c.reason) {
		return usageErrorf("-reason is one line of at most %d bytes", paused.MaxReasonBytes)
	}
	return noArgs{}.Check(args)
}

func (c *s3Pause) Run(ctx context.Context, e *Env) error {
	before, err := e.Filer.Paused(ctx)
	if !c.resumes {
		c.reason = cmp.Or(c.reason, before, "by an administrator")
	}
	if err == nil {
		err = e.Filer.SetPaused(ctx, c.reason)
	}
	if err != nil {
		return err
	}
	return c.print(e, wire.Pause{Reason: c.reason}, func(w io.Writer) {
		if writePaused(w, c.reason); c.resumes {
			fmt.Fprintln(w, "Events and lifecycle rules are running.")
		}
	})
}

// writePaused writes nothing for the reason "".
func writePaused(w io.Writer, reason string) {
	if reason != "" {
		fmt.Fprintf(w, "Events and lifecycle rules are paused (%s). s3.resume resumes them.\n", forTerminal(reason))
	}
}
