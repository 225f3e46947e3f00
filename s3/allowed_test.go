package s3

import (
	"fmt"
	"io"
	"strings"
	"testing"

	"weed/filer/objects"
	"weed/s3/internal/settings"
	"weed/s3/request"
)

const restrict = "<PublicAccessBlockConfiguration><RestrictPublicBuckets>true</RestrictPublicBuckets></PublicAccessBlockConfiguration>"

func TestDenyOfEverything(t *testing.T) {
	g := start(t, Config{})
	g.as(rootKey, "PUT", "/bkt?publicAccessBlock", restrict).want(200, "")
	g.setPolicy("Deny s3:* bkt")
	for _, asked := range []string{"DELETE publicAccessBlock", "GET publicAccessBlock", "GET lifecycle", "DELETE lifecycle", "DELETE ownershipControls", "GET policyStatus"} {
		method, sub, _ := strings.Cut(asked, " ")
		g.as(rootKey, method, "/bkt?"+sub, "").want(403, "AccessDenied")
	}
	g.as(rootKey, "GET", "/", "").want(200, "<Name>bkt</Name>")
	g.as(rootKey, "DELETE", "/bkt?policy", "").want(204, "")
	g.as(rootKey, "GET", "/bkt?policy", "").want(404, "NoSuchBucketPolicy")
	g.as(rootKey, "GET", "/bkt?publicAccessBlock", "").want(200, "<RestrictPublicBuckets>true")
}

func TestAdminRemovesAnUnreadablePolicy(t *testing.T) {
	g := start(t, Config{})
	g.as(rootKey, "PUT", "/bkt/k", "x").want(200, "")
	if _, err := g.buckets.ChangeBucket(t.Context(), "bkt", func(b *objects.Bucket) error {
		b.Settings = map[string]string{settings.Policy: `{"Statement": {"FromTheFuture": 1}}`}
		return nil
	}); err != nil {
		t.Fatal(err)
	}
	g.as(reader, "GET", "/bkt/k", "").want(500, "InternalError")
	g.as(reader, "DELETE", "/bkt?policy", "").want(403, "AccessDenied")
	g.as(rootKey, "GET", "/bkt?policy", "").want(200, "FromTheFuture")
	g.as(rootKey, "DELETE", "/bkt?policy", "").want(204, "")
	g.as(reader, "GET", "/bkt/k", "").want(200, "x")
}

func TestActionsOnVersions(t *testing.T) {
	g := start(t, Config{})
	g.as(rootKey, "PUT", "/bkt/k", "x").want(200, "")
	g.setPolicy("Allow s3:GetObjectVersion bkt/*", `Deny s3:DeleteObjectVersion bkt/* , "Condition": {"StringEquals": {"s3:VersionId": "null"}}`)
	g.as(nobody, "GET", "/bkt/k?versionId=null", "").want(403, "AccessDenied")
	g.as(rootKey, "DELETE", "/bkt/k?versionId=null", "").want(403, "AccessDenied")
	g.as(rootKey, "POST", "/bkt?delete", "<Delete><Object><Key>k</Key><VersionId>null</VersionId></Object></Delete>").want(200, "AccessDenied")
	g.holds("/bkt/k", "x")
	g.as(rootKey, "DELETE", "/bkt/k", "").want(204, "")
}

func TestBlockBindsAnonymous(t *testing.T) {
	g := start(t, Config{})
	g.as(rootKey, "PUT", "/open", "").want(200, "")
	g.as(nobody, "PUT", "/open/k", "x").want(200, "")
	g.as(rootKey, "PUT", "/open?publicAccessBlock", restrict).want(200, "")
	g.as(nobody, "GET", "/open/k", "").want(403, "AccessDenied")
	g.as(nobody, "PUT", "/open/k", "y").want(403, "AccessDenied")
	g.as(nobody, "POST", "/open?delete", "<Delete><Object><Key>k</Key></Object></Delete>").want(403, "AccessDenied")
	body, kind := formOf("k", "y")
	g.as(nobody, "POST", "/open", body, kind).want(403, "AccessDenied")
	g.as(rootKey, "GET", "/open?policyStatus", "").want(404, "NoSuchBucketPolicy")
	g.as(rootKey, "DELETE", "/open?publicAccessBlock", "").want(204, "")
	g.as(nobody, "GET", "/open/k", "").want(200, "x")
}

