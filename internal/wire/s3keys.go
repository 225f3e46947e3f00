package wire

import (
	"fmt"
	"reflect"
	"slices"
	"sort"
	"strings"
)

// Paths for the access keys of S3 clients. The leading master answers, here or by one more hop.
const (
	// PathS3Keys lists them: GET ?cluster=&revision= -> S3Keys, without Keys if they are the ones of that revision.
	// With &history=, which may be empty, a master after 0.6.0 responds with an S3KeysUpdate.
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

// Same reports whether other has the same revision and the same records. Masters that were set back to older files count the same
// revisions again.
func (s *S3Keys) Same(other *S3Keys) bool {
	if s.Cluster != other.Cluster || s.Revision != other.Revision || len(s.Keys) != len(other.Keys) {
		return false
	}
	// A list never changes, so a poll without news compares no records.
	return len(s.Keys) == 0 || &s.Keys[0] == &other.Keys[0] || reflect.DeepEqual(s.Keys, other.Keys)
}

// An S3KeysUpdate has all records, or only the changes since the revision that was asked for.
type S3KeysUpdate struct {
	S3Keys
	// History names the memory of the master that knows these revisions. A revision alone does not prove equal records, because masters
	// may have been set back to older files.
	History string   `json:"history,omitempty"`
	Partial bool     `json:"partial,omitempty"`
	Removed []string `json:"removed,omitempty"` // access keys
}

// Search returns where a record is or would be. The records are in the order of their access keys.
func (s *S3Keys) Search(accessKey string) (int, bool) {
	return sort.Find(len(s.Keys), func(i int) int { return strings.Compare(accessKey, s.Keys[i].AccessKey) })
}

// Complete turns a partial update into all records. It does not change the records that were known.
func (u *S3KeysUpdate) Complete(known S3Keys) {
	if len(u.Keys)+len(u.Removed) > 0 {
		known.Keys = append(make([]S3Key, 0, len(known.Keys)+len(u.Keys)), known.Keys...)
	}
	for _, name := range u.Removed {
		if i, found := known.Search(name); found {
			known.Keys = slices.Delete(known.Keys, i, i+1)
		}
	}
	for _, k := range u.Keys {
		if i, found := known.Search(k.AccessKey); found {
			known.Keys[i] = k
		} else {
			known.Keys = slices.Insert(known.Keys, i, k)
		}
	}
	u.Keys, u.Partial, u.Removed = slices.Clip(known.Keys), false, nil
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
