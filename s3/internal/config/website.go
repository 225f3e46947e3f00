package config

import (
	"net/http"

	"weed/s3/internal/call"
	"weed/s3/internal/settings"
	"weed/s3/s3err"
	"weed/s3/xmlbody"
)

// websiteOperations returns the operations on the website configuration. Package site serves the sites.
func (h *Handlers) websiteOperations() call.Operations {
	return call.Operations{
		"GetBucketWebsite":    {Serve: h.getWebsite},
		"PutBucketWebsite":    {Serve: h.putWebsite, MaxDocument: xmlbody.MaxWebsiteBytes},
		"DeleteBucketWebsite": {Serve: h.deleteWebsite},
	}
}

func (h *Handlers) getWebsite(c *call.Request) error {
	if c.In.Website == nil {
		return s3err.NoSuchWebsiteConfiguration.With("BucketName", c.Bucket)
	}
	if url := h.WebsiteURL(c.Bucket); url != "" {
		c.Reply.Set(xmlbody.WebsiteURLHeader, url)
	}
	return c.Reply.XML(c.In.Website.AppendXML(nil))
}

func (h *Handlers) putWebsite(c *call.Request) error {
	website, err := call.Parse(c, xmlbody.ReadWebsite)
	if err != nil {
		return err
	}
	return h.configure(c, settings.Website, settings.Encode(website), http.StatusOK)
}

func (h *Handlers) deleteWebsite(c *call.Request) error {
	return h.configure(c, settings.Website, "", http.StatusNoContent)
}
