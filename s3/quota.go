package s3

import (
	"weed/filer/store"
	"weed/s3/xmlbody"
)

func (c *call) getQuota() error {
	q := xmlbody.Quota{Bytes: c.in.Quota.Bytes, Objects: c.in.Quota.Objects}
	if c.in.Quota != (store.Usage{}) {
		held, err := c.server.buckets.Quotas().Held(c.ctx, c.Bucket)
		if err != nil {
			return err
		}
		q.UsedBytes, q.UsedObjects = held.Bytes, held.Objects
	}
	return c.xml(q.AppendXML(nil))
}

func (c *call) putQuota() error {
	q, err := parse(c, xmlbody.ReadQuota)
	if err != nil {
		return err
	}
	return c.server.buckets.Quotas().Set(c.ctx, c.Bucket, store.Usage{Objects: q.Objects, Bytes: q.Bytes})
}
