package s3

import (
	"context"
	"errors"
	"io"
	"maps"
	"strings"

	"weed/filer/objects"
	"weed/internal/bucket/effect"
	"weed/internal/bucket/sse"
	"weed/internal/http/httprange"
	"weed/s3/checksum"
	"weed/s3/request"
	"weed/s3/s3err"
	"weed/s3/xmlbody"
)

// A source is what a copy reads.
type source struct {
	request.Source
	in        *bucket
	versioned bool   // its bucket keeps versions
	givesTags bool   // to the copy
	shownID   string // the version that was opened, if the response names it
}

// source finds what a copy reads, and checks that the client may read it.
func (c *call) source() (from source, err error) {
	if a := c.body.Algorithm(); a != 0 { // S3 has no such field for copies, and the client must not take the copy for checked
		return from, s3err.InvalidRequest.Because("A copy takes no %s. Ask for its checksum with x-amz-checksum-algorithm.", a.Header())
	}
	if from.Source, err = request.CopySource(c.Get("x-amz-copy-source")); err != nil {
		return from, err
	}
	from.Bucket, from.Key = strings.Clone(from.Bucket), strings.Clone(from.Key) // as own does
	in := c.in
	if from.Bucket != c.Bucket {
		if in, err = c.server.settings.Read(c.ctx, from.Bucket); err != nil {
			return from, err
		}
		c.ctx = objects.Judged(c.ctx, &in.Bucket, nil)
	}
	from.in = in
	q := question{in: in, op: request.GetObject, key: from.Key, version: from.VersionID, facts: ofSource{Facts: c, early: true}} // open asks again
	if v, owner := q.ask(c.who), c.Get("x-amz-source-expected-bucket-owner"); owner != "" && owner != in.Owner || !v.allowed && !q.mayChangeWithACL(v) {
		return from, s3err.AccessDenied
	}
	if from.versioned = in.Versioning != objects.Unversioned; from.VersionID != "" {
		err = objects.CheckVersionID(from.VersionID)
	}
	return from, err
}

// permit checks that the client may read the source. o is nil if the source is missing.
func (s *source) permit(c *call, o *objects.Object) error {
	return c.permitOn(s.in, &effect.Effect{Op: effect.GetObject, Key: s.Key, Version: s.VersionID, ReadsTags: s.givesTags && o != nil && len(o.Tags) > 0}, o)
}

func (c *call) showSource(from *source) {
	if from.shownID != "" {
		c.set("x-amz-copy-source-version-id", from.shownID)
	}
}

// open opens the source of a copy, and returns the object and how many bytes are read.
func (c *call) open(ctx context.Context, from *source) (*objects.Object, io.ReadCloser, int64, error) {
	wanted := c.readConditions("x-amz-copy-source-")
	size := int64(0)
	o, body, err := c.server.buckets.Versions().Get(ctx, from.Bucket, from.Key, from.VersionID, func(o *objects.Object) (start, length int64, err error) {
		if err := from.permit(c, o); err != nil {
			return 0, 0, err
		}
		if err := c.unlock(o, &sourceKey); err != nil {
			return 0, 0, err
		}
		if err := wanted.judge(o); err == error(s3err.NotModified) {
			return 0, 0, failed("x-amz-copy-source-If-None-Match")
		} else if err != nil {
			return 0, 0, err
		}
		start, length, err = copiedRange(c.Get("x-amz-copy-source-range"), o.Size)
		if size = length; length > maxPutBytes {
			err = s3err.InvalidRequest.Because("The specified copy source is larger than the maximum allowable size for a copy source: %d", int64(maxPutBytes))
		}
		return start, length, err
	})
	missing := errors.Is(err, objects.ErrNoKey) || errors.Is(err, objects.ErrNoVersion) || errors.Is(err, objects.ErrDeleteMarker)
	if missing && from.permit(c, nil) != nil {
		err = s3err.AccessDenied
	} else if errors.Is(err, objects.ErrDeleteMarker) {
		err = s3err.InvalidRequest.Because("The source of a copy request may not specifically refer to a delete marker by version id.")
	}
	if err == nil && (from.versioned || o.VersionID != "") {
		from.shownID = o.Version()
	}
	return o, body, size, err
}

