package write

import (
	"context"
	"errors"
	"io"
	"strconv"
	"strings"

	"weed/filer/objects"
	"weed/internal/bucket/effect"
	"weed/internal/http/httprange"
	"weed/s3/internal/arg"
	"weed/s3/internal/call"
	"weed/s3/internal/read"
	"weed/s3/internal/settings"
	"weed/s3/request"
	"weed/s3/s3err"
)

// A Source is the object that a copy reads.
type Source struct {
	request.Source
	Versioned bool // its bucket keeps versions
	GivesTags bool // the copy takes over its tags
	in        *settings.Bucket
	shownID   string // the version that was opened, if the response names it
}

// FindSource finds what a copy reads, and checks that the client may read it.
func (p *Preparer) FindSource(c *call.Request) (from Source, err error) {
	if a := c.Body.Algorithm(); a != 0 { // S3 has no such field for copies, and the client must not take the copy for checked
		return from, s3err.InvalidRequest.Because("A copy takes no %s. Ask for its checksum with x-amz-checksum-algorithm.", a.Header())
	}
	if from.Source, err = request.CopySource(c.Get(arg.CopySource)); err != nil {
		return from, err
	}
	from.Bucket, from.Key = strings.Clone(from.Bucket), strings.Clone(from.Key) // stores may keep them, and the request's buffer is reused
	in := c.In
	if from.Bucket != c.Bucket {
		if in, err = p.Settings.Read(c.Ctx, from.Bucket); err != nil {
			return from, err
		}
		c.Ctx = objects.Judged(c.Ctx, &in.Bucket, nil)
	}
	from.in = in
	used := in.KeyFor(from.Key)
	spaced, hasPlus := arg.SpacedSource(c.Get(arg.CopySource))
	if hasPlus {
		if used, err = p.chooseKey(c, from, in.KeyFor(spaced.Key), used); err != nil {
			return from, err
		}
	}
	if hasPlus || used != from.Key {
		from.Key = used
		if !c.Rights.AdmitWithSource(from.Source) {
			return from, s3err.AccessDenied
		}
	}
	if err := c.Rights.AdmitSource(in, from.Key, from.VersionID); err != nil {
		return from, err
	}
	if from.Versioned = in.Versioning != objects.Unversioned; from.VersionID != "" && !in.ForeignIDs {
		err = objects.CheckVersionID(from.VersionID)
	}
	return from, err
}

// chooseKey decides what a + in a copy source means. AWS reads a space, and s5cmd relies on that. MinIO reads a plus sign, and
// applications that do not encode their keys rely on that. So the literal key counts only if the client finds no key with spaces.
func (p *Preparer) chooseKey(c *call.Request, from Source, spaced, literal string) (string, error) {
	if hasLiteral, err := p.finds(c, from, literal); err != nil || !hasLiteral {
		return spaced, err
	}
	if hasSpaced, err := p.finds(c, from, spaced); err != nil || !hasSpaced {
		return literal, err
	}
	if from.Bucket == c.Bucket && literal == c.Key { // a change of metadata must not replace the content
		return "", arg.Invalid(arg.CopySource, "The copy source can mean the target or another object: write a space as %20, and a plus sign as %2B")
	}
	return spaced, nil
}

// finds reports whether the client could copy a key. An object that the client may not read counts as missing, so the choice reveals nothing.
func (p *Preparer) finds(c *call.Request, from Source, key string) (bool, error) {
	from.Key = key
	if !c.Rights.AdmitWithSource(from.Source) || c.Rights.AdmitSource(from.in, key, from.VersionID) != nil {
		return false, nil
	}
	o, err := p.Buckets.Versions().Head(c.Ctx, from.Bucket, key, from.VersionID)
	if isMissing(err) {
		return false, nil
	}
	return err == nil && from.Permit(c, o) == nil, err
}

func isMissing(err error) bool {
	return errors.Is(err, objects.ErrNoKey) || errors.Is(err, objects.ErrNoVersion) || errors.Is(err, objects.ErrDeleteMarker)
}

// Permit checks that the client may read the source. o is nil if the source is missing.
func (s *Source) Permit(c *call.Request, o *objects.Object) error {
	return c.Rights.PermitOn(s.in, &effect.Effect{Op: effect.GetObject, Key: s.Key, Version: s.VersionID, ReadsTags: s.GivesTags && o != nil && len(o.Tags) > 0}, o)
}

// ShowSource names the version that was copied.
func ShowSource(c *call.Request, from *Source) {
	if from.shownID != "" {
		c.Reply.Set("x-amz-copy-source-version-id", from.shownID)
	}
}

// OpenSource opens the source of a copy, and returns the object and how many bytes are read.
func (p *Preparer) OpenSource(ctx context.Context, c *call.Request, from *Source) (*objects.Object, io.ReadCloser, int64, error) {
	wanted := read.ConditionsOf(&c.Head, "x-amz-copy-source-")
	size := int64(0)
	o, body, err := p.Buckets.Versions().Get(ctx, from.Bucket, from.Key, from.VersionID, func(o *objects.Object) (start, length int64, err error) {
		if err := from.Permit(c, o); err != nil {
			return 0, 0, err
		}
		if err := c.Unlock(o, &arg.SourceKey); err != nil {
			return 0, 0, err
		}
		if err := wanted.Check(o); err == error(s3err.NotModified) {
			return 0, 0, read.Failed("x-amz-copy-source-If-None-Match")
		} else if err != nil {
			return 0, 0, err
		}
		start, length, err = copiedRange(c.Get("x-amz-copy-source-range"), o.Size)
		if size = length; length > p.CopyBytes && (!p.LargeCopies || c.Op != request.CopyObject) {
			err = s3err.InvalidRequest.Because("The specified copy source is larger than the maximum allowable size for a copy source: %d", p.CopyBytes)
		}
		return start, length, err
	})
	if isMissing(err) && from.Permit(c, nil) != nil {
		err = s3err.AccessDenied
	} else if errors.Is(err, objects.ErrDeleteMarker) {
		err = s3err.InvalidRequest.Because("The source of a copy request may not specifically refer to a delete marker by version id.")
	}
	if err == nil && (from.Versioned || o.VersionID != "") {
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
	if err == nil && len(ranges) == 1 && field == "bytes="+strconv.FormatInt(ranges[0].Start, 10)+"-"+strconv.FormatInt(ranges[0].Start+ranges[0].Length-1, 10) {
		return ranges[0].Start, ranges[0].Length, nil
	}
	if err == nil && len(ranges) == 0 {
		return 0, 0, s3err.InvalidArgument.Because("The x-amz-copy-source-range value must be of the form bytes=first-last where first and last are the zero-based offsets of the first and last bytes to copy").
			With("ArgumentName", "x-amz-copy-source-range").With("ArgumentValue", field)
	}
	return 0, 0, s3err.InvalidArgument.Because("Range specified is not valid for source object of size: %d", size).
		With("ArgumentName", "x-amz-copy-source-range").With("ArgumentValue", field)
}
