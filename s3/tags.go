package s3

import (
	"io"
	"net/http"
	"slices"
	"strings"

	"weed/filer/objects"
	"weed/s3/xmlbody"
)

// parseTags reads a document with so many tags at most.
func (c *call) parseTags(most int) ([]xmlbody.Tag, error) {
	return parse(c, func(r io.Reader) ([]xmlbody.Tag, error) { return xmlbody.ReadTagging(r, most) })
}

func (c *call) getObjectTagging() error {
	if err := c.checkVersion(c.Params.Get("versionId")); err != nil {
		return err
	}
	o, err := c.server.buckets.Head(c.ctx, c.Bucket, c.Key)
	if err != nil {
		return err
	}
	tags := make([]xmlbody.Tag, 0, len(o.Tags))
	for key, value := range o.Tags {
		tags = append(tags, xmlbody.Tag{Key: key, Value: value})
	}
	slices.SortFunc(tags, func(a, b xmlbody.Tag) int { return strings.Compare(a.Key, b.Key) })
	return c.xml(xmlbody.AppendTagging(nil, tags))
}

func (c *call) putObjectTagging() error {
	if err := c.checkVersion(c.Params.Get("versionId")); err != nil {
		return err
	}
	tags, err := c.parseTags(xmlbody.MaxObjectTags)
	if err != nil {
		return err
	}
	return c.retag(tagsOf(tags), http.StatusOK)
}

func (c *call) deleteObjectTagging() error {
	if err := c.checkVersion(c.Params.Get("versionId")); err != nil {
		return err
	}
	return c.retag(nil, http.StatusNoContent)
}

func (c *call) retag(tags map[string]string, status int) error {
	if _, err := c.server.buckets.Change(c.ctx, c.Bucket, c.Key, func(o *objects.Object) error {
		o.Tags = tags
		return nil
	}); err != nil {
		return err
	}
	return c.nothing(status)
}
