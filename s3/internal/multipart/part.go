package multipart

import (
	"cmp"
	"context"
	"io"
	"slices"

	"weed/filer/objects"
	"weed/s3/checksum"
	"weed/s3/internal/arg"
	"weed/s3/internal/call"
	"weed/s3/internal/reply"
	"weed/s3/internal/write"
	"weed/s3/s3err"
	"weed/s3/signature"
	"weed/s3/xmlbody"
)

// checkPart also checks the quota, because a client that is cut off while it sends would not see the error.
func (h *Handlers) checkPart(c *call.Request) error {
	size, err := write.BodySize(c)
	if err != nil || c.In.Quota.Bytes == 0 {
		return err
	}
	number, err := arg.PartNumber(c.Params)
	if err != nil {
		return err
	}
	return h.Buckets.Quotas().AdmitPart(c.Ctx, c.Bucket, c.Key, arg.UploadID(c.Params), number, size)
}

func (h *Handlers) uploadPart(c *call.Request) error {
	number, err := arg.PartNumber(c.Params)
	if err != nil {
		return err
	}
	size, err := write.BodySize(c)
	if err != nil {
		return err
	}
	id := arg.UploadID(c.Params)
	upload, err := h.Buckets.Upload(c.Ctx, c.Bucket, c.Key, id)
	if err != nil {
		return err
	}
	customer, err := c.CustomerKey(&arg.OwnKey)
	if err != nil {
		return err
	}
	wanted := reply.Checksum(upload)
	if err := checkPartAlgorithm(wanted, c.Body.Algorithm()); err != nil {
		return err
	}
	c.Body.Want(checksum.SetOf(cmp.Or(wanted.Algorithm, checksum.CRC64NVME))) // clients may leave it out
	finish := c.Body.ForStore()
	part, err := h.Buckets.PutPartWith(c.Ctx, c.Bucket, c.Key, id, number, c.Body, size, objects.PartOptions{CustomerKey: customer, Seal: func(o *objects.Object) error {
		sums, err := finish(o.ETag)
		if err == nil {
			o.Checksums = partChecksums(wanted.Algorithm, sums)
		}
		return err
	}})
	if err != nil {
		return err
	}
	c.ShowEncryption(upload.Encryption)
	c.Reply.SetETag(part.ETag)
	c.Reply.SetPartChecksum(part)
	return nil
}

// checkPartAlgorithm compares a part's checksum algorithm with its upload's. A part may omit only a CRC of the whole object, which the
// gateway computes itself.
func checkPartAlgorithm(wanted xmlbody.Checksum, sent checksum.Algorithm) error {
	if wanted.Algorithm == 0 || sent == wanted.Algorithm || sent == 0 && wanted.Type == checksum.FullObject {
		return nil
	}
	name := "null"
	if sent != 0 {
		name = sent.Name()
	}
	return s3err.InvalidRequest.Because("Checksum Type mismatch occurred, expected checksum Type: %s, actual checksum Type: %s",
		wanted.Algorithm.Name(), name)
}

// partChecksums returns the checksums to store with a part. The object's checksum will be computed from them. If the upload names no
// algorithm, they are CRC64NVME and the checksum that the client has sent.
func partChecksums(wanted checksum.Algorithm, sums signature.Sums) (kept []objects.Checksum) {
	algorithms := []checksum.Algorithm{wanted}
	if wanted == 0 {
		algorithms = []checksum.Algorithm{sums.Algorithm, checksum.CRC64NVME}
	}
	for i, a := range algorithms {
		if a != 0 && !slices.Contains(algorithms[:i], a) {
			kept = append(kept, objects.Checksum{Algorithm: a.Name(), Value: checksum.Encode(sums.Of(a))})
		}
	}
	return kept
}

func (h *Handlers) uploadPartCopy(c *call.Request) error {
	number, err := arg.PartNumber(c.Params)
	if err != nil {
		return err
	}
	from, err := h.Writes.FindSource(c)
	if err != nil {
		return err
	}
	id := arg.UploadID(c.Params)
	upload, err := h.Buckets.Upload(c.Ctx, c.Bucket, c.Key, id)
	if err != nil {
		return err
	}
	return c.Reply.Slowly(c.Ctx, h.SlowAfter, func(ctx context.Context) ([]byte, error) { return h.copyPart(ctx, c, &from, id, number, upload) }, func() {
		write.ShowSource(c, &from)
		c.ShowEncryption(upload.Encryption)
	})
}

// copyPart stores the source's content as a part.
func (h *Handlers) copyPart(ctx context.Context, c *call.Request, from *write.Source, id string, number int, upload *objects.Object) ([]byte, error) {
	customer, err := c.CustomerKey(&arg.OwnKey)
	if err != nil {
		return nil, err
	}
	_, body, size, err := h.Writes.OpenSource(ctx, c, from)
	if err != nil {
		return nil, err
	}
	defer body.Close()
	algorithm := reply.Checksum(upload).Algorithm
	if algorithm == 0 {
		algorithm = checksum.CRC64NVME
	}
	digest := checksum.NewDigest(checksum.SetOf(algorithm))
	opts := objects.PartOptions{CustomerKey: customer, Seal: func(o *objects.Object) error {
		o.Checksums = []objects.Checksum{{Algorithm: algorithm.Name(), Value: checksum.Encode(digest.Sum(algorithm))}}
		return nil
	}}
	part, err := h.Buckets.PutPartWith(ctx, c.Bucket, c.Key, id, number, io.TeeReader(body, digest), size, opts)
	if err != nil {
		return nil, err
	}
	answer := xmlbody.Copied{Part: true, ETag: part.ETag, Modified: part.Modified}
	if len(upload.Checksums) > 0 {
		answer.Checksum = reply.Part(part).Checksum
	}
	return answer.AppendXML(nil), nil
}
