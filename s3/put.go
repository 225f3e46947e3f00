package s3

import (
	"cmp"

	"weed/filer/objects"
	"weed/s3/s3err"
	"weed/s3/signature"
)

// maxPutBytes is how long one body may be: an object of more is uploaded in parts.
const maxPutBytes = 5 << 30

// bodySize returns the length of a content that is to be stored.
func (c *call) bodySize() (int64, error) {
	size := c.body.Size()
	switch {
	case size < 0:
		return 0, s3err.MissingContentLength
	case size > maxPutBytes:
		return 0, s3err.EntityTooLarge.For("one upload or part has at most 5 GiB, and a larger object needs a multipart upload").
			With("ProposedSize", itoa(size)).With("MaxSizeAllowed", itoa(maxPutBytes))
	}
	return size, nil
}

// checkPut and checkPart look at the quota, too. A client that is cut off while it sends would not see the error.
func (c *call) checkPut() error {
	size, sizeErr := c.bodySize()
	next, err := c.describeWrite()
	if err = cmp.Or(sizeErr, err); err == nil {
		err = c.server.buckets.Keys().Admit(c.ctx, &c.in.Bucket, next.Encryption)
	}
	if err != nil || c.in.Quota.Bytes == 0 {
		return err
	}
	return c.server.buckets.Quotas().Admit(c.ctx, c.Bucket, next, size)
}

func (c *call) checkPart() error {
	size, err := c.bodySize()
	if err != nil || c.in.Quota.Bytes == 0 {
		return err
	}
	number, err := c.partNumber()
	if err != nil {
		return err
	}
	return c.server.buckets.Quotas().AdmitPart(c.ctx, c.Bucket, c.Key, c.uploadID(), number, size)
}

func (c *call) putObject() error {
	size, err := c.bodySize()
	if err != nil {
		return err
	}
	next, err := c.describeWrite()
	if err != nil {
		return err
	}
	o, err := c.put(next, size)
	if err != nil {
		return err
	}
	c.setETag(o.ETag)
	c.set("x-amz-object-size", itoa(o.Size))
	c.showChecksum(o)
	return nil
}

var _ objects.Signed = (*signature.Body)(nil)

// put stores the body as an object. The size is -1 if it is not known.
func (c *call) put(next *objects.Object, size int64) (*objects.Object, error) {
	sent, finish := "", c.body.ForStore()
	o, err := c.server.buckets.Put(c.ctx, c.Bucket, next, c.body, size, objects.PutOptions{
		Check: c.writeCondition(),
		Seal: func(o *objects.Object) error {
			sums, err := finish(o.ETag)
			if err == nil {
				o.Checksums, sent = checksumOf(sums), o.ETag
			}
			return err
		},
		WriteID: c.writeID(),
	})
	if err == nil && o.PlainETag() != sent { // another request has the same number
		return nil, s3err.ConditionalRequestConflict
	}
	if err == nil {
		c.showWritten(o)
	}
	return o, err
}
