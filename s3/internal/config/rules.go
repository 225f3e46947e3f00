package config

import (
	"cmp"
	"errors"
	"net/http"
	"net/url"
	"strings"

	"weed/filer/objects"
	"weed/internal/wire"
	"weed/s3/internal/arg"
	"weed/s3/internal/call"
	"weed/s3/internal/settings"
	"weed/s3/s3err"
	"weed/s3/xmlbody"
)

// ruleOperations returns the operations on the rules for lifecycle and events, which work in the background.
func (h *Handlers) ruleOperations() call.Operations {
	return call.Operations{
		"GetBucketLifecycleConfiguration": {Serve: h.getLifecycle},
		"PutBucketLifecycleConfiguration": {Serve: h.putLifecycle, MaxDocument: xmlbody.MaxLifecycleBytes},
		"DeleteBucketLifecycle":           {Serve: h.deleteLifecycle},
		"PreviewLifecycle":                {Serve: h.previewLifecycle, MaxDocument: xmlbody.MaxLifecycleBytes},

		"GetBucketNotificationConfiguration": {Serve: h.getNotification},
		"PutBucketNotificationConfiguration": {Serve: h.putNotification, MaxDocument: xmlbody.MaxConfigBytes},
	}
}

// transitionField is about transitions, which this server lacks. Terraform waits until it reads back what it has written.
const transitionField = "x-amz-transition-default-minimum-object-size"

// maxPlanned is how many entries a step of a dry run lists. Steps end between keys, and one key may have any number of versions.
const maxPlanned = 2000

func (h *Handlers) getLifecycle(c *call.Request) error {
	if c.In.Rules == nil {
		return s3err.NoSuchLifecycleConfiguration.With("BucketName", c.Bucket)
	}
	c.Reply.Set(transitionField, c.In.Rules.TransitionMinimum)
	h.showPause(c)
	return c.Reply.XML(xmlbody.AppendLifecycle(nil, c.In.Rules))
}

// showPause says that the rules of the response have no effect now.
func (h *Handlers) showPause(c *call.Request) {
	if h.Paused == nil {
		return
	}
	if reason, err := h.Paused(c.Ctx); err == nil && reason != "" {
		c.Reply.Set(wire.HeaderPaused, url.QueryEscape(reason))
	}
}

func (h *Handlers) putLifecycle(c *call.Request) error {
	rules, err := call.Parse(c, xmlbody.ReadLifecycle)
	if err != nil {
		return err
	}
	rules.TransitionMinimum = cmp.Or(c.Get(transitionField), settings.DefaultTransitionMinimum)
	if rules.TransitionMinimum != settings.DefaultTransitionMinimum && rules.TransitionMinimum != "varies_by_storage_class" {
		return arg.Invalid(transitionField, transitionField+" is all_storage_classes_128K or varies_by_storage_class")
	}
	c.Reply.Set(transitionField, rules.TransitionMinimum)
	return h.edit(c, func(b *objects.Bucket) { b.Lifecycle = rules.Encode() })
}

func (h *Handlers) deleteLifecycle(c *call.Request) error {
	if err := h.edit(c, func(b *objects.Bucket) { b.Lifecycle = "" }); err != nil {
		return err
	}
	return c.Reply.Status(http.StatusNoContent)
}

// previewLifecycle is one step of a dry run: of the rules in the body, or else of the bucket's rules.
func (h *Handlers) previewLifecycle(c *call.Request) error {
	rules, err := call.Parse(c, xmlbody.ReadLifecycle)
	if errors.Is(err, s3err.MissingRequestBody) {
		if rules, err = c.In.Rules, nil; rules == nil {
			err = s3err.NoSuchLifecycleConfiguration.With("BucketName", c.Bucket)
		}
	}
	at := c.Clock.Trusted(c.Now)
	if err == nil && c.Params.Get(arg.TimeParam) != "" {
		at, err = arg.Time(c.Params)
	}
	if err == nil {
		err = c.Rights.PermitPlan("")
	}
	if err != nil {
		return err
	}
	plan := xmlbody.Plan{Began: c.Now}
	expiry := h.Buckets.Expiry(&c.In.Bucket, rules.Schedule(h.Day))
	plan.Next, err = expiry.Scan(c.Ctx, strings.Clone(c.Params.Get("marker")), at, func(r objects.Removal) error {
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
	return c.Reply.XML(plan.AppendXML(nil))
}

func (h *Handlers) getNotification(c *call.Request) error {
	rules, err := c.In.EventRules()
	if err != nil {
		return err
	}
	h.showPause(c)
	return c.Reply.XML(xmlbody.AppendNotification(nil, rules))
}

func (h *Handlers) putNotification(c *call.Request) error {
	rules, err := call.Parse(c, xmlbody.ReadNotification)
	if err != nil {
		return err
	}
	return h.Buckets.Events().SetRules(c.Ctx, c.Bucket, rules)
}
