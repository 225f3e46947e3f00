package s3

import (
	"context"
	"strings"
	"time"

	"weed/filer/objects"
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
	if r.Action == objects.RewindDelete && !c.allowed(request.DeleteObject, r.Key) ||
		r.Action == objects.RewindRestore && (!c.allowed(request.PutObject, r.Key) || !c.allowedVersion(request.GetObject, r.Key, r.VersionID)) {
		return s3err.AccessDenied.For("a policy denies what the rewind would do with %.200q", r.Key)
	}
	return nil
}
