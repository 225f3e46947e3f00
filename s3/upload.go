package s3

import (
	"cmp"
	"errors"
	"net/http"
	"slices"
	"strconv"
	"strings"

	"weed/filer/objects"
	"weed/s3/checksum"
	"weed/s3/s3err"
	"weed/s3/signature"
	"weed/s3/xmlbody"
)

func (c *call) createUpload() error {
	next, err := c.describeWrite()
	if err != nil {
		return err
	}
	kind := c.Get("x-amz-checksum-type")
	if _, err := checksum.ReadType(kind); err != nil {
		return err
	}
	if name := c.Get("x-amz-checksum-algorithm"); name != "" {
		a, err := checksum.ByName(name)
		if err != nil {
			return err
		}
		t, err := a.TypeOf(kind)
		if err != nil {
			return err
		}
		next.Checksums = []objects.Checksum{{Algorithm: a.Name(), Composite: t == checksum.Composite}}
		c.set("x-amz-checksum-algorithm", a.Name())
		c.set("x-amz-checksum-type", string(t))
	} else if kind != "" {
		return s3err.InvalidRequest.Because("The x-amz-checksum-type header can only be used with the x-amz-checksum-algorithm header.")
	}
	for _, name := range uploadFields {
		if value := c.Get(name); value != "" {
			next.Headers[name] = value
		}
	}
	id, err := c.server.buckets.Begin(c.ctx, c.Bucket, next)
	if err != nil {
		return err
	}
	c.showAbortDate(c.now)
	c.showEncryption(c.in.Encryption.Apply(next.Encryption))
	return c.xml(xmlbody.AppendUpload(nil, c.Bucket, c.Key, id))
}

// uploadID is that of the request, as a string that stores may keep.
func (c *call) uploadID() string { return strings.Clone(c.Params.Get("uploadId")) }

// partNumber reads the number of a part.
func (c *call) partNumber() (int, error) {
	n, err := strconv.Atoi(c.Params.Get("partNumber"))
	if err != nil || n < 1 || n > objects.MaxParts {
		return 0, s3err.InvalidArgument.Because("Part number must be an integer between 1 and 10000, inclusive.").
			With("ArgumentName", "partNumber").With("ArgumentValue", c.Params.Get("partNumber"))
	}
	return n, nil
}

func (c *call) uploadPart() error {
	number, err := c.partNumber()
	if err != nil {
		return err
	}
	size, err := c.bodySize()
	if err != nil {
		return err
	}
	id := c.uploadID()
	upload, err := c.server.buckets.Upload(c.ctx, c.Bucket, c.Key, id)
	if err != nil {
		return err
	}
	customer, err := c.customerKey(&ownKey)
	if err != nil {
		return err
	}
	wanted := checksumIn(upload)
	if err := checkPartAlgorithm(wanted, c.body.Algorithm()); err != nil {
		return err
	}
	c.body.Want(checksum.SetOf(cmp.Or(wanted.Algorithm, checksum.CRC64NVME))) // clients may leave it out
	finish := c.body.ForStore()
	part, err := c.server.buckets.PutPartWith(c.ctx, c.Bucket, c.Key, id, number, c.body, size, objects.PartOptions{CustomerKey: customer, Seal: func(o *objects.Object) error {
		sums, err := finish(o.ETag)
		if err == nil {
			o.Checksums = partChecksums(wanted.Algorithm, sums)
		}
		return err
	}})
	if err != nil {
		return err
	}
	c.showEncryption(upload.Encryption)
	c.setETag(part.ETag)
	c.showPartChecksum(part)
	return nil
}

// checkPartAlgorithm compares what a part is sent with and what its upload was begun with. Only a CRC of the whole object may
// be missing: it is computed here.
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

// partChecksums returns what is kept with a part: the checksum from which that of the object will be made. If the upload names
// none, that is CRC64NVME, besides what the client has sent.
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

func (c *call) showPartChecksum(part *objects.Part) {
	if sum := checksumIn(&part.Object); sum.Algorithm != 0 {
		c.set(sum.Algorithm.Header(), sum.Text)
	}
}

func (c *call) abortUpload() error {
	if err := c.server.buckets.Abort(c.ctx, c.Bucket, c.Key, c.uploadID()); err != nil {
		return err
	}
	return c.nothing(http.StatusNoContent)
}

func (c *call) listParts() error {
	answer := xmlbody.Parts{Bucket: c.Bucket, Key: c.Key, UploadID: c.uploadID()}
	var err1, err2 error
	answer.MaxParts, err1 = c.number("max-parts", maxListed, maxListed)
	answer.Marker, err2 = c.number("part-number-marker", 1<<31-1, 0)
	if err := errors.Join(err1, err2); err != nil {
		return err
	}
	upload, err := c.server.buckets.Upload(c.ctx, c.Bucket, c.Key, answer.UploadID)
	if err != nil {
		return err
	}
	showsChecksums, err := c.unlockIfSent(upload)
	if err != nil {
		return err
	}
	c.showAbortDate(upload.Modified)
	answer.Owner, answer.Checksum, answer.StorageClass = ownerOf(upload.Owner), checksumIn(upload), upload.StorageClass
	var parts []objects.Part
	if answer.MaxParts > 0 {
		if parts, answer.Truncated, err = c.server.buckets.Parts(c.ctx, c.Bucket, answer.UploadID, answer.Marker, answer.MaxParts); err != nil {
			return err
		}
	}
	if err := upload.RevealParts(parts); err != nil {
		return err
	}
	for i := range parts {
		if !showsChecksums {
			parts[i].Checksums = nil
		}
		answer.List = append(answer.List, partOf(&parts[i]))
		answer.Next = parts[i].Number
	}
	return c.xml(answer.AppendXML(nil))
}

func partOf(p *objects.Part) xmlbody.Part {
	sum := checksumIn(&p.Object)
	sum.Type = ""
	return xmlbody.Part{Number: p.Number, Modified: p.Modified, ETag: p.ETag, Size: p.Size, Checksum: sum}
}
