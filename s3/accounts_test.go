package s3

import (
	"context"
	"encoding/base64"
	"encoding/xml"
	"fmt"
	"net/url"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"weed/client"
	"weed/internal/security/secret"
	"weed/internal/security/webid"
	"weed/internal/test/oidctest"
	"weed/internal/wire"
	"weed/s3/access"
	"weed/s3/internal/iam"
	"weed/s3/internal/mcadmin"
	"weed/s3/keyring"
	"weed/s3/signature"
)

// masters keep records in memory.
type masters struct {
	mu  sync.Mutex
	now wire.S3Keys
}

func (m *masters) S3Keys(context.Context, wire.S3Keys) (wire.S3Keys, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.now, nil
}

func (m *masters) change(revision uint64, name string, with ...wire.S3Key) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	if revision != m.now.Revision {
		return client.ErrS3KeysChanged
	}
	m.now.Revision++
	m.now.Keys = append(slices.DeleteFunc(slices.Clone(m.now.Keys), func(k wire.S3Key) bool { return k.AccessKey == name }), with...)
	slices.SortFunc(m.now.Keys, func(a, b wire.S3Key) int { return strings.Compare(a.AccessKey, b.AccessKey) })
	return nil
}

func (m *masters) PutS3Key(_ context.Context, revision uint64, key wire.S3Key) error {
	return m.change(revision, key.AccessKey, key)
}

func (m *masters) RemoveS3Key(_ context.Context, revision uint64, accessKey string) error {
	return m.change(revision, accessKey)
}

// accounts is a gateway with the cluster's secret.
type accounts struct {
	*gateway
	masters *masters
	ring    *keyring.Ring
	records *keyring.Records
}

func startAccounts(t *testing.T) *accounts {
	a, own := &accounts{masters: &masters{}}, access.NewIdentities()
	if err := own.AddAdmin(rootKey.AccessKey, rootKey.Secret); err != nil {
		t.Fatal(err)
	}
	a.records = &keyring.Records{Masters: a.masters, Secret: secret.New()}
	a.ring = keyring.New(keyring.Config{Records: *a.records, Own: own})
	a.ring.Refresh(t.Context())
	a.gateway = startWith(t, Config{}, func(s *Server) {
		s.operations = s.newOperations(Deps{Keys: a.ring, Ring: a.ring})
		s.keys, s.verifier, s.accounts = a.ring, signature.New(a.ring), iam.New(a.ring, s.log)
		s.verifier.Sessions, s.admin = a.ring, mcadmin.New(a.ring, s.buckets, s.log)
	})
	return a
}

// must fails the test if a change of the records has failed, and otherwise has the gateway read them.
func (a *accounts) must(err error) {
	a.t.Helper()
	if err != nil {
		a.t.Fatal(err)
	}
	a.ring.Refresh(a.t.Context())
}

// call sends a call of STS or IAM. The parameters are "name=value", without encoding.
func (g *gateway) call(who signature.Signer, service, action string, params ...string) *answer {
	g.t.Helper()
	form := url.Values{"Action": {action}}
	for _, p := range params {
		name, value, _ := strings.Cut(p, "=")
		form.Set(name, value)
	}
	if who != nobody {
		who.Service = service
	}
	a := g.as(who, "POST", "/", form.Encode())
	a.asked = fmt.Sprintf("%s %.200q", action, params)
	return a
}

func (a *accounts) iam(status int, text, action string, params ...string) *answer {
	a.t.Helper()
	return a.call(rootKey, "iam", action, params...).want(status, text)
}

// key returns the lasting or temporary key in a response.
func (a *answer) key() signature.Signer {
	a.t.Helper()
	if err := xml.Unmarshal([]byte(a.want(200, "").body), &struct{}{}); err != nil || a.status != 200 {
		a.t.Fatal(err)
	}
	find := func(name string) string {
		return append(regexp.MustCompile("<"+name+">([^<]*)").FindStringSubmatch(a.body), "", "")[1]
	}
	return signature.Signer{AccessKey: find("AccessKeyId"), Secret: find("SecretAccessKey"), Token: find("SessionToken"), Region: "x"}
}

