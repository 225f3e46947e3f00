package shell

import (
	"context"
	"fmt"
	"io"
	"slices"
	"time"

	"weed/internal/bucket/lifecycle"
	"weed/internal/ops/gateway"
)

type s3Lifecycle struct {
	inBucket
	rule                    lifecycle.Rule
	markers, remove, dryRun bool
	atText                  string
	at                      time.Time
}

func (c *s3Lifecycle) Flags(f *Flags) {
	c.output.Flags(f)
	f.String(&c.rule.ID, "id", "name", "The rule to add, replace or remove.", nil)
	f.String(&c.prefix, "prefix", "prefix", "The rule applies only to keys with this prefix.", nil)
	f.Count(&c.rule.Days, "days", "number", "Delete objects so many days after they were written. With versioning, that adds a delete marker.")
	f.Count(&c.rule.NoncurrentDays, "noncurrentDays", "number", "Remove old versions so many days after they were replaced.")
	f.Count(&c.rule.KeepNoncurrent, "keep", "number", "Keep so many old versions of each key, and remove older ones.")
	f.Switch(&c.markers, "markers", "Remove delete markers that hide no version.")
	f.Count(&c.rule.UploadDays, "uploadDays", "number", "Abort unfinished multipart uploads so many days after they began.")
	f.Switch(&c.remove, "remove", "Remove the rule.")
	f.Switch(&c.dryRun, "dryRun", "Change nothing, and list what the rules would remove.")
	f.String(&c.atText, "at", "time", "With -dryRun: judge at this later time, such as 2030-01-01, or in so much time, such as 30d.", nil)
}

func (c *s3Lifecycle) Check(args []string) (err error) {
	r := &c.rule
	acts := r.Days+r.NoncurrentDays+r.KeepNoncurrent+r.UploadDays > 0 || c.markers
	switch {
	case r.ID == "" && (acts || c.remove || c.prefix != ""):
		return usageErrorf("-id is needed: the name of the rule")
	case r.ID != "" && acts == c.remove, c.remove && c.prefix != "":
		return usageErrorf("give -id either with -remove, or with -days, -noncurrentDays, -keep, -markers or -uploadDays")
	case r.Days > 0 && c.markers:
		return usageErrorf("-days removes such delete markers, too: leave -markers out, or give it a rule of its own")
	case c.atText != "" && !c.dryRun:
		return usageErrorf("-at needs -dryRun")
	case c.atText != "":
		if c.at, err = parseMoment("at", c.atText, 1); err != nil {
			return err
		}
	}
	if r.Enabled, r.Filter = true, (lifecycle.Filter{Form: lifecycle.InFilter, Prefix: &c.prefix}); c.markers {
		r.ExpiredMarkers = &c.markers
	}
	return c.inBucket.Check(args)
}

func (c *s3Lifecycle) Run(ctx context.Context, e *Env) error {
	s3, err := e.openGateway(ctx)
	if err != nil {
		return err
	}
	rules, err := s3.Lifecycle(ctx, c.bucket)
	if err != nil {
		return err
	}
	if err := c.edit(rules); err != nil {
		return err
	}
	if c.dryRun && len(rules.Rules) > 0 {
		return c.preview(ctx, e, s3, rules)
	}
	if !c.dryRun && c.rule.ID != "" {
		if err := s3.SetLifecycle(ctx, c.bucket, rules); err != nil {
			return err
		}
	}
	return c.print(e, append([]lifecycle.Rule{}, rules.Rules...), func(w io.Writer) {
		if len(rules.Rules) == 0 {
			fmt.Fprintf(w, "%s has no lifecycle rules.\n", c.bucket)
		}
		for i := range rules.Rules {
			fmt.Fprintf(w, "%s: %s\n", forTerminal(rules.Rules[i].ID), rules.Rules[i].Summary())
		}
	})
}

func (c *s3Lifecycle) edit(rules *lifecycle.Config) error {
	switch i := slices.IndexFunc(rules.Rules, func(r lifecycle.Rule) bool { return r.ID == c.rule.ID }); {
	case c.rule.ID == "":
	case c.remove && i < 0:
		return fmt.Errorf("%s has no rule %q: s3.bucket.lifecycle %[1]s lists its rules", c.bucket, c.rule.ID)
	case c.remove:
		rules.Rules = slices.Delete(rules.Rules, i, i+1)
	case i < 0:
		rules.Rules = append(rules.Rules, c.rule)
	default:
		rules.Rules[i] = c.rule
	}
	return nil
}

func (c *s3Lifecycle) preview(ctx context.Context, e *Env, s3 *gateway.Client, rules *lifecycle.Config) error {
	when := "now"
	if !c.at.IsZero() {
		when = "at " + c.at.UTC().Format(time.RFC3339)
	}
	sum, err := c.followPlan(e, func(marker string) (gateway.Plan, error) {
		return s3.PreviewLifecycle(ctx, c.bucket, rules, c.at, marker)
	})
	if err != nil {
		return err
	}
	return c.print(e, sum, func(w io.Writer) {
		fmt.Fprintf(w, "The rules would remove %s (%s) %s. Nothing has changed.\n", count(sum.Entries, "entry", "entries"), size(sum.Bytes), when)
	})
}
