package access

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"weed/s3/request"
)

func userWith(t *testing.T, effect, name string, grants ...string) *Identity {
	t.Helper()
	p, err := ReadUserPolicy(fmt.Appendf(nil, `{"Statement": {"Effect": %q, "Action": %q, "Resource": "*"}}`, effect, name))
	if err != nil {
		t.Fatal(err)
	}
	who, err := NewIdentity("user", grants, p)
	if err != nil {
		t.Fatal(err)
	}
	return who
}

// allowedOps returns the operations that somebody may do, in order.
func allowedOps(who *Identity, p *Policy) (ops []string) {
	for op := range needs {
		if Allowed(who, p, op, "photos", "") {
			ops = append(ops, string(op))
		}
	}
	slices.Sort(ops)
	return ops
}

func TestActionsOfAWSAndAliases(t *testing.T) {
	for name, want := range map[string]string{
		"s3:GetLifecycleConfiguration":       "GetBucketLifecycleConfiguration",
		"s3:GetBucketLifecycleConfiguration": "GetBucketLifecycleConfiguration",
		"s3:PutLifecycleConfiguration":       "DeleteBucketLifecycle PreviewLifecycle PutBucketLifecycleConfiguration",
		"s3:PutObjectLegalHold":              "LiftLegalHold PutObjectLegalHold",
		"s3:PutBucketQuota":                  "",
		"s3:PutBucketPublicAccessBlock":      "DeletePublicAccessBlock PutPublicAccessBlock",
		"s3:PutPublicAccessBlock":            "PutPublicAccessBlock",
		"s3:DeletePublic*":                   "DeletePublicAccessBlock",
		"s3:GetMetricsConfiguration":         "GetBucketMetricsConfiguration ListBucketMetricsConfigurations",
		"s3:PutBucketPolicy":                 "",
		"s3:GetObjectVersion":                "",
		"s3:CreateAccessPoint":               "",
	} {
		if got := strings.Join(allowedOps(userWith(t, "Allow", name), nil), " "); got != want {
			t.Errorf("%s allows %q, want %q", name, got, want)
		}
	}
	if !AllowedVersion(userWith(t, "Allow", "s3:GetObjectVersion"), nil, request.GetObject, "photos", "k") ||
		AllowedVersion(userWith(t, "Deny", "s3:GetObjectVersion", "Read"), nil, request.GetObject, "photos", "k") {
		t.Error("s3:GetObjectVersion does not decide about a version")
	}
}

// TestEverything lists what s3:* in the policy of a bucket gives to everybody, and what it leaves to an admin.
func TestEverything(t *testing.T) {
	everything := func(effect string) *Policy {
		return policy(t, `{"Effect": "`+effect+`", `+anyone+`"Action": "s3:*", "Resource": "*"}`)
	}
	want := strings.Fields(`AbortMultipartUpload CompleteMultipartUpload CopyObject CreateMultipartUpload DeleteBucket DeleteBucketCors
		DeleteBucketTagging DeleteObject DeleteObjectTagging DeleteObjects GetBucketAcl GetBucketCors GetBucketLocation GetBucketTagging
		GetBucketVersioning GetObject GetObjectAcl GetObjectAttributes GetObjectLegalHold GetObjectRetention GetObjectTagging GrantToOthers HeadBucket HeadObject ListMultipartUploads
		ListObjectVersions ListObjects ListObjectsV2 ListParts ListTagsForResource PostObject PutBucketAcl PutBucketCors PutBucketTagging PutObject PutObjectAcl
		PutObjectTagging TagResource UntagResource UploadPart UploadPartCopy`)
	if got := allowedOps(NewIdentities().Of(""), everything("Allow")); !slices.Equal(got, want) {
		t.Errorf("everybody may %v", got)
	}
	want = []string{"CreateBucket", "DeleteBucketPolicy", "ExplainAccess", "GetBucketLeadingSlash", "GetBucketPolicy", "GetBucketQuota", "ListBuckets", "PreviewRewind",
		"PutBucketLeadingSlash", "PutBucketPolicy", "PutBucketQuota", "RewindBucket"}
	if got := allowedOps(root, everything("Deny")); !slices.Equal(got, want) {
		t.Errorf("an admin may still %v", got)
	}
	if p := policy(t, `{"Effect": "Deny", `+anyone+`"Action": "s3:Delete*", "Resource": "*"}`); !Allowed(root, p, "DeleteBucketLifecycle", "photos", "") {
		t.Error("a wildcard in the policy of a bucket covers an alias")
	}
}