func statement(effect, actionField, actions, resource string) string {
	return fmt.Sprintf(`{"Statement": [{"Effect": %q, %q: ["s3:%s"], "Resource": "arn:aws:s3:::%s"}]}`, effect, actionField, strings.ReplaceAll(actions, " ", `", "s3:`), resource)
}

// trust adds a provider "idp" for the audience weed.
func (a *accounts) trust() *oidctest.Provider {
	idp := oidctest.Start(a.t)
	_, err := a.records.SetProvider(a.t.Context(), "idp", func(p *webid.Provider) { p.Issuer, p.Audiences, p.CA = idp.URL, []string{"weed"}, idp.CA() })
	a.must(err)
	return idp
}

func TestTemporaryKeys(t *testing.T) {
	a := startAccounts(t)
	a.as(rootKey, "PUT", "/bkt/in/a", "content").want(200, "")
	policy := "Policy=" + strings.Replace(statement("Allow", "Action", "GetObject PutObject", "bkt/in/*"), "[{", `[{"Effect": "Allow", "Action": "kms:Decrypt", "Resource": "*"}, {`, 1)
	key := a.call(rootKey, "sts", "AssumeRole", policy, "RoleSessionName=job").key()
	a.call(key, "sts", "GetCallerIdentity").want(200, "assumed-role/"+access.Root+"/job")
	a.call(rootKey, "sts", "GetCallerIdentity").want(200, ":user/root<")

	link := a.sign(nobody, "GET", "/bkt/in/a", "")
	if err := key.Presign(link, time.Hour, a.time()); err != nil {
		t.Fatal(err)
	}
	a.send(link, "").want(200, "content")
	end := fmt.Sprint(a.time().Unix() + 60)
	a.as(nobody, "GET", "/bkt/in/a?"+url.Values{"AWSAccessKeyId": {key.AccessKey}, "Expires": {end}, "x-amz-security-token": {key.Token},
		"Signature": {signV2(key.Secret, "GET\n\n\n"+end+"\nx-amz-security-token:"+key.Token+"\n/bkt/in/a")}}.Encode(), "").want(200, "content")
	conditions := base64.StdEncoding.EncodeToString(fmt.Appendf(nil, `{"expiration": %q, "conditions": [{"bucket": "bkt"}, ["starts-with", "$key", ""], {"x-amz-security-token": %q}]}`,
		a.time().Add(time.Hour).UTC().Format(time.RFC3339), key.Token))
	for name, status := range map[string]int{"in/b": 204, "out": 403} {
		body, kind := formOf(name, "x", "policy: "+conditions, "AWSAccessKeyId: "+key.AccessKey, "signature: "+signV2(key.Secret, conditions), "x-amz-security-token: "+key.Token)
		a.as(nobody, "POST", "/bkt", body, kind).want(status, "")
	}

	wide := a.call(rootKey, "sts", "GetSessionToken").key()
	a.as(wide, "PUT", "/bkt/out", "x").want(200, "")
	for _, action := range []string{"AssumeRole", "GetSessionToken"} {
		a.call(wide, "sts", action).want(403, "A temporary key")
	}
	a.call(wide, "iam", "ListUsers").want(403, "A temporary key")
	swapped, bare, lasting := key, key, rootKey
	swapped.Token, bare.Token, lasting.Token = wide.Token, "", wide.Token
	a.as(swapped, "GET", "/bkt/out", "").want(400, "InvalidToken")
	a.as(lasting, "GET", "/bkt/out", "").want(400, "a lasting key needs no token")
	a.as(bare, "GET", "/bkt/in/a", "").want(403, "InvalidAccessKeyId")

	a.iam(200, "", "CreatePolicy", "PolicyName=read", "PolicyDocument="+statement("Allow", "Action", "GetObject", "*"))
	reading := a.call(rootKey, "sts", "AssumeRole", "PolicyArns.member.1.arn=arn:aws:iam::1:policy/read").key()
	a.as(reading, "GET", "/bkt/out", "").want(200, "x")
	a.as(reading, "PUT", "/bkt/out", "").want(403, "s3:PutObject on resource: &#34;arn:aws:s3:::bkt/out&#34; because no session policy allows it")
	a.iam(200, "", "DeletePolicy", "PolicyArn=arn:aws:iam::1:policy/read")
	a.as(reading, "GET", "/bkt/out", "").want(400, "there is no policy read")
	a.call(rootKey, "sts", "AssumeRole", "PolicyArns.member.1.arn=arn:aws:iam::1:policy/read").want(400, "There is no policy read.")
	reading = a.call(rootKey, "sts", "AssumeRole", "PolicyArns.member.1.arn=arn:aws:iam::aws:policy/AmazonS3ReadOnlyAccess").key()
	a.as(reading, "GET", "/bkt/out", "").want(200, "x")
	a.as(reading, "PUT", "/bkt/out", "").want(403, "no session policy allows it")

	for param, code := range map[string]string{"Policy=": "MalformedPolicyDocument", "Policy={}": "MalformedPolicyDocument", "DurationSeconds=43201": "ValidationError",
		"Policy=" + statement("Allow", "Action", "GetObject", "bkt/"+strings.Repeat("x", 5000)): "PackedPolicyTooLarge",
		"RoleSessionName=a/b": "ValidationError", "PolicyArns.member.0.arn=arn:aws:iam::1:policy/read": "ValidationError"} {
		a.call(rootKey, "sts", "AssumeRole", param).want(400, code)
	}
}

