package s3

import (
	"net/url"
	"strings"
	"testing"
	"time"
)

func TestDefaultsCanBeSet(t *testing.T) {
	g := start(t, Config{})
	g.as(rootKey, "GET", "/bkt?accelerate", "").want(200, `"></AccelerateConfiguration>`)
	for _, c := range []struct{ name, path, value, other string }{
		{"abac", "AbacStatus/Status", "Disabled", "Enabled"},
		{"accelerate", "AccelerateConfiguration/Status", "Suspended", "Enabled"},
		{"default-storage-class", "DefaultStorageClassConfiguration/DefaultStorageClass", "STANDARD", "INTELLIGENT_TIERING"},
		{"requestPayment", "RequestPaymentConfiguration/Payer", "BucketOwner", "Requester"},
	} {
		g.as(rootKey, "PUT", "/bkt?"+c.name, el(c.path, c.value)).want(200, "")
		g.as(rootKey, "PUT", "/bkt?"+c.name, el(c.path, c.other)).want(501, c.value)
		g.as(rootKey, "PUT", "/bkt?"+c.name, el("Other", c.value)).want(400, "MalformedXML")
		_, field, _ := strings.Cut(c.path, "/")
		g.as(rootKey, "GET", "/bkt?"+c.name, "").want(200, el(field, c.value))
	}
	g.as(rootKey, "PUT", "/bkt?logging", "<BucketLoggingStatus/>").want(200, "")
}

func TestPolicyDemandsConditionalDeletions(t *testing.T) {
	g := start(t, Config{})
	for _, key := range []string{"a", "b", "c"} {
		g.as(rootKey, "PUT", "/bkt/"+key, "x", "x-amz-tagging: judged=again").want(200, "")
	}
	const etag = `"9dd4e461268c8034f5c8564e155c67a6"`
	g.setPolicy(`Deny s3:DeleteObject bkt/* , "Condition": {"Null": {"s3:if-match": "true"}}`)
	g.as(rootKey, "DELETE", "/bkt/a", "").want(403, "")
	g.as(rootKey, "DELETE", "/bkt/a", "", "If-Match: "+etag).want(204, "")
	// Each entry has its own condition, and the header has no effect here.
	list := el("Delete", el("Object", el("Key", "b")+el("ETag", etag))+el("Object/Key", "c"))
	g.as(rootKey, "POST", "/bkt?delete", list, "x-amz-checksum-crc32: "+crc32Of(list), "If-Match: "+etag).want(200, "<Deleted><Key>b</Key>")
	g.holds("/bkt/c", "x")
}

func TestPolicyDemandsConditionalCreations(t *testing.T) {
	g := start(t, Config{})
	g.as(rootKey, "PUT", "/bkt?versioning", enable).want(200, "")
	g.as(rootKey, "PUT", "/bkt/a", "then").want(200, "")
	rewind := "/bkt?rewind&x-time=" + url.QueryEscape(g.pass(time.Second).Format(time.RFC3339Nano))
	g.pass(time.Second)
	g.as(rootKey, "PUT", "/bkt/a", "now").want(200, "")
	g.setPolicy(`Deny s3:PutObject bkt/* , "Condition": {"Null": {"s3:if-none-match": "true"}, "Bool": {"s3:ObjectCreationOperation": "true"}}`)
	g.as(rootKey, "PUT", "/bkt/k", "x").want(403, "")
	g.as(rootKey, "PUT", "/bkt/k", "", "x-amz-copy-source: bkt/a").want(403, "")
	g.as(rootKey, "POST", rewind, "").want(403, "")
	_, id, _ := strings.Cut(g.as(rootKey, "POST", "/bkt/k?uploads", "").want(200, "").body, "<UploadId>")
	id, _, _ = strings.Cut(id, "<")
	g.as(rootKey, "PUT", "/bkt/k?partNumber=1&uploadId="+id, "x").want(200, "")
	parts := el("CompleteMultipartUpload/Part", el("PartNumber", "1")+el("ETag", "9dd4e461268c8034f5c8564e155c67a6"))
	g.as(rootKey, "POST", "/bkt/k?uploadId="+id, parts).want(403, "")
	g.as(rootKey, "POST", "/bkt/k?uploadId="+id, parts, "If-None-Match: *").want(200, "")
}

