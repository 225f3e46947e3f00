package s3

import (
	"errors"

	"weed/filer/objects"
	"weed/s3/s3err"
	"weed/s3/xmlbody"
)

// versionID returns the version that the request names, or "".
func (c *call) versionID() string { return c.Params.Get("versionId") }

// head returns the object or the version that the request names. With ErrDeleteMarker it returns the marker.
func (c *call) head() (*objects.Object, error) {
	return c.confirmed(c.server.buckets.Versions().Head(c.ctx, c.Bucket, c.Key, c.versionID()))
}

// changeVersion changes the object or the version that the request names.
func (c *call) changeVersion(may objects.Overrides, change func(*objects.Object)) error {
	return c.changeVersionIf(may, func(o *objects.Object) error {
		change(o)
		return nil
	})
}

// changeVersionIf is changeVersion with a change that may refuse.
func (c *call) changeVersionIf(may objects.Overrides, change func(*objects.Object) error) error {
	o, err := c.server.buckets.Versions().Change(c.ctx, c.Bucket, c.Key, c.versionID(), objects.ChangeOptions{Overrides: may}, func(o *objects.Object) error {
		before := *o
		if err := c.confirm(&before); err != nil {
			return err
		}
		return change(o)
	})
	if err != nil {
		_, err = c.confirmed(nil, err)
		return err
	}
	c.showVersion(o)
	return nil
}

func (c *call) showVersion(o *objects.Object) {
	if o.VersionID != "" || c.in.Versioning != objects.Unversioned {
		c.set("x-amz-version-id", o.Version())
	}
}

func (c *call) showMarker(marker *objects.Object) {
	c.set("x-amz-delete-marker", "true")
	c.showVersion(marker)
}

// showWritten adds the headers that every write of an object answers with.
func (c *call) showWritten(o *objects.Object) {
	if o.Version() != objects.NullVersion { // S3 names no version while versioning is suspended
		c.showVersion(o)
	}
	c.showExpiration(o)
	c.showEncryption(o.Encryption)
}

func (c *call) getVersioning() error {
	if c.in.Versioning == objects.Unversioned {
		return c.xml(xmlbody.AppendNested(nil, "", "VersioningConfiguration"))
	}
	return c.xml(xmlbody.AppendNested(nil, string(c.in.Versioning), "VersioningConfiguration", "Status"))
}

func (c *call) putVersioning() error {
	status, err := parse(c, xmlbody.ReadVersioning)
	if err != nil {
		return err
	}
	return c.server.edit(c.ctx, c.Bucket, func(b *objects.Bucket) { b.Versioning = objects.Versioning(status) })
}

// listVersions shows versions and delete markers. In a bucket without versioning each object is its own null version.
func (c *call) listVersions() error {
	l := xmlbody.Versions{Bucket: c.Bucket, Prefix: c.Params.Get("prefix"), Delimiter: c.Params.Get("delimiter"),
		KeyMarker: c.Params.Get("key-marker"), VersionMarker: c.Params.Get("version-id-marker")}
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
	page, err := c.server.buckets.Versions().List(c.ctx, c.Bucket, objects.VersionOptions{Prefix: l.Prefix, Delimiter: l.Delimiter,
		AfterKey: l.KeyMarker, AfterVersion: l.VersionMarker, Limit: l.MaxKeys})
	if err != nil {
		return err
	}
	l.Prefixes, l.Truncated, l.Objects = page.Prefixes, page.More, make([]xmlbody.Object, len(page.Versions))
	for i := range page.Versions {
		v, shown := &page.Versions[i], &l.Objects[i]
		*shown = entry(&v.Object, true)
		shown.VersionID, shown.Noncurrent, shown.DeleteMarker = v.VersionID, !v.Latest, v.DeleteMarker
	}
	if n := len(page.Versions); n > 0 {
		l.NextKey, l.NextVersion = page.Versions[n-1].Key, page.Versions[n-1].Marker()
	}
	if n := len(page.Prefixes); n > 0 && page.Prefixes[n-1] > l.NextKey {
		l.NextKey, l.NextVersion = page.Prefixes[n-1], ""
	}
	return c.xml(l.AppendXML(make([]byte, 0, 512+480*len(l.Objects))))
}
