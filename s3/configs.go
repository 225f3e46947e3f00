package s3

import (
	"encoding/json"
	"errors"
	"io"
	"net/http"
	"strconv"

	"weed/s3/access"
	"weed/s3/cors"
	"weed/s3/s3err"
	"weed/s3/xmlbody"
)

// reader is the body for those who read XML or JSON from it. They bound what they take.
func (c *call) reader() io.Reader {
	if c.body == nil {
		return http.NoBody
	}
	return c.body
}

// encode writes a setting.
func encode(v any) string {
	text, _ := json.Marshal(v) // lists of strings and numbers always encode
	return string(text)
}

// configure keeps a setting of the bucket, or removes it with "".
func (c *call) configure(setting, value string, status int) error {
	if err := c.server.settings.change(c.ctx, c.Bucket, setting, value); err != nil {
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
	tags, err := xmlbody.ReadTagging(c.reader(), xmlbody.MaxBucketTags)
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
	rules, err := xmlbody.ReadCORS(c.reader())
	if err != nil {
		return err
	}
	return c.configure(settingCORS, encode(rules), http.StatusOK)
}

func (c *call) deleteBucketCORS() error { return c.configure(settingCORS, "", http.StatusNoContent) }

func (c *call) getBucketPolicy() error {
	if c.in.policy == nil {
		return s3err.NoSuchBucketPolicy.With("BucketName", c.Bucket)
	}
	c.http.Response.Header.SetContentType("application/json")
	c.http.Response.SetBodyString(c.in.Settings[settingPolicy])
	return nil
}

func (c *call) putBucketPolicy() error {
	text, err := io.ReadAll(io.LimitReader(c.reader(), access.MaxPolicyBytes+1))
	if err != nil {
		return err
	}
	policy, err := access.ReadPolicy(text, c.Bucket)
	if err != nil {
		return err
	}
	if c.in.public.BlockPolicy && policy.IsPublic() {
		return s3err.AccessDenied.Because("The bucket's public access block refuses policies that let everybody in.")
	}
	return c.configure(settingPolicy, string(text), http.StatusNoContent)
}

func (c *call) deleteBucketPolicy() error {
	return c.configure(settingPolicy, "", http.StatusNoContent)
}

// Fact implements access.Facts. Only what the connection itself shows counts: anybody may send the fields of a proxy.
func (c *call) Fact(key string) (value string, found bool) {
	switch key {
	case "aws:sourceip":
		return c.http.RemoteIP().String(), true
	case "aws:securetransport":
		return strconv.FormatBool(c.server.cfg.TLS != nil), true
	case "aws:referer":
		return c.Lookup("referer")
	case "aws:useragent":
		return c.Lookup("user-agent")
	case "s3:prefix":
		return c.Params.Lookup("prefix")
	case "s3:delimiter":
		return c.Params.Lookup("delimiter")
	case "s3:x-amz-acl":
		return c.Lookup("x-amz-acl")
	}
	return "", false
}

// preflight answers a browser that asks whether a page may send a request. It is not signed and needs no right.
func (c *call) preflight() error {
	if c.Bucket == "" { // proxies ask so whether the gateway is there
		return c.nothing(http.StatusNoContent)
	}
	in, err := c.server.settings.of(c.ctx, c.Bucket)
	if err != nil {
		return err
	}
	fields, err := cors.Preflight(in.cors, c.Get("origin"), c.Get("access-control-request-method"), c.Get("access-control-request-headers"))
	if len(in.cors) == 0 && errors.Is(err, s3err.AccessForbidden) {
		return s3err.AccessForbidden.Because("CORSResponse: CORS is not enabled for this bucket.")
	}
	c.setAll(fields)
	return err
}
