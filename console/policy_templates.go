package console

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	"weed/s3/request"
)

// A policyTemplate has the actions that a policy allows on one bucket, and on its objects.
type policyTemplate struct{ onBucket, onObjects []string }

var readOnly = policyTemplate{[]string{"s3:ListBucket", "s3:GetBucketLocation"}, []string{"s3:GetObject", "s3:GetObjectTagging"}}

// policyTemplates allow no change of a bucket's settings, and no deletion of a version.
var policyTemplates = options[policyTemplate]{
	{"read-only", readOnly},
	{"read-write", policyTemplate{
		slices.Concat(readOnly.onBucket, []string{"s3:ListBucketMultipartUploads"}),
		slices.Concat(readOnly.onObjects, []string{"s3:PutObject", "s3:DeleteObject", "s3:PutObjectTagging", "s3:DeleteObjectTagging",
			"s3:AbortMultipartUpload", "s3:ListMultipartUploadParts"}),
	}},
}

func templatePanel(v *visit) panel {
	bucket := field{Name: "bucket", Label: "Bucket", Hint: "photos", Required: true}
	return v.refill(panel{Name: "template", Title: "Start from a template", Button: "Fill in the editor",
		Help: "Nothing changes until you save the policy.", Fields: []field{bucket, policyTemplates.field("template", "Access", 0)}})
}

// chosenTemplate returns the policy that the form of templatePanel asks for, and a name for it.
func chosenTemplate(v *visit) (name, document string, err error) {
	t, err := policyTemplates.chosen(v, "template")
	if err != nil {
		return "", "", err
	}
	bucket := strings.TrimSpace(v.param("bucket"))
	if request.CheckBucketName(bucket) != nil { // a wildcard would reach other buckets
		return "", "", badInput(fmt.Sprintf("%.80q is not the name of a bucket.", bucket))
	}
	type statement struct {
		Effect, Resource string
		Action           []string
	}
	arn := "arn:aws:s3:::" + bucket
	text, err := json.Marshal(struct {
		Version   string
		Statement []statement
	}{"2012-10-17", []statement{{"Allow", arn, t.onBucket}, {"Allow", arn + "/*", t.onObjects}}})
	return bucket + "-" + v.param("template"), indented(text), err
}
