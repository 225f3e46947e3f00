package s3

import (
	"cmp"
	"fmt"
	"net/url"
	"slices"
	"strings"
	"testing"

	"weed/s3/internal/arg"
	"weed/s3/signature"
)

const (
	publicRead = "x-amz-acl: public-read"
	someTags   = "<Tagging><TagSet><Tag><Key>a</Key><Value>b</Value></Tag></TagSet></Tagging>"
)

func (g *gateway) setOwnership(mode string) *answer {
	g.t.Helper()
	return g.as(rootKey, "PUT", "/bkt?ownershipControls", "<OwnershipControls><Rule><ObjectOwnership>"+mode+"</ObjectOwnership></Rule></OwnershipControls>")
}

func (g *gateway) block(part string) {
	g.t.Helper()
	g.as(rootKey, "PUT", "/bkt?publicAccessBlock", fmt.Sprintf("<PublicAccessBlockConfiguration><%s>true</%[1]s></PublicAccessBlockConfiguration>", part)).want(200, "")
}

func TestDisabledACLs(t *testing.T) {
	g := start(t, Config{})
	g.as(rootKey, "PUT", "/new", "", publicRead).want(400, "InvalidBucketAclWithObjectOwnership")
	g.as(writer, "PUT", "/bkt/own/k", "x", publicRead).want(400, "s3.bucket.access -public bkt")
	g.setPolicy("Allow s3:GetObject bkt/own/public/*")
	g.as(writer, "PUT", "/bkt/own/k", "x", publicRead).want(400, "AccessControlListNotSupported")
	g.as(writer, "PUT", "/bkt/own/public/k", "x", publicRead).want(200, "")
	g.as(writer, "PUT", "/bkt/own/public/k", "x", "x-amz-acl: public-read-write").want(400, "AccessControlListNotSupported")
	for _, name := range []string{"private", "public-read"} {
		g.as(writer, "PUT", "/bkt/own/public/k?acl", "", "x-amz-acl: "+name).want(200, "")
	}
	g.as(rootKey, "DELETE", "/bkt?policy", "").want(204, "")
	g.setOwnership("ObjectWriter").want(200, "")
	g.as(nobody, "GET", "/bkt/own/public/k", "").want(403, "") // what was only accepted grants nothing later
}

func TestEnabledACLs(t *testing.T) {
	g := start(t, Config{ACLs: true})
	g.as(writer, "PUT", "/bkt/own/k", "x", publicRead).want(403, "needs Admin or s3:PutObjectAcl")
	g.as(writer, "PUT", "/bkt/own/k", "x", `x-amz-grant-full-control: id="writer"`).want(200, "")
	g.as(writer, "PUT", "/bkt/own/k?acl", "", publicRead).want(403, "needs Admin or s3:PutObjectAcl")
	g.as(writer, "GET", "/bkt/own/k", "").want(403, "")
	g.as(rootKey, "PUT", "/bkt/own/k?acl", "", `x-amz-grant-read: emailAddress="a@example.com"`).want(400, "InvalidArgument")
	g.as(rootKey, "PUT", "/bkt/own/k?acl", "", publicRead).want(200, "")
	list := g.as(reader, "GET", "/bkt/own/k?acl", "").want(200, "global/AllUsers</URI></Grantee><Permission>READ<").want(200, "<Owner><ID>writer<").body
	g.as(nobody, "GET", "/bkt/own/k", "").want(200, "x")
	g.as(nobody, "GET", "/bkt/own/missing", "").want(403, "")

	g.as(rootKey, "PUT", "/bkt/copy", "", "x-amz-copy-source: bkt/own/k").want(200, "")
	g.as(nobody, "GET", "/bkt/copy", "", `if-none-match: *`).want(403, "").has("ETag: ")
	g.as(rootKey, "PUT", "/bkt/own/k", "", "x-amz-copy-source: bkt/own/k", "x-amz-metadata-directive: REPLACE").want(200, "")
	g.as(nobody, "GET", "/bkt/own/k", "").want(403, "")
	g.as(rootKey, "PUT", "/bkt/own/k?acl", list).want(403, "change the owner")
	g.as(rootKey, "PUT", "/bkt/own/k?acl", strings.ReplaceAll(list, "writer", "root")).want(200, "")
	g.as(nobody, "GET", "/bkt/own/k", "").want(200, "x")

	g.as(rootKey, "PUT", "/bkt?versioning", enable).want(200, "")
	g.as(nobody, "GET", "/bkt/own/k?versionId=null", "").want(403, "")
	g.block("BlockPublicAcls")
	g.as(rootKey, "PUT", "/bkt/more", "x", publicRead).want(403, "public access block")
	g.as(rootKey, "DELETE", "/bkt?publicAccessBlock", "").want(204, "")

	g.setOwnership("BucketOwnerPreferred").want(200, "")
	g.as(writer, "PUT", "/bkt/own/gift", "x", "x-amz-acl: bucket-owner-full-control").want(200, "")
	g.as(reader, "GET", "/bkt/own/gift?acl", "").want(200, "<Owner><ID>root<")
	g.as(rootKey, "PUT", "/bkt?acl", "", publicRead).want(200, "")
	g.as(rootKey, "GET", "/bkt?policyStatus", "").want(200, ">true<")
	g.as(nobody, "GET", "/bkt/missing", "").want(404, "NoSuchKey")
	g.setOwnership("BucketOwnerEnforced").want(400, "InvalidBucketAclWithObjectOwnership")
	g.as(rootKey, "PUT", "/bkt?acl", "", "x-amz-acl: private").want(200, "")
	g.setOwnership("BucketOwnerEnforced").want(200, "")
	g.as(nobody, "GET", "/bkt/own/k", "").want(403, "")
}

