package s3

import (
	"errors"

	"weed/filer/objects"
	"weed/s3/s3err"
	"weed/s3/xmlbody"
)

// listVersions shows the one version that each object has in a bucket without versions. Tools that empty a bucket ask for it.
func (c *call) listVersions() error {
	l := xmlbody.Versions{Bucket: c.Bucket, Prefix: c.Params.Get("prefix"), Delimiter: c.Params.Get("delimiter"),
		KeyMarker: c.Params.Get("key-marker"), VersionMarker: c.Params.Get("version-id-marker")}
	if !c.allowed(c.Op, l.Prefix) {
		return s3err.AccessDenied
	}
	var err1, err2 error
	l.MaxKeys, err1 = c.number("max-keys", maxListed, maxListed)
	l.URL, err2 = c.encodesURL()
	if err := errors.Join(err1, err2); err != nil {
		return err
	}
	if l.VersionMarker != "" && l.KeyMarker == "" {
		return s3err.InvalidArgument.Because("A version-id marker cannot be specified without a key marker.").With("ArgumentName", "version-id-marker")
	}
	if l.MaxKeys == 0 {
		return c.xml(l.AppendXML(nil))
	}
	from := ""
	if l.KeyMarker != "" {
		from = objects.After(l.KeyMarker, l.Prefix, l.Delimiter)
	}
	page, err := c.server.buckets.List(c.ctx, c.Bucket, objects.ListOptions{Prefix: l.Prefix, Delimiter: l.Delimiter, From: from, Limit: l.MaxKeys, Brief: true})
	if err != nil {
		return err
	}
	l.Prefixes, l.Objects = page.Prefixes, entries(page.Objects, true)
	if l.Truncated = page.Next != ""; l.Truncated {
		l.NextKey = lastOf(&page)
	}
	return c.xml(l.AppendXML(nil))
}
