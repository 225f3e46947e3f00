package s3

import (
	"weed/s3/checksum"
	"weed/s3/request"
	"weed/s3/xmlbody"
)

// An operation is how one is served.
type operation struct {
	serve    func(*call) error
	check    func(*call) error // what serve refuses before it reads the content, for clients that ask first; may be nil
	document int64             // how many bytes of XML or JSON the body may have; 0 if it is no document
	unsigned bool              // the header has no signature: serve finds out who asks
	judges   bool              // the handler asks for rights itself, because they depend on more than bucket and key
	frequent bool              // it may be judged by remembered settings, and its handler uses the store from one goroutine
	confirms lateFacts         // the handler calls confirm when it knows these
	sums     checksum.Set      // that its body computes in any case
}

// operations are those that this server does. Everything else that the service model knows is refused by name.
var operations map[request.Operation]operation

func init() { // handlers look at it, too
	operations = map[request.Operation]operation{
		request.Preflight:  {serve: (*call).preflight, unsigned: true},
		request.PostObject: {serve: (*call).postObject, unsigned: true},

		request.ListBuckets:   {serve: (*call).listBuckets, judges: true},
		request.CreateBucket:  {serve: (*call).createBucket, document: xmlbody.MaxConfigBytes},
		request.HeadBucket:    {serve: (*call).headBucket},
		request.DeleteBucket:  {serve: (*call).deleteBucket},
		"GetBucketLocation":   {serve: (*call).getBucketLocation},
		"GetBucketTagging":    {serve: (*call).getBucketTagging},
		"PutBucketTagging":    {serve: (*call).putBucketTagging, document: xmlbody.MaxConfigBytes},
		"DeleteBucketTagging": {serve: (*call).deleteBucketTagging},
		"GetBucketCors":       {serve: (*call).getBucketCORS},
		"PutBucketCors":       {serve: (*call).putBucketCORS, document: xmlbody.MaxConfigBytes},
		"DeleteBucketCors":    {serve: (*call).deleteBucketCORS},
		"GetBucketPolicy":     {serve: (*call).getBucketPolicy},
		"PutBucketPolicy":     {serve: (*call).putBucketPolicy, document: xmlbody.MaxConfigBytes},
		"DeleteBucketPolicy":  {serve: (*call).deleteBucketPolicy},

		request.ListObjects:   {serve: (*call).listObjects, frequent: true},
		request.ListObjectsV2: {serve: (*call).listObjects, frequent: true},
		"ListObjectVersions":  {serve: (*call).listVersions},

		request.PutObject:     {serve: (*call).putObject, check: (*call).checkPut, sums: stored, frequent: true},
		request.CopyObject:    {serve: (*call).copyObject},
		request.GetObject:     {serve: (*call).getObject, confirms: ofObject, frequent: true},
		request.HeadObject:    {serve: (*call).getObject, confirms: ofObject, frequent: true},
		"GetObjectAttributes": {serve: (*call).getObjectAttributes, confirms: ofObject},
		request.DeleteObject:  {serve: (*call).deleteObject, frequent: true},
		"DeleteObjects":       {serve: (*call).deleteObjects, judges: true, document: xmlbody.MaxListBytes},
		"GetObjectTagging":    {serve: (*call).getObjectTagging, confirms: ofObject},
		"PutObjectTagging":    {serve: (*call).putObjectTagging, document: xmlbody.MaxConfigBytes, confirms: ofObject | ofBody},
		"DeleteObjectTagging": {serve: (*call).deleteObjectTagging, confirms: ofObject},

		"CreateMultipartUpload":         {serve: (*call).createUpload},
		request.UploadPart:              {serve: (*call).uploadPart, check: (*call).checkPart, frequent: true},
		request.UploadPartCopy:          {serve: (*call).uploadPartCopy},
		request.ListParts:               {serve: (*call).listParts},
		request.CompleteMultipartUpload: {serve: (*call).completeUpload, document: xmlbody.MaxListBytes},
		request.AbortMultipartUpload:    {serve: (*call).abortUpload},
		"ListMultipartUploads":          {serve: (*call).listUploads},

		"GetBucketVersioning":             {serve: (*call).getVersioning},
		"PutBucketVersioning":             {serve: (*call).putVersioning, document: xmlbody.MaxConfigBytes},
		"PreviewRewind":                   {serve: (*call).rewind},
		"RewindBucket":                    {serve: (*call).rewind},
		"GetObjectLockConfiguration":      {serve: (*call).getLockConfig},
		"PutObjectLockConfiguration":      {serve: (*call).putLockConfig, document: xmlbody.MaxConfigBytes},
		"GetObjectRetention":              {serve: (*call).getRetention},
		"PutObjectRetention":              {serve: (*call).putRetention, document: xmlbody.MaxConfigBytes, confirms: ofBody},
		"GetObjectLegalHold":              {serve: (*call).getLegalHold},
		"PutObjectLegalHold":              {serve: (*call).putLegalHold, document: xmlbody.MaxConfigBytes, confirms: ofBody},
		"GetBucketLifecycleConfiguration": {serve: (*call).getLifecycle},
		"PutBucketLifecycleConfiguration": {serve: (*call).putLifecycle, document: xmlbody.MaxLifecycleBytes},
		"DeleteBucketLifecycle":           {serve: (*call).deleteLifecycle},
		"PreviewLifecycle":                {serve: (*call).previewLifecycle, document: xmlbody.MaxLifecycleBytes},
		"GetBucketQuota":                  {serve: (*call).getQuota},
		"PutBucketQuota":                  {serve: (*call).putQuota, document: xmlbody.MaxConfigBytes},

		"GetBucketNotificationConfiguration": {serve: (*call).getNotification},
		"PutBucketNotificationConfiguration": {serve: (*call).putNotification, document: xmlbody.MaxConfigBytes},

		"GetBucketAcl":          {serve: (*call).getACL},
		"PutBucketAcl":          {serve: (*call).putBucketACL, document: xmlbody.MaxConfigBytes},
		"GetObjectAcl":          {serve: (*call).getACL, confirms: ofObject},
		"PutObjectAcl":          {serve: (*call).putObjectACL, document: xmlbody.MaxConfigBytes, confirms: ofObject},
		"ExplainAccess":         {serve: (*call).explain},
		"GetBucketPolicyStatus": {serve: (*call).getPolicyStatus},

		"GetPublicAccessBlock":          {serve: (*call).getPublicAccess},
		"PutPublicAccessBlock":          {serve: (*call).putPublicAccess, document: xmlbody.MaxConfigBytes},
		"DeletePublicAccessBlock":       {serve: (*call).deletePublicAccess},
		"GetBucketOwnershipControls":    {serve: (*call).getOwnership},
		"PutBucketOwnershipControls":    {serve: (*call).putOwnership, document: xmlbody.MaxConfigBytes},
		"DeleteBucketOwnershipControls": {serve: (*call).deleteOwnership},

		"GetBucketEncryption":    {serve: (*call).getEncryption},
		"PutBucketEncryption":    {serve: (*call).putEncryption, document: xmlbody.MaxConfigBytes},
		"DeleteBucketEncryption": {serve: (*call).deleteEncryption},

		"DeleteBucketReplication": {serve: (*call).removeUnset},
		"DeleteBucketWebsite":     {serve: (*call).removeUnset},
	}
	for op := range unsets {
		operations[op] = operation{serve: (*call).getUnset}
	}
}