// copiedRange reads the range of a part that is copied: bytes=first-last, within the source.
func copiedRange(field string, size int64) (start, length int64, err error) {
	if field == "" {
		return 0, size, nil
	}
	ranges, err := httprange.Parse([]byte(field), size)
	if err == nil && len(ranges) == 1 && field == "bytes="+itoa(ranges[0].Start)+"-"+itoa(ranges[0].Start+ranges[0].Length-1) {
		return ranges[0].Start, ranges[0].Length, nil
	}
	if err == nil && len(ranges) == 0 {
		return 0, 0, s3err.InvalidArgument.Because("The x-amz-copy-source-range value must be of the form bytes=first-last where first and last are the zero-based offsets of the first and last bytes to copy").
			With("ArgumentName", "x-amz-copy-source-range").With("ArgumentValue", field)
	}
	return 0, 0, s3err.InvalidArgument.Because("Range specified is not valid for source object of size: %d", size).
		With("ArgumentName", "x-amz-copy-source-range").With("ArgumentValue", field)
}

// replaces reads a directive: whether something is copied with the content, or comes from the request.
func (c *call) replaces(directive string) (bool, error) {
	switch value := c.Get(directive); value {
	case "", "COPY":
		return false, nil
	case "REPLACE":
		return true, nil
	default:
		_, kind, _ := strings.Cut(strings.TrimSuffix(directive, "-directive"), "x-amz-")
		return false, s3err.InvalidArgument.Because("Unknown %s directive.", kind).
			With("ArgumentName", directive).With("ArgumentValue", value)
	}
}

func (c *call) copyObject() error {
	from, err := c.source()
	if err != nil {
		return err
	}
	newMetadata, err := c.replaces("x-amz-metadata-directive")
	if err != nil {
		return err
	}
	newTags, err := c.replaces("x-amz-tagging-directive")
	if err != nil {
		return err
	}
	if name := c.Get("x-amz-checksum-algorithm"); name != "" {
		if _, err := checksum.ByName(name); err != nil {
			return err
		}
	}
	sent, err := c.describeWrite()
	if err != nil {
		return err
	}
	// What is written, once the source is known.
	describe := func(o *objects.Object) *objects.Object {
		next := *sent
		if from.Bucket == c.Bucket && from.Key == c.Key {
			next.Encryption = encryptionInPlace(sent.Encryption, o)
		}
		if !newMetadata {
			next.Headers, next.Metadata = maps.Clone(o.Headers), o.Metadata
			delete(next.Headers, redirectField) // which is never copied
			if to := sent.Headers[redirectField]; to != "" {
				next.Headers[redirectField] = to
			}
		}
		if !newTags {
			next.Tags = o.Tags
		}
		return &next
	}
	if from.Bucket == c.Bucket && from.Key == c.Key && (from.VersionID == "" || from.VersionID == objects.NullVersion && !from.versioned) {
		redescribes := newMetadata || newTags || c.Get("x-amz-storage-class") != "" || sent.Headers[redirectField] != ""
		if !redescribes && c.Get("x-amz-checksum-algorithm") == "" && c.in.Encryption.Apply(sent.Encryption).Mode == sse.None && c.Get(sourceKey.key) == "" {
			return s3err.InvalidRequest.Because("This copy request is illegal because it is trying to copy an object to itself without " +
				"changing the object's metadata, storage class, website redirect location or encryption attributes.")
		}
		if redescribes && c.Get("x-amz-checksum-algorithm") == "" && sent.Lock == (objects.Lock{}) {
			// A new version needs a content of its own.
			if err := c.redescribe(&from, describe); !errors.Is(err, objects.ErrVersioned) && !errors.Is(err, errReencrypt) {
				return err
			}
		}
	}
	from.givesTags = !newTags
	var copied *objects.Object
	return c.slowly(func(ctx context.Context) (_ []byte, err error) {
		if copied, err = c.copyContent(ctx, &from, describe); err != nil {
			return nil, err
		}
		return copyAnswer(copied), nil
	}, func() {
		c.showSource(&from)
		c.showWritten(copied)
	})
}

// copyContent writes what it reads, under the new description.
func (c *call) copyContent(ctx context.Context, from *source, describe func(*objects.Object) *objects.Object) (*objects.Object, error) {
	o, body, size, err := c.open(ctx, from)
	if err != nil {
		return nil, err
	}
	defer body.Close()
	next, condition := describe(o), c.writeCondition()
	check := func(now *objects.Object) error {
		// The source's tags need the same right as tags in a header. But a copy onto itself gives the object nothing that it does not have.
		keepsTags := from.Bucket == c.Bucket && from.Key == c.Key && now != nil && now.Version() == o.Version() && maps.Equal(now.Tags, next.Tags)
		if from.givesTags && !keepsTags {
			if err := c.permitWrite(c.Op, next); err != nil {
				return err
			}
		}
		if condition == nil {
			return nil
		}
		return condition(now)
	}
	algorithm, err := c.copiedAlgorithm(o)
	if err != nil {
		return nil, err
	}
	digest := checksum.NewDigest(checksum.SetOf(algorithm))
	return c.server.buckets.Put(ctx, c.Bucket, next, io.TeeReader(body, digest), size, objects.PutOptions{
		Check: check,
		Seal: func(o *objects.Object) error {
			o.Checksums = []objects.Checksum{{Algorithm: algorithm.Name(), Value: checksum.Encode(digest.Sum(algorithm))}}
			return nil
		},
		WriteID: c.writeID(),
	})
}

