package s3

import (
	"net/url"
	"testing"
	"time"

	"weed/internal/bucket/acl"
	"weed/s3/internal/arg"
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

// A completion is judged by what the upload has asked for, also if the same user has begun it.
func TestCompletionHasTheFactsOfItsUpload(t *testing.T) {
	g := start(t, Config{ACLs: true})
	g.as(rootKey, "PUT", "/bkt?versioning", enable).want(200, "")
	g.as(rootKey, "PUT", "/bkt?object-lock", "<ObjectLockConfiguration><ObjectLockEnabled>Enabled</ObjectLockEnabled></ObjectLockConfiguration>").want(200, "")
	for condition, headers := range map[string][]string{
		`"StringEquals": {"s3:x-amz-acl": "public-read"}`:                       {"x-amz-acl: public-read"},
		`"StringEquals": {"s3:x-amz-grant-read": "id=al"}`:                      {"x-amz-grant-read: id=al"},
		`"StringEquals": {"s3:x-amz-storage-class": "GLACIER_IR"}`:              {"x-amz-storage-class: GLACIER_IR"},
		`"StringEquals": {"s3:object-lock-legal-hold": "ON"}`:                   {arg.LockHold + ": ON"},
		`"NumericGreaterThan": {"s3:object-lock-remaining-retention-days": 30}`: {arg.LockMode + ": COMPLIANCE", arg.LockUntil + ": 2999-01-01T00:00:00Z"},
	} {
		upload := "/bkt/k?uploadId=" + g.as(rootKey, "POST", "/bkt/k?uploads", "", headers...).want(200, "").all("UploadId")
		g.setPolicy(`Deny s3:PutObject bkt/* , "Condition": {` + condition + `}`)
		etag := g.as(rootKey, "PUT", upload+"&partNumber=1", "mine").want(200, "").header.Get("ETag")
		list := "<CompleteMultipartUpload><Part><PartNumber>1</PartNumber><ETag>" + etag + "</ETag></Part></CompleteMultipartUpload>"
		g.as(rootKey, "POST", upload, list, "x-amz-acl: private").want(403, "")
		g.as(rootKey, "DELETE", "/bkt?policy", "").want(204, "")
		g.as(rootKey, "POST", upload, list).want(200, "")
	}
}

func TestDenyOfACannedACLMatchesItsGrants(t *testing.T) {
	g := start(t, Config{ACLs: true})
	g.as(rootKey, "PUT", "/bkt/k", "x").want(200, "")
	g.setPolicy(`Deny s3:* bkt* , "Condition": {"StringEquals": {"s3:x-amz-acl": "public-read"}}`,
		`Deny s3:* bkt* , "Condition": {"StringEquals": {"s3:x-amz-grant-read": "id=eve"}}`)
	document := `<AccessControlPolicy><AccessControlList><Grant><Grantee xmlns:xsi="http://www.w3.org/2001/XMLSchema-instance" xsi:type="Group"><URI>` +
		acl.AllUsers + `</URI></Grantee><Permission>READ</Permission></Grant></AccessControlList></AccessControlPolicy>`
	g.as(rootKey, "PUT", "/bkt/k?acl", document).want(403, "")
	g.as(rootKey, "PUT", "/bkt?acl", document).want(403, "")
	g.as(rootKey, "PUT", "/bkt/k", "x", "x-amz-grant-read: uri="+acl.AllUsers).want(403, "")
	g.as(rootKey, "PUT", "/bkt/k", "x", "x-amz-grant-read: id=eve~k3f7qa").want(403, "")
	g.as(rootKey, "PUT", "/bkt/k", "x", "x-amz-grant-read: id=al").want(200, "")
}

func TestHeadersOfAWriteOpenNoRead(t *testing.T) {
	g := start(t, Config{})
	g.as(rootKey, "PUT", "/bkt/secret", "x").want(200, "")
	g.as(rootKey, "PUT", "/open", "").want(200, "")
	g.setPolicy(`Allow s3:* bkt/* , "Condition": {"StringEquals": {"s3:x-amz-acl": "bucket-owner-full-control"}}`)
	const header = "x-amz-acl: bucket-owner-full-control"
	g.as(nobody, "PUT", "/bkt/new", "x", header).want(200, "")
	g.as(nobody, "PUT", "/open/copy", "", header, "x-amz-copy-source: bkt/secret").want(403, "")
	g.as(nobody, "PUT", "/bkt/secret", "x", header, `If-Match: "guess"`).want(403, "")
}

func TestPlansNeedTheRightToList(t *testing.T) {
	g := start(t, Config{})
	g.as(rootKey, "PUT", "/bkt?versioning", enable).want(200, "")
	rules := "<LifecycleConfiguration><Rule><Status>Enabled</Status><Filter/><Expiration><Days>1</Days></Expiration></Rule></LifecycleConfiguration>"
	for _, status := range []int{200, 403} {
		g.as(rootKey, "POST", "/bkt?lifecycle-preview", rules).want(status, "")
		g.as(rootKey, "GET", "/bkt?rewind&x-time=2020-01-01T00:00:00Z", "").want(status, "")
		g.setPolicy("Deny s3:ListBucketVersions bkt")
	}
}

func TestDenyByTagsCoversLocks(t *testing.T) {
	g := start(t, Config{})
	g.as(rootKey, "PUT", "/locks", "", "x-amz-bucket-object-lock-enabled: true").want(200, "")
	g.as(rootKey, "PUT", "/locks/k", "x", "x-amz-tagging: class=secret").want(200, "")
	g.as(rootKey, "PUT", "/locks?policy", `{"Statement": {"Effect": "Deny", "Principal": "*", "Action": "s3:*", "Resource": "arn:aws:s3:::locks/*",
		"Condition": {"StringEquals": {"s3:ExistingObjectTag/class": "secret"}}}}`).want(204, "")
	g.as(rootKey, "GET", "/locks/k?legal-hold", "").want(403, "")
	g.as(rootKey, "PUT", "/locks/k?legal-hold", "<LegalHold><Status>ON</Status></LegalHold>").want(403, "")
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
