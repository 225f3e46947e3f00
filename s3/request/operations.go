package request

// An Operation is the name that the service model gives it. Two are not in the model: PostObject, an upload by an HTML
// form, and Preflight, a browser's question before a request to another origin.
type Operation string

// Operations on objects and buckets without a subresource, and those that requests are told apart by in code. The others
// are in the table below; a server that does them names them by their text.
const (
	ListBuckets             Operation = "ListBuckets"
	CreateBucket            Operation = "CreateBucket"
	DeleteBucket            Operation = "DeleteBucket"
	HeadBucket              Operation = "HeadBucket"
	ListObjects             Operation = "ListObjects"
	ListObjectsV2           Operation = "ListObjectsV2"
	PostObject              Operation = "PostObject"
	PutObject               Operation = "PutObject"
	CopyObject              Operation = "CopyObject"
	GetObject               Operation = "GetObject"
	HeadObject              Operation = "HeadObject"
	DeleteObject            Operation = "DeleteObject"
	UploadPart              Operation = "UploadPart"
	UploadPartCopy          Operation = "UploadPartCopy"
	ListParts               Operation = "ListParts"
	CompleteMultipartUpload Operation = "CompleteMultipartUpload"
	AbortMultipartUpload    Operation = "AbortMultipartUpload"
	WriteGetObjectResponse  Operation = "WriteGetObjectResponse"
	Preflight               Operation = "Preflight"
)

type target byte

const (
	service target = iota
	bucket
	object
)

// A row is an operation on a subresource. Of two that differ in a parameter, the one that needs it stands first.
type row struct {
	op     Operation
	method string
	on     target
	with   string // parameter that must be there, or ""
}

// subresources are all that the service model knows, by the parameter that names them.
var subresources = map[string][]row{
	"abac":                    {{"GetBucketAbac", "GET", bucket, ""}, {"PutBucketAbac", "PUT", bucket, ""}},
	"accelerate":              {{"GetBucketAccelerateConfiguration", "GET", bucket, ""}, {"PutBucketAccelerateConfiguration", "PUT", bucket, ""}},
	"acl":                     {{"GetBucketAcl", "GET", bucket, ""}, {"PutBucketAcl", "PUT", bucket, ""}, {"GetObjectAcl", "GET", object, ""}, {"PutObjectAcl", "PUT", object, ""}},
	"analytics":               {{"DeleteBucketAnalyticsConfiguration", "DELETE", bucket, ""}, {"GetBucketAnalyticsConfiguration", "GET", bucket, "id"}, {"ListBucketAnalyticsConfigurations", "GET", bucket, ""}, {"PutBucketAnalyticsConfiguration", "PUT", bucket, ""}},
	"annotation":              {{"DeleteObjectAnnotation", "DELETE", object, ""}, {"GetObjectAnnotation", "GET", object, "annotationName"}, {"ListObjectAnnotations", "GET", object, ""}, {"PutObjectAnnotation", "PUT", object, ""}},
	"attributes":              {{"GetObjectAttributes", "GET", object, ""}},
	"cors":                    {{"DeleteBucketCors", "DELETE", bucket, ""}, {"GetBucketCors", "GET", bucket, ""}, {"PutBucketCors", "PUT", bucket, ""}},
	"default-storage-class":   {{"GetBucketDefaultStorageClass", "GET", bucket, ""}, {"PutBucketDefaultStorageClass", "PUT", bucket, ""}},
	"delete":                  {{"DeleteObjects", "POST", bucket, ""}},
	"encryption":              {{"DeleteBucketEncryption", "DELETE", bucket, ""}, {"GetBucketEncryption", "GET", bucket, ""}, {"PutBucketEncryption", "PUT", bucket, ""}, {"UpdateObjectEncryption", "PUT", object, ""}},
	"intelligent-tiering":     {{"DeleteBucketIntelligentTieringConfiguration", "DELETE", bucket, ""}, {"GetBucketIntelligentTieringConfiguration", "GET", bucket, "id"}, {"ListBucketIntelligentTieringConfigurations", "GET", bucket, ""}, {"PutBucketIntelligentTieringConfiguration", "PUT", bucket, ""}},
	"inventory":               {{"DeleteBucketInventoryConfiguration", "DELETE", bucket, ""}, {"GetBucketInventoryConfiguration", "GET", bucket, "id"}, {"ListBucketInventoryConfigurations", "GET", bucket, ""}, {"PutBucketInventoryConfiguration", "PUT", bucket, ""}},
	"legal-hold":              {{"GetObjectLegalHold", "GET", object, ""}, {"PutObjectLegalHold", "PUT", object, ""}},
	"lifecycle":               {{"DeleteBucketLifecycle", "DELETE", bucket, ""}, {"GetBucketLifecycleConfiguration", "GET", bucket, ""}, {"PutBucketLifecycleConfiguration", "PUT", bucket, ""}},
	"location":                {{"GetBucketLocation", "GET", bucket, ""}},
	"logging":                 {{"GetBucketLogging", "GET", bucket, ""}, {"PutBucketLogging", "PUT", bucket, ""}},
	"metadataAnnotationTable": {{"UpdateBucketMetadataAnnotationTableConfiguration", "PUT", bucket, ""}},
	"metadataConfiguration":   {{"DeleteBucketMetadataConfiguration", "DELETE", bucket, ""}, {"GetBucketMetadataConfiguration", "GET", bucket, ""}, {"CreateBucketMetadataConfiguration", "POST", bucket, ""}},
	"metadataInventoryTable":  {{"UpdateBucketMetadataInventoryTableConfiguration", "PUT", bucket, ""}},
	"metadataJournalTable":    {{"UpdateBucketMetadataJournalTableConfiguration", "PUT", bucket, ""}},
	"metadataTable":           {{"DeleteBucketMetadataTableConfiguration", "DELETE", bucket, ""}, {"GetBucketMetadataTableConfiguration", "GET", bucket, ""}, {"CreateBucketMetadataTableConfiguration", "POST", bucket, ""}},
	"metrics":                 {{"DeleteBucketMetricsConfiguration", "DELETE", bucket, ""}, {"GetBucketMetricsConfiguration", "GET", bucket, "id"}, {"ListBucketMetricsConfigurations", "GET", bucket, ""}, {"PutBucketMetricsConfiguration", "PUT", bucket, ""}},
	"notification":            {{"GetBucketNotificationConfiguration", "GET", bucket, ""}, {"PutBucketNotificationConfiguration", "PUT", bucket, ""}},
	"object-lock":             {{"GetObjectLockConfiguration", "GET", bucket, ""}, {"PutObjectLockConfiguration", "PUT", bucket, ""}},
	"ownershipControls":       {{"DeleteBucketOwnershipControls", "DELETE", bucket, ""}, {"GetBucketOwnershipControls", "GET", bucket, ""}, {"PutBucketOwnershipControls", "PUT", bucket, ""}},
	"part":                    {{"GetPart", "GET", object, ""}},
	"policy":                  {{"DeleteBucketPolicy", "DELETE", bucket, ""}, {"GetBucketPolicy", "GET", bucket, ""}, {"PutBucketPolicy", "PUT", bucket, ""}},
	"policyStatus":            {{"GetBucketPolicyStatus", "GET", bucket, ""}},
	"publicAccessBlock":       {{"DeletePublicAccessBlock", "DELETE", bucket, ""}, {"GetPublicAccessBlock", "GET", bucket, ""}, {"PutPublicAccessBlock", "PUT", bucket, ""}},
	"renameObject":            {{"RenameObject", "PUT", object, ""}},
	"replication":             {{"DeleteBucketReplication", "DELETE", bucket, ""}, {"GetBucketReplication", "GET", bucket, ""}, {"PutBucketReplication", "PUT", bucket, ""}},
	"requestPayment":          {{"GetBucketRequestPayment", "GET", bucket, ""}, {"PutBucketRequestPayment", "PUT", bucket, ""}},
	"restore":                 {{"RestoreObject", "POST", object, ""}},
	"retention":               {{"GetObjectRetention", "GET", object, ""}, {"PutObjectRetention", "PUT", object, ""}},
	"select":                  {{"SelectObjectContent", "POST", object, ""}},
	"session":                 {{"CreateSession", "GET", bucket, ""}},
	"tagging":                 {{"DeleteBucketTagging", "DELETE", bucket, ""}, {"GetBucketTagging", "GET", bucket, ""}, {"PutBucketTagging", "PUT", bucket, ""}, {"DeleteObjectTagging", "DELETE", object, ""}, {"GetObjectTagging", "GET", object, ""}, {"PutObjectTagging", "PUT", object, ""}},
	"torrent":                 {{"GetObjectTorrent", "GET", object, ""}},
	"uploads":                 {{"ListMultipartUploads", "GET", bucket, ""}, {"CreateMultipartUpload", "POST", object, ""}},
	"versioning":              {{"GetBucketVersioning", "GET", bucket, ""}, {"PutBucketVersioning", "PUT", bucket, ""}},
	"versions":                {{"ListObjectVersions", "GET", bucket, ""}},
	"website":                 {{"DeleteBucketWebsite", "DELETE", bucket, ""}, {"GetBucketWebsite", "GET", bucket, ""}, {"PutBucketWebsite", "PUT", bucket, ""}},
}

