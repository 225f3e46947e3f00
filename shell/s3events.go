package shell

import (
	"context"
	"fmt"
	"io"
	"slices"
	"strings"

	"weed/internal/bucket/events"
	"weed/s3/xmlbody"
)

type s3Events struct {
	inBucket
	rule   events.Rule
	to     string
	remove bool
}

func (c *s3Events) Flags(f *Flags) {
	c.output.Flags(f)
	f.String(&c.rule.ID, "id", "name", "The rule to add, replace or remove.", nil)
	f.String(&c.to, "target", "name", "The target that gets the events.", completeTargets)
	f.List(&c.rule.Events, "events", "created, removed, expired, tags, acl, retention, or names like s3:ObjectCreated:Put. By default created,removed.", nil)
	f.String(&c.rule.Prefix, "prefix", "prefix", "The rule applies only to keys with this prefix.", nil)
	f.String(&c.rule.Suffix, "suffix", "suffix", "The rule applies only to keys with this suffix.", nil)
	f.Switch(&c.remove, "remove", "Remove the rule. Its waiting events are still delivered.")
}

func (c *s3Events) Check(args []string) error {
	r := &c.rule
	selects := r.Events != nil || r.Prefix != "" || r.Suffix != ""
	switch {
	case r.ID == "" && (selects || c.to != "" || c.remove):
		return usageErrorf("-id is needed: the name of the rule")
	case r.ID != "" && (c.to != "") == c.remove, c.remove && selects:
		return usageErrorf("give -id either with -remove, or with -target")
	case c.to == "":
		return c.inBucket.Check(args)
	}
	if r.Form, r.ARN = events.Queue, c.to; !strings.HasPrefix(c.to, "arn:") {
		r.ARN = events.ARN(c.to)
	}
	if r.Events == nil {
		r.Events = []string{"created", "removed"}
	}
	for i, word := range r.Events {
		if j := slices.IndexFunc(events.Groups, func(g events.Group) bool { return g.Word == word }); j >= 0 {
			r.Events[i] = events.Groups[j].Selector
		} else if !strings.HasPrefix(word, "s3:") {
			return usageErrorf("-events: %q is none of created, removed, expired, tags, acl and retention, and no name like s3:ObjectCreated:Put", word)
		}
	}
	if err := (events.Rules{*r}).Check(); err != nil {
		return usageErrorf("%v", err)
	}
	return c.inBucket.Check(args)
}

func (c *s3Events) Run(ctx context.Context, e *Env) error {
	s3, err := e.openGateway(ctx)
	if err != nil {
		return err
	}
	rules, err := s3.EventRules(ctx, c.bucket)
	if err != nil {
		return err
	}
	switch i := slices.IndexFunc(rules, func(r events.Rule) bool { return r.ID == c.rule.ID }); {
	case c.rule.ID == "":
	case c.remove && i < 0:
		return fmt.Errorf("%s has no rule %q: s3.bucket.events %[1]s lists its rules", c.bucket, c.rule.ID)
	case c.remove:
		rules = slices.Delete(rules, i, i+1)
	case i < 0:
		rules = append(rules, c.rule)
	default:
		rules[i] = c.rule
	}
	if c.rule.ID != "" {
		if err := s3.Put(ctx, c.sub("notification"), xmlbody.AppendNotification(nil, rules)); err != nil {
			return err
		}
	}
	return c.print(e, append(events.Rules{}, rules...), func(w io.Writer) {
		if len(rules) == 0 {
			fmt.Fprintf(w, "%s has no event rules.\n", c.bucket)
		}
		for i := range rules {
			fmt.Fprintf(w, "%s: %s\n", forTerminal(rules[i].ID), rules[i].Summary())
		}
	})
}
