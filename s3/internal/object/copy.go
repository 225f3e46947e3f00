package object

import (
	"context"
	"errors"
	"io"
	"maps"
	"strings"

	"weed/filer/objects"
	"weed/internal/bucket/sse"
	"weed/s3/checksum"
	"weed/s3/internal/arg"
	"weed/s3/internal/call"
	"weed/s3/internal/read"
	"weed/s3/internal/reply"
	"weed/s3/internal/write"
	"weed/s3/s3err"
	"weed/s3/xmlbody"
)

// replaces reports whether a directive takes the metadata or the tags from the request, and not from the source.
func replaces(c *call.Request, directive string) (bool, error) {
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

func (h *Handlers) copyObject(c *call.Request) error {
	from, err := h.Writes.FindSource(c)
	if err != nil {
		return err
	}
	newMetadata, err := replaces(c, "x-amz-metadata-directive")
	if err != nil {
		return err
	}
	newTags, err := replaces(c, "x-amz-tagging-directive")
	if err != nil {
		return err
	}
	if name := c.Get("x-amz-checksum-algorithm"); name != "" {
		if _, err := checksum.ByName(name); err != nil {
			return err
		}
	}
	sent, err := h.Writes.Describe(c)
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
			delete(next.Headers, arg.Redirect) // which is never copied
			if to := sent.Headers[arg.Redirect]; to != "" {
				next.Headers[arg.Redirect] = to
			}
		}
		if !newTags {
			next.Tags = o.Tags
		}
		return &next
	}
	if from.Bucket == c.Bucket && from.Key == c.Key && (from.VersionID == "" || from.VersionID == objects.NullVersion && !from.Versioned) {
		redescribes := newMetadata || newTags || c.Get("x-amz-storage-class") != "" || sent.Headers[arg.Redirect] != ""
		if !redescribes && c.Get("x-amz-checksum-algorithm") == "" && c.In.Encryption.Apply(sent.Encryption).Mode == sse.None && c.Get(arg.SourceKey.Key) == "" {
			return s3err.InvalidRequest.Because("This copy request is illegal because it is trying to copy an object to itself without " +
				"changing the object's metadata, storage class, website redirect location or encryption attributes.")
		}
		if redescribes && c.Get("x-amz-checksum-algorithm") == "" && sent.Lock == (objects.Lock{}) {
			// A new version needs a content of its own.
			if err := h.redescribe(c, &from, describe); !errors.Is(err, objects.ErrVersioned) && !errors.Is(err, errReencrypt) {
				return err
			}
		}
	}
	from.GivesTags = !newTags
	interval := h.SlowAfter
	if c.In.Versioning != objects.Unversioned {
		interval = interval * 5 / 2 // clients look for the version in a header, and the least patient ones wait 30 s
	}
	var copied *objects.Object
	return c.Reply.Slowly(c.Ctx, interval, func(ctx context.Context) (_ []byte, err error) {
		if copied, err = h.copyContent(ctx, c, &from, describe); err != nil {
			return nil, err
		}
		return copyAnswer(copied), nil
	}, func() {
		write.ShowSource(c, &from)
		c.ShowWritten(copied)
	})
}

// copyContent stores the source's content under the new description.
func (h *Handlers) copyContent(ctx context.Context, c *call.Request, from *write.Source, describe func(*objects.Object) *objects.Object) (*objects.Object, error) {
	o, body, size, err := h.Writes.OpenSource(ctx, c, from)
	if err != nil {
		return nil, err
	}
	defer body.Close()
	next, condition := describe(o), write.Condition(c)
	check := func(now *objects.Object) error {
		// The source's tags need the same right as tags in a header. But a copy onto itself gives the object nothing that it does not have.
		keepsTags := from.Bucket == c.Bucket && from.Key == c.Key && now != nil && now.Version() == o.Version() && maps.Equal(now.Tags, next.Tags)
		if from.GivesTags && !keepsTags {
			if err := c.Rights.PermitWrite(c.Op, next); err != nil {
				return err
			}
		}
		if condition == nil {
			return nil
		}
		return condition(now)
	}
	algorithm, err := copiedAlgorithm(c, o)
	if err != nil {
		return nil, err
	}
	digest := checksum.NewDigest(checksum.SetOf(algorithm))
	put := h.Buckets.Put
	if size > h.Writes.CopyBytes {
		put = h.putInParts
	}
	return put(ctx, c.Bucket, next, io.TeeReader(body, digest), size, objects.PutOptions{
		Check: check,
		Seal: func(o *objects.Object) error {
			o.Checksums = []objects.Checksum{{Algorithm: algorithm.Name(), Value: checksum.Encode(digest.Sum(algorithm))}}
			return nil
		},
		WriteID: write.ID(c),
	})
}

// redescribe copies an object to itself: its content stays where it is, and it keeps its tags or takes them from the header.
func (h *Handlers) redescribe(c *call.Request, from *write.Source, describe func(*objects.Object) *objects.Object) error {
	wanted, check := read.ConditionsOf(&c.Head, "x-amz-copy-source-"), write.Condition(c)
	o, err := h.Buckets.Versions().Change(c.Ctx, c.Bucket, c.Key, "", objects.ChangeOptions{Unversioned: true}, func(o *objects.Object) error {
		if err := from.Permit(c, o); err != nil {
			return err
		}
		if err := wanted.Check(o); err == error(s3err.NotModified) {
			return read.Failed("x-amz-copy-source-If-None-Match")
		} else if err != nil {
			return err
		}
		if check != nil {
			if err := check(o); err != nil {
				return err
			}
		}
		next := describe(o)
		chosen := c.In.Encryption.Apply(next.Encryption)
		if o.Encryption.Mode == sse.Customer || !chosen.Same(o.Encryption) {
			return errReencrypt
		}
		if err := c.Unlock(o, &arg.SourceKey); err != nil {
			return err
		}
		o.Headers, o.Metadata, o.Tags, o.Owner, o.StorageClass, o.Modified = next.Headers, next.Metadata, next.Tags, next.Owner, next.StorageClass, c.Clock.Stamp(c.Now)
		o.ACL, o.Encryption = next.ACL, chosen
		return nil
	})
	if errors.Is(err, objects.ErrNoKey) && from.Permit(c, nil) != nil {
		return s3err.AccessDenied
	}
	if err != nil {
		return err
	}
	c.ShowWritten(o)
	return c.Reply.XML(copyAnswer(o))
}

// errReencrypt says that a copy of an object to itself has to write the content again.
var errReencrypt = errors.New("the encryption changes")

// encryptionInPlace returns what a copy of an object to itself asks for. A change of metadata must not decrypt the object.
func encryptionInPlace(asked sse.Choice, source *objects.Object) sse.Choice {
	if asked.Mode == sse.None && source.Encryption.Mode != sse.Customer {
		return source.Encryption
	}
	return asked
}

// copiedAlgorithm returns the algorithm of a copy's checksum: the request's, or else the source's.
func copiedAlgorithm(c *call.Request, o *objects.Object) (checksum.Algorithm, error) {
	if name := c.Get("x-amz-checksum-algorithm"); name != "" {
		return checksum.ByName(name)
	}
	if a := reply.Checksum(o).Algorithm; a != 0 {
		return a, nil
	}
	return checksum.CRC64NVME, nil
}

func copyAnswer(o *objects.Object) []byte {
	answer := xmlbody.Copied{ETag: o.ETag, Modified: o.Modified, Checksum: reply.Checksum(o), VersionID: o.VersionID}
	return answer.AppendXML(nil)
}