// TestWhoMayDoWhat crosses requests with callers and with the ways to be allowed or denied. The key of writer has no right to the object k.
func TestWhoMayDoWhat(t *testing.T) {
	requests := []struct{ name, method, target, body, header string }{
		{"get", "GET", "/bkt/k", "", ""}, {"head", "HEAD", "/bkt/k", "", ""}, {"attributes", "GET", "/bkt/k?attributes", "", "x-amz-object-attributes: ETag"},
		{"source", "PUT", "/bkt/own/copy", "", "x-amz-copy-source: bkt/k"}, {"getTags", "GET", "/bkt/k?tagging", "", ""}, {"getACL", "GET", "/bkt/k?acl", "", ""},
		{"list", "GET", "/bkt?list-type=2", "", ""}, {"getBucketACL", "GET", "/bkt?acl", "", ""}, {"getPolicy", "GET", "/bkt?policy", "", ""},
		{"put", "PUT", "/bkt/new", "x", ""}, {"upload", "POST", "/bkt/new?uploads", "", ""}, {"delete", "DELETE", "/bkt/new", "", ""},
		{"putACL", "PUT", "/bkt/k?acl", "", publicRead}, {"putTags", "PUT", "/bkt/k?tagging", someTags, ""},
		{"lifecycle", "DELETE", "/bkt?lifecycle", "", ""}, {"putBucketACL", "PUT", "/bkt?acl", "", "x-amz-acl: private"},
	}
	const reads, named = "get head attributes source", `"Principal": {"AWS": "writer"}`
	statement := func(effect, principal, rest string) string {
		return fmt.Sprintf(`{"Effect": %q, %s, "Resource": ["arn:aws:s3:::bkt", "arn:aws:s3:::bkt/k", "arn:aws:s3:::bkt/new"], %s}`, effect, principal, rest)
	}
	tagged := func(value string) string {
		return `"Action": ["s3:GetObject*", "s3:PutObjectTagging"], "Condition": {"StringEquals": {"s3:ExistingObjectTag/Level": "` + value + `"}}`
	}
	for _, c := range []struct {
		objectACL, bucketACL, policy, block string
		writer, anonymous                   string
	}{
		{},
		{objectACL: publicRead, writer: reads, anonymous: "get head attributes"},
		{objectACL: publicRead, block: "IgnorePublicAcls"},
		{objectACL: "x-amz-acl: authenticated-read", writer: reads},
		{objectACL: `x-amz-grant-read: id=al, id="anonymous"`},
		{objectACL: `x-amz-grant-read-acp: id=writer`, writer: "getACL"},
		{objectACL: `x-amz-grant-full-control: id=writer`, block: "IgnorePublicAcls", writer: reads + " getACL putACL"},
		{objectACL: publicRead, policy: statement("Deny", named, `"Action": "s3:GetObject"`), anonymous: "get head attributes"},
		{objectACL: publicRead, policy: statement("Deny", `"Principal": "*"`, tagged("low"))},
		{bucketACL: "x-amz-acl: public-read-write", writer: "list put upload delete", anonymous: "list put upload delete"},
		{bucketACL: "x-amz-acl: public-read-write", block: "IgnorePublicAcls"},
		{bucketACL: `x-amz-grant-full-control: id=writer`, writer: "list getBucketACL put upload delete putBucketACL"},
		{bucketACL: `x-amz-grant-write: id=writer`, policy: statement("Deny", named, `"NotAction": "s3:PutObject"`), writer: "put upload"},
		{policy: statement("Allow", named, `"Action": "s3:*"`), block: "RestrictPublicBuckets",
			writer: reads + " getTags getACL list getBucketACL put upload delete putACL putTags lifecycle putBucketACL"},
		{policy: statement("Allow", named, tagged("low")), writer: reads + " getTags getACL putTags"},
		{policy: statement("Allow", `"Principal": "*"`, tagged("high"))},
		{policy: statement("Allow", named, `"Action": "s3:PutObjectTagging", "Condition": {"StringEquals": {"s3:RequestObjectTag/a": "b"}}`), writer: "putTags"},
		{policy: statement("Allow", named, `"Action": "s3:PutObjectTagging", "Condition": {"ForAllValues:StringEquals": {"s3:RequestObjectTagKeys": "c"}}`)},
	} {
		for who, want := range map[signature.Signer]string{writer: c.writer, nobody: c.anonymous} {
			g := start(t, Config{ACLs: true})
			g.as(rootKey, "PUT", "/bkt/k", "x", "x-amz-tagging: Level=low", cmp.Or(c.objectACL, "x-amz-acl: private")).want(200, "")
			g.as(rootKey, "PUT", "/bkt?acl", "", cmp.Or(c.bucketACL, "x-amz-acl: private")).want(200, "")
			if c.policy != "" {
				g.as(rootKey, "PUT", "/bkt?policy", `{"Statement": `+c.policy+`}`).want(204, "")
			}
			if c.block != "" {
				g.block(c.block)
			}
			var allowed []string
			for _, r := range requests {
				fields := slices.DeleteFunc([]string{r.header, "x-amz-tagging-directive: REPLACE"}, func(f string) bool { return f == "" })
				if a := g.as(who, r.method, r.target, r.body, fields...); a.status < 300 {
					allowed = append(allowed, r.name)
				} else {
					a.want(403, "")
				}
			}
			if got := strings.Join(allowed, " "); got != want {
				t.Errorf("%+v: %q may %q", c, who.AccessKey, got)
			}
		}
	}
}

