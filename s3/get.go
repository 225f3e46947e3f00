package s3

import (
	"errors"
	"io"
	"net/http"
	"strings"

	"weed/filer/objects"
	"weed/internal/http/httprange"
	"weed/s3/request"
	"weed/s3/s3err"
)

// A selection is what a read wants of an object.
type selection struct {
	conditions conditions
	ranged     string // Range
	part       int    // partNumber, 0 for none
	ifRange    string

	start, length int64 // found out by choose
	partial       bool  // and so the answer is a 206
}

func (c *call) readSelection() (*selection, error) {
	s := &selection{conditions: c.readConditions(""), ranged: c.Get("range"), ifRange: c.Get("if-range")}
	if c.Params.Get("partNumber") != "" {
		var err error
		if s.part, err = c.partNumber(); err != nil {
			return nil, err
		}
	}
	if s.part > 0 && s.ranged != "" {
		return nil, s3err.InvalidRequest.Because("Cannot specify both Range header and partNumber query parameter")
	}
	return s, nil
}

// choose decides which bytes of an object are answered.
func (s *selection) choose(o *objects.Object) (start, length int64, err error) {
	if err := s.conditions.judge(o); err != nil {
		return 0, 0, err
	}
	s.start, s.length, s.partial = 0, o.Size, false
	if s.part > 0 {
		var found bool
		if s.start, s.length, found = o.PartAt(s.part); !found {
			return 0, 0, s3err.InvalidPartNumber.With("PartNumberRequested", itoa(int64(s.part))).With("ActualPartCount", itoa(int64(max(o.Parts, 1))))
		}
		s.partial = o.Size > 0
	} else if s.ranged != "" && s.isCurrent(o) && !strings.ContainsAny(s.ranged, " \t,") { // S3 knows no blanks there, and answers the whole for several
		ranges, err := httprange.Parse(bytesOf(s.ranged), o.Size)
		if err != nil {
			return 0, 0, s3err.InvalidRange.With("RangeRequested", s.ranged).With("ActualObjectSize", itoa(o.Size))
		}
		if len(ranges) == 1 { // of several, S3 answers the whole
			s.start, s.length, s.partial = ranges[0].Start, ranges[0].Length, true
		}
	}
	return s.start, s.length, nil
}

// isCurrent reports whether a range is of this object. If not, the client gets the whole.
func (s *selection) isCurrent(o *objects.Object) bool {
	date, isDate := httprange.ParseDate(bytesOf(s.ifRange))
	return s.ifRange == "" || strings.Trim(s.ifRange, `"`) == o.ETag || isDate && date == o.Modified.Unix()
}

// getObject serves GetObject and HeadObject.
func (c *call) getObject() error {
	want, err := c.readSelection()
	if err != nil {
		return err
	}
	var body io.ReadCloser
	choose := func(o *objects.Object) (int64, int64, error) {
		if err := c.confirm(o); err != nil {
			return 0, 0, err
		}
		c.found = o
		if err := c.unlock(o, &ownKey); err != nil {
			return 0, 0, err
		}
		return want.choose(o)
	}
	var o *objects.Object
	if c.Op == request.HeadObject {
		if o, err = c.head(); err == nil {
			_, _, err = choose(o)
		}
	} else {
		o, body, err = c.server.buckets.Versions().Get(c.ctx, c.Bucket, c.Key, c.versionID(), choose)
		if err != nil {
			o, err = c.confirmed(o, err)
		}
	}
	if err != nil {
		return c.hide(o, err)
	}
	ofPart := want.part > 0 && o.Parts > 0
	if err := c.show(o, want.length == o.Size && !ofPart); err != nil {
		if body != nil {
			_ = body.Close()
		}
		return err
	}
	if want.partial {
		c.http.SetStatusCode(http.StatusPartialContent)
		c.set("Content-Range", string(httprange.AppendContentRange(nil, httprange.Range{Start: want.start, Length: want.length}, o.Size)))
	}
	if ofPart {
		c.set("x-amz-mp-parts-count", itoa(int64(o.Parts)))
		c.showChecksumAt(o, want.part)
	}
	if body == nil {
		c.http.Response.SkipBody = true
		c.http.Response.Header.SetContentLength(int(want.length))
		return nil
	}
	c.http.Response.SetBodyStream(body, int(want.length)) // which closes it
	return nil
}

// showChecksumAt answers with the checksum of a part, for clients that read a large object part by part and check each.
func (c *call) showChecksumAt(o *objects.Object, part int) {
	if !c.wantsChecksum() {
		return
	}
	// There is none if the object has been replaced in the meantime. The client then checks nothing, and has the right content.
	if parts, err := c.server.buckets.PartsOf(c.ctx, c.Bucket, o, part-1, 1); err == nil && len(parts) == 1 {
		c.showPartChecksum(&parts[0])
		if kind := checksumIn(o).Type; kind != "" {
			c.set("x-amz-checksum-type", string(kind))
		}
	}
}

// hide answers AccessDenied for an object that is not there to those who may not list its key: they could try names.
// found is what the read has returned with its error.
func (c *call) hide(found *objects.Object, err error) error {
	switch {
	case errors.Is(err, objects.ErrDeleteMarker):
		c.marker = found
	case !errors.Is(err, objects.ErrNoKey) && !errors.Is(err, objects.ErrNoVersion):
	case !c.mayList(c.Key):
		return s3err.AccessDenied
	case errors.Is(err, objects.ErrNoVersion):
		return s3err.NoSuchVersion.With("Key", c.Key).With("VersionId", c.versionID())
	default:
		if c.in.Versioning != objects.Unversioned {
			if latest, _ := c.server.buckets.Versions().Latest(c.ctx, c.Bucket, c.Key); latest != nil && latest.DeleteMarker { // the 404 holds without it
				c.marker = latest
			}
		}
		return s3err.NoSuchKey.With("Key", c.Key)
	}
	return err
}
