package shell

import (
	"context"
	"fmt"
	"io"
	"strconv"
	"strings"

	"weed/internal/ops/gateway"
	"weed/internal/text/amount"
	"weed/s3/xmlbody"
)

type s3Lock struct {
	inBucket
	consent
	enable      bool
	mode        string
	days, years int
}

func (c *s3Lock) Flags(f *Flags) {
	c.output.Flags(f)
	c.consent.Flags(f)
	f.Switch(&c.enable, "enable", "Enable object lock, with the default retention of the other flags.")
	f.String(&c.mode, "mode", "mode", "governance, which an administrator can bypass, compliance, which nobody can, or none.", nil)
	f.Count(&c.days, "days", "number", "Retain new versions for so many days.")
	f.Count(&c.years, "years", "number", "Retain new versions for so many years.")
}

func (c *s3Lock) Check(args []string) error {
	switch c.mode = strings.ToUpper(c.mode); {
	case c.mode != "" && c.mode != "NONE" && c.mode != "GOVERNANCE" && c.mode != "COMPLIANCE":
		return usageErrorf("-mode is governance, compliance or none")
	case (c.mode == "" || c.mode == "NONE") != (c.days+c.years == 0), c.days > 0 && c.years > 0:
		return usageErrorf("a default retention needs -mode, and either -days or -years")
	case c.days > 36500 || c.years > 100:
		return usageErrorf("a default retention lasts at most 100 years")
	case c.mode != "" && !c.enable:
		return usageErrorf("add -enable to set a default retention")
	}
	return c.inBucket.Check(args)
}

// s3Retention is the default retention of a bucket.
type s3Retention struct {
	Mode  string `json:"mode,omitempty"`
	Days  int    `json:"days,omitempty"`
	Years int    `json:"years,omitempty"`
}

func (r s3Retention) String() string {
	switch {
	case r.Mode == "":
		return "no default retention"
	case r.Years > 0:
		return fmt.Sprintf("a default retention of %s in %s mode", count(r.Years, "year"), strings.ToLower(r.Mode))
	}
	return fmt.Sprintf("a default retention of %s in %s mode", count(r.Days, "day"), strings.ToLower(r.Mode))
}

type s3Locking struct {
	Enabled   bool        `json:"enabled"`
	Retention s3Retention `json:"defaultRetention"`
}

func (c *s3Lock) read(ctx context.Context, s3 *gateway.Client) (s3Locking, error) {
	now, err := s3.Locking(ctx, c.bucket)
	return s3Locking{Enabled: now.State != "", Retention: s3Retention(now.Default)}, err
}

func (c *s3Lock) Run(ctx context.Context, e *Env) error {
	s3, err := e.openGateway(ctx)
	if err != nil {
		return err
	}
	now, err := c.read(ctx, s3)
	if err == nil && c.enable && (!now.Enabled || c.mode != "") {
		if err = c.set(ctx, e, s3, now); err == nil {
			now, err = c.read(ctx, s3)
		}
	}
	if err != nil {
		return err
	}
	return c.print(e, now, func(w io.Writer) {
		if now.Enabled {
			fmt.Fprintf(w, "%s has object lock, with %s.\n", c.bucket, now.Retention)
		} else {
			fmt.Fprintf(w, "%s has no object lock.\n", c.bucket)
		}
	})
}

func (c *s3Lock) set(ctx context.Context, e *Env, s3 *gateway.Client, now s3Locking) error {
	if c.mode == "NONE" {
		c.mode = ""
	}
	wanted := s3Retention{c.mode, c.days, c.years}
	plan := fmt.Sprintf("This enables versioning and object lock for %s, with %s. Object lock can never be disabled", c.bucket, wanted)
	if now.Enabled {
		plan = fmt.Sprintf("%s has %s. After this it has %s", c.bucket, now.Retention, wanted)
	}
	if err := c.obtain(ctx, e, plan); err != nil {
		return err
	}
	if err := s3.SetVersioning(ctx, c.bucket, gateway.Enabled); err != nil {
		return err
	}
	retention := xmlbody.DefaultRetention(wanted)
	return s3.Put(ctx, c.sub("object-lock"), retention.AppendXML(nil))
}

type s3Quota struct {
	inBucket
	size, objects string
	wanted        s3Limits
}

// s3Limits is the quota of a bucket.
type s3Limits struct {
	Bytes       uint64 `json:"limitBytes"`
	Objects     uint64 `json:"limitObjects"`
	UsedBytes   uint64 `json:"usedBytes"`
	UsedObjects uint64 `json:"usedObjects"`
}

func (c *s3Quota) Flags(f *Flags) {
	c.output.Flags(f)
	f.String(&c.size, "size", "size", "The limit for bytes, such as 500MB or 1.5TiB.", nil)
	f.String(&c.objects, "objects", "number", "The limit for objects, versions and unfinished uploads.", nil)
}

func (c *s3Quota) Check(args []string) (err error) {
	var ok bool
	if c.wanted.Bytes, ok = amount.ParseBytes(c.size); c.size != "" && !ok {
		return usageErrorf("-size: %q is not a size: give one like 500MB or 1.5TiB", c.size)
	}
	if c.wanted.Objects, err = strconv.ParseUint(c.objects, 10, 62); c.objects != "" && err != nil {
		return usageErrorf("-objects: %q is not a number", c.objects)
	}
	return c.inBucket.Check(args)
}

func (c *s3Quota) Run(ctx context.Context, e *Env) error {
	s3, err := e.openGateway(ctx)
	if err != nil {
		return err
	}
	q, err := s3.Quota(ctx, c.bucket)
	if err == nil && c.size+c.objects != "" {
		if c.size != "" {
			q.Bytes = int64(c.wanted.Bytes)
		}
		if c.objects != "" {
			q.Objects = int64(c.wanted.Objects)
		}
		if err = s3.Put(ctx, c.sub("quota"), q.AppendXML(nil)); err == nil {
			q, err = s3.Quota(ctx, c.bucket)
		}
	}
	if err != nil {
		return err
	}
	now := s3Limits{Bytes: uint64(q.Bytes), Objects: uint64(q.Objects), UsedBytes: uint64(q.UsedBytes), UsedObjects: uint64(q.UsedObjects)}
	return c.print(e, now, func(w io.Writer) {
		if now.Bytes == 0 && now.Objects == 0 {
			fmt.Fprintf(w, "%s has no quota.\n", c.bucket)
		}
		if now.Bytes > 0 {
			fmt.Fprintf(w, "%s holds %s of at most %s.\n", c.bucket, size(now.UsedBytes), size(now.Bytes))
		}
		if now.Objects > 0 {
			fmt.Fprintf(w, "%s holds %s of at most %d.\n", c.bucket, count(int(now.UsedObjects), "object"), now.Objects)
		}
	})
}
