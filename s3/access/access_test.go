package access

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"weed/s3/request"
	"weed/s3/s3err"
)

const people = `{"identities": [
 {"name": "root", "credentials": [{"accessKey": "R", "secretKey": "r"}, {"accessKey": "R2", "secretKey": "r2"}], "actions": ["Admin"]},
 {"name": "alice", "credentials": [{"accessKey": "A", "secretKey": "a"}], "actions": ["Read:photos", "List:photos", "Write:photos/in/*", "Tagging:photo*"], "account": {"id": "17"}},
 {"name": "bob", "credentials": [{"accessKey": "B", "secretKey": "b"}], "actions": ["Admin:bobs", "Read", "ReadAcp"]},
 {"name": "gone", "credentials": [{"accessKey": "G", "secretKey": "g"}], "actions": ["Admin"], "disabled": true},
 {"name": "anonymous", "actions": ["Read:public"]}]}`

func TestIdentities(t *testing.T) {
	ids, err := ReadIdentities(strings.NewReader("\uFEFF" + people)) // as an editor saves it
	if err != nil {
		t.Fatal(err)
	}
	if s, found := ids.Secret("R2"); s != "r2" || !found || ids.Of("R2").Name != "root" || ids.Of("A").Account != "17" || ids.Of("B").Account != "bob" {
		t.Error("keys are not those of their identities")
	}
	if _, found := ids.Secret("G"); found || ids.Of("G").Name != Anonymous {
		t.Error("a disabled identity is known")
	}
	for _, c := range []struct {
		key     string
		op      request.Operation
		on      string
		allowed bool
	}{
		{"R", "DeleteBucket", "any", true}, {"R", "GetObject", "any/k", true}, {"R", "SelectObjectContent", "any/k", false},
		{"A", "GetObject", "photos/x", true}, {"A", "GetObject", "photos-b/x", false}, {"A", "PutObject", "photos/in/x", true},
		{"A", "PutObject", "photos/x", false}, {"A", "PutObject", "photos/in", false}, {"A", "DeleteObject", "photos/in/a/b", true},
		{"A", "ListObjectsV2", "photos", true}, {"A", "ListObjectsV2", "photos-b", false}, {"A", "HeadBucket", "photos", true},
		{"A", "PutObjectTagging", "photo/x", true}, {"A", "PutBucketTagging", "photos-b", true}, {"A", "CreateBucket", "photos", false},
		{"A", "PutBucketPolicy", "photos", false}, {"A", "ListBuckets", "photos", true}, {"A", "ListBuckets", "bobs", false},
		{"B", "DeleteBucket", "bobs", true}, {"B", "PutBucketPolicy", "bobs", true}, {"B", "PutObject", "bobs/x", true}, {"B", "PutObject", "photos/x", false},
		{"B", "GetObject", "photos/x", true}, {"B", "ListObjects", "photos", false},
		{"", "GetObject", "public/x", true}, {"", "PutObject", "public/x", false}, {"", "GetObject", "photos/x", false}, {"", "ListObjects", "public", false},
	} {
		bucket, key, _ := strings.Cut(c.on, "/")
		if got := Allowed(ids.Of(c.key), nil, c.op, bucket, key); got != c.allowed {
			t.Errorf("%q %s %s: %v", c.key, c.op, c.on, got)
		}
	}
}

func TestListingUnderPrefix(t *testing.T) {
	ids, err := ReadIdentities(strings.NewReader(`{"identities":[{"name":"a","credentials":[{"accessKey":"A","secretKey":"a"}],"actions":["List:b/in/*","Admin:b/in/*"]}]}`))
	if err != nil {
		t.Fatal(err)
	}
	for prefix, want := range map[string]bool{"": false, "in": false, "in/": true, "in/x": true, "out/": false} {
		if got := Allowed(ids.Of("A"), nil, request.ListObjectsV2, "b", prefix); got != want {
			t.Errorf("%q: %v", prefix, got)
		}
	}
	if !Allowed(ids.Of("A"), nil, request.HeadBucket, "b", "") || Allowed(ids.Of("A"), nil, request.DeleteBucket, "b", "") {
		t.Error("a right for some keys is one for the bucket")
	}
}

