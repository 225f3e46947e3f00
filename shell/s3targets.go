package shell

import (
	"context"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"time"

	"weed/internal/bucket/events"
	"weed/internal/wire"
)

var s3EventCommands = []Spec{
	{
		Name: "s3.target.set", Args: "name", Short: "Create or change a target for S3 events: a webhook, which buckets refer to by its ARN.",
		Long: "Settings that you leave out stay as they are. A new target gets a key that signs its requests, which is shown only once.\n" +
			"The URL's user, password and query, the token and the key are stored encrypted.",
		Example: "s3.target.set -url=https://app.example.com/hook thumbnails", Complete: completeTargets,
		New: func() Command { return &s3Target{order: wire.TargetOrder{Do: wire.TargetSet}} },
	},
	{
		Name: "s3.target.list", Short: "List the targets for S3 events, with their queues and why deliveries fail.",
		Example: "s3.target.list", New: func() Command { return new(s3TargetList) },
	},
	{
		Name: "s3.target.test", Args: "name", Short: "Send a test event to a target now, and say whether it was accepted.",
		Example: "s3.target.test thumbnails", Complete: completeTargets,
		New: func() Command { return &s3Target{order: wire.TargetOrder{Do: wire.TargetTest}} },
	},
	{
		Name: "s3.target.clear", Args: "name", Short: "Drop the events that wait for a target.",
		Example: "s3.target.clear thumbnails", Complete: completeTargets,
		New: func() Command { return &s3Target{order: wire.TargetOrder{Do: wire.TargetClear}} },
	},
	{
		Name: "s3.target.delete", Args: "name", Short: "Delete a target that no bucket refers to, with its waiting events.",
		Example: "s3.target.delete thumbnails", Complete: completeTargets,
		New: func() Command { return &s3Target{order: wire.TargetOrder{Do: wire.TargetDelete}} },
	},
	{
		Name: "s3.bucket.events", Args: "bucket", Short: "Show, add or remove the rules that send a bucket's events to targets.",
		Long:    "-id with -target adds a rule, or replaces the rule with that id. S3 clients see the rules as the bucket's notification configuration.",
		Example: "s3.bucket.events -id=new -target=thumbnails -events=created -suffix=.jpg photos", Complete: completeBuckets,
		New: func() Command { return new(s3Events) },
	},
}

func completeTargets(ctx context.Context, e *Env) (names []string, err error) {
	if err := e.shell.findServer(ctx, "s3.target.list"); err != nil {
		return nil, err
	}
	list, err := e.shell.env.Filer.Targets(ctx)
	for i := range list.Targets {
		names = append(names, list.Targets[i].Name)
	}
	return names, err
}

// s3Target is a command about one target.
type s3Target struct {
	output
	consent
	order wire.TargetOrder
	limit int
}

func (c *s3Target) drops() bool {
	return c.order.Do == wire.TargetClear || c.order.Do == wire.TargetDelete
}

func (c *s3Target) Flags(f *Flags) {
	if c.output.Flags(f); c.drops() {
		c.consent.Flags(f)
	}
	if o := &c.order; o.Do == wire.TargetSet {
		f.String(&o.URL, "url", "url", "Where events are posted. Redirects are not followed.", nil)
		f.list = append(f.list, flag{name: "token", value: "token", usage: "Send this as Authorization: Bearer. -token= removes it.",
			set: func(text string) error { o.Token = &text; return nil }})
		f.String(&o.SigningKey, "signingKey", "key", "new for another random key, or a key of your own: whsec_ and base64.", nil)
		f.Count(&c.limit, "limit", "number", "How many events may wait. 100000 by default.")
		f.String(&o.WhenFull, "whenFull", "drop|slowDown", "Drop the oldest events, which is the default, or refuse changes with SlowDown.", nil)
		f.List(&o.Buckets, "buckets", "Only these buckets may add rules for the target, such as photos,team-*. By default all may.", nil)
	}
}

func (c *s3Target) Check(args []string) (err error) {
	if c.order.Name, err = oneArg(args, "the name of a target is"); err != nil {
		return err
	}
	if err := events.CheckName(c.order.Name); err != nil {
		return usageErrorf("%v", err)
	}
	if c.order.Limit = int64(c.limit); !slices.Contains([]string{"", wire.DropOldest, wire.SlowDown}, c.order.WhenFull) {
		return usageErrorf("-whenFull is %s or %s", wire.DropOldest, wire.SlowDown)
	}
	return nil
}

