package access

import (
	"weed/s3/request"
)

// A right is an action of an identity.
type right uint16

const (
	admin right = 1 << iota
	read
	write
	list
	tagging
	blobs
	readBlobs
	monitor
	noOp // known, for operations that this server does not do
)

var rightNames = map[string]right{"Admin": admin, "Read": read, "Write": write, "List": list, "Tagging": tagging, "ReadAcp": noOp, "WriteAcp": noOp,
	"Blobs": blobs, "ReadBlobs": readBlobs, "Monitor": monitor}

// A need is what an operation takes: one of these rights, or all actions of one of these ways.
type need struct {
	rights right
	ways   [][]action // only the first one can be given to everybody
	reach  reach
	anyKey bool     // a right for some keys of the bucket is enough
	denied []action // a Deny of one of these refuses the operation, too, but an Allow does not give it
	named  bool     // the rights of the anonymous identity are not enough
}

// A reach is what the policy of a bucket decides about an operation.
type reach byte

const (
	allowsAndDenies reach = iota
	onlyDenies            // the operation is given only to users that the policy names
	nothing               // the operation is not about one bucket that exists
	onlyAdmins            // no policy gives it, as for the policy itself: see need.allows
)

func needOf(rights right, r reach, ways ...string) *need {
	n := &need{rights: rights, reach: r}
	for _, way := range ways {
		n.ways = append(n.ways, named(way))
	}
	return n
}

// ofNamed is a need that the anonymous identity meets only by a policy.
func ofNamed(n *need) *need {
	n.named = true
	return n
}

// alsoDeniedBy is a need that a Deny of another action refuses, too.
func alsoDeniedBy(name string, n *need) *need {
	n.denied = named(name)
	return n
}

// visible is the need of an operation that any right in the bucket allows.
func visible(r reach, way string) *need {
	n := needOf(read|write|list|tagging, r, way)
	n.anyKey = true
	return n
}

// Parts of operations that need a right of their own.
const (
	LiftLegalHold    request.Operation = "LiftLegalHold"
	BypassGovernance request.Operation = "BypassGovernanceRetention"
	GrantToOthers    request.Operation = "GrantToOthers" // in the ACL of an object
)