func TestMissingKeyOfWhoMayListIt(t *testing.T) {
	g := start(t, Config{})
	g.as(al, "HEAD", "/bkt/home/al/new", "").want(404, "")
	g.as(al, "GET", "/bkt/home/al/a/b", "").want(404, "NoSuchKey")
	g.as(al, "HEAD", "/bkt/shared/new", "").want(403, "")
	g.setPolicy("Allow s3:GetObject bkt/*", `Allow s3:ListBucket bkt , "Condition": {"StringLike": {"s3:prefix": "deep/*"}}`,
		`Allow s3:ListBucket bkt , "Condition": {"StringEquals": {"s3:prefix": "flat/", "s3:delimiter": "/"}}`)
	for target, status := range map[string]int{"deep/a/b": 404, "flat/a": 404, "flat/a/b": 403, "other": 403, "other?prefix=deep/": 403} {
		g.as(nobody, "GET", "/bkt/"+target, "").want(status, "")
	}
}

func TestTagsNeedTheirRight(t *testing.T) {
	g := start(t, Config{})
	g.as(rootKey, "PUT", "/bkt/k", "x", "x-amz-tagging: a=1").want(200, "")
	g.setPolicy("Allow s3:GetObject bkt/*")
	g.as(reader, "GET", "/bkt/k", "").want(200, "x").has("x-amz-tagging-count: 1")
	g.as(nobody, "GET", "/bkt/k", "").want(200, "x").has("x-amz-tagging-count: ")
	g.as(al, "PUT", "/bkt/home/al/k", "", "x-amz-copy-source: bkt/k").want(403, "right to read them")
	g.as(al, "PUT", "/bkt/home/al/k", "", "x-amz-copy-source: bkt/k", "x-amz-tagging-directive: REPLACE").want(200, "")
}

// TestRefusedBeforeTheBody: the first response to a client that waits for 100 Continue is the refusal.
func TestRefusedBeforeTheBody(t *testing.T) {
	g := start(t, Config{})
	wrong := rootKey
	wrong.Secret = "guess"
	const large = 256 << 20
	for _, c := range []struct {
		head   *request.Head
		length int64
		code   string
	}{
		{g.sign(reader, "PUT", "/bkt/k", ""), large, "AccessDenied"},
		{g.sign(reader, "PUT", "/bkt/k?partNumber=1&uploadId=x", ""), large, "AccessDenied"},
		{g.sign(writer, "PUT", "/bkt/own/k", "", "x-amz-tagging: a=1"), large, "AccessDenied"},
		{g.sign(nobody, "POST", "/bkt?delete", ""), 7 << 20, "AccessDenied"},
		{g.sign(wrong, "PUT", "/bkt/k", ""), large, "SignatureDoesNotMatch"},
		{g.sign(rootKey, "PUT", "/none/k", ""), large, "NoSuchBucket"},
		{g.sign(rootKey, "PUT", "/bkt/k", ""), 6 << 30, "EntityTooLarge"},
		{g.sign(rootKey, "POST", "/bkt?delete", ""), large, "MaxMessageLengthExceeded"},
	} {
		_, next := g.dial(with(c.head, "Expect: 100-continue", fmt.Sprint("Content-Length: ", c.length)))
		if a := next(); !strings.Contains(a.body, c.code) || a.header.Get("x-amz-request-id") == "" {
			t.Errorf("%s: %d %s, want %s", a.asked, a.status, a.body, c.code)
		}
	}
	conn, next := g.dial(g.sign(writer, "PUT", "/bkt/own/k", "data", "Expect: 100-continue", "Content-Length: 4"))
	next().want(100, "")
	io.WriteString(conn, "data")
	next().want(200, "")
	g.holds("/bkt/own/k", "data")
}

func TestMetricsNameNoBucketsToStrangers(t *testing.T) {
	g := start(t, Config{})
	g.as(rootKey, "GET", "/bkt", "").want(200, "")
	for login, shown := range map[string]bool{"": false, "READER:reader's": false, "ROOT:guess": false, "ROOT:root's": true} {
		a := g.as(nobody, "GET", "/metrics", "", "Authorization: Bearer "+login).want(200, "weed_s3_requests_total")
		if strings.Contains(a.body, "bkt") != shown {
			t.Errorf("%q sees the bucket: %v", login, !shown)
		}
	}
}
