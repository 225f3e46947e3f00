package multipart

import (
	"strconv"
	"strings"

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

// minPartBytes is the least size of every part but the last.
const minPartBytes = 5 << 20

func (h *Handlers) completeUpload(c *call.Request) error {
	claimed, err := readClaims(c)
	if err != nil {
		return err
	}
	list, err := call.Parse(c, xmlbody.ReadComplete)
	if err != nil {
		return err
	}
	refs := make([]objects.PartRef, len(list))
	for i, p := range list {
		refs[i] = objects.PartRef{Number: p.Number, ETag: p.ETag}
	}
	o, err := h.Buckets.Complete(c.Ctx, c.Bucket, c.Key, arg.UploadID(c.Params), refs, objects.CompleteOptions{
		Check: write.Condition(c),
		Seal: func(o *objects.Object, parts []objects.Part) error {
			if _, err := c.UnlockIfSent(o); err != nil {
				return err
			}
			// Another key may have begun the upload. This key must not give its own parts what it could not ask for.
			if len(o.Tags) > 0 || o.ACL != "" || o.Lock != (objects.Lock{}) || o.StorageClass != "" {
				if err := c.Rights.PermitWrite(c.Op, o); err != nil {
					return err
				}
			}
			for _, name := range arg.UploadHeaders {
				delete(o.Headers, name)
			}
			return sealUpload(o, parts, list, &claimed)
		},
	})
	if err != nil {
		return err
	}
	if showsChecksums, err := c.UnlockIfSent(o); err != nil { // a repeated request has not come to Seal
		return err
	} else if !showsChecksums {
		o.Checksums = nil
	}
	c.ShowWritten(o)
	answer := xmlbody.Completed{Location: c.Location(c.Path), Bucket: c.Bucket, Key: c.Key, ETag: o.ETag, Checksum: reply.Checksum(o)}
	return c.Reply.XML(answer.AppendXML(nil))
}

// sealUpload checks the parts against the client's list and claims, and computes the object's checksum.
func sealUpload(o *objects.Object, parts []objects.Part, list []xmlbody.CompletedPart, whole *claims) error {
	kind := reply.Checksum(o) // that the upload was begun with
	if kind.Algorithm == 0 {
		kind.Algorithm, kind.Type = checksum.CRC64NVME, checksum.FullObject
	}
	sums := make([]checksum.Part, len(parts))
	for i := range parts {
		p := &parts[i]
		if i < len(parts)-1 && p.Size < minPartBytes {
			return s3err.EntityTooSmall.For("every part but the last has at least 5 MiB, and part %d has %d bytes", p.Number, p.Size).
				With("ProposedSize", strconv.FormatInt(p.Size, 10)).With("MinSizeAllowed", strconv.FormatInt(minPartBytes, 10)).With("PartNumber", strconv.Itoa(p.Number))
		}
		switch claimed := list[i]; {
		case claimed.Algorithm != 0 && claimed.Algorithm != kind.Algorithm && claimed.Checksum != sumOf(p, claimed.Algorithm):
			return s3err.BadDigest.Because("The %s you specified for part %d did not match what we received.", strings.ToLower(claimed.Algorithm.Name()), p.Number)
		case claimed.Algorithm != 0 && claimed.Checksum != sumOf(p, claimed.Algorithm):
			return s3err.InvalidPart.With("PartNumber", strconv.Itoa(p.Number))
		case claimed.Algorithm == 0 && kind.Type == checksum.Composite:
			return s3err.InvalidRequest.Because("The upload was created using a %s checksum. The complete request must include the checksum for each part. "+
				"It was missing for part %d in the request.", strings.ToLower(kind.Algorithm.Name()), p.Number)
		}
		sum, err := kind.Algorithm.Decode(sumOf(p, kind.Algorithm))
		if err != nil {
			return err
		}
		sums[i] = checksum.Part{Sum: sum, Size: p.Size}
	}
	text := kind.Algorithm.Combine(kind.Type, sums)
	o.Checksums = []objects.Checksum{{Algorithm: kind.Algorithm.Name(), Value: text, Composite: kind.Type == checksum.Composite}}
	return whole.check(o.Size, xmlbody.Checksum{Algorithm: kind.Algorithm, Type: kind.Type, Text: text})
}

// claims are what the headers of a completion say about the whole object.
type claims struct {
	size      int64         // -1 for none
	kind      checksum.Type // "" for none
	algorithm checksum.Algorithm
	sum       string // as the algorithm writes it, "" for none
}

func readClaims(c *call.Request) (claims, error) {
	m := claims{size: -1}
	if text := c.Get("x-amz-mp-object-size"); text != "" {
		var err error
		if m.size, err = strconv.ParseInt(text, 10, 64); err != nil {
			return m, s3err.InvalidRequest.Because("Value for x-amz-mp-object-size header is invalid: '%s'", text)
		} else if m.size < 0 {
			return m, s3err.InvalidRequest.Because("Value for x-amz-mp-object-size header is less than zero: '%d'", m.size)
		}
	}
	for i := range c.Fields {
		a := checksum.ByHeader(c.Fields[i].Name)
		if a == 0 {
			continue
		}
		if m.algorithm != 0 {
			return m, signature.SeveralChecksums()
		}
		m.algorithm, m.sum = a, c.Fields[i].Value
	}
	if m.algorithm != 0 {
		digits, parts, counted := strings.Cut(m.sum, "-") // of a composite one there may be the number of parts
		if n, err := strconv.Atoi(parts); counted && (err != nil || n < 1) {
			digits = "" // which is no checksum
		}
		if _, err := m.algorithm.Decode(digits); err != nil {
			return m, err
		}
	}
	var err error
	m.kind, err = checksum.ReadType(c.Get("x-amz-checksum-type"))
	return m, err
}

// check compares the claims with what the parts make up.
func (m *claims) check(size int64, sum xmlbody.Checksum) error {
	if m.size >= 0 && m.size != size {
		return s3err.InvalidRequest.Because("The provided 'x-amz-mp-object-size' header value %d does not match what was computed: %d", m.size, size)
	}
	if m.kind != "" && m.kind != sum.Type {
		return s3err.InvalidRequest.Because("The upload was created using the %s checksum mode. The complete request must use the same checksum mode.", sum.Type)
	}
	if m.algorithm == 0 {
		return nil
	}
	text := sum.Text
	if !strings.Contains(m.sum, "-") { // some clients leave out the number of parts, and AWS takes that
		text, _, _ = strings.Cut(text, "-")
	}
	if m.algorithm != sum.Algorithm { // the value may well be right: nothing was computed to compare it with
		return s3err.BadDigest.Because("The %s you specified can't be checked: the checksum of this upload is %s. "+
			"Choose it with x-amz-checksum-algorithm when the upload is created.", m.algorithm.Name(), sum.Algorithm.Name())
	}
	if m.sum != text {
		return s3err.BadDigest.Because("The %s you specified did not match the calculated checksum.", m.algorithm.Name())
	}
	return nil
}

// sumOf returns a part's checksum of an algorithm, "" if there is none.
func sumOf(part *objects.Part, a checksum.Algorithm) string {
	for _, sum := range part.Checksums {
		if sum.Algorithm == a.Name() {
			return sum.Value
		}
	}
	return ""
}
