package bucket

import (
	"cmp"
	"encoding/base64"
	"errors"

	"weed/filer/objects"
	"weed/s3/internal/arg"
	"weed/s3/internal/call"
	"weed/s3/internal/reply"
	"weed/s3/request"
	"weed/s3/s3err"
	"weed/s3/xmlbody"
)

// listObjects serves ListObjects and ListObjectsV2.
func (h *Handlers) listObjects(c *call.Request) error {
	l := xmlbody.Listing{V2: c.Op == request.ListObjectsV2, Bucket: c.Bucket, Prefix: c.Params.Get("prefix"), Delimiter: c.Params.Get("delimiter")}
	var err error
	if l.MaxKeys, err = arg.Number(c.Params, "max-keys", arg.MaxListed, arg.MaxListed); err != nil {
		return err
	}
	if l.URL, err = arg.EncodesURL(c.Params); err != nil {
		return err
	}
	from, err := listFrom(c, &l)
	if err != nil || l.MaxKeys == 0 {
		if err == nil {
			err = c.Reply.XML(l.AppendXML(nil))
		}
		return err
	}
	detailed, limit := wantsDetails(c, l.MaxKeys)
	page, err := h.Buckets.List(c.Ctx, c.Bucket, objects.ListOptions{Prefix: l.Prefix, Delimiter: l.Delimiter, From: from, Limit: limit, Brief: !detailed})
	if err != nil {
		return err
	}
	c.Reply.Set("x-amz-bucket-region", c.In.Region())
	l.Prefixes, l.Objects = page.Prefixes, entries(page.Objects, !l.V2 || c.Params.Get("fetch-owner") == "true")
	for i := 0; detailed && i < len(l.Objects); i++ {
		l.Objects[i].Details = detailsOf(c, &page.Objects[i], "")
	}
	if l.Truncated = page.Next != ""; l.Truncated {
		if l.V2 {
			l.NextToken = base64.RawURLEncoding.EncodeToString([]byte(page.Next))
		} else {
			l.NextMarker = lastOf(&page)
		}
	}
	return c.Reply.XML(l.AppendXML(make([]byte, 0, 512+400*len(l.Objects))))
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
	shown := xmlbody.Object{Key: o.Key, Modified: o.Modified, ETag: o.ETag, Size: o.Size, Checksum: reply.Checksum(o), StorageClass: o.StorageClass}
	if owner {
		shown.Owner = reply.Owner(o.Owner)
	}
	return shown
}

// listFrom returns the first key that may be shown.
func listFrom(c *call.Request, l *xmlbody.Listing) (from string, err error) {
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

func badToken() error {
	return s3err.InvalidArgument.Because("The continuation token provided is incorrect").With("ArgumentName", "continuation-token")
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

// listVersions shows versions and delete markers. In a bucket without versioning each object is its own null version.
func (h *Handlers) listVersions(c *call.Request) error {
	l := xmlbody.Versions{Bucket: c.Bucket, Prefix: c.Params.Get("prefix"), Delimiter: c.Params.Get("delimiter"),
		KeyMarker: c.Params.Get("key-marker"), VersionMarker: c.Params.Get("version-id-marker")}
	var err1, err2 error
	l.MaxKeys, err1 = arg.Number(c.Params, "max-keys", arg.MaxListed, arg.MaxListed)
	l.URL, err2 = arg.EncodesURL(c.Params)
	if err := errors.Join(err1, err2); err != nil {
		return err
	}
	if l.VersionMarker != "" && l.KeyMarker == "" {
		return s3err.InvalidArgument.Because("A version-id marker cannot be specified without a key marker.").With("ArgumentName", "version-id-marker")
	}
	if l.MaxKeys == 0 {
		return c.Reply.XML(l.AppendXML(nil))
	}
	detailed, limit := wantsDetails(c, l.MaxKeys)
	page, err := h.Buckets.Versions().List(c.Ctx, c.Bucket, objects.VersionOptions{Prefix: l.Prefix, Delimiter: l.Delimiter,
		AfterKey: l.KeyMarker, AfterVersion: l.VersionMarker, Limit: limit, Whole: detailed})
	if err != nil {
		return err
	}
	l.Prefixes, l.Truncated, l.Objects = page.Prefixes, page.More, make([]xmlbody.Object, len(page.Versions))
	for i := range page.Versions {
		v, shown := &page.Versions[i], &l.Objects[i]
		*shown = entry(&v.Object, true)
		shown.VersionID, shown.Noncurrent, shown.DeleteMarker = v.VersionID, !v.Latest, v.DeleteMarker
		if detailed && v.Latest {
			shown.Details = detailsOf(c, &v.Object, "")
		} else if detailed {
			shown.Details = detailsOf(c, &v.Object, cmp.Or(v.VersionID, objects.NullVersion))
		}
	}
	if n := len(page.Versions); n > 0 {
		l.NextKey, l.NextVersion = page.Versions[n-1].Key, page.Versions[n-1].Marker()
	}
	if n := len(page.Prefixes); n > 0 && page.Prefixes[n-1] > l.NextKey {
		l.NextKey, l.NextVersion = page.Prefixes[n-1], ""
	}
	return c.Reply.XML(l.AppendXML(make([]byte, 0, 512+480*len(l.Objects))))
}