// redescribe copies an object to itself: its content stays where it is, and its tags are its own or those of the header.
func (c *call) redescribe(from *source, describe func(*objects.Object) *objects.Object) error {
	wanted, check := c.readConditions("x-amz-copy-source-"), c.writeCondition()
	o, err := c.server.buckets.Versions().Change(c.ctx, c.Bucket, c.Key, "", objects.ChangeOptions{Unversioned: true}, func(o *objects.Object) error {
		if err := from.permit(c, o); err != nil {
			return err
		}
		if err := wanted.judge(o); err == error(s3err.NotModified) {
			return failed("x-amz-copy-source-If-None-Match")
		} else if err != nil {
			return err
		}
		if check != nil {
			if err := check(o); err != nil {
				return err
			}
		}
		next := describe(o)
		if o.Encryption.Mode == sse.Customer || c.in.Encryption.Apply(next.Encryption) != o.Encryption {
			return errReencrypt
		}
		if err := c.unlock(o, &sourceKey); err != nil {
			return err
		}
		o.Headers, o.Metadata, o.Tags, o.Owner, o.StorageClass, o.Modified = next.Headers, next.Metadata, next.Tags, next.Owner, next.StorageClass, c.now
		o.ACL = next.ACL
		return nil
	})
	if errors.Is(err, objects.ErrNoKey) && from.permit(c, nil) != nil {
		return s3err.AccessDenied
	}
	if err != nil {
		return err
	}
	c.showWritten(o)
	return c.xml(copyAnswer(o))
}

// copiedAlgorithm returns that of a copy's checksum: the one that is asked for, or the source's.
func (c *call) copiedAlgorithm(o *objects.Object) (checksum.Algorithm, error) {
	if name := c.Get("x-amz-checksum-algorithm"); name != "" {
		return checksum.ByName(name)
	}
	if a := checksumIn(o).Algorithm; a != 0 {
		return a, nil
	}
	return checksum.CRC64NVME, nil
}

func copyAnswer(o *objects.Object) []byte {
	answer := xmlbody.Copied{ETag: o.ETag, Modified: o.Modified, Checksum: checksumIn(o), VersionID: o.VersionID}
	return answer.AppendXML(nil)
}

func (c *call) uploadPartCopy() error {
	number, err := c.partNumber()
	if err != nil {
		return err
	}
	from, err := c.source()
	if err != nil {
		return err
	}
	id := c.uploadID()
	upload, err := c.server.buckets.Upload(c.ctx, c.Bucket, c.Key, id)
	if err != nil {
		return err
	}
	return c.slowly(func(ctx context.Context) ([]byte, error) { return c.copyPart(ctx, &from, id, number, upload) }, func() {
		c.showSource(&from)
		c.showEncryption(upload.Encryption)
	})
}

// copyPart writes what it reads as a part.
func (c *call) copyPart(ctx context.Context, from *source, id string, number int, upload *objects.Object) ([]byte, error) {
	customer, err := c.customerKey(&ownKey)
	if err != nil {
		return nil, err
	}
	_, body, size, err := c.open(ctx, from)
	if err != nil {
		return nil, err
	}
	defer body.Close()
	algorithm := checksumIn(upload).Algorithm
	if algorithm == 0 {
		algorithm = checksum.CRC64NVME
	}
	digest := checksum.NewDigest(checksum.SetOf(algorithm))
	opts := objects.PartOptions{CustomerKey: customer, Seal: func(o *objects.Object) error {
		o.Checksums = []objects.Checksum{{Algorithm: algorithm.Name(), Value: checksum.Encode(digest.Sum(algorithm))}}
		return nil
	}}
	part, err := c.server.buckets.PutPartWith(ctx, c.Bucket, c.Key, id, number, io.TeeReader(body, digest), size, opts)
	if err != nil {
		return nil, err
	}
	answer := xmlbody.Copied{Part: true, ETag: part.ETag, Modified: part.Modified}
	if len(upload.Checksums) > 0 {
		answer.Checksum = partOf(part).Checksum
	}
	return answer.AppendXML(nil), nil
}
