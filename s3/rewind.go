package s3

import (
	"cmp"
	"context"
	"strings"
	"time"

	"weed/filer/objects"
	"weed/internal/bucket/acl"
	"weed/internal/bucket/effect"
	"weed/s3/request"
	"weed/s3/s3err"
	"weed/s3/xmlbody"
)

// timeParam names the time of a rewind or a dry run.
const timeParam = "x-time"

func (c *call) readTime() (time.Time, error) {
	t, err := time.Parse(time.RFC3339, c.Params.Get(timeParam))
	if err != nil || t.Year() < 1970 || t.Year() > 2200 {
		return t, badArgument(timeParam, timeParam+" is a time like 2030-01-01T00:00:00Z, from the year 1970 to 2200")
	}
	return t, nil
}

// rewind is one step of making the bucket look as it did, or of the dry run for that.
func (c *call) rewind() error {
	to, err := c.readTime()
	if err != nil {
		return err
	}
	if err := c.permitPlan(c.Params.Get("prefix")); err != nil {
		return err
	}
	if to.After(c.now) {
		return badArgument(timeParam, "The time is in the future: the server's clock says "+c.now.UTC().Format(time.RFC3339))
	}
	c.who = c.who.ForMany()
	opts := objects.RewindOptions{To: to, Prefix: strings.Clone(c.Params.Get("prefix")), From: strings.Clone(c.Params.Get("marker")),
		DryRun: c.Op == "PreviewRewind", Owner: c.who.Account, May: c.mayRewind}
	return c.slowly(func(ctx context.Context) ([]byte, error) {
		keys, next, err := c.server.buckets.Versions().Rewind(ctx, c.Bucket, opts)
		if err != nil {
			return nil, err
		}
		// A rewind to Began undoes this one. It would take versions of the same millisecond for older.
		plan := xmlbody.Plan{Began: c.now.Add(-time.Millisecond), Next: next}
		for _, k := range keys {
			plan.Entries = append(plan.Entries, xmlbody.Planned{Action: string(k.Action), Key: k.Key, ID: k.VersionID, Size: k.Size})
		}
		return plan.AppendXML(nil), nil
	}, nil)
}

// mayRewind applies the rights for the requests that a rewind stands for. A policy may deny them even to an administrator.
func (c *call) mayRewind(r *objects.Rewound) error {
	var err error
	if from := r.Source(); from != nil {
		err = cmp.Or(c.permitOn(c.in, &effect.Effect{Op: effect.GetObject, Key: r.Key, Version: r.VersionID, ReadsTags: len(from.Tags) > 0}, from),
			c.permitWrite(request.PutObject, &objects.Object{Key: r.Key, Owner: from.Owner, Tags: from.Tags, ACL: from.ACL, StorageClass: from.StorageClass}))
		if c.in.public.BlockACLs && acl.Decode(from.ACL, from.Owner).IsPublic() {
			return s3err.AccessDenied.For("the bucket's public access block refuses the public ACL that the rewind would give to %.200q", r.Key)
		}
	} else if r.Action == objects.RewindDelete {
		err = c.permitOn(c.in, &effect.Effect{Op: string(request.DeleteObject), Key: r.Key}, nil)
	}
	if err != nil {
		return s3err.AccessDenied.For("a policy denies what the rewind would do with %.200q", r.Key)
	}
	return nil
}