// needs holds every operation that may be allowed. Admins may do all of them.
var needs = map[request.Operation]*need{
	request.ListBuckets:    visible(nothing, "ListAllMyBuckets"), // each bucket is shown to those who may see it
	request.CreateBucket:   needOf(admin, nothing, "CreateBucket"),
	request.DeleteBucket:   needOf(admin, allowsAndDenies, "DeleteBucket"),
	request.HeadBucket:     visible(allowsAndDenies, "ListBucket"),
	"GetBucketLocation":    visible(allowsAndDenies, "GetBucketLocation"),
	"GetBucketTagging":     needOf(read|tagging, allowsAndDenies, "GetBucketTagging"),
	"PutBucketTagging":     needOf(tagging, allowsAndDenies, "PutBucketTagging"),
	"DeleteBucketTagging":  needOf(tagging, allowsAndDenies, "PutBucketTagging"),
	"GetBucketCors":        needOf(read, allowsAndDenies, "GetBucketCORS"),
	"PutBucketCors":        needOf(admin, allowsAndDenies, "PutBucketCORS"),
	"DeleteBucketCors":     needOf(admin, allowsAndDenies, "PutBucketCORS"),
	"GetBucketPolicy":      needOf(admin, onlyAdmins, "GetBucketPolicy"),
	"PutBucketPolicy":      needOf(admin, onlyAdmins, "PutBucketPolicy"),
	"DeleteBucketPolicy":   needOf(admin, onlyAdmins, "DeleteBucketPolicy"),
	"GetBucketVersioning":  needOf(read, allowsAndDenies, "GetBucketVersioning"),
	"GetBucketAcl":         needOf(read, allowsAndDenies, "GetBucketAcl"),
	"PutBucketAcl":         needOf(admin, allowsAndDenies, "PutBucketAcl"),
	request.ListObjects:    needOf(list, allowsAndDenies, "ListBucket"),
	request.ListObjectsV2:  needOf(list, allowsAndDenies, "ListBucket"),
	"ListObjectVersions":   needOf(list, allowsAndDenies, "ListBucketVersions"),
	"ListMultipartUploads": needOf(list|write, allowsAndDenies, "ListBucketMultipartUploads"),

	request.ListTagsForResource: alsoDeniedBy("ListTagsForResource", needOf(read|tagging, allowsAndDenies, "GetBucketTagging")),
	request.TagResource:         alsoDeniedBy("TagResource", needOf(tagging, allowsAndDenies, "PutBucketTagging")),
	request.UntagResource:       alsoDeniedBy("UntagResource", needOf(tagging, allowsAndDenies, "PutBucketTagging")),

	request.GetObject:               needOf(read, allowsAndDenies, "GetObject"),
	request.HeadObject:              needOf(read, allowsAndDenies, "GetObject"),
	"GetObjectAttributes":           needOf(read, allowsAndDenies, "GetObject GetObjectAttributes"),
	request.PutObject:               needOf(write, allowsAndDenies, "PutObject"),
	request.PostObject:              needOf(write, allowsAndDenies, "PutObject"),
	request.CopyObject:              needOf(write, allowsAndDenies, "PutObject"),
	request.DeleteObject:            needOf(write, allowsAndDenies, "DeleteObject"),
	"DeleteObjects":                 needOf(write, allowsAndDenies, "DeleteObject"),
	"CreateMultipartUpload":         needOf(write, allowsAndDenies, "PutObject"),
	request.UploadPart:              needOf(write, allowsAndDenies, "PutObject"),
	request.UploadPartCopy:          needOf(write, allowsAndDenies, "PutObject"),
	request.CompleteMultipartUpload: needOf(write, allowsAndDenies, "PutObject"),
	request.AbortMultipartUpload:    needOf(write, allowsAndDenies, "AbortMultipartUpload"),
	request.ListParts:               needOf(read|write, allowsAndDenies, "ListMultipartUploadParts"),
	"GetObjectAcl":                  needOf(read, allowsAndDenies, "GetObjectAcl"),
	"PutObjectAcl":                  needOf(write, allowsAndDenies, "PutObjectAcl"),
	GrantToOthers:                   needOf(admin, allowsAndDenies, "PutObjectAcl"),
	"GetObjectTagging":              needOf(read|tagging, allowsAndDenies, "GetObjectTagging"),
	"PutObjectTagging":              needOf(tagging, allowsAndDenies, "PutObjectTagging"),
	"DeleteObjectTagging":           needOf(tagging, allowsAndDenies, "DeleteObjectTagging"),

	"GetObjectRetention":              ofNamed(needOf(read, allowsAndDenies, "GetObjectRetention")),
	"PutObjectRetention":              ofNamed(needOf(write, onlyDenies, "PutObjectRetention")),
	"GetObjectLegalHold":              ofNamed(needOf(read, allowsAndDenies, "GetObjectLegalHold")),
	"PutObjectLegalHold":              ofNamed(needOf(write, onlyDenies, "PutObjectLegalHold")),
	LiftLegalHold:                     needOf(admin, onlyDenies, "PutObjectLegalHold"),
	BypassGovernance:                  needOf(admin, onlyDenies, "BypassGovernanceRetention"),
	"PutBucketVersioning":             needOf(admin, onlyDenies, "PutBucketVersioning"),
	"PutObjectLockConfiguration":      needOf(admin, onlyDenies, "PutBucketObjectLockConfiguration"),
	"PutBucketLifecycleConfiguration": needOf(admin, onlyDenies, "PutLifecycleConfiguration"),
	"PreviewLifecycle":                needOf(admin, onlyDenies, "PutLifecycleConfiguration"),
	"GetBucketQuota":                  needOf(read|write, onlyDenies, "GetBucketQuota"),
	// No policy gives these. A user with s3:* on its bucket must not raise its own quota.
	"PutBucketQuota": needOf(admin, onlyAdmins, "PutBucketQuota"),
	"PreviewRewind":  needOf(admin, onlyAdmins, "RewindBucket"),
	"ExplainAccess":  needOf(admin, onlyAdmins, "GetBucketPolicy"),
	"RewindBucket":   needOf(admin, onlyAdmins, "RewindBucket"),
	// The setting changes which keys a policy's statements cover.
	"GetBucketLeadingSlash": needOf(admin, onlyAdmins, "GetBucketPolicy"),
	"PutBucketLeadingSlash": needOf(admin, onlyAdmins, "PutBucketPolicy"),

	"GetBucketAbac":                              needOf(read, onlyDenies, "GetBucketAbac"),
	"GetBucketDefaultStorageClass":               needOf(read, onlyDenies, "GetBucketDefaultStorageClass"),
	"GetBucketAccelerateConfiguration":           needOf(read, onlyDenies, "GetAccelerateConfiguration", "GetBucketAccelerateConfiguration"),
	"GetBucketAnalyticsConfiguration":            needOf(read, onlyDenies, "GetAnalyticsConfiguration", "GetBucketAnalyticsConfiguration"),
	"GetBucketEncryption":                        needOf(read, onlyDenies, "GetEncryptionConfiguration", "GetBucketEncryption"),
	"GetBucketIntelligentTieringConfiguration":   needOf(read, onlyDenies, "GetIntelligentTieringConfiguration", "GetBucketIntelligentTieringConfiguration"),
	"GetBucketInventoryConfiguration":            needOf(read, onlyDenies, "GetInventoryConfiguration", "GetBucketInventoryConfiguration"),
	"GetBucketLifecycleConfiguration":            needOf(read, onlyDenies, "GetLifecycleConfiguration", "GetBucketLifecycleConfiguration"),
	"GetBucketLogging":                           needOf(read, onlyDenies, "GetBucketLogging"),
	"GetBucketMetricsConfiguration":              needOf(read, onlyDenies, "GetMetricsConfiguration", "GetBucketMetricsConfiguration"),
	"GetBucketNotificationConfiguration":         needOf(read, onlyDenies, "GetBucketNotification", "GetBucketNotificationConfiguration"),
	"GetBucketOwnershipControls":                 needOf(read, onlyDenies, "GetBucketOwnershipControls"),
	"GetBucketPolicyStatus":                      needOf(read, onlyDenies, "GetBucketPolicyStatus"),
	"GetBucketReplication":                       needOf(read, onlyDenies, "GetReplicationConfiguration", "GetBucketReplication"),
	"GetBucketRequestPayment":                    needOf(read, onlyDenies, "GetBucketRequestPayment"),
	"GetBucketWebsite":                           needOf(read, onlyDenies, "GetBucketWebsite"),
	"GetObjectLockConfiguration":                 needOf(read, onlyDenies, "GetBucketObjectLockConfiguration", "GetObjectLockConfiguration"),
	"GetPublicAccessBlock":                       needOf(read, onlyDenies, "GetBucketPublicAccessBlock", "GetPublicAccessBlock"),
	"ListBucketAnalyticsConfigurations":          needOf(read, onlyDenies, "GetAnalyticsConfiguration", "ListBucketAnalyticsConfigurations"),
	"ListBucketIntelligentTieringConfigurations": needOf(read, onlyDenies, "GetIntelligentTieringConfiguration", "ListBucketIntelligentTieringConfigurations"),
	"ListBucketInventoryConfigurations":          needOf(read, onlyDenies, "GetInventoryConfiguration", "ListBucketInventoryConfigurations"),
	"ListBucketMetricsConfigurations":            needOf(read, onlyDenies, "GetMetricsConfiguration", "ListBucketMetricsConfigurations"),

	"PutBucketNotificationConfiguration": needOf(admin, onlyDenies, "PutBucketNotification"),
	"PutBucketAbac":                      needOf(admin, onlyDenies, "PutBucketAbac"),
	"PutBucketAccelerateConfiguration":   needOf(admin, onlyDenies, "PutAccelerateConfiguration"),
	"PutBucketDefaultStorageClass":       needOf(admin, onlyDenies, "PutBucketDefaultStorageClass"),
	"PutBucketLogging":                   needOf(admin, onlyDenies, "PutBucketLogging"),
	"PutBucketRequestPayment":            needOf(admin, onlyDenies, "PutBucketRequestPayment"),

	"DeleteBucketEncryption":        needOf(admin, onlyDenies, "PutEncryptionConfiguration", "DeleteBucketEncryption"),
	"DeleteBucketLifecycle":         needOf(admin, onlyDenies, "PutLifecycleConfiguration", "DeleteBucketLifecycle"),
	"DeleteBucketOwnershipControls": needOf(admin, onlyDenies, "PutBucketOwnershipControls", "DeleteBucketOwnershipControls"),
	"DeleteBucketReplication":       needOf(admin, onlyDenies, "PutReplicationConfiguration", "DeleteBucketReplication"),
	"DeleteBucketWebsite":           needOf(admin, onlyDenies, "DeleteBucketWebsite"),
	"DeletePublicAccessBlock":       needOf(admin, onlyDenies, "PutBucketPublicAccessBlock", "DeletePublicAccessBlock"),
	"PutBucketEncryption":           needOf(admin, onlyDenies, "PutEncryptionConfiguration"),
	"PutBucketOwnershipControls":    needOf(admin, onlyDenies, "PutBucketOwnershipControls"),
	"PutBucketWebsite":              needOf(admin, onlyDenies, "PutBucketWebsite"),
	"PutPublicAccessBlock":          needOf(admin, onlyDenies, "PutBucketPublicAccessBlock", "PutPublicAccessBlock"),
}

