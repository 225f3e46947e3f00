package s3

import (
	"net/http"
	"strings"
	"testing"
)

func TestExplainNamesThePublicAccessBlock(t *testing.T) {
	g := start(t, Config{})
	g.as(rootKey, "PUT", "/bkt?ownershipControls", "<OwnershipControls><Rule><ObjectOwnership>ObjectWriter</ObjectOwnership></Rule></OwnershipControls>").want(http.StatusOK, "")
	g.as(rootKey, "PUT", "/bkt/acl", "1", "x-amz-acl: public-read").want(http.StatusOK, "")
	g.setPolicy("Allow s3:GetObject bkt/policy")
	g.as(rootKey, "PUT", "/bkt?publicAccessBlock", "<PublicAccessBlockConfiguration><IgnorePublicAcls>true</IgnorePublicAcls>"+
		"<RestrictPublicBuckets>true</RestrictPublicBuckets></PublicAccessBlockConfiguration>").want(http.StatusOK, "")
	for key, reason := range map[string]string{
		"policy": "(RestrictPublicBuckets) refuses it. Without the block, statement 1",
		"acl":    "(IgnorePublicAcls) refuses it",
		"other":  "no statement and no right",
	} {
		g.as(rootKey, "GET", "/bkt?explain&x-user=anonymous&x-action=s3:GetObject&x-key="+key, "").want(http.StatusOK, reason).want(http.StatusOK, ">false<")
	}
}

func TestListBucketsShowsWhatAPolicyGives(t *testing.T) {
	g := start(t, Config{})
	for bucket, principal := range map[string]string{"given": "reader", "public": "*", "others": "writer"} {
		g.as(rootKey, "PUT", "/"+bucket, "").want(http.StatusOK, "")
		g.as(rootKey, "PUT", "/"+bucket+"?policy", `{"Statement": {"Effect": "Allow", "Principal": "`+principal+`", "Action": "s3:GetObject", "Resource": "arn:aws:s3:::`+
			bucket+`/*", "Condition": {"Bool": {"aws:SecureTransport": false}}}}`).want(http.StatusNoContent, "")
	}
	if a := g.as(reader, "GET", "/", "").want(http.StatusOK, "<Name>bkt<").want(http.StatusOK, "<Name>given<"); strings.Count(a.body, "<Name>") != 2 {
		t.Errorf("other buckets are listed: %s", a.body)
	}
}
