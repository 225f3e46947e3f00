package bucket

import (
	"cmp"
	"context"
	"strings"
	"time"

	"weed/filer/objects"
	"weed/internal/bucket/acl"
	"weed/internal/bucket/effect"
	"weed/s3/internal/arg"
	"weed/s3/internal/call"
	"weed/s3/request"
	"weed/s3/s3err"
	"weed/s3/xmlbody"
)

// rewind serves one step of a rewind, or of its dry run.
func (h *Handlers) rewind(c *call.Request) error {
	to, err := arg.Time(c.Params)
	if err != nil {
		return err
	}
	if err := c.Rights.PermitPlan(c.Params.Get("prefix")); err != nil {
		return err
	}
	if to.After(c.Clock.Stamp(c.Now)) {
		return arg.Invalid(arg.TimeParam, "The time is in the future: the server's clock says "+c.Now.UTC().Format(time.RFC3339))
	}
	c.Who = c.Who.ForMany()
	opts := objects.RewindOptions{To: to, Prefix: strings.Clone(c.Params.Get("prefix")), From: strings.Clone(c.Params.Get("marker")),
		DryRun: c.Op == "PreviewRewind", Owner: c.Who.Account, May: func(r *objects.Rewound) error { return mayRewind(c, r) }}
	return c.Reply.Slowly(c.Ctx, h.SlowAfter, func(ctx context.Context) ([]byte, error) {
		keys, next, err := h.Buckets.Versions().Rewind(ctx, c.Bucket, opts)
		if err != nil {
			return nil, err
		}
		// A rewind to Began undoes this one. It would take versions of the same millisecond for older.
		plan := xmlbody.Plan{Began: c.Clock.Stamp(c.Now).Add(-time.Millisecond), Next: next}
		for _, k := range keys {
			plan.Entries = append(plan.Entries, xmlbody.Planned{Action: string(k.Action), Key: k.Key, ID: k.VersionID, Replaces: k.Replaces(), Size: k.Size})
		}
		return plan.AppendXML(nil), nil
	}, nil)
}

// mayRewind applies the rights for the requests that a rewind stands for. A policy may deny them even to an administrator.
func mayRewind(c *call.Request, r *objects.Rewound) error {
	var err error
	if from := r.Source(); from != nil {
		err = cmp.Or(c.Rights.PermitOn(c.In, &effect.Effect{Op: effect.GetObject, Key: r.Key, Version: r.VersionID, ReadsTags: len(from.Tags) > 0}, from),
			c.Rights.PermitWrite(request.PutObject, &objects.Object{Key: r.Key, Owner: from.Owner, Tags: from.Tags, ACL: from.ACL, StorageClass: from.StorageClass}))
		if c.In.Public.BlockACLs && acl.Decode(from.ACL, from.Owner).IsPublic() {
			return s3err.AccessDenied.For("the bucket's public access block refuses the public ACL that the rewind would give to %.200q", r.Key)
		}
	} else if r.Action == objects.RewindDelete {
		err = c.Rights.PermitOn(c.In, &effect.Effect{Op: string(request.DeleteObject), Key: r.Key}, nil)
	}
	if err != nil {
		return s3err.AccessDenied.For("a policy denies what the rewind would do with %.200q", r.Key)
	}
	return nil
}
