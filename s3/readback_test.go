package s3

import (
	"cmp"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"testing"

	"weed/internal/meta/format"
	"weed/s3/internal/arg"
	"weed/s3/request"
)

// TestWhatWasSetReadsBack sends the same requests before and after the format of the store is raised.
func TestWhatWasSetReadsBack(t *testing.T) {
	const arn = "arn:aws:kms:us-east-1:111122223333:key/k"
	g := encrypting(t)
	do := func(method, target, body string, headers ...string) *answer {
		t.Helper()
		return g.as(rootKey, method, "/held"+target, body, headers...).want(http.StatusOK, "")
	}
	do("PUT", "", "", "x-amz-bucket-object-lock-enabled: true")
	asked := []string{arg.Encryption + ": aws:kms", arg.KMSKeyID + ": " + arn, arg.BucketKey + ": true", arg.LockHold + ": OFF"}
	for _, want := range []struct{ id, bucketKey, hold string }{{}, {arn, "true", "OFF"}} {
		key := []string{arg.KMSKeyID + ": " + cmp.Or(want.id, "k"), arg.BucketKey + ": " + want.bucketKey}
		off := arg.LockHold + ": " + want.hold
		do("PUT", "/asked", "1", asked...).has(key...)
		do("HEAD", "/asked", "").has(key...).has(off)
		do("POST", "/asked?uploads", "", asked...).has(key...)

		do("PUT", "?encryption", "<ServerSideEncryptionConfiguration><Rule><ApplyServerSideEncryptionByDefault><SSEAlgorithm>aws:kms</SSEAlgorithm><KMSMasterKeyID>"+
			arn+"</KMSMasterKeyID></ApplyServerSideEncryptionByDefault><BucketKeyEnabled>true</BucketKeyEnabled></Rule></ServerSideEncryptionConfiguration>")
		do("GET", "?encryption", "").want(http.StatusOK, "<BucketKeyEnabled>true")
		do("PUT", "/default", "1").has(key...)
		do("PUT", "/inherits", "1", asked[:2]...).has(key...)
		do("PUT", "/declines", "1", asked[0], arg.BucketKey+": false").has(arg.BucketKey + ": ")
		do("GET", "/default", "").has(key...).has(arg.LockHold + ": ")
		do("PUT", "/default?legal-hold", "<LegalHold><Status>ON</Status></LegalHold>")
		do("HEAD", "/default", "").has(arg.LockHold + ": ON")
		do("PUT", "/default?legal-hold", "<LegalHold><Status>OFF</Status></LegalHold>")
		do("HEAD", "/default", "").has(key...).has(off)

		if err := format.Raise(t.Context(), g.store, g.store); err != nil {
			t.Fatal(err)
		}
	}
}

