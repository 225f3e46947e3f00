package s3

import (
	"regexp"
	"strings"
	"testing"

	"weed/s3/keyring"
	"weed/s3/signature"
)

func TestUserCreatedAgain(t *testing.T) {
	a := startAccounts(t)
	create := func() (key signature.Signer, id string) {
		id = regexp.MustCompile("<UserId>([^<]*)").FindStringSubmatch(a.iam(200, "", "CreateUser", "UserName=alice").body)[1]
		key = a.iam(200, "", "CreateAccessKey", "UserName=alice").key()
		a.call(key, "sts", "GetCallerIdentity").want(200, "<UserId>"+id+"<")
		return key, id
	}
	old, oldID := create()
	a.as(rootKey, "PUT", "/bkt?ownershipControls", "<OwnershipControls><Rule><ObjectOwnership>ObjectWriter</ObjectOwnership></Rule></OwnershipControls>").want(200, "")
	a.as(rootKey, "PUT", "/bkt?policy", `{"Statement": [{"Effect": "Allow", "Principal": "*", "Action": "s3:*", "Resource": "arn:aws:s3:::bkt/${aws:userid}/*"},
		{"Effect": "Deny", "Principal": {"CanonicalUser": "alice"}, "Action": "s3:DeleteObject", "Resource": "arn:aws:s3:::bkt/*"}]}`).want(204, "")
	a.as(rootKey, "PUT", "/bkt/shared", "content", "x-amz-grant-read: id=alice").want(200, "")
	a.as(old, "PUT", "/bkt/alice/own", "content").want(200, "")
	a.as(old, "GET", "/bkt/shared", "").want(200, "content")

	a.must(a.records.Remove(t.Context(), keyring.User, "alice"))
	next, id := create()
	if oldID != "alice" || id == oldID {
		t.Fatalf("the ids are %s and %s", oldID, id)
	}
	a.as(next, "PUT", "/bkt/"+id+"/own", "content").want(200, "")
	a.as(next, "DELETE", "/bkt/"+id+"/own", "").want(403, "explicit deny")
	for _, path := range []string{"/bkt/shared", "/bkt/alice/own"} {
		a.as(next, "GET", path, "").want(403, "")
		list := a.as(rootKey, "GET", path+"?acl", "").want(200, "<ID>alice~deleted<").body
		a.as(rootKey, "PUT", path+"?acl", list).want(200, "")
		a.as(next, "GET", path, "").want(403, "")
	}
	list := a.as(rootKey, "GET", "/bkt/shared?acl", "").body
	a.as(rootKey, "PUT", "/bkt/shared?acl", strings.ReplaceAll(list, "alice~deleted", "alice")).want(200, "")
	a.as(rootKey, "PUT", "/bkt/other", "content", "x-amz-grant-read: id=alice").want(200, "")
	for _, path := range []string{"/bkt/shared", "/bkt/other"} {
		a.as(next, "GET", path, "").want(200, "content")
		a.as(rootKey, "GET", path+"?acl", "").want(200, "<ID>"+id+"<")
	}
}
