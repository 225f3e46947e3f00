package access

import "slices"

// Administers reports whether the identity has the action Admin for a whole bucket, and a lasting key. No policy gives that.
// For the administrator of the cluster, see May.
func (i *Identity) Administers(bucket string) bool {
	own := Identity{Name: i.Name, Account: i.Account, grants: i.grants}
	return !i.temporary && i.confined == nil && Allowed(&own, nil, "PutBucketPolicy", bucket, "")
}

// readingActions show what a bucket holds.
var readingActions = named("GetObject GetObjectVersion GetObjectTagging GetObjectVersionTagging ListBucket ListBucketVersions")

// IsKeptFromReading reports whether the identity's own policies may deny reading any part of a bucket. The administrator of a bucket can
// remove a Deny from the bucket's policy, but not from these.
func (i *Identity) IsKeptFromReading(bucket string) bool {
	return i.policy != nil && slices.ContainsFunc(i.policy.statements, func(s statement) bool {
		return s.deny && s.reaches(bucket) && slices.ContainsFunc(readingActions, func(a action) bool { return s.actions[a] })
	})
}
