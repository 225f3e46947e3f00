package s3

import (
	"encoding/base64"

	"weed/filer/objects"
	"weed/s3/request"
	"weed/s3/s3err"
	"weed/s3/xmlbody"
)

// listObjects serves both versions.
func (c *call) listObjects() error {
	l := xmlbody.Listing{V2: c.Op == request.ListObjectsV2, Bucket: c.Bucket, Prefix: c.Params.Get("prefix"), Delimiter: c.Params.Get("delimiter")}
	var err error
	if l.MaxKeys, err = c.number("max-keys", maxListed, maxListed); err != nil {
		return err
	}
	if l.URL, err = c.encodesURL(); err != nil {
		return err
	}
	from, err := c.listFrom(&l)
	if err != nil || l.MaxKeys == 0 {
		if err == nil {
			err = c.xml(l.AppendXML(nil))
		}
		return err
	}
	page, err := c.server.buckets.List(c.ctx, c.Bucket, objects.ListOptions{Prefix: l.Prefix, Delimiter: l.Delimiter, From: from, Limit: l.MaxKeys, Brief: true})
	if err != nil {
		return err
	}
	c.set("x-amz-bucket-region", c.in.region())
	l.Prefixes, l.Objects = page.Prefixes, entries(page.Objects, !l.V2 || c.Params.Get("fetch-owner") == "true")
	if l.Truncated = page.Next != ""; l.Truncated {
		if l.V2 {
			l.NextToken = base64.RawURLEncoding.EncodeToString([]byte(page.Next))
		} else {
			l.NextMarker = lastOf(&page)
		}
	}
	return c.xml(l.AppendXML(make([]byte, 0, 512+400*len(l.Objects))))
}

// entries returns objects as listings show them.
func entries(list []objects.Object, owners bool) []xmlbody.Object {
	shown := make([]xmlbody.Object, len(list))
	for i := range list {
		shown[i] = entry(&list[i], owners)
	}
	return shown
}

func entry(o *objects.Object, owner bool) xmlbody.Object {
	shown := xmlbody.Object{Key: o.Key, Modified: o.Modified, ETag: o.ETag, Size: o.Size, Checksum: checksumIn(o), StorageClass: o.StorageClass}
	if owner {
		shown.Owner = ownerOf(o.Owner)
	}
	return shown
}

// listFrom returns the first key that may be shown.
func (c *call) listFrom(l *xmlbody.Listing) (from string, err error) {
	if !l.V2 {
		if l.Marker = c.Params.Get("marker"); l.Marker == "" {
			return "", nil
		}
		return objects.After(l.Marker, l.Prefix, l.Delimiter), nil
	}
	var continued bool
	l.StartAfter = c.Params.Get("start-after")
	if l.Token, continued = c.Params.Lookup("continuation-token"); continued {
		text, err := base64.RawURLEncoding.DecodeString(l.Token)
		if err != nil || len(text) == 0 {
			return "", badToken()
		}
		return string(text), nil
	}
	if l.StartAfter == "" {
		return "", nil
	}
	return objects.After(l.StartAfter, l.Prefix, l.Delimiter), nil
}

// lastOf returns what a page ends with, a key or a common prefix.
func lastOf(page *objects.Page) (last string) {
	if n := len(page.Objects); n > 0 {
		last = page.Objects[n-1].Key
	}
	if n := len(page.Prefixes); n > 0 {
		last = max(last, page.Prefixes[n-1])
	}
	return last
}

// encodesURL reads encoding-type.
func (c *call) encodesURL() (bool, error) {
	switch kind := c.Params.Get("encoding-type"); kind {
	case "":
		return false, nil
	case "url":
		return true, nil
	default:
		return false, s3err.InvalidArgument.Because("Invalid Encoding Method specified in Request").
			With("ArgumentName", "encoding-type").With("ArgumentValue", kind)
	}
}