func TestConditionKeysWithObviousValues(t *testing.T) {
	a := startAccounts(t)
	a.as(rootKey, "PUT", "/bkt/a", "x").want(200, "")
	for condition, status := range map[string]int{
		`"Bool": {"aws:PrincipalIsAWSService": "false", "aws:ViaAWSService": "false"}`:                  403,
		`"StringEquals": {"aws:ResourceAccount": "000000000000", "s3:ResourceAccount": "000000000000"}`: 403,
		`"ArnLike": {"aws:SourceArn": "arn:aws:cloudfront::1:*"}`:                                       200,
		`"Null": {"aws:SourceAccount": "true", "s3:DataAccessPointArn": "true"}`:                        403,
		`"StringEquals": {"s3:x-amz-content-sha256": "UNSIGNED-PAYLOAD"}`:                               200,
	} {
		a.setPolicy(`Deny s3:GetObject bkt/* , "Condition": {` + condition + "}")
		if got := a.as(rootKey, "GET", "/bkt/a", ""); got.status != status {
			t.Errorf("%s: %d", condition, got.status)
		}
	}
	a.setPolicy(`Deny s3:PutObject bkt/* , "Condition": {"StringEquals": {"s3:x-amz-content-sha256": "UNSIGNED-PAYLOAD"}}`)
	a.send(a.link("PUT", "/bkt/a"), "y").want(403, "")

	inEurope := a.call(rootKey, "sts", "AssumeRole", `Policy={"Statement": {"Effect": "Allow", "Action": "s3:CreateBucket", "Resource": "*",
		"Condition": {"StringLike": {"s3:LocationConstraint": "eu-*"}}}}`).key()
	a.as(inEurope, "PUT", "/new", "").want(403, "")
	a.as(inEurope, "PUT", "/new", el("CreateBucketConfiguration/LocationConstraint", "us-west-1")).want(403, "")
	a.as(inEurope, "PUT", "/new", el("CreateBucketConfiguration/LocationConstraint", "eu-west-1")).want(200, "")
}

func TestPolicyReadsAllSpellingsOfAnETag(t *testing.T) {
	g := start(t, Config{})
	const tag = "9dd4e461268c8034f5c8564e155c67a6"
	check := func(operator, value string, denied map[string]bool) {
		t.Helper()
		g.setPolicy(`Deny s3:DeleteObject bkt/* , "Condition": {"` + operator + `": {"s3:if-match": "` + strings.ReplaceAll(value, `"`, `\"`) + `"}}`)
		for sent, isDenied := range denied {
			status, entry := 204, "<Deleted>"
			if isDenied {
				status, entry = 403, "AccessDenied"
			}
			g.as(rootKey, "DELETE", "/bkt/a", "", "If-Match: "+sent).want(status, "")
			list := el("Delete/Object", el("Key", "a")+el("ETag", sent))
			g.as(rootKey, "POST", "/bkt?delete", list, "x-amz-checksum-crc32: "+crc32Of(list)).want(200, entry)
		}
	}
	const quoted, both = `"` + tag + `"`, `"a", "` + tag + `"`
	spellings := map[string]bool{tag: true, quoted: true, "W/" + quoted: true, both: true, tag + ",": true, `"a"`: false, "*": false}
	for _, value := range []string{tag, quoted, "W/" + quoted} {
		check("StringEquals", value, spellings)
	}
	check("StringLike", "9dd4*", spellings)
	check("StringLike", `"9dd4*"`, spellings)
	check("StringNotEquals", tag, map[string]bool{tag: false, quoted: false, tag + ",": false, both: true, ",": true})
	// Policies about the form of the header keep their meaning.
	check("StringNotLike", `"*"`, map[string]bool{quoted: false, "*": true})
	check("StringLike", "W/*", map[string]bool{quoted: false, "W/" + quoted: true})
	check("StringLike", "*,*", map[string]bool{quoted: false, both: true})

	g.setPolicy(`Allow s3:GetObject bkt/*`, `Allow s3:DeleteObject bkt/* , "Condition": {"StringLike": {"s3:if-match": "9dd4*"}}`)
	for sent, status := range map[string]int{tag: 204, quoted: 204, tag + ", a": 403, both: 403} {
		g.as(nobody, "DELETE", "/bkt/a", "", "If-Match: "+sent).want(status, "")
	}
}