// confirm asks only if events would be lost.
func (c *s3Target) confirm(ctx context.Context, e *Env) error {
	list, err := e.Filer.Targets(ctx)
	i := slices.IndexFunc(list.Targets, func(t wire.Target) bool { return t.Name == c.order.Name })
	if err != nil || i < 0 || list.Targets[i].Waiting == 0 || c.order.Do == wire.TargetDelete && len(list.Targets[i].UsedBy) > 0 {
		return err
	}
	return c.obtain(ctx, e, fmt.Sprintf("This drops %s for %s", count(int(list.Targets[i].Waiting), "waiting event"), c.order.Name))
}

func (c *s3Target) Run(ctx context.Context, e *Env) error {
	if c.drops() {
		if err := c.confirm(ctx, e); err != nil {
			return err
		}
	}
	done, err := e.Filer.ChangeTarget(ctx, c.order)
	if err != nil {
		return err
	}
	return c.print(e, done, func(w io.Writer) {
		switch c.order.Do {
		case wire.TargetSet:
			fmt.Fprintf(w, "The target %s has the ARN %s\n", done.Name, done.ARN)
		case wire.TargetTest:
			fmt.Fprintf(w, "%s has accepted the test event.\n", done.Name)
		case wire.TargetClear:
			fmt.Fprintf(w, "Dropped %s of %s.\n", count(int(done.Dropped), "event"), done.Name)
		default:
			fmt.Fprintf(w, "Deleted the target %s.\n", done.Name)
		}
		if done.SigningKey != "" {
			fmt.Fprintf(w, "Its signing key is shown only now: %s\n", done.SigningKey)
		}
	})
}

type s3TargetList struct {
	noArgs
	output
}

func (c *s3TargetList) Run(ctx context.Context, e *Env) error {
	list, err := e.Filer.Targets(ctx)
	if err != nil {
		return err
	}
	return c.print(e, list, func(w io.Writer) {
		rows := newTable("TARGET", "URL", ">WAITING", ">LIMIT", "WHEN FULL", ">OLDEST", ">DELIVERED", ">DROPPED", "USED BY")
		for i := range list.Targets {
			t, oldest := &list.Targets[i], ""
			if t.Waiting > 0 {
				oldest = (time.Duration(t.OldestSeconds) * time.Second).String()
			}
			rows.add(t.Name, t.URL, t.Waiting, t.Limit, t.WhenFull, oldest, t.Delivered, t.Dropped, someOf(t.UsedBy))
		}
		if len(list.Targets) == 0 {
			fmt.Fprintln(w, "There are no targets. s3.target.set creates one.")
		} else {
			rows.write(w)
		}
		for i := range list.Targets {
			writeTargetNotes(w, &list.Targets[i])
		}
		for _, name := range slices.Sorted(maps.Keys(list.Missing)) {
			fmt.Fprintf(w, "The target %s does not exist, so the events of %s are discarded.\n", name, someOf(list.Missing[name]))
		}
		writePaused(w, list.Paused)
	})
}

func writeTargetNotes(w io.Writer, t *wire.Target) {
	if t.Problem != "" {
		fmt.Fprintf(w, "%s is failing: %s.\n", t.Name, forTerminal(t.Problem))
	}
	if t.Waiting >= t.Limit && t.WhenFull == wire.SlowDown {
		fmt.Fprintf(w, "%s is full: changes that have an event for it get SlowDown.\n", t.Name)
	} else if t.Waiting >= t.Limit {
		fmt.Fprintf(w, "%s is full: each new event drops the oldest one.\n", t.Name)
	}
	if len(t.Buckets) > 0 {
		fmt.Fprintf(w, "%s is only for the buckets %s.\n", t.Name, forTerminal(strings.Join(t.Buckets, ",")))
	}
}

// someOf names the first few buckets. -json has all.
func someOf(buckets []string) string {
	const shown = 3
	if len(buckets) <= shown {
		return strings.Join(buckets, ",")
	}
	return fmt.Sprintf("%s and %d more", strings.Join(buckets[:shown], ","), len(buckets)-shown)
}
