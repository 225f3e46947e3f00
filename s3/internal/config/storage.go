package config

import (
	"errors"
	"net/http"

	"weed/filer/objects"
	"weed/filer/store"
	"weed/internal/bucket/sse"
	"weed/s3/internal/call"
	"weed/s3/internal/settings"
	"weed/s3/s3err"
	"weed/s3/xmlbody"
)

// storageOperations returns the operations on the settings that package objects enforces in each write.
func (h *Handlers) storageOperations() call.Operations {
	return call.Operations{
		"GetBucketVersioning":        {Serve: getVersioning},
		"PutBucketVersioning":        {Serve: h.putVersioning, MaxDocument: xmlbody.MaxConfigBytes},
		"GetObjectLockConfiguration": {Serve: getLockConfig},
		"PutObjectLockConfiguration": {Serve: h.putLockConfig, MaxDocument: xmlbody.MaxConfigBytes},

		"GetBucketEncryption":    {Serve: getEncryption},
		"PutBucketEncryption":    {Serve: h.putEncryption, MaxDocument: xmlbody.MaxConfigBytes},
		"DeleteBucketEncryption": {Serve: h.deleteEncryption},

		"GetBucketQuota": {Serve: h.getQuota},
		"PutBucketQuota": {Serve: h.putQuota, MaxDocument: xmlbody.MaxConfigBytes},

		"GetBucketLeadingSlash": {Serve: getLeadingSlash},
		"PutBucketLeadingSlash": {Serve: h.putLeadingSlash, MaxDocument: xmlbody.MaxConfigBytes},
	}
}

func getVersioning(c *call.Request) error {
	return c.Reply.XML(xmlbody.VersioningConfig{Status: string(c.In.Versioning), MFADeleteOff: c.In.MFADeleteOff}.AppendXML(nil))
}

func (h *Handlers) putVersioning(c *call.Request) error {
	v, err := call.Parse(c, xmlbody.ReadVersioningConfig)
	if err != nil {
		return err
	}
	return objects.SetVersioning(c.Ctx, h.Buckets, c.Bucket, objects.Versioning(v.Status), v.MFADeleteOff)
}

func getLockConfig(c *call.Request) error {
	l := &c.In.Locking
	if !l.Enabled {
		return s3err.ObjectLockConfigurationNotFound.With("BucketName", c.Bucket)
	}
	return c.Reply.XML((&xmlbody.DefaultRetention{Mode: l.Mode, Days: l.Days, Years: l.Years}).AppendXML(nil))
}

func (h *Handlers) putLockConfig(c *call.Request) error {
	d, err := call.Parse(c, xmlbody.ReadLockConfig)
	if err != nil {
		return err
	}
	err = h.edit(c, func(b *objects.Bucket) {
		b.Locking = objects.Locking{Enabled: true, Mode: d.Mode, Days: d.Days, Years: d.Years}
	})
	if errors.Is(err, objects.ErrNotVersioned) {
		return s3err.InvalidBucketState.Because("Versioning must be 'Enabled' on the bucket to apply a Object Lock configuration")
	}
	return err
}

func getEncryption(c *call.Request) error {
	if c.In.Encryption == (sse.Rule{}) {
		return s3err.EncryptionConfigurationNotFound.With("BucketName", c.Bucket)
	}
	return c.Reply.XML(xmlbody.AppendEncryption(nil, c.In.Encryption))
}

func (h *Handlers) putEncryption(c *call.Request) error {
	rule, err := call.Parse(c, xmlbody.ReadEncryption)
	if err != nil {
		return err
	}
	return h.setEncryption(c, rule, http.StatusOK)
}

func (h *Handlers) deleteEncryption(c *call.Request) error {
	return h.setEncryption(c, sse.Rule{}, http.StatusNoContent)
}

func (h *Handlers) setEncryption(c *call.Request, rule sse.Rule, status int) error {
	if err := h.Buckets.Keys().SetRule(c.Ctx, c.Bucket, rule); err != nil {
		return err
	}
	return c.Reply.Status(status)
}

func (h *Handlers) getQuota(c *call.Request) error {
	q := xmlbody.Quota{Bytes: c.In.Quota.Bytes, Objects: c.In.Quota.Objects}
	if c.In.Quota != (store.Usage{}) {
		held, err := h.Buckets.Quotas().Held(c.Ctx, c.Bucket)
		if err != nil {
			return err
		}
		q.UsedBytes, q.UsedObjects = held.Bytes, held.Objects
	}
	return c.Reply.XML(q.AppendXML(nil))
}

func (h *Handlers) putQuota(c *call.Request) error {
	q, err := call.Parse(c, xmlbody.ReadQuota)
	if err != nil {
		return err
	}
	return h.Buckets.Quotas().Set(c.Ctx, c.Bucket, store.Usage{Objects: q.Objects, Bytes: q.Bytes})
}

func getLeadingSlash(c *call.Request) error {
	return c.Reply.XML(xmlbody.LeadingSlash{Drop: c.In.DropsSlash}.AppendXML(nil))
}

func (h *Handlers) putLeadingSlash(c *call.Request) error {
	asked, err := call.Parse(c, xmlbody.ReadLeadingSlash)
	if err == nil && asked.Drop {
		err = checkNoSlashedResource(c.In.Settings[settings.Policy], c.Bucket)
	}
	if err != nil {
		return err
	}
	return objects.SetDropsSlash(c.Ctx, h.Buckets, c.Bucket, asked.Drop)
}
