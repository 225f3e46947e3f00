package object

import (
	"cmp"
	"strconv"

	"weed/filer/objects"
	"weed/s3/checksum"
	"weed/s3/internal/call"
	"weed/s3/internal/settings"
	"weed/s3/internal/write"
	"weed/s3/s3err"
	"weed/s3/signature"
)

// DefaultSums is the checksum that an object gets if its client chooses none.
var DefaultSums = checksum.SetOf(checksum.CRC64NVME)

// checkPut also checks the quota, because a client that is cut off while it sends would not see the error.
func (h *Handlers) checkPut(c *call.Request) error {
	size, sizeErr := write.BodySize(c)
	next, err := h.Writes.Describe(c)
	if err = cmp.Or(sizeErr, err); err == nil {
		err = h.Buckets.Keys().Admit(c.Ctx, &c.In.Bucket, next.Encryption)
	}
	if err != nil || c.In.Quota.Bytes == 0 {
		return err
	}
	return h.Buckets.Quotas().Admit(c.Ctx, c.Bucket, next, size)
}

// recheckPut judges the object again in the bucket that has replaced before during the upload.
func (h *Handlers) recheckPut(c *call.Request, before *settings.Bucket) error {
	if _, err := h.Writes.Describe(c); err != nil {
		return err
	}
	if in := c.In; in.Encryption != before.Encryption || in.Ownership != before.Ownership || in.Ownership != "" && in.Owner != before.Owner {
		// The object has got its encryption, its owner and its ACL by the old settings.
		return s3err.ServiceUnavailable.Because("The bucket was replaced during the upload: send the object again.")
	}
	return nil
}

func (h *Handlers) putObject(c *call.Request) error {
	size, err := write.BodySize(c)
	if err != nil {
		return err
	}
	next, err := h.Writes.Describe(c)
	if err != nil {
		return err
	}
	o, err := h.put(c, next, size)
	if err != nil {
		return err
	}
	c.Reply.SetETag(o.ETag)
	c.Reply.Set("x-amz-object-size", strconv.FormatInt(o.Size, 10))
	c.Reply.SetChecksum(o)
	return nil
}

var _ objects.Signed = (*signature.Body)(nil)

// put stores the body as an object. The size is -1 if it is not known.
func (h *Handlers) put(c *call.Request, next *objects.Object, size int64) (*objects.Object, error) {
	sent, finish := "", c.Body.ForStore()
	o, err := h.Buckets.Put(c.Ctx, c.Bucket, next, c.Body, size, objects.PutOptions{
		Check: write.Condition(c),
		Seal: func(o *objects.Object) error {
			sums, err := finish(o.ETag)
			if err == nil {
				o.Checksums, sent = checksumOf(sums), o.ETag
			}
			return err
		},
		WriteID: write.ID(c),
	})
	if err == nil && o.PlainETag() != sent { // another request has the same invocation id
		return nil, s3err.ConditionalRequestConflict
	}
	if err == nil {
		c.ShowWritten(o)
	}
	return o, err
}

// checksumOf returns the checksum that is stored with a content: the client's choice, or the default.
func checksumOf(sums signature.Sums) []objects.Checksum {
	a := sums.Algorithm
	if a == 0 {
		a = checksum.CRC64NVME
	}
	return []objects.Checksum{{Algorithm: a.Name(), Value: checksum.Encode(sums.Of(a))}}
}
