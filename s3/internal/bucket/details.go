package bucket

import (
	"net/http"
	"strings"

	"weed/filer/objects"
	"weed/internal/bucket/effect"
	"weed/internal/bucket/sse"
	"weed/s3/internal/arg"
	"weed/s3/internal/call"
	"weed/s3/request"
	"weed/s3/xmlbody"
)

// maxDetailed is the most entries on a page with details. Such entries may be several times as large as others.
const maxDetailed = 200

// wantsDetails reports whether a listing is to show headers and tags, as MinIO does for mc find. It also returns the size of the page.
func wantsDetails(c *call.Request, maxKeys int) (wanted bool, limit int) {
	if c.Params.Get("metadata") != "true" {
		return false, maxKeys
	}
	c.Who = c.Who.ForMany()
	return true, min(maxKeys, maxDetailed)
}

// detailsOf returns what HeadObject and GetObjectTagging would show to the client. version is "" for the current object.
func detailsOf(c *call.Request, o *objects.Object, version string) *xmlbody.Details {
	may := func(op request.Operation) bool { return c.Rights.MayReadListed(op, o, version) }
	d := &xmlbody.Details{Headers: map[string]string{}}
	if len(o.Tags) > 0 && may(effect.GetObjectTagging) {
		d.Tags = o.Tags
	}
	if o.Encryption.Mode == sse.Customer || !may(effect.GetObject) { // HeadObject needs the customer's key
		return d
	}
	for name, value := range o.Headers {
		d.Headers[strings.ToLower(name)] = value
	}
	for name, value := range o.Metadata {
		d.Headers[http.CanonicalHeaderKey(arg.MetaPrefix+name)] = value
	}
	return d
}