// TestEverySettingAndHeaderReadsBack has a row for each operation that sets something, and for each header that describes an object.
func TestEverySettingAndHeaderReadsBack(t *testing.T) {
	const arn = "arn:aws:kms:us-east-1:111122223333:key/k"
	g := encrypting(t)
	do := func(method, target, body string, headers ...string) *answer {
		t.Helper()
		a := g.as(rootKey, method, "/all"+target, body, headers...)
		if a.status >= 300 {
			t.Errorf("%s: %s", a.asked, a.body)
		}
		return a
	}
	// el returns an element. A name with slashes is a nest of elements.
	versioning := el("VersioningConfiguration", el("Status", "Enabled"), el("MfaDelete", "Disabled"))
	encryption := func(byDefault, bucketKey, blocked string) string {
		return el("ServerSideEncryptionConfiguration/Rule", el("ApplyServerSideEncryptionByDefault", byDefault), el("BucketKeyEnabled", bucketKey),
			el("BlockedEncryptionTypes/EncryptionType", blocked))
	}
	blocksNone := encryption(el("SSEAlgorithm", "AES256"), "false", "NONE")

	do("PUT", "", el("CreateBucketConfiguration/LocationConstraint", "eu-west-1"), "x-amz-bucket-object-lock-enabled: true", "x-amz-object-ownership: ObjectWriter")
	do("GET", "?location", "").want(http.StatusOK, ">eu-west-1<")
	do("GET", "?ownershipControls", "").want(http.StatusOK, ">ObjectWriter<")
	for target, document := range map[string]string{"?versioning": versioning, "?encryption": blocksNone} {
		if do("PUT", target, document); regexp.MustCompile("MfaDelete|NONE").MatchString(do("GET", target, "").body) {
			t.Errorf("%s has stored a numbered field before the format was raised", target)
		}
	}
	do("DELETE", "?encryption", "")
	if err := format.Raise(t.Context(), g.store, g.store); err != nil {
		t.Fatal(err)
	}

	until := g.time().AddDate(1, 0, 0).UTC().Format("2006-01-02T15:04:05.000Z")
	headers := []string{
		"Content-Type: text/plain; charset=utf-8", "Cache-Control: no-cache", `Content-Disposition: attachment; filename="a"`, "Content-Encoding: gzip",
		"Content-Language: de", "Expires: Thu, 01 Jan 2099 00:00:00 GMT", "x-amz-meta-name: A b", arg.Redirect + ": /other", "x-amz-storage-class: STANDARD_IA",
		arg.LockMode + ": GOVERNANCE", arg.LockUntil + ": " + until, arg.LockHold + ": OFF",
		arg.Encryption + ": aws:kms", arg.KMSKeyID + ": " + arn, arg.BucketKey + ": true",
	}
	const context, checksum = arg.KMSContext + ": eyJhIjoiYiJ9", "x-amz-checksum-crc32: g9zvtw=="
	asked := append([]string{context, "x-amz-tagging: a=b", "x-amz-acl: public-read"}, headers...)
	do("PUT", "/put", "1", append([]string{checksum}, asked...)...).has(context, checksum)
	do("HEAD", "/put", "", "x-amz-checksum-mode: ENABLED").has(checksum, "x-amz-checksum-type: FULL_OBJECT")
	do("PUT", "/plain", "1")
	do("PUT", "/copy", "", append([]string{"x-amz-copy-source: all/plain", "x-amz-metadata-directive: REPLACE", "x-amz-tagging-directive: REPLACE"}, asked...)...).has(context)
	upload := "/parts?uploadId=" + regexp.MustCompile(`<UploadId>(.*)</UploadId>`).FindStringSubmatch(do("POST", "/parts?uploads", "", asked...).has(context).body)[1]
	etag := do("PUT", upload+"&partNumber=1", "1").header.Get("ETag")
	do("POST", upload, el("CompleteMultipartUpload/Part", el("PartNumber", "1"), el("ETag", etag)))
	tag := el("Tag", el("Key", "a"), el("Value", "b"))
	for _, key := range []string{"/put", "/copy", "/parts"} {
		do("HEAD", key, "").has(headers...)
		do("GET", key, "").has(headers...).has("x-amz-tagging-count: 1")
		do("GET", key+"?tagging", "").want(http.StatusOK, tag)
		do("GET", key+"?acl", "").want(http.StatusOK, "AllUsers</URI></Grantee><Permission>READ<")
	}

	cors := func(allowedHeader string, more ...string) string {
		return el("CORSConfiguration/CORSRule", el("ID", "r"), allowedHeader, el("AllowedMethod", "GET"), el("AllowedOrigin", "*"), strings.Join(more, ""))
	}
	lifecycle := func(filter string, actions ...string) string {
		return el("LifecycleConfiguration/Rule", el("ID", "r"), filter, el("Status", "Disabled"), strings.Join(actions, ""))
	}
	retention := func(period string) string {
		return el("ObjectLockConfiguration", el("ObjectLockEnabled", "Enabled"), el("Rule/DefaultRetention", el("Mode", "GOVERNANCE"), period))
	}
	acl := do("GET", "/put?acl", "").body
	decoration := regexp.MustCompile(`<\?xml.*\n| xmlns="[^"]*"`)
	tested := map[request.Operation]bool{}
	for _, row := range []struct{ target, document string }{
		{"?tagging", el("Tagging/TagSet", tag, el("Tag", el("Key", "empty"), el("Value")))},
		{"?cors", cors("")},
		{"?cors", cors("", el("MaxAgeSeconds", "0"))},
		{"?cors", cors(el("AllowedHeader", "X-Name"), el("ExposeHeader", "ETag"), el("MaxAgeSeconds", "5"))},
		{"?policy", `{"Version":"2012-10-17","Statement":[{"Effect":"Allow","Principal":{"AWS":"al"},"Action":"s3:GetObject","Resource":"arn:aws:s3:::all/*"}]}`},
		{"?acl", acl},
		{"/plain?acl", acl},
		{"/plain?tagging", el("Tagging/TagSet", tag)},
		{"/plain?retention", el("Retention", el("Mode", "GOVERNANCE"), el("RetainUntilDate", until))},
		{"/plain?legal-hold", el("LegalHold/Status", "ON")},
		{"/plain?legal-hold", el("LegalHold/Status", "OFF")},
		{"?versioning", versioning},
		{"?object-lock", retention(el("Days", "1"))},
		{"?object-lock", retention(el("Years", "1"))},
		{"?object-lock", el("ObjectLockConfiguration/ObjectLockEnabled", "Enabled")},
		{"?encryption", blocksNone},
		{"?encryption", encryption(el("SSEAlgorithm", "aws:kms")+el("KMSMasterKeyID", arn), "true", "SSE-C")},
		{"?lifecycle", lifecycle(el("Filter"), el("Expiration/ExpiredObjectDeleteMarker", "false"))},
		{"?lifecycle", lifecycle(el("Prefix"), el("Expiration/Days", "1"), el("AbortIncompleteMultipartUpload/DaysAfterInitiation", "2"))},
		{"?lifecycle", lifecycle(el("Filter/And", el("Prefix", "a"), tag, el("ObjectSizeGreaterThan", "0"), el("ObjectSizeLessThan", "9")),
			el("Expiration/Date", "2099-01-01T00:00:00.000Z"), el("NoncurrentVersionExpiration", el("NoncurrentDays", "1"), el("NewerNoncurrentVersions", "2")))},
		{"?website", el("WebsiteConfiguration", el("IndexDocument/Suffix", "i"), el("RoutingRules/RoutingRule/Redirect/ReplaceKeyPrefixWith"))},
		{"?ownershipControls", el("OwnershipControls/Rule/ObjectOwnership", "BucketOwnerPreferred")},
		{"?abac", el("AbacStatus/Status", "Disabled")},
		{"?accelerate", el("AccelerateConfiguration/Status", "Suspended")},
		{"?default-storage-class", el("DefaultStorageClassConfiguration/DefaultStorageClass", "STANDARD")},
		{"?logging", el("BucketLoggingStatus")},
		{"?requestPayment", el("RequestPaymentConfiguration/Payer", "BucketOwner")},
		{"?publicAccessBlock", el("PublicAccessBlockConfiguration", el("BlockPublicAcls", "true"), el("IgnorePublicAcls", "false"),
			el("BlockPublicPolicy", "false"), el("RestrictPublicBuckets", "true"))},
	} {
		do("PUT", row.target, row.document)
		if got, want := decoration.ReplaceAllString(do("GET", row.target, "").body, ""), decoration.ReplaceAllString(row.document, ""); got != want {
			t.Errorf("%s:\n got %s\nwant %s", row.target, got, want)
		}
		c, _ := request.Parse(*g.sign(nobody, "PUT", "/all"+row.target, ""), nil)
		tested[c.Op] = true
	}
	// Event rules need a target, and notification_test.go reads them back. AWS lacks the other two.
	elsewhere := []request.Operation{request.PutObject, "PutBucketNotificationConfiguration", "PutBucketQuota", "PutBucketLeadingSlash"}
	for op := range g.server.operations {
		if strings.HasPrefix(string(op), "Put") && !tested[op] && !slices.Contains(elsewhere, op) {
			t.Errorf("%s needs a row", op)
		}
	}
}

// el nests content in the elements of a path.
func el(path string, content ...string) string {
	text, names := strings.Join(content, ""), strings.Split(path, "/")
	for i := range names {
		name := names[len(names)-1-i]
		text = "<" + name + ">" + text + "</" + name + ">"
	}
	return text
}