func TestAccountCallsNeedTheirSignature(t *testing.T) {
	a := startAccounts(t)
	a.call(nobody, "", "AssumeRole").want(403, "needs a signature")
	a.call(nobody, "", "ListUsers").want(403, "needs a signature")
	a.call(rootKey, "s3", "ListUsers").want(400, "incorrect service")
	a.call(al, "iam", "ListUsers").want(403, "InvalidClientTokenId")
	signer := rootKey
	signer.Service = "iam"
	a.send(a.sign(signer, "POST", "/", "Action=ListUsers"), "Action=CreateUser&UserName=x").want(403, "SignatureDoesNotMatch")
	a.as(signer, "GET", "/?Action=CreateUser&UserName=x", "").want(405, "as a POST")
	a.iam(400, "no roles", "CreateRole")
	key, err := a.records.Create(t.Context(), "buckets", []string{"Admin:*"})
	a.must(err)
	a.call(signature.Signer{AccessKey: key.AccessKey, Secret: key.Secret, Region: "x"}, "iam", "ListUsers").want(403, "Admin for the whole cluster")

	g := start(t, Config{}) // without the secret
	g.call(al, "sts", "GetCallerIdentity").want(200, ":user/al<")
	g.call(rootKey, "sts", "AssumeRole").want(400, "-secretFile")
	g.as(rootKey, "GET", "/minio/admin/v3/list-users", "", mcAgent).want(501, "-secretFile")
	g.as(rootKey, "GET", "/minio/admin/v3/object", "").want(404, "NoSuchBucket")
}