// ownSubresources are this server's additions to the service model.
var ownSubresources = map[string][]row{
	"explain":           {{"ExplainAccess", "GET", bucket, ""}},
	"leading-slash":     {{"GetBucketLeadingSlash", "GET", bucket, ""}, {"PutBucketLeadingSlash", "PUT", bucket, ""}},
	"lifecycle-preview": {{"PreviewLifecycle", "POST", bucket, ""}},
	"quota":             {{"GetBucketQuota", "GET", bucket, ""}, {"PutBucketQuota", "PUT", bucket, ""}},
	"rewind":            {{"PreviewRewind", "GET", bucket, ""}, {"RewindBucket", "POST", bucket, ""}},
}

// rowsOf returns the operations on a subresource, or nil for any other parameter.
func rowsOf(parameter string) []row {
	if rows := subresources[parameter]; rows != nil {
		return rows
	}
	return ownSubresources[parameter]
}

// parameters are those of the service model that say how, not what, and those of signatures.
var parameters = map[string]bool{
	"annotation-prefix": true, "annotationName": true, "bucket-region": true, "continuation-token": true, "delimiter": true,
	"encoding-type": true, "fetch-owner": true, "id": true, "key-marker": true, "list-type": true, "marker": true,
	"max-annotation-results": true, "max-buckets": true, "max-directory-buckets": true, "max-keys": true, "max-parts": true,
	"max-uploads": true, "part-number-marker": true, "partNumber": true, "prefix": true, "response-cache-control": true,
	"response-content-disposition": true, "response-content-encoding": true, "response-content-language": true,
	"response-content-type": true, "response-expires": true, "select-type": true, "start-after": true, "upload-id-marker": true,
	"uploadId": true, "version-id-marker": true, "versionId": true,

	"AWSAccessKeyId": true, "Signature": true, "Expires": true, "content-type": true, "content-md5": true,
	"x-id": true, // SDKs name the operation in it, for their own logs
}
