package shell

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"strings"
	"time"

	"weed/internal/wire"
)

type siteAside struct {
	output
	consent
	order                wire.SiteOrder
	since                string
	restores, deletes    bool
	dryRun, acknowledges bool
}

func (c *siteAside) Flags(f *Flags) {
	c.output.Flags(f)
	c.consent.Flags(f)
	f.String(&c.order.Prefix, "prefix", "text", "Only keys that begin with this.", nil)
	f.String(&c.since, "since", "time", "Only what was set aside since then: 2h, 3d, or 2026-01-31T12:00:00Z. With -restore: the time to go back to.", nil)
	f.String(&c.order.ID, "id", "id", "Only this entry of the list.", nil)
	f.Switch(&c.order.Unsent, "unsent", "Only changes that this site had never sent when it lost the home.")
	f.Switch(&c.restores, "restore", "Write copies into the bucket, or into the bucket of -to.")
	f.String(&c.order.To, "to", "bucket", "With -restore: the bucket that gets the copies.", nil)
	f.Switch(&c.dryRun, "dryRun", "With -restore: only count what would change.")
	f.Switch(&c.deletes, "delete", "Delete them permanently.")
	f.Switch(&c.acknowledges, "acknowledge", "End the report of all unsent changes of the bucket. They stay set aside.")
	f.Count(&c.order.Days, "keepDays", "number", "Set for how many days all mirrors of this site keep what they set aside. 30 by default.")
}

func (c *siteAside) Check(args []string) (err error) {
	o := &c.order
	if o.Do = wire.SiteAside; c.since != "" {
		if o.Since, err = parseMoment("since", c.since, -1); err != nil {
			return err
		}
	}
	switch {
	case c.restores && c.deletes, (o.To != "" || c.dryRun) && !c.restores, o.Days > 0 && (c.restores || c.deletes || len(args) > 0):
		return usageErrorf("give one of -restore, -delete and -keepDays. -to and -dryRun need -restore, and -keepDays takes no bucket")
	case c.acknowledges && (c.restores || c.deletes || o.Days > 0 || o.Prefix+o.ID+c.since != ""):
		return usageErrorf("-acknowledge is about all unsent changes of a bucket, and goes with no other flag")
	case c.acknowledges:
		o.Do = wire.SiteAcknowledge
	case o.Days > 0:
		o.Do = wire.SiteKeep
		return nil
	case c.restores:
		o.Do = wire.SiteRestore
	case c.deletes:
		o.Do = wire.SiteDiscard
	}
	o.Bucket, err = oneArg(args, "a bucket is")
	return err
}

func (c *siteAside) Run(ctx context.Context, e *Env) error {
	plan, outcome := "", "Mirrors keep what they set aside for "+count(c.order.Days, "day")+"."
	switch c.order.Do {
	case wire.SiteAside:
		return c.list(ctx, e)
	case wire.SiteRestore:
		return c.restore(ctx, e)
	case wire.SiteAcknowledge:
		outcome = "The unsent changes stay set aside, and are no longer reported."
	case wire.SiteDiscard:
		plan, outcome = "This permanently deletes what the flags select among what "+c.order.Bucket+" has set aside", "Deleted: %d."
	}
	if plan != "" {
		if err := c.obtain(ctx, e, plan); err != nil {
			return err
		}
	}
	done, err := e.Filer.Sites(ctx, c.order)
	if writeNotes(e.Err, done.Notes); err != nil {
		return err
	}
	return c.print(e, done, func(w io.Writer) { fmt.Fprintln(w, strings.Replace(outcome, "%d", fmt.Sprint(done.Count), 1)) })
}

// restore counts what would change, and then asks.
func (c *siteAside) restore(ctx context.Context, e *Env) error {
	preview := c.order
	preview.Do = wire.SitePreviewRestore
	would, err := e.Filer.Sites(ctx, preview)
	if err != nil || would.Restored == nil {
		writeNotes(e.Err, would.Notes)
		return err
	}
	r, to := would.Restored, cmp.Or(c.order.To, c.order.Bucket)
	plan := fmt.Sprintf("This restores %s (%s) in %s, and deletes %s there", count(int(r.Objects), "object"), size(uint64(r.Bytes)), to, count(int(r.Deleted), "key"))
	if c.order.IsAboutATime() {
		plan = fmt.Sprintf("The keys get their state of %s. %s", c.order.Since.UTC().Format(timeWithMillis), plan)
	}
	if r.Gone > 0 {
		plan += fmt.Sprintf(". It leaves %s, whose version of that time is not at this site", count(int(r.Gone), "key"))
	}
	if c.dryRun {
		return c.print(e, would, func(w io.Writer) {
			writeNotes(w, r.Examples)
			fmt.Fprintf(w, "%s. Nothing has changed.\n", plan)
		})
	}
	if err := c.obtain(ctx, e, plan+". What is replaced or deleted stays as an old version, or is set aside"); err != nil {
		return err
	}
	done, err := e.Filer.Sites(ctx, c.order)
	if writeNotes(e.Err, done.Notes); err != nil {
		return err
	}
	return c.print(e, done, func(w io.Writer) {
		if fmt.Fprintf(w, "Restored: %d.", done.Count); done.Restored != nil && done.Restored.Deleted > 0 {
			fmt.Fprintf(w, " Deleted, because they did not exist then: %d.", done.Restored.Deleted)
		}
		fmt.Fprintln(w)
	})
}

// list prints page by page, because a mirror may have set millions of versions aside.
func (c *siteAside) list(ctx context.Context, e *Env) error {
	for first := true; first || c.order.After != nil; first = false {
		page, err := e.Filer.Sites(ctx, c.order)
		if err != nil {
			return err
		}
		err = c.print(e, page, func(w io.Writer) {
			rows := newTable("ID", "SET ASIDE", "KEPT UNTIL", "KIND", ">BYTES", "VERSION", "KEY")
			for i := range page.Aside {
				a := &page.Aside[i]
				rows.add(a.ID, siteTime(a.At), keptUntil(a, page.KeepDays), a.Kind, a.Size, a.Version, forTerminal(a.Key))
			}
			if len(page.Aside) > 0 {
				rows.write(w)
			} else if first {
				fmt.Fprintln(w, "Nothing that matches is set aside.")
			}
		})
		if c.order.After = page.Next; err != nil {
			return err
		}
	}
	return nil
}

func keptUntil(a *wire.SetAside, keepDays int) string {
	end := a.At.UTC().AddDate(0, 0, keepDays)
	switch {
	case a.Unsent && !a.RetainedUntil.IsZero():
		return "unsent, locked until " + a.RetainedUntil.UTC().Format(time.DateOnly)
	case a.Unsent:
		return "unsent"
	case a.RetainedUntil.After(end):
		end = a.RetainedUntil.UTC()
	}
	return end.Format(time.DateOnly)
}
