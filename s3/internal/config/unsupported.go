package config

import (
	"net/http"

	"weed/s3/internal/call"
	"weed/s3/request"
	"weed/s3/s3err"
	"weed/s3/xmlbody"
)

// An unset is the response for a configuration that this server does not support. Tools such as Terraform read every configuration
// of a bucket, so they get what S3 sends when the configuration was never set.
type unset struct {
	code     s3err.Code // the error, or else
	document []string   // nested elements,
	text     string     // and the text of the innermost
}

var unsets = map[request.Operation]unset{
	"ListBucketAnalyticsConfigurations":          {document: []string{"ListBucketAnalyticsConfigurationResult", "IsTruncated"}, text: "false"},
	"ListBucketIntelligentTieringConfigurations": {document: []string{"ListBucketIntelligentTieringConfigurationsOutput", "IsTruncated"}, text: "false"},
	"ListBucketInventoryConfigurations":          {document: []string{"ListInventoryConfigurationsResult", "IsTruncated"}, text: "false"},
	"ListBucketMetricsConfigurations":            {document: []string{"ListMetricsConfigurationsResult", "IsTruncated"}, text: "false"},

	"GetBucketReplication":                     {code: s3err.ReplicationConfigurationNotFound},
	"GetBucketAnalyticsConfiguration":          {code: s3err.NoSuchConfiguration},
	"GetBucketIntelligentTieringConfiguration": {code: s3err.NoSuchConfiguration},
	"GetBucketInventoryConfiguration":          {code: s3err.NoSuchConfiguration},
	"GetBucketMetricsConfiguration":            {code: s3err.NoSuchConfiguration},
}

func unsupportedOperations() call.Operations {
	all := call.Operations{
		"DeleteBucketReplication": {Serve: removeUnset},
	}
	for op := range unsets {
		all[op] = call.Operation{Serve: getUnset}
	}
	return all
}

func getUnset(c *call.Request) error {
	u := unsets[c.Op]
	if u.code != "" {
		return u.code.With("BucketName", c.Bucket)
	}
	return c.Reply.XML(xmlbody.AppendNested(nil, u.text, u.document...))
}

// removeUnset removes what can't have been set.
func removeUnset(c *call.Request) error { return c.Reply.Status(http.StatusNoContent) }