func TestIAM(t *testing.T) {
	a := startAccounts(t)
	const user, group, policy = "UserName=ann", "GroupName=team", "PolicyArn=arn:aws:iam::000000000000:policy/work"
	allow := func(action string) string { return "PolicyDocument=" + statement("Allow", "Action", action, "bkt/*") }
	a.iam(200, "<Path>/a/</Path>", "CreateUser", user, "Path=/a/", "Tags.member.1.Key=k", "Tags.member.1.Value=<v>")
	a.iam(409, "EntityAlreadyExists", "CreateUser", user)
	a.iam(400, "ValidationError", "CreateUser", "UserName=anonymous")
	a.iam(400, "ValidationError", "CreateUser", "UserName=a/b")
	a.iam(400, "renamed", "UpdateUser", user, "NewUserName=bo")
	a.iam(200, "<Value>&lt;v&gt;</Value>", "GetUser", user)
	a.iam(200, "", "UntagUser", user, "TagKeys.member.1=k")
	a.iam(200, "<Tags></Tags>", "ListUserTags", user)
	a.iam(200, "", "CreateUser", "UserName=bo")
	a.iam(200, "<Marker>ann</Marker>", "ListUsers", "MaxItems=1")
	a.iam(200, "<Users><member><UserName>bo<", "ListUsers", "Marker=ann")
	ann := a.iam(200, "", "CreateAccessKey", user).key()
	a.iam(404, "NoSuchEntity", "CreateAccessKey", "UserName=cy")
	may := func(method string, status int) { t.Helper(); a.as(ann, method, "/bkt/a", "").want(status, "") }
	may("PUT", 403)

	a.iam(200, "", "CreateGroup", group)
	a.iam(200, "", "AddUserToGroup", user, group)
	a.iam(200, "<UserName>ann<", "GetGroup", group)
	a.iam(200, "<GroupName>team<", "ListGroupsForUser", user)
	a.iam(400, "MalformedPolicyDocument", "CreatePolicy", "PolicyName=work", allow("Fly"))
	a.iam(200, ">v1<", "CreatePolicy", "PolicyName=work", allow("PutObject"))
	a.iam(200, "", "AttachGroupPolicy", group, policy)
	a.iam(200, "<PolicyGroups><member><GroupName>team<", "ListEntitiesForPolicy", policy)
	a.iam(200, "", "AttachUserPolicy", user, policy)
	a.iam(200, "<Marker>Group/team</Marker><PolicyUsers></PolicyUsers>", "ListEntitiesForPolicy", policy, "MaxItems=1")
	a.iam(200, "</member></PolicyUsers><PolicyGroups></PolicyGroups>", "ListEntitiesForPolicy", policy, "Marker=Group/team")
	a.iam(200, "", "DetachUserPolicy", user, policy)
	may("PUT", 200)
	a.iam(200, ">v2<", "CreatePolicyVersion", policy, allow("GetObject"))
	may("GET", 403)
	a.iam(200, "", "SetDefaultPolicyVersion", policy, "VersionId=v2")
	may("GET", 200)
	may("PUT", 403)
	a.iam(200, "s3%3APutObject", "GetPolicyVersion", policy, "VersionId=v1")
	a.iam(409, "DeleteConflict", "DeletePolicyVersion", policy, "VersionId=v2")
	a.iam(200, "", "DeletePolicyVersion", policy, "VersionId=v1")
	for range 4 {
		a.iam(200, "<IsDefaultVersion>true<", "CreatePolicyVersion", policy, allow("GetObject"), "SetAsDefault=true")
	}
	a.iam(409, "LimitExceeded", "CreatePolicyVersion", policy, allow("GetObject"))
	a.iam(200, "<DefaultVersionId>v6<", "GetPolicy", policy)

	a.iam(200, "", "PutUserPolicy", user, "PolicyName=own", allow("PutObject"))
	may("PUT", 200)
	a.iam(200, "<member>own</member>", "ListUserPolicies", user)
	a.iam(200, "s3%3APutObject", "GetUserPolicy", user, "PolicyName=own")
	a.iam(200, "<AttachedPolicies></AttachedPolicies>", "ListAttachedUserPolicies", user)
	a.iam(200, "", "DeleteUserPolicy", user, "PolicyName=own")
	may("PUT", 403)
	const full = "PolicyArn=arn:aws:iam::aws:policy/AmazonS3FullAccess"
	a.iam(200, "", "AttachUserPolicy", user, full)
	a.iam(200, full[len("PolicyArn="):], "ListAttachedUserPolicies", user)
	may("PUT", 200)

	id := "AccessKeyId=" + ann.AccessKey
	a.iam(404, "NoSuchEntity", "DeleteAccessKey", "UserName=bo", id)
	a.iam(200, "", "UpdateAccessKey", user, id, "Status=Inactive")
	a.iam(200, ">Inactive<", "ListAccessKeys", user)
	may("GET", 403)
	for _, inUse := range [][]string{{"DeleteUser", user}, {"DeleteGroup", group}, {"DeletePolicy", policy}} {
		a.iam(409, "DeleteConflict", inUse[0], inUse[1])
	}
	for _, step := range [][]string{{"DeleteAccessKey", user, id}, {"DetachUserPolicy", user, full}, {"RemoveUserFromGroup", user, group}, {"DeleteUser", user},
		{"DeleteUser", "UserName=bo"}, {"DetachGroupPolicy", group, policy}, {"DeleteGroup", group}, {"DeletePolicy", policy}, {"DeletePolicy", full}} {
		a.iam(200, "", step[0], step[1:]...)
	}
	left, _ := a.masters.S3Keys(t.Context(), wire.S3Keys{})
	for _, record := range left.Keys {
		if !wire.IsRetired(record.AccessKey) {
			t.Errorf("%s is left", record.AccessKey)
		}
	}
}

