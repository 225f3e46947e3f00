package config

import (
	"encoding/json"
	"net/http"
	"slices"

	"weed/filer/objects"
	"weed/s3/internal/arg"
	"weed/s3/internal/call"
	"weed/s3/internal/settings"
	"weed/s3/request"
	"weed/s3/xmlbody"
)

// controlOperations returns the operations of S3 Control on a bucket's tags. Unlike PutBucketTagging, they keep the tags that they do not name.
func (h *Handlers) controlOperations() call.Operations {
	return call.Operations{
		request.ListTagsForResource: {Serve: listResourceTags},
		request.TagResource:         {Serve: h.tagResource, MaxDocument: xmlbody.MaxConfigBytes},
		request.UntagResource:       {Serve: h.untagResource},
	}
}

func tagsOf(b *objects.Bucket) (tags []xmlbody.Tag, err error) {
	if text := b.Settings[settings.Tags]; text != "" {
		err = json.Unmarshal([]byte(text), &tags)
	}
	return tags, err
}

func listResourceTags(c *call.Request) error {
	tags, err := tagsOf(&c.In.Bucket)
	if err != nil {
		return err
	}
	return c.Reply.XML(xmlbody.AppendResourceTags(nil, tags))
}

func (h *Handlers) tagResource(c *call.Request) error {
	added, err := call.Parse(c, xmlbody.ReadTagResource)
	if err != nil {
		return err
	}
	replaced := map[string]bool{}
	for _, t := range added {
		replaced[t.Key] = true
	}
	return h.changeTags(c, replaced, added)
}

func (h *Handlers) untagResource(c *call.Request) error {
	removed := map[string]bool{}
	for _, p := range c.Params {
		if p.Name == "tagKeys" {
			removed[p.Value] = true
		}
	}
	if len(removed) == 0 {
		return arg.Invalid("tagKeys", "Name the tags to remove in the parameter tagKeys.")
	}
	return h.changeTags(c, removed, nil)
}

// changeTags reads and writes the tags in one change of the record, so that concurrent requests keep each other's tags.
func (h *Handlers) changeTags(c *call.Request, removed map[string]bool, added []xmlbody.Tag) error {
	_, err := h.Buckets.ChangeBucket(c.Ctx, c.Bucket, func(b *objects.Bucket) error {
		tags, err := tagsOf(b)
		if err != nil {
			return err
		}
		tags = append(slices.DeleteFunc(tags, func(t xmlbody.Tag) bool { return removed[t.Key] }), added...)
		if len(tags) == 0 {
			delete(b.Settings, settings.Tags)
			return nil
		}
		if b.Settings == nil {
			b.Settings = map[string]string{}
		}
		b.Settings[settings.Tags] = settings.Encode(tags)
		return xmlbody.CheckTags(tags, xmlbody.MaxBucketTags)
	})
	if err != nil {
		return err
	}
	return c.Reply.Status(http.StatusNoContent)
}