// TestIdentityErrors: a file that is not understood stops the start.
func TestIdentityErrors(t *testing.T) {
	one := func(rest string) string { return `{"identities":[{"name":"a",` + rest + `}]}` }
	for text, why := range map[string]string{
		"": "line 1: invalid JSON: unexpected end", "{": "line 1: invalid JSON: unexpected end", people + "{}": "line 6: invalid JSON",
		one(`"actions":["Reed"]`):                                          `unknown action "Reed"`,
		one(`"actions":["read"]`):                                          "unknown action",
		one(`"actions":["Read:"]`):                                         "no bucket",
		one(`"actions":["s3:GetObject"]`):                                  "unknown action",
		one(`"policyNames":["x"]`):                                         "policyNames",
		one(`"credentials":[{"accessKey":"A"}]`):                           "secretKey",
		one(`"credentials":[{"secretKey":"A"}]`):                           "accessKey",
		`{"identities":[{"actions":["Read"]}]}`:                            "name",
		`{"identities":[{"name":"a"},{"name":"a"}]}`:                       "name",
		strings.Replace(people, `"accessKey": "B"`, `"accessKey": "A"`, 1): "no other has",
	} {
		if _, err := ReadIdentities(strings.NewReader(text)); err == nil || !strings.Contains(err.Error(), why) {
			t.Errorf("%.80s: %v, want %s", text, err, why)
		}
	}
}

func policy(t *testing.T, statements ...string) *Policy {
	t.Helper()
	p, err := ReadPolicy([]byte(`{"Version": "2012-10-17", "Id": "x", "Statement": [`+strings.Join(statements, ",")+`]}`), "photos")
	if err != nil {
		t.Fatal(err)
	}
	return p
}

const anyone = `"Principal": "*", `

func TestPolicy(t *testing.T) {
	ids, err := ReadIdentities(strings.NewReader(people))
	if err != nil {
		t.Fatal(err)
	}
	p := policy(t, `{"Sid": "1", "Effect": "Allow", `+anyone+`"Action": ["s3:GetObject"], "Resource": "arn:aws:s3:::photos/public/*"}`,
		`{"Effect": "Allow", "Principal": {"AWS": ["*"]}, "Action": "s3:putobject", "Resource": ["arn:aws:s3:::photos/in/?.jpg"]}`,
		`{"Effect": "Allow", "Principal": {"AWS": "*"}, "Action": "s3:List*", "Resource": ["arn:aws:s3:::photos"]}`,
		`{"Effect": "Deny", `+anyone+`"Action": "s3:*", "Resource": "arn:aws:s3:::photos/public/secret*"}`,
		`{"Effect": "Deny", `+anyone+`"Action": "s3:*Policy", "Resource": "arn:aws:s3:::photos"}`)
	for _, c := range []struct {
		key     string
		op      request.Operation
		on      string
		allowed bool
	}{
		{"", "GetObject", "photos/public/a/b", true}, {"", "HeadObject", "photos/public/", true}, {"", "GetObject", "photos/public", false},
		{"", "GetObject", "photos/a", false}, {"", "GetObject", "photos/public/secret/a", false}, {"R", "GetObject", "photos/public/secret/a", false},
		{"", "GetObjectAttributes", "photos/public/a", false}, {"", "PutObject", "photos/public/a", false},
		{"", "PutObject", "photos/in/a.jpg", true}, {"", "UploadPart", "photos/in/a.jpg", true}, {"", "PutObject", "photos/in/ab.jpg", false},
		{"", "ListObjectsV2", "photos", true}, {"", "HeadBucket", "photos", true}, {"", "ListMultipartUploads", "photos", true},
		{"", "ListParts", "photos/in/a.jpg", false}, {"", "DeleteBucket", "photos", false},
		{"A", "GetObject", "photos/a", true}, {"R", "DeleteBucketPolicy", "photos", true}, {"", "PutBucketPolicy", "photos", false},
	} {
		bucket, key, _ := strings.Cut(c.on, "/")
		if got := Allowed(ids.Of(c.key), p, c.op, bucket, key); got != c.allowed {
			t.Errorf("%q %s %s: %v", c.key, c.op, c.on, got)
		}
	}
	everything := policy(t, `{"Effect": "Allow", `+anyone+`"Action": "*", "Resource": "*"}`)
	if !Allowed(ids.Of(""), everything, "GetObjectAttributes", "photos", "a") || Allowed(ids.Of(""), everything, "PutBucketPolicy", "photos", "") ||
		Allowed(ids.Of(""), everything, "CreateBucket", "photos", "") {
		t.Error("everything is not what it says")
	}
}

