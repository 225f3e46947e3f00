package request

import (
	"net/http"
	"strings"

	"weed/s3/s3err"
)

// The operations of S3 Control on the tags of a bucket.
const (
	ListTagsForResource Operation = "ListTagsForResource"
	TagResource         Operation = "TagResource"
	UntagResource       Operation = "UntagResource"
)

const controlTagsPath = "/v20180820/tags/"

// IsControl reports whether a request is for the tags of S3 Control. Its clients send x-amz-account-id, and clients of S3 never do.
// So a bucket named v20180820 keeps all its keys.
func (c *Call) IsControl() bool {
	if !strings.HasPrefix(c.Path, controlTagsPath) {
		return false
	}
	_, found := c.Lookup("x-amz-account-id")
	return found
}

// locateControl finds the bucket and the operation of a request for S3 Control. The host names the account, and never a bucket.
func (c *Call) locateControl() error {
	arn, _ := Unescape(c.Path[len(controlTagsPath):], false)
	name, isS3 := strings.CutPrefix(arn, "arn:aws:s3:::")
	if c.Bucket, c.Key, c.ByHost = "", "", false; !isS3 || name == "" || strings.Contains(name, "/") {
		return s3err.InvalidRequest.Because("Only buckets have tags here. The ARN of a bucket is arn:aws:s3:::NAME.")
	}
	switch c.Bucket = name; c.Method {
	case http.MethodGet:
		c.Op = ListTagsForResource
	case http.MethodPost:
		c.Op = TagResource
	case http.MethodDelete:
		c.Op = UntagResource
	default:
		return c.notAllowed(bucket)
	}
	return nil
}