func TestWebIdentities(t *testing.T) {
	a := startAccounts(t)
	idp := a.trust()
	assume := func(claims oidctest.Claims) *answer {
		return a.call(nobody, "", "AssumeRoleWithWebIdentity", "WebIdentityToken="+idp.Token(claims)+"\n")
	}
	assume(oidctest.Claims{"sub": "repo:a/b"}).want(403, "oidc.map")
	a.iam(200, "", "CreateGroup", "GroupName=ci")
	a.iam(200, "", "PutGroupPolicy", "GroupName=ci", "PolicyName=home", "PolicyDocument="+statement("Allow", "Action", "PutObject", "bkt/${aws:username}/*"))
	mapping := keyring.Mapping{Provider: "idp", Subject: "repo:a/*", To: []string{"ci"}}
	a.must(a.records.Map(t.Context(), mapping))
	assume(oidctest.Claims{"sub": "repo:ab/c", "groups": []string{"ci", "repo:a/*", ""}}).want(403, "oidc.map")
	assume(oidctest.Claims{"sub": "repo:a/b", "aud": "other"}).want(400, "InvalidIdentityToken")
	assume(oidctest.Claims{"sub": "repo:a/b", "exp": 1}).want(400, "ExpiredTokenException")
	key := assume(oidctest.Claims{"sub": "repo:a/b"}).want(200, "<SubjectFromWebIdentityToken>repo:a/b<").key()
	a.as(key, "PUT", "/bkt/idp:repo:a%252Fb/x", "").want(200, "")
	a.as(key, "PUT", "/bkt/other", "").want(403, "")
	a.call(key, "sts", "AssumeRole").want(403, "")
	a.must(a.records.Remove(t.Context(), keyring.Provider, "idp"))
	a.as(key, "PUT", "/bkt/idp:repo:a%252Fb/x", "").want(400, "its session has ended")

	idp = a.trust() // with the same name, and without the old mappings
	assume(oidctest.Claims{"sub": "repo:a/b"}).want(403, "oidc.map")
	idp = a.trust()
	idp.Close()
	if got := assume(oidctest.Claims{"sub": "x"}).want(400, "IDPCommunicationError"); strings.Contains(got.body, "127.0.0.1") {
		t.Errorf("a stranger learns about the network: %s", got.body)
	}
}

// Terraform writes these principals from what GetCallerIdentity and IAM say.
func TestPrincipalsOfIAM(t *testing.T) {
	g := start(t, Config{})
	g.as(rootKey, "PUT", "/bkt/shared/a", "").want(200, "")
	const account = `{"AWS": "arn:aws:iam::000000000000:root"}`
	for principal, want := range map[string][3]int{ // for root, al and writer
		`"Allow", "Principal": ` + account:                                    {200, 200, 403},
		`"Deny", "Principal": ` + account:                                     {403, 403, 403},
		`"Deny", "NotPrincipal": ` + account:                                  {200, 403, 403},
		`"Deny", "Principal": {"AWS": "arn:aws:iam::000000000000:user/a/al"}`: {200, 403, 403},
	} {
		g.as(rootKey, "PUT", "/bkt?policy", `{"Statement": {"Effect": `+principal+`, "Action": "s3:GetObject", "Resource": "*"}}`).want(204, "")
		for i, who := range []signature.Signer{rootKey, al, writer} {
			g.as(who, "GET", "/bkt/shared/a", "").want(want[i], "")
		}
	}
}

