package s3

import (
	"encoding/json"
	"io"
	"net/http"

	"weed/s3/access"
	"weed/s3/s3err"
	"weed/s3/xmlbody"
)

// encode writes a setting.
func encode(v any) string {
	text, _ := json.Marshal(v) // lists of strings and numbers always encode
	return string(text)
}

// configure keeps a setting of the bucket, or removes it with "".
func (c *call) configure(setting, value string, status int) error {
	if err := c.server.change(c.ctx, c.Bucket, setting, value); err != nil {
		return err
	}
	return c.nothing(status)
}

func (c *call) getBucketTagging() error {
	text := c.in.Settings[settingTags]
	if text == "" {
		return s3err.NoSuchTagSet.With("BucketName", c.Bucket)
	}
	var tags []xmlbody.Tag
	if err := json.Unmarshal([]byte(text), &tags); err != nil {
		return err
	}
	return c.xml(xmlbody.AppendTagging(nil, tags))
}

func (c *call) putBucketTagging() error {
	tags, err := c.parseTags(xmlbody.MaxBucketTags)
	if err != nil {
		return err
	}
	value := ""
	if len(tags) > 0 {
		value = encode(tags)
	}
	return c.configure(settingTags, value, http.StatusNoContent)
}

func (c *call) deleteBucketTagging() error { return c.configure(settingTags, "", http.StatusNoContent) }

func (c *call) getBucketCORS() error {
	if len(c.in.cors) == 0 {
		return s3err.NoSuchCORSConfiguration.With("BucketName", c.Bucket)
	}
	return c.xml(xmlbody.AppendCORS(nil, c.in.cors))
}

func (c *call) putBucketCORS() error {
	rules, err := parse(c, xmlbody.ReadCORS)
	if err != nil {
		return err
	}
	return c.configure(settingCORS, encode(rules), http.StatusOK)
}

func (c *call) deleteBucketCORS() error { return c.configure(settingCORS, "", http.StatusNoContent) }

func (c *call) getBucketPolicy() error {
	if c.in.Settings[settingPolicy] == "" {
		return s3err.NoSuchBucketPolicy.With("BucketName", c.Bucket)
	}
	c.http.Response.Header.SetContentType("application/json")
	c.http.Response.SetBodyString(c.in.Settings[settingPolicy])
	return nil
}

func (c *call) putBucketPolicy() error {
	text := c.document.body.Bytes
	policy, err := parse(c, func(io.Reader) (*access.Policy, error) { return access.ReadPolicy(text, c.Bucket) })
	if err != nil {
		return err
	}
	if c.in.public.BlockPolicy && policy.IsPublic() {
		return s3err.AccessDenied.Because("The bucket's public access block refuses policies that allow public access.")
	}
	return c.configure(settingPolicy, string(text), http.StatusNoContent)
}

func (c *call) deleteBucketPolicy() error {
	return c.configure(settingPolicy, "", http.StatusNoContent)
}
