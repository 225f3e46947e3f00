package config

import (
	"net/http"

	"weed/s3/internal/call"
	"weed/s3/internal/settings"
	"weed/s3/s3err"
	"weed/s3/xmlbody"
)

// documentOperations returns the operations on tags and CORS rules.
func (h *Handlers) documentOperations() call.Operations {
	return call.Operations{
		"GetBucketTagging":    {Serve: getBucketTagging},
		"PutBucketTagging":    {Serve: h.putBucketTagging, MaxDocument: xmlbody.MaxConfigBytes},
		"DeleteBucketTagging": {Serve: h.deleteBucketTagging},

		"GetBucketCors":    {Serve: getBucketCORS},
		"PutBucketCors":    {Serve: h.putBucketCORS, MaxDocument: xmlbody.MaxConfigBytes},
		"DeleteBucketCors": {Serve: h.deleteBucketCORS},
	}
}

func getBucketTagging(c *call.Request) error {
	tags, err := tagsOf(&c.In.Bucket)
	if err != nil {
		return err
	}
	if len(tags) == 0 {
		return s3err.NoSuchTagSet.With("BucketName", c.Bucket)
	}
	return c.Reply.XML(xmlbody.AppendTagging(nil, tags))
}

func (h *Handlers) putBucketTagging(c *call.Request) error {
	tags, err := call.ParseTags(c, xmlbody.MaxBucketTags)
	if err != nil {
		return err
	}
	value := ""
	if len(tags) > 0 {
		value = settings.Encode(tags)
	}
	return h.configure(c, settings.Tags, value, http.StatusNoContent)
}

func (h *Handlers) deleteBucketTagging(c *call.Request) error {
	return h.configure(c, settings.Tags, "", http.StatusNoContent)
}

func getBucketCORS(c *call.Request) error {
	if len(c.In.CORS) == 0 {
		return s3err.NoSuchCORSConfiguration.With("BucketName", c.Bucket)
	}
	return c.Reply.XML(xmlbody.AppendCORS(nil, c.In.CORS))
}

func (h *Handlers) putBucketCORS(c *call.Request) error {
	rules, err := call.Parse(c, xmlbody.ReadCORS)
	if err != nil {
		return err
	}
	return h.configure(c, settings.CORS, settings.Encode(rules), http.StatusOK)
}

func (h *Handlers) deleteBucketCORS(c *call.Request) error {
	return h.configure(c, settings.CORS, "", http.StatusNoContent)
}
