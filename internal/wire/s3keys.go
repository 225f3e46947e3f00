package wire

import (
	"fmt"
	"strings"
)

// Paths for the access keys of S3 clients. The leading master answers, here or by one more hop.
const (
	// PathS3Keys lists them: GET ?cluster=&revision= -> S3Keys, without Keys if they are the ones of that revision.
	PathS3Keys = "/internal/s3/keys"
	// PathS3KeyPut writes the record of a key, PathS3KeyRemove takes out that of S3KeyChange.Key.AccessKey: POST S3KeyChange
	// -> S3Keys without Keys. 412 if the keys are at another revision; the same change may be sent again.
	PathS3KeyPut    = "/internal/s3/keys/put"
	PathS3KeyRemove = "/internal/s3/keys/remove"
)

// S3Keys are all access keys of S3 clients.
type S3Keys struct {
	Cluster  string  `json:"cluster"`  // of the masters: another one counts its own revisions
	Revision uint64  `json:"revision"` // grows by one with each change; 0 while there never was a key
	Keys     []S3Key `json:"keys,omitempty"`
}

// Query returns what to add to PathS3Keys to hear only of later changes.
func (s *S3Keys) Query() string { return fmt.Sprintf("?cluster=%s&revision=%d", s.Cluster, s.Revision) }

// Same reports whether other is the same revision.
func (s *S3Keys) Same(other *S3Keys) bool {
	return s.Cluster == other.Cluster && s.Revision == other.Revision
}

// S3Key is the record of an access key.
type S3Key struct {
	AccessKey     string   `json:"accessKey"`
	Identity      string   `json:"identity"`
	Actions       []string `json:"actions"`
	Secret        []byte   `json:"secret"` // sealed with the cluster's secret
	CreatedSecond int64    `json:"createdSecond"`
	Disabled      bool     `json:"disabled,omitempty"`
}

// RetiredPrefix begins the names of the records that remember deleted users, keys, policies and providers. The ids of users depend on them.
const RetiredPrefix = "retired/"

// IsRetired reports whether a record has that prefix.
func IsRetired(record string) bool { return strings.HasPrefix(record, RetiredPrefix) }

// S3KeyChange is a change that was meant for the keys of a revision.
type S3KeyChange struct {
	Revision uint64 `json:"revision"`
	Key      S3Key  `json:"key"`
}