func TestConditionsOfLocksAndCopies(t *testing.T) {
	g := start(t, Config{})
	g.as(rootKey, "PUT", "/bkt?versioning", enable).want(200, "")
	g.as(rootKey, "PUT", "/bkt?object-lock", "<ObjectLockConfiguration><ObjectLockEnabled>Enabled</ObjectLockEnabled></ObjectLockConfiguration>").want(200, "")
	g.setPolicy(`Deny s3:PutObjectRetention bkt/* , "Condition": {"NumericGreaterThan": {"s3:object-lock-remaining-retention-days": 10}}`,
		`Deny s3:PutObject bkt/* , "Condition": {"StringLike": {"s3:x-amz-copy-source": "bkt/secret*"}}`)
	for days, status := range map[int]int{10: 200, 11: 403} {
		until := g.time().AddDate(0, 0, days)
		g.as(rootKey, "PUT", "/bkt/secret", "x", arg.LockMode+": GOVERNANCE", arg.LockUntil+": "+until.UTC().Format("2006-01-02T15:04:05Z")).want(status, "")
		g.as(rootKey, "PUT", "/bkt/secret", "x").want(200, "")
		g.as(rootKey, "PUT", "/bkt/secret?retention", retention("GOVERNANCE", until)).want(status, "")
	}
	g.as(rootKey, "PUT", "/bkt/copy", "", "x-amz-copy-source: /bkt%2F%73ecret").want(403, "")
}

func TestExplain(t *testing.T) {
	g := start(t, Config{ACLs: true})
	g.as(rootKey, "PUT", "/bkt/public", "x", publicRead).want(200, "")
	g.setPolicy("Allow s3:GetObject bkt/home/*", `Deny s3:GetObject bkt/* , "Condition": {"IpAddress": {"aws:SourceIp": "10.0.0.0/8"}}`)
	for question, want := range map[string]string{
		"anonymous s3:GetObject home/k":                       "true statement 1 of the bucket's policy allows it",
		"anonymous s3:GetObject home/k aws:SourceIp=10.0.0.1": "false statement 2 of the bucket's policy denies it",
		"anonymous s3:GetObjectVersion home/k":                "false no statement and no right",
		"anonymous s3:GetObject public":                       "true an ACL allows it",
		"WRITER DeleteObject own/k":                           "true the rights of the user",
		"writer s3:DeleteObjectVersion own/k":                 "false no statement and no right",
		"al s3:ListBucket home/al/":                           "true the rights of the user",
	} {
		query := url.Values{}
		for i, word := range strings.Fields(question) {
			query.Set([]string{"x-user", "x-action", "x-key", "x-fact"}[i], word)
		}
		if got := g.as(rootKey, "GET", "/bkt?explain&"+query.Encode(), "").all("Allowed|Reason"); !strings.HasPrefix(got, want) {
			t.Errorf("%s: %s", question, got)
		}
	}
	g.as(rootKey, "GET", "/bkt?explain&x-user=bo&x-action=s3:GetObject", "").want(400, "No user has")
	g.as(reader, "GET", "/bkt?explain&x-user=al&x-action=s3:GetObject", "").want(403, "")
}

func TestIgnoredACLGrantsNothing(t *testing.T) {
	g := start(t, Config{IgnoresACLs: true})
	g.as(rootKey, "PUT", "/new", "", publicRead).want(200, "")
	g.as(nobody, "GET", "/new", "").want(403, "")
	g.as(writer, "PUT", "/bkt/own/k", "x", publicRead).want(200, "")
	g.as(rootKey, "PUT", "/bkt/copy", "", "x-amz-copy-source: bkt/own/k", publicRead).want(200, "")
	g.as(rootKey, "PUT", "/bkt/own/k?acl", "", publicRead).want(400, "AccessControlListNotSupported")
	for range 2 {
		g.as(nobody, "GET", "/bkt/own/k", "").want(403, "")
		g.as(nobody, "GET", "/bkt/copy", "").want(403, "")
		g.setOwnership("ObjectWriter").want(200, "")
	}
}
