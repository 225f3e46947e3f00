package object

import (
	"strings"
	"time"

	"weed/filer/objects"
	"weed/s3/access"
	"weed/s3/internal/arg"
	"weed/s3/internal/call"
	"weed/s3/internal/rights"
	"weed/s3/internal/write"
	"weed/s3/s3err"
	"weed/s3/xmlbody"
)

// This file translates requests about locks, and checks rights. Package objects enforces the locks.

func showLock(c *call.Request, o *objects.Object) {
	if o.Lock.Mode != "" && c.Rights.Allowed("GetObjectRetention", c.Key) {
		c.Reply.Set(arg.LockMode, o.Lock.Mode)
		c.Reply.Set(arg.LockUntil, o.Lock.Until.UTC().Format("2006-01-02T15:04:05.000Z"))
	}
	if (o.Lock.Hold || o.HoldOff) && c.Rights.Allowed("GetObjectLegalHold", c.Key) {
		status := "OFF"
		if o.Lock.Hold {
			status = "ON"
		}
		c.Reply.Set(arg.LockHold, status)
	}
}

// bypass returns what the request may do against a retention. Clients send the header with every deletion, so without the right it is no error.
func bypass(c *call.Request, key string) objects.Overrides {
	return objects.Overrides{Governance: strings.EqualFold(c.Get("x-amz-bypass-governance-retention"), "true") && c.Rights.Allowed(access.BypassGovernance, key)}
}

// needsLocking refuses a request about a lock in a bucket without locks. Another gateway may have enabled them a moment ago.
func (h *Handlers) needsLocking(c *call.Request) error {
	if c.In.Locking.Enabled {
		return nil
	}
	in, err := h.Buckets.Bucket(c.Ctx, c.Bucket)
	if err == nil && !in.Locking.Enabled {
		err = s3err.InvalidRequest.Because("Bucket is missing Object Lock Configuration") // S3 omits the spaces only for uploads
	}
	return err
}

// lock returns the lock of the version that the request names.
func (h *Handlers) lock(c *call.Request) (objects.Lock, error) {
	o, err := h.head(c)
	if err == nil {
		err = h.needsLocking(c)
	}
	if err != nil {
		return objects.Lock{}, h.hide(c, o, err)
	}
	return o.Lock, nil
}

func (h *Handlers) getRetention(c *call.Request) error {
	lock, err := h.lock(c)
	if err != nil {
		return err
	}
	if lock.Mode == "" {
		return s3err.NoSuchObjectLockConfiguration
	}
	return c.Reply.XML((&xmlbody.Retention{Mode: lock.Mode, Until: lock.Until}).AppendXML(nil))
}

func (h *Handlers) putRetention(c *call.Request) error {
	r, err := call.Parse(c, xmlbody.ReadRetention)
	var asked rights.Asked
	if err == nil && r.Mode != "" {
		r.Until, err = write.RetainUntil(c, r.Until)
		asked.Mode, asked.Until = r.Mode, r.Until.Format(time.RFC3339Nano)
	}
	c.Rights.BodyAsks(asked)
	if err == nil {
		_, err = h.lock(c)
	}
	if err != nil {
		return err
	}
	return h.changeVersion(c, bypass(c, c.Key), func(o *objects.Object) { o.Lock.Mode, o.Lock.Until = r.Mode, r.Until })
}

func (h *Handlers) getLegalHold(c *call.Request) error {
	lock, err := h.lock(c)
	if err != nil {
		return err
	}
	status := "OFF"
	if lock.Hold {
		status = "ON"
	}
	return c.Reply.XML(xmlbody.AppendNested(nil, status, "LegalHold", "Status"))
}

func (h *Handlers) putLegalHold(c *call.Request) error {
	on, err := call.Parse(c, xmlbody.ReadLegalHold)
	asked := rights.Asked{Hold: "OFF"}
	if on {
		asked.Hold = "ON"
	}
	c.Rights.BodyAsks(asked)
	if err == nil {
		_, err = h.lock(c)
	}
	if err != nil {
		return err
	}
	return h.changeVersion(c, objects.Overrides{Hold: c.Rights.Allowed(access.LiftLegalHold, c.Key)},
		func(o *objects.Object) { o.Lock.Hold, o.HoldOff = on, !on })
}