// TestPolicyErrors: nothing is taken that is not evaluated.
func TestPolicyErrors(t *testing.T) {
	const good = `"Effect": "Allow", "Principal": "*", "Action": "s3:GetObject", "Resource": "arn:aws:s3:::photos/*"`
	if _, err := ReadPolicy([]byte(`{"Statement": {`+good+`}}`), "photos"); err != nil {
		t.Error(err)
	}
	swap := func(old, now string) string {
		if !strings.Contains(good, old) {
			t.Fatal(old)
		}
		return strings.Replace(good, old, now, 1)
	}
	for _, s := range []string{
		good + `, "Condition": {"NumericEquals": {"s3:max-keys": 1}}`, good + `, "NotAction": "s3:*"`, good + `, "Effect": "Deny"`, good + `, "effect": "Deny"`,
		swap(`"Allow"`, `"allow"`), good + `, "NotPrincipal": "*"`, swap(`"*"`, `{"AWS": "arn:aws:iam::1:role/a"}`), swap(`"*"`, `{"AWS": "arn:aws:iam::1:user/*"}`),
		swap(`"*"`, `{"AWS": "anonymous"}`), swap(`"*"`, `"al*"`), swap(`"Action": "s3:GetObject"`, `"NotAction": "s3:DeleteBucketLifecycle"`),
		swap(`"*"`, `{"Service": "x"}`), swap(`"*"`, `{"AWS": "*", "Federated": "x"}`), swap(`"*"`, `[]`), swap(`"*"`, `null`),
		swap(`s3:GetObject`, `s3:GetObjekt`), swap(`s3:GetObject`, `GetObject`), swap(`s3:GetObject`, `ec2:*`), swap(`s3:GetObject`, `s3:ListBucket`),
		swap(`"s3:GetObject"`, `["s3:GetObject", "s3:PutObjectRetentions"]`), swap(`"s3:GetObject"`, `7`), swap(`"s3:GetObject"`, `[]`),
		swap(`photos/*`, `photos`), swap(`photos/*`, `other/*`), swap(`photos/*`, `photos/${aws:username`), swap(`arn:aws:s3:::`, ``), swap(`photos/*`, `photos/`+strings.Repeat("a", maxResourceBytes)),
	} {
		if p, err := ReadPolicy([]byte(`{"Version": "2012-10-17", "Statement": [{`+s+`}]}`), "photos"); !errors.Is(err, s3err.MalformedPolicy) {
			t.Errorf("%.200s: %+v %v", s, p, err)
		}
	}
	for _, text := range []string{"", "x", "[]", "{}", `{"Statement": []}`, `{"Statement": {` + good + `}}x`, `{"Statement": {` + good + `}} {}`, `{"Version": "2020-01-01", "Statement": {` + good + `}}`,
		`{"Other": 1, "Statement": {` + good + `}}`, `{"Statement": {` + good + `}`, `{"Statement": "` + strings.Repeat("a", MaxPolicyBytes) + `"}`, `{"Statement": null}`} {
		if _, err := ReadPolicy([]byte(text), "photos"); !errors.Is(err, s3err.MalformedPolicy) {
			t.Errorf("%.80s: %v", text, err)
		}
	}
}

func TestMatch(t *testing.T) {
	for _, c := range []struct {
		pattern, text string
		plain, marks  bool
	}{
		{"", "", true, true}, {"*", "", true, true}, {"a*", "a", true, true}, {"*a*b", "xaybzb", true, true}, {"*a*b", "xaybz", false, false},
		{"a?c", "abc", false, true}, {"a?c", "a?c", true, true}, {"a?", "a", false, false}, {"**", "x", true, true}, {"a", "", false, false}, {"", "a", false, false},
	} {
		if got := match(c.pattern, c.text, false); got != c.plain {
			t.Errorf("%s %s: %v", c.pattern, c.text, got)
		}
		if got := match(c.pattern, c.text, true); got != c.marks {
			t.Errorf("%s %s with marks: %v", c.pattern, c.text, got)
		}
	}
}

func FuzzReadPolicy(f *testing.F) {
	f.Add(`{"Statement": {"Effect": "Allow", "Principal": "*", "Action": "s3:*", "Resource": ["arn:aws:s3:::photos/*", "*"]}}`)
	f.Fuzz(func(t *testing.T, text string) {
		p, err := ReadPolicy([]byte(text), "photos")
		if err != nil && !errors.Is(err, s3err.MalformedPolicy) {
			t.Fatal(err)
		}
		Allowed(&Identity{}, p, request.GetObject, "photos", text)
	})
}

// TestNeedsAreOperations: a name that is no operation would never be asked for.
func TestNeedsAreOperations(t *testing.T) {
	text, err := os.ReadFile(filepath.Join("..", "request", "testdata", "operations.tsv"))
	if err != nil {
		t.Fatal(err)
	}
	own := []request.Operation{request.PostObject, LiftLegalHold, BypassGovernance, GrantToOthers, "ExplainAccess", "GetBucketQuota", "PutBucketQuota", "PreviewLifecycle", "PreviewRewind", "RewindBucket",
		"GetBucketLeadingSlash", "PutBucketLeadingSlash",
		request.ListTagsForResource, request.TagResource, request.UntagResource} // S3 Control has these three
	for op := range needs {
		if !slices.Contains(own, op) && !strings.Contains("\n"+string(text), fmt.Sprintf("\n%s\t", op)) {
			t.Errorf("%s is no operation", op)
		}
	}
}
