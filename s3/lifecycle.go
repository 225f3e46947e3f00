package s3

import (
	"cmp"
	"errors"
	"net/http"
	"net/url"
	"strings"
	"time"

	"weed/filer/objects"
	"weed/internal/bucket/lifecycle"
	"weed/internal/http/httprange"
	"weed/internal/wire"
	"weed/s3/s3err"
	"weed/s3/xmlbody"
)

// transitionField is about transitions, which this server lacks. Terraform waits until it reads back what it has written.
const transitionField = "x-amz-transition-default-minimum-object-size"

// maxPlanned is how many entries a step of a dry run lists. Steps end between keys, and one key may have any number of versions.
const maxPlanned = 2000

func (c *call) getLifecycle() error {
	if c.in.rules == nil {
		return s3err.NoSuchLifecycleConfiguration.With("BucketName", c.Bucket)
	}
	c.set(transitionField, c.in.rules.TransitionMinimum)
	c.showPause()
	return c.xml(xmlbody.AppendLifecycle(nil, c.in.rules))
}

// showPause says that the rules of the response have no effect now.
func (c *call) showPause() {
	if c.server.paused == nil {
		return
	}
	if reason, err := c.server.paused(c.ctx); err == nil && reason != "" {
		c.set(wire.HeaderPaused, url.QueryEscape(reason))
	}
}

func (c *call) putLifecycle() error {
	rules, err := parse(c, xmlbody.ReadLifecycle)
	if err != nil {
		return err
	}
	rules.TransitionMinimum = cmp.Or(c.Get(transitionField), "all_storage_classes_128K")
	if rules.TransitionMinimum != "all_storage_classes_128K" && rules.TransitionMinimum != "varies_by_storage_class" {
		return badArgument(transitionField, transitionField+" is all_storage_classes_128K or varies_by_storage_class")
	}
	c.set(transitionField, rules.TransitionMinimum)
	return c.server.edit(c.ctx, c.Bucket, func(b *objects.Bucket) { b.Lifecycle = rules.Encode() })
}

func (c *call) deleteLifecycle() error {
	if err := c.server.edit(c.ctx, c.Bucket, func(b *objects.Bucket) { b.Lifecycle = "" }); err != nil {
		return err
	}
	return c.nothing(http.StatusNoContent)
}

// previewLifecycle is one step of a dry run: of the rules in the body, or else of the bucket's rules.
func (c *call) previewLifecycle() error {
	rules, err := parse(c, xmlbody.ReadLifecycle)
	if errors.Is(err, s3err.MissingRequestBody) {
		if rules, err = c.in.rules, nil; rules == nil {
			err = s3err.NoSuchLifecycleConfiguration.With("BucketName", c.Bucket)
		}
	}
	at := c.now
	if err == nil && c.Params.Get(timeParam) != "" {
		at, err = c.readTime()
	}
	if err == nil {
		err = c.permitPlan("")
	}
	if err != nil {
		return err
	}
	plan := xmlbody.Plan{Began: c.now}
	expiry := c.server.buckets.Expiry(&c.in.Bucket, rules.Schedule(c.server.day))
	plan.Next, err = expiry.Scan(c.ctx, strings.Clone(c.Params.Get("marker")), at, func(r objects.Removal) error {
		if len(plan.Entries) < maxPlanned {
			plan.Entries = append(plan.Entries, xmlbody.Planned{Action: string(r.Kind), Key: r.Key, ID: r.ID, Rule: r.Rule, Size: r.Size})
		} else {
			plan.Omitted, plan.OmittedBytes = plan.Omitted+1, plan.OmittedBytes+r.Size
		}
		return nil
	})
	if err != nil {
		return err
	}
	return c.xml(plan.AppendXML(nil))
}

// showExpiration says when a rule expires the current object.
func (c *call) showExpiration(o *objects.Object) {
	if c.in.rules == nil || !o.IsCurrent() {
		return
	}
	if due := c.in.schedule.Current(&lifecycle.Object{Key: o.Key, Size: o.Size, Tags: o.Tags}, o.Modified); !due.At.IsZero() {
		c.set("x-amz-expiration", `expiry-date="`+string(httprange.AppendDate(nil, due.At.Unix()))+`", rule-id="`+url.PathEscape(due.Rule)+`"`)
	}
}

// showAbortDate says when a rule aborts the upload of the request.
func (c *call) showAbortDate(begun time.Time) {
	if due := c.in.schedule.Upload(c.Key, begun); !due.At.IsZero() {
		c.setTime("x-amz-abort-date", due.At)
		c.set("x-amz-abort-rule-id", url.PathEscape(due.Rule))
	}
}
