package s3

import (
	"errors"
	"strings"
	"time"

	"weed/filer/objects"
	"weed/s3/access"
	"weed/s3/s3err"
	"weed/s3/xmlbody"
)

// This file translates requests about locks, and checks rights. Package objects enforces the locks.

const (
	lockModeField  = "x-amz-object-lock-mode"
	lockUntilField = "x-amz-object-lock-retain-until-date"
	lockHoldField  = "x-amz-object-lock-legal-hold"
)

func badArgument(name, message string) *s3err.Error {
	return s3err.InvalidArgument.Because("%s", message).With("ArgumentName", name)
}

// readLock returns the lock that the headers of a write ask for.
func (c *call) readLock() (lock objects.Lock, err error) {
	mode, until, hold := c.Get(lockModeField), c.Get(lockUntilField), c.Get(lockHoldField)
	switch {
	case hold != "" && hold != "ON" && hold != "OFF":
		return lock, badArgument(lockHoldField, "Legal Hold must be either of 'ON' or 'OFF'")
	case (mode == "") != (until == ""):
		return lock, badArgument(lockUntilField, lockUntilField+" and "+lockModeField+" must both be supplied.")
	}
	if lock.Hold = hold == "ON"; mode == "" {
		return lock, nil
	}
	date, err := time.Parse(time.RFC3339, until)
	if err != nil || date.UTC().Year() > 9999 {
		return lock, badArgument(lockUntilField, "The retain until date must be provided in ISO 8601 format").With("ArgumentValue", until)
	}
	if lock.Until, err = c.retainUntil(date); err == nil && !xmlbody.IsMode(mode) {
		err = badArgument(lockModeField, "Unknown wormMode directive.")
	}
	lock.Mode = strings.Clone(mode)
	return lock, err
}

// retainUntil checks the end of a retention. It keeps milliseconds, as responses do: a client may send back what it has read.
func (c *call) retainUntil(date time.Time) (time.Time, error) {
	if !date.After(c.now) {
		return date, badArgument(lockUntilField, "The retain until date must be in the future!")
	}
	return time.UnixMilli(date.UnixMilli()), nil
}

func (c *call) showLock(o *objects.Object) {
	if o.Lock.Mode != "" && c.allowed("GetObjectRetention", c.Key) {
		c.set(lockModeField, o.Lock.Mode)
		c.set(lockUntilField, o.Lock.Until.UTC().Format("2006-01-02T15:04:05.000Z"))
	}
	if o.Lock.Hold && c.allowed("GetObjectLegalHold", c.Key) {
		c.set(lockHoldField, "ON")
	}
}

// bypass returns what the request may do against a retention. Clients send the header with every deletion, so without the right it is no error.
func (c *call) bypass(key string) objects.Overrides {
	return objects.Overrides{Governance: strings.EqualFold(c.Get("x-amz-bypass-governance-retention"), "true") && c.allowed(access.BypassGovernance, key)}
}

func (c *call) getLockConfig() error {
	l := &c.in.Locking
	if !l.Enabled {
		return s3err.ObjectLockConfigurationNotFound.With("BucketName", c.Bucket)
	}
	return c.xml((&xmlbody.DefaultRetention{Mode: l.Mode, Days: l.Days, Years: l.Years}).AppendXML(nil))
}

func (c *call) putLockConfig() error {
	d, err := parse(c, xmlbody.ReadLockConfig)
	if err != nil {
		return err
	}
	err = c.server.edit(c.ctx, c.Bucket, func(b *objects.Bucket) {
		b.Locking = objects.Locking{Enabled: true, Mode: d.Mode, Days: d.Days, Years: d.Years}
	})
	if errors.Is(err, objects.ErrNotVersioned) {
		return s3err.InvalidBucketState.Because("Versioning must be 'Enabled' on the bucket to apply a Object Lock configuration")
	}
	return err
}

// needsLocking refuses a request about a lock in a bucket without locks. Another gateway may have enabled them a moment ago.
func (c *call) needsLocking() error {
	if c.in.Locking.Enabled {
		return nil
	}
	in, err := c.server.buckets.Bucket(c.ctx, c.Bucket)
	if err == nil && !in.Locking.Enabled {
		err = s3err.InvalidRequest.Because("Bucket is missing Object Lock Configuration") // S3 omits the spaces only for uploads
	}
	return err
}

// lock returns the lock of the version that the request names.
func (c *call) lock() (objects.Lock, error) {
	o, err := c.head()
	if err == nil {
		err = c.needsLocking()
	}
	if err != nil {
		return objects.Lock{}, c.hide(o, err)
	}
	return o.Lock, nil
}

func (c *call) getRetention() error {
	lock, err := c.lock()
	if err != nil {
		return err
	}
	if lock.Mode == "" {
		return s3err.NoSuchObjectLockConfiguration
	}
	return c.xml((&xmlbody.Retention{Mode: lock.Mode, Until: lock.Until}).AppendXML(nil))
}

func (c *call) putRetention() error {
	r, err := parse(c, xmlbody.ReadRetention)
	if c.asked = new(asked); err == nil && r.Mode != "" {
		r.Until, err = c.retainUntil(r.Until)
		c.asked.mode, c.asked.until = r.Mode, r.Until.Format(time.RFC3339Nano)
	}
	if err == nil {
		_, err = c.lock()
	}
	if err != nil {
		return err
	}
	return c.changeVersion(c.bypass(c.Key), func(o *objects.Object) { o.Lock.Mode, o.Lock.Until = r.Mode, r.Until })
}

func (c *call) getLegalHold() error {
	lock, err := c.lock()
	if err != nil {
		return err
	}
	status := "OFF"
	if lock.Hold {
		status = "ON"
	}
	return c.xml(xmlbody.AppendNested(nil, status, "LegalHold", "Status"))
}

func (c *call) putLegalHold() error {
	on, err := parse(c, xmlbody.ReadLegalHold)
	if c.asked = (&asked{hold: "OFF"}); on {
		c.asked.hold = "ON"
	}
	if err == nil {
		_, err = c.lock()
	}
	if err != nil {
		return err
	}
	return c.changeVersion(objects.Overrides{Hold: c.allowed(access.LiftLegalHold, c.Key)}, func(o *objects.Object) { o.Lock.Hold = on })
}