func TestInlinePolicyHasOneOwner(t *testing.T) {
	a := startAccounts(t)
	const star, name = "UserName=star", "PolicyName=p"
	a.iam(200, "", "CreateUser", star)
	a.iam(200, "", "PutUserPolicy", star, name, "PolicyDocument="+statement("Allow", "Action", "GetObject", "bkt/*"))
	give := func(kind keyring.Kind, name, policy string) error {
		_, err := a.records.Set(t.Context(), kind, name, func(e *keyring.Entry) { e.Policies = []string{policy} })
		return err
	}
	for kind, name := range map[keyring.Kind]string{keyring.User: "u1", keyring.Group: "star"} {
		if err := give(kind, name, "user:star:p"); err == nil || !strings.Contains(err.Error(), "inline policy of another") {
			t.Errorf("the %s %s gets the policy: %v", kind, name, err)
		}
	}
	a.must(give(keyring.User, "star", "user:star:p"))

	// Release 0.3.0 has given the policy to another user.
	now, _ := a.masters.S3Keys(t.Context(), wire.S3Keys{})
	a.must(a.masters.PutS3Key(t.Context(), now.Revision, wire.S3Key{AccessKey: "user/u1", Identity: "u1", Actions: []string{"policy/user:star:p"}}))
	a.iam(409, "The user u1 also has", "DeleteUserPolicy", star, name)
	a.iam(200, "<member>p</member>", "ListUserPolicies", star)
	a.must(a.records.Remove(t.Context(), keyring.User, "u1"))
	a.iam(200, "", "DeleteUserPolicy", star, name)
}

func TestARNOfAWSGivesNoOtherDocument(t *testing.T) {
	a := startAccounts(t)
	const (
		user       = "UserName=ann"
		ofAWS, own = "arn:aws:iam::aws:policy/AmazonS3FullAccess", "arn:aws:iam::000000000000:policy/AmazonS3FullAccess"
	)
	save := func(action string) error {
		_, err := a.records.Set(t.Context(), keyring.Policy, "AmazonS3FullAccess", func(e *keyring.Entry) {
			e.Document = []byte(statement("Allow", "Action", action, "bkt/*"))
		})
		return err
	}
	a.iam(200, "", "CreateUser", user)
	a.must(save("GetObject"))
	a.iam(400, own, "AttachUserPolicy", user, "PolicyArn="+ofAWS)
	a.iam(200, "<AttachedPolicies></AttachedPolicies>", "ListAttachedUserPolicies", user)
	a.call(rootKey, "sts", "AssumeRole", "PolicyArns.member.1.arn="+ofAWS).want(400, own)

	a.call(rootKey, "sts", "AssumeRole", "PolicyArns.member.1.arn="+own).want(200, "")
	a.iam(200, "", "AttachUserPolicy", user, "PolicyArn="+own)
	a.iam(200, own, "ListAttachedUserPolicies", user)
	a.must(save("PutObject"))
	a.iam(200, "", "DetachUserPolicy", user, "PolicyArn="+own)
	a.iam(200, "", "DeletePolicy", "PolicyArn="+own)

	a.iam(200, "", "AttachUserPolicy", user, "PolicyArn="+ofAWS)
	a.call(rootKey, "sts", "AssumeRole", "PolicyArns.member.1.arn="+ofAWS).want(200, "")
	if err := save("GetObject"); err == nil || !strings.Contains(err.Error(), "can't be changed") {
		t.Errorf("the attached policy of AWS is replaced: %v", err)
	}
}
