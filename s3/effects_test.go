package s3

import (
	"net/url"
	"testing"
	"time"

	"weed/s3/keyring"
)

// A copy onto itself changes metadata. It keeps the object's tags, and so needs no right to tag.
func TestCopyOntoItselfKeepsTags(t *testing.T) {
	g := start(t, Config{})
	for _, versioned := range []bool{false, true} {
		if versioned {
			g.as(rootKey, "PUT", "/bkt?versioning", enable).want(200, "")
		}
		g.as(rootKey, "PUT", "/bkt/home/al/a", "x", "x-amz-tagging: a=b").want(200, "")
		g.as(al, "PUT", "/bkt/home/al/a", "", "x-amz-copy-source: bkt/home/al/a", "x-amz-metadata-directive: REPLACE").want(200, "")
		g.as(al, "GET", "/bkt/home/al/a?tagging", "").want(200, "<Key>a</Key>")
		g.as(al, "PUT", "/bkt/home/al/b", "", "x-amz-copy-source: bkt/home/al/a").want(403, "x-amz-tagging-directive: REPLACE")
		g.as(al, "PUT", "/bkt/home/al/b", "", "x-amz-copy-source: bkt/home/al/a", "x-amz-tagging-directive: REPLACE").want(200, "")
	}
}

// A rewind brings back tags and ACLs, and is judged like a PUT with them.
func TestRewindIsJudgedByWhatItRestores(t *testing.T) {
	g := start(t, Config{ACLs: true})
	g.as(rootKey, "PUT", "/bkt?versioning", enable).want(200, "")
	g.as(rootKey, "PUT", "/bkt/a", "plain").want(200, "")
	g.as(rootKey, "PUT", "/bkt/k", "then", "x-amz-tagging: public=yes", "x-amz-acl: public-read").want(200, "")
	rewind := "/bkt?rewind&x-time=" + url.QueryEscape(g.pass(time.Second).Format(time.RFC3339Nano))
	g.pass(time.Second)
	g.as(rootKey, "PUT", "/bkt/a", "now").want(200, "")
	g.as(rootKey, "PUT", "/bkt/k", "now").want(200, "")
	for _, deny := range []string{"Deny s3:PutObjectTagging bkt/*", "Deny s3:PutObjectAcl bkt/*",
		`Deny s3:PutObject bkt/* , "Condition": {"StringEquals": {"s3:RequestObjectTag/public": "yes"}}`} {
		g.setPolicy(deny)
		g.as(rootKey, "POST", rewind, "").want(403, "what the rewind would do with")
	}
	g.as(rootKey, "DELETE", "/bkt?policy", "").want(204, "")
	g.as(rootKey, "PUT", "/bkt?publicAccessBlock", "<PublicAccessBlockConfiguration><BlockPublicAcls>true</BlockPublicAcls></PublicAccessBlockConfiguration>").want(200, "")
	g.as(rootKey, "POST", rewind, "").want(403, "public access block")
	g.holds("/bkt/k", "now")
	g.as(rootKey, "DELETE", "/bkt?publicAccessBlock", "").want(204, "")
	g.as(rootKey, "POST", rewind, "").want(200, "")
	g.holds("/bkt/k", "then")
}

func TestCompletingTheUploadOfAnotherUser(t *testing.T) {
	g := start(t, Config{ACLs: true})
	for header, status := range map[string]int{"x-amz-acl: public-read": 403, "x-amz-tagging: public=yes": 403, "x-amz-meta-a: b": 200} {
		upload := "/bkt/own/k?uploadId=" + g.as(rootKey, "POST", "/bkt/own/k?uploads", "", header).all("UploadId")
		etag := g.as(writer, "PUT", upload+"&partNumber=1", "mine").want(200, "").header.Get("ETag")
		list := "<CompleteMultipartUpload><Part><PartNumber>1</PartNumber><ETag>" + etag + "</ETag></Part></CompleteMultipartUpload>"
		g.as(writer, "POST", upload, list).want(status, "")
		g.as(rootKey, "POST", upload, list).want(200, "")
	}
}

func TestSettingsOfANewBucketNeedTheirRights(t *testing.T) {
	a := startAccounts(t)
	m := matrix{accounts: a}
	m.set(keyring.Policy, "creates", keyring.Entry{Document: []byte(statement("Allow", "Action", "CreateBucket PutBucketObjectLockConfiguration", "*"))})
	m.set(keyring.User, "creator", keyring.Entry{Policies: []string{"creates"}})
	creator := a.iam(200, "", "CreateAccessKey", "UserName=creator").key()
	a.as(creator, "PUT", "/new", "<CreateBucketConfiguration><Tags><Tag><Key>a</Key><Value>b</Value></Tag></Tags></CreateBucketConfiguration>").want(403, "PutBucketTagging")
	a.as(creator, "PUT", "/new", "", "x-amz-object-ownership: ObjectWriter").want(403, "PutBucketOwnershipControls")
	a.as(creator, "PUT", "/new", "", "x-amz-bucket-object-lock-enabled: true").want(403, "PutBucketVersioning")
	a.as(creator, "PUT", "/new", "", "x-amz-object-ownership: BucketOwnerEnforced").want(200, "")
}

func TestAccountCallsHaveOneReading(t *testing.T) {
	a := startAccounts(t)
	signer := rootKey
	signer.Service = "iam"
	a.as(signer, "POST", "/?UserName=a", "Action=CreateUser&UserName=b").want(400, "more than once")
	a.iam(404, "", "GetUser", "UserName=a")
}
