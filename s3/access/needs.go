package access

import "weed/s3/request"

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

// A need is what an operation takes: one of these rights, or all of these actions of a bucket policy.
type need struct {
	rights   right
	actions  []string // without "s3:"
	onBucket bool     // the resource is the bucket, and not a key in it
	anyKey   bool     // a right for some keys of the bucket is enough
}

// needs holds every operation that may be allowed. Admins may do all of them.
var needs = map[request.Operation]need{
	request.ListBuckets:    {rights: read | write | list | tagging, onBucket: true, anyKey: true}, // each bucket is shown to those who may see it
	request.CreateBucket:   {rights: admin, onBucket: true},
	request.DeleteBucket:   {rights: admin, actions: []string{"DeleteBucket"}, onBucket: true},
	request.HeadBucket:     {rights: read | write | list | tagging, actions: []string{"ListBucket"}, onBucket: true, anyKey: true},
	"GetBucketLocation":    {rights: read | write | list | tagging, actions: []string{"GetBucketLocation"}, onBucket: true, anyKey: true},
	"GetBucketTagging":     {rights: read | tagging, actions: []string{"GetBucketTagging"}, onBucket: true},
	"PutBucketTagging":     {rights: tagging, actions: []string{"PutBucketTagging"}, onBucket: true},
	"DeleteBucketTagging":  {rights: tagging, actions: []string{"PutBucketTagging"}, onBucket: true},
	"GetBucketCors":        {rights: read, actions: []string{"GetBucketCORS"}, onBucket: true},
	"PutBucketCors":        {rights: admin, actions: []string{"PutBucketCORS"}, onBucket: true},
	"DeleteBucketCors":     {rights: admin, actions: []string{"PutBucketCORS"}, onBucket: true},
	"GetBucketPolicy":      {rights: admin, actions: []string{"GetBucketPolicy"}, onBucket: true},
	"PutBucketPolicy":      {rights: admin, actions: []string{"PutBucketPolicy"}, onBucket: true},
	"DeleteBucketPolicy":   {rights: admin, actions: []string{"DeleteBucketPolicy"}, onBucket: true},
	"GetBucketVersioning":  {rights: read, actions: []string{"GetBucketVersioning"}, onBucket: true},
	"GetBucketAcl":         {rights: read, actions: []string{"GetBucketAcl"}, onBucket: true},
	"PutBucketAcl":         {rights: admin, actions: []string{"PutBucketAcl"}, onBucket: true},
	request.ListObjects:    {rights: list, actions: []string{"ListBucket"}, onBucket: true},
	request.ListObjectsV2:  {rights: list, actions: []string{"ListBucket"}, onBucket: true},
	"ListObjectVersions":   {rights: list, actions: []string{"ListBucketVersions"}, onBucket: true},
	"ListMultipartUploads": {rights: list | write, actions: []string{"ListBucketMultipartUploads"}, onBucket: true},

	request.GetObject:               {rights: read, actions: []string{"GetObject"}},
	request.HeadObject:              {rights: read, actions: []string{"GetObject"}},
	"GetObjectAttributes":           {rights: read, actions: []string{"GetObject", "GetObjectAttributes"}},
	request.PutObject:               {rights: write, actions: []string{"PutObject"}},
	request.PostObject:              {rights: write, actions: []string{"PutObject"}},
	request.CopyObject:              {rights: write, actions: []string{"PutObject"}},
	request.DeleteObject:            {rights: write, actions: []string{"DeleteObject"}},
	"DeleteObjects":                 {rights: write, actions: []string{"DeleteObject"}},
	"CreateMultipartUpload":         {rights: write, actions: []string{"PutObject"}},
	request.UploadPart:              {rights: write, actions: []string{"PutObject"}},
	request.UploadPartCopy:          {rights: write, actions: []string{"PutObject"}},
	request.CompleteMultipartUpload: {rights: write, actions: []string{"PutObject"}},
	request.AbortMultipartUpload:    {rights: write, actions: []string{"AbortMultipartUpload"}},
	request.ListParts:               {rights: read | write, actions: []string{"ListMultipartUploadParts"}},
	"GetObjectAcl":                  {rights: read, actions: []string{"GetObjectAcl"}},
	"PutObjectAcl":                  {rights: write, actions: []string{"PutObjectAcl"}},
	"GetObjectTagging":              {rights: read | tagging, actions: []string{"GetObjectTagging"}},
	"PutObjectTagging":              {rights: tagging, actions: []string{"PutObjectTagging"}},
	"DeleteObjectTagging":           {rights: tagging, actions: []string{"DeleteObjectTagging"}},
}

// Configurations that this server does not do, but answers for. No policy gives them to everybody.
func init() {
	for _, op := range []request.Operation{"GetBucketAccelerateConfiguration", "GetBucketLogging", "GetBucketNotificationConfiguration",
		"GetBucketRequestPayment", "GetBucketOwnershipControls", "GetBucketPolicyStatus", "GetBucketLifecycleConfiguration", "GetBucketEncryption",
		"GetBucketReplication", "GetBucketWebsite", "GetObjectLockConfiguration", "GetPublicAccessBlock",
		"GetBucketAnalyticsConfiguration", "GetBucketIntelligentTieringConfiguration", "GetBucketInventoryConfiguration", "GetBucketMetricsConfiguration",
		"ListBucketAnalyticsConfigurations", "ListBucketIntelligentTieringConfigurations", "ListBucketInventoryConfigurations", "ListBucketMetricsConfigurations"} {
		needs[op] = need{rights: read, onBucket: true}
	}
	for _, op := range []request.Operation{"DeleteBucketEncryption", "DeleteBucketLifecycle", "DeleteBucketReplication", "DeleteBucketWebsite",
		"DeletePublicAccessBlock", "PutPublicAccessBlock", "PutBucketOwnershipControls", "DeleteBucketOwnershipControls"} {
		needs[op] = need{rights: admin, onBucket: true}
	}
	for op, n := range needs {
		for _, action := range n.ofUser(op).actions {
			policyActions[action] = actionKind{n.onBucket, n.actions == nil}
		}
	}
}

// Allowed reports whether who may do op. Policy is the bucket's, or nil. Key is that of the object; for a listing it is the
// prefix that is asked for. A copy also needs GetObject on its source, and DeleteObjects asks for each of its keys.
func Allowed(who *Identity, policy *Policy, op request.Operation, bucket, key string) bool {
	n, known := needs[op]
	if !known {
		return false
	}
	own := silent
	if who.policy != nil {
		own = who.policy.judge(n.ofUser(op), bucket, key)
	}
	if op == "GetBucketPolicy" || op == "PutBucketPolicy" || op == "DeleteBucketPolicy" { // with which a user could raise its own rights
		return own != denied && who.may(admin, bucket, key, false)
	}
	switch max(own, policy.judge(&n, bucket, key)) {
	case allowed:
		return true
	case denied:
		return false
	}
	return who.may(n.rights|admin, bucket, key, n.anyKey)
}

// ofUser returns the need as the policy of a user meets it. That can also name the operations that no bucket gives to everybody.
func (n need) ofUser(op request.Operation) *need {
	switch {
	case op == request.ListBuckets:
		n.actions = []string{"ListAllMyBuckets"}
	case n.actions == nil:
		n.actions = []string{string(op)}
	}
	return &n
}