// versionActions are AWS's actions for requests that name a version.
var versionActions = map[request.Operation]string{
	request.GetObject: "GetObjectVersion", request.HeadObject: "GetObjectVersion", request.DeleteObject: "DeleteObjectVersion",
	"GetObjectAttributes": "GetObjectVersion GetObjectVersionAttributes", "GetObjectAcl": "GetObjectVersionAcl", "PutObjectAcl": "PutObjectVersionAcl",
	GrantToOthers:      "PutObjectVersionAcl",
	"GetObjectTagging": "GetObjectVersionTagging", "PutObjectTagging": "PutObjectVersionTagging", "DeleteObjectTagging": "DeleteObjectVersionTagging",
}

// versionNeeds are for a bucket without versions. The only version there is the object itself, so the plain action counts, too.
// historyNeeds are for a bucket that keeps versions. Making its objects public does not publish their past, and Write destroys nothing.
var versionNeeds, historyNeeds = func() (plain, kept map[request.Operation]*need) {
	plain, kept = map[request.Operation]*need{}, map[request.Operation]*need{}
	for op, way := range versionActions {
		n := *needs[op]
		plain[op] = &need{rights: n.rights, reach: n.reach, ways: [][]action{n.ways[0], named(way)}}
		kept[op] = &need{rights: n.rights, reach: n.reach, ways: [][]action{named(way)}, denied: n.ways[0], named: true}
	}
	kept[request.DeleteObject].rights = admin
	kept["ListObjectVersions"] = ofNamed(needOf(list, allowsAndDenies, "ListBucketVersions"))
	return plain, kept
}()
