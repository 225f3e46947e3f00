package s3

import (
	"bytes"
	"encoding/xml"
	"fmt"
	"strings"

	"weed/filer/objects"
	"weed/s3/access"
	"weed/s3/internal/arg"
	"weed/s3/internal/settings"
	"weed/s3/xmlbody"
)

// ReadSetting gives the record of a bucket a setting that another server has sent for GET /BUCKET?NAME. It accepts what the PUT of
// that setting accepts. The names are location, encryption, tagging, cors, website, publicAccessBlock, policy and lifecycle.
func ReadSetting(b *objects.Bucket, name string, document []byte) error {
	r := bytes.NewReader(document)
	store := func(setting, value string, err error) error {
		if err == nil && value != "" && value != "null" {
			if b.Settings == nil {
				b.Settings = map[string]string{}
			}
			b.Settings[setting] = value
		}
		return err
	}
	switch name {
	case "location":
		var region string
		err := xml.Unmarshal(document, &region)
		if region = strings.TrimSpace(region); err == nil && !settings.IsRegion(region) {
			err = fmt.Errorf("%.80q is not the name of a region", region)
		}
		return store(settings.Region, region, err)
	case "encryption":
		rule, err := xmlbody.ReadEncryption(r)
		if err == nil {
			b.Encryption = rule
		}
		return err
	case "tagging":
		tags, err := xmlbody.ReadTagging(r, xmlbody.MaxBucketTags)
		return store(settings.Tags, settings.Encode(append([]xmlbody.Tag(nil), tags...)), err)
	case "cors":
		rules, err := xmlbody.ReadCORS(r)
		return store(settings.CORS, settings.Encode(rules), err)
	case "website":
		website, err := xmlbody.ReadWebsite(r)
		return store(settings.Website, settings.Encode(website), err)
	case "publicAccessBlock":
		block, err := xmlbody.ReadPublicAccess(r)
		return store(settings.Public, settings.Encode(block), err)
	case "policy":
		_, err := access.ReadPolicy(document, b.Name)
		return store(settings.Policy, string(document), err)
	case "lifecycle":
		rules, err := xmlbody.ReadLifecycle(r)
		if err == nil {
			rules.TransitionMinimum = settings.DefaultTransitionMinimum
			b.Lifecycle = rules.Encode()
		}
		return err
	}
	return fmt.Errorf("%q is no setting of a bucket", name)
}

// StoredHeader returns the name under which an object keeps a header, or "" if objects do not keep that header.
func StoredHeader(name string) string {
	for _, stored := range arg.StoredHeaders {
		if strings.EqualFold(name, stored) {
			return stored
		}
	}
	if strings.EqualFold(name, arg.Redirect) {
		return arg.Redirect
	}
	return ""
}
