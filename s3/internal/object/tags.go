package object

import (
	"net/http"
	"slices"
	"strings"

	"weed/filer/objects"
	"weed/s3/internal/arg"
	"weed/s3/internal/call"
	"weed/s3/internal/rights"
	"weed/s3/xmlbody"
)

func (h *Handlers) getObjectTagging(c *call.Request) error {
	o, err := h.head(c)
	if err != nil {
		return err
	}
	c.ShowVersion(o)
	tags := make([]xmlbody.Tag, 0, len(o.Tags))
	for key, value := range o.Tags {
		tags = append(tags, xmlbody.Tag{Key: key, Value: value})
	}
	slices.SortFunc(tags, func(a, b xmlbody.Tag) int { return strings.Compare(a.Key, b.Key) })
	return c.Reply.XML(xmlbody.AppendTagging(nil, tags))
}

func (h *Handlers) putObjectTagging(c *call.Request) error {
	tags, err := call.ParseTags(c, xmlbody.MaxObjectTags)
	if err != nil {
		return err
	}
	asked := rights.Asked{Tags: arg.TagMap(tags)}
	c.Rights.BodyAsks(asked)
	return h.retag(c, asked.Tags, http.StatusOK)
}

func (h *Handlers) deleteObjectTagging(c *call.Request) error {
	return h.retag(c, nil, http.StatusNoContent)
}

func (h *Handlers) retag(c *call.Request, tags map[string]string, status int) error {
	if err := h.changeVersion(c, objects.Overrides{}, func(o *objects.Object) { o.Tags = tags }); err != nil {
		return err
	}
	return c.Reply.Status(status)
}
