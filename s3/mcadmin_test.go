package s3

import (
	"context"
	"io"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"weed/internal/meta/format"
	"weed/internal/minio/envelope"
	"weed/s3/keyring"
	"weed/s3/signature"
)

const mcAgent = "User-Agent: MinIO (linux; amd64) madmin-go/3.0.70"

// mc sends a call of MinIO's admin API. A body that begins with a star is encrypted.
func (a *accounts) mc(who signature.Signer, call, body string) *answer {
	a.t.Helper()
	if text, isSecret := strings.CutPrefix(body, "*"); isSecret {
		sealed, err := envelope.Seal(who.Secret, []byte(text))
		a.must(err)
		body = string(sealed)
	}
	method, target, _ := strings.Cut(call, " ")
	return a.as(who, method, "/minio/admin/v3/"+target, body, mcAgent)
}

func (a *accounts) addKey(k keyring.Key) signature.Signer {
	a.t.Helper()
	k.Draw()
	a.must(a.records.Add(a.t.Context(), k))
	return signature.Signer{AccessKey: k.AccessKey, Secret: k.Secret, Region: "x"}
}

func TestAdminCallsNeedAnAdministrator(t *testing.T) {
	a := startAccounts(t)
	everything := []byte(statement("Allow", "Action", "*", "*"))
	callers := []signature.Signer{
		nobody, {AccessKey: rootKey.AccessKey, Secret: "wrong", Region: "x"}, a.call(rootKey, "sts", "AssumeRole").key(),
		a.addKey(keyring.Key{Identity: "buckets", Actions: []string{"Admin:*"}}),
		a.addKey(keyring.Key{Identity: "narrowed", Actions: []string{"Admin"}, Policy: everything}),
	}
	// Service accounts: of a user who may use all buckets, and of an administrator with a narrowing policy.
	a.mc(rootKey, "PUT add-user?accessKey=ann", `*{"secretKey": "long enough"}`).want(200, "")
	a.mc(rootKey, "PUT set-user-or-group-policy?userOrGroup=ann&isGroup=false&policyName=readwrite", "").want(200, "")
	callers = append(callers, a.addKey(keyring.Key{Identity: "ann"}), a.addKey(keyring.Key{Identity: "root", Actions: []string{"Admin"}, Policy: everything, Parent: rootKey.AccessKey}))
	revision := a.masters.now.Revision
	for i, call := range []string{"PUT add-user?accessKey=x", "GET list-users", "GET user-info", "PUT set-user-status", "DELETE remove-user",
		"PUT update-group-members", "GET groups", "GET group", "PUT add-service-account", "GET list-service-accounts", "GET list-access-keys-bulk",
		"GET info-service-account", "GET info-access-key", "DELETE delete-service-account", "PUT add-canned-policy", "GET list-canned-policies",
		"GET info-canned-policy", "DELETE remove-canned-policy", "POST idp/builtin/policy/attach", "POST idp/builtin/policy/detach", "GET info",
		"GET get-bucket-quota?bucket=bkt", "PUT set-bucket-quota?bucket=bkt", "POST service?action=restart", "PUT set-group-status",
		"GET idp/builtin/policy-entities", "PUT set-user-or-group-policy?userOrGroup=ann&isGroup=false&policyName=consoleAdmin",
		"POST update-service-account?accessKey=" + callers[len(callers)-1].AccessKey} {
		for _, who := range callers {
			if who.Secret != "wrong" || i == 0 { // failed logins are delayed
				a.mc(who, call, "not encrypted").want(403, `"Code"`) // which is 400 if the body is looked at first
			}
		}
	}
	if a.masters.now.Revision != revision {
		t.Error("a refused call has changed a record")
	}
	a.mc(rootKey, "PUT add-user?accessKey=x", "not encrypted").want(400, "not encrypted with")
}

func TestNarrowedKey(t *testing.T) {
	a := startAccounts(t)
	a.as(rootKey, "PUT", "/bkt/a", "x").want(200, "")
	narrowed := a.addKey(keyring.Key{Identity: "app", Actions: []string{"Admin"}, Policy: []byte(statement("Allow", "Action", "Get*", "bkt*"))})
	a.as(narrowed, "GET", "/bkt/a", "").want(200, "x")
	a.as(narrowed, "PUT", "/bkt/a", "y").want(403, "")
	a.as(narrowed, "DELETE", "/bkt?policy", "").want(403, "")
	a.call(narrowed, "iam", "CreateUser", "UserName=x").want(403, "")
	a.call(narrowed, "sts", "AssumeRole", "Policy="+statement("Allow", "Action", "*", "*")).want(403, "narrowing policy")
	a.call(narrowed, "sts", "GetSessionToken").want(403, "narrowing policy")
}

func TestAdminCallsFailClosed(t *testing.T) {
	a := startAccounts(t)
	const secret = `*{"secretKey": "long enough"}`
	_, err := a.records.Set(t.Context(), keyring.User, "anonymous", func(*keyring.Entry) {})
	a.must(err)
	_, err = a.records.Set(t.Context(), keyring.User, "local", func(e *keyring.Entry) { e.Actions = []string{"Admin"} })
	a.must(err)
	own := a.addKey(keyring.Key{AccessKey: "own", Identity: "own", Actions: []string{"Read"}})
	for _, name := range []string{"anonymous", "root", rootKey.AccessKey, "a/b", "_svc", "local", own.AccessKey, "WEED-SECRET-1"} {
		a.mc(rootKey, "PUT add-user?accessKey="+name, secret).want(400, "")
	}
	a.mc(rootKey, "PUT add-user?accessKey=bob", `*{"secretKey": "short"}`).want(400, "8 to 256")
	a.mc(rootKey, "GET user-info?accessKey=bob", "").want(404, "NoSuchUser")
	a.mc(rootKey, "POST idp/builtin/policy/attach", `*{"user": "anonymous", "policies": ["readwrite"]}`).want(404, "")
	a.mc(rootKey, "PUT update-group-members", `{"group": "g", "members": ["anonymous"]}`).want(404, "")
	a.mc(rootKey, "PUT add-service-account", `*{"targetUser": "anonymous"}`).want(404, "")
	for _, body := range []string{`"accessKey": "ROOT"`, `"accessKey": "own"`, `"expiration": "2001-01-01T00:00:00Z"`, `"policy": {"Rules": []}`} {
		a.mc(rootKey, "PUT add-service-account", "*{"+body+"}").want(400, "")
	}
	a.mc(rootKey, "PUT add-canned-policy?name=p", `{"Statement": [{"Effect": "Deny", "Action": "admin:*"}]}`).want(400, "can't limit an administrator")

	// A policy that gives Admin keeps it only with its own document.
	a.mc(rootKey, "PUT add-user?accessKey=bob", secret).want(200, "")
	bob := signature.Signer{AccessKey: "bob", Secret: "long enough", Region: "x"}
	a.mc(rootKey, "POST idp/builtin/policy/attach", `*{"user": "bob", "policies": ["consoleAdmin"]}`).want(200, "")
	a.mc(bob, "GET groups", "").want(200, "[]")
	readOnly := statement("Allow", "Action", "GetObject", "*")
	a.iam(400, "translated from MinIO", "CreatePolicyVersion", "PolicyArn=arn:aws:iam::000000000000:policy/consoleAdmin", "SetAsDefault=true", "PolicyDocument="+readOnly)
	a.mc(rootKey, "PUT add-canned-policy?name=consoleAdmin", readOnly).want(200, "")
	a.mc(bob, "GET groups", "").want(403, "")

	a.as(rootKey, "POST", "/minio/kms/v1/key/create", "", mcAgent).want(501, "weed shell")
	a.mc(rootKey, "PUT add-service-account", `*{"targetUser": "bob", "accessKey": "svc", "expiration": "`+time.Now().Add(time.Hour).Format(time.RFC3339)+`"}`).want(200, "")
	if all, _ := a.records.Snapshot(t.Context()); all.Key("svc").Expires.IsZero() || all.Key("svc").Identity != "bob" {
		t.Errorf("%+v", all.Key("svc"))
	}
}

func TestEditOfAServiceAccount(t *testing.T) {
	a := startAccounts(t)
	a.must(format.Raise(t.Context(), a.store, a.store))
	a.as(rootKey, "PUT", "/bkt/a", "x").want(200, "")
	app := a.addKey(keyring.Key{Identity: "app", Actions: []string{"Admin"}})
	child := a.addKey(keyring.Key{Identity: "app", Actions: []string{"Admin"}, Parent: app.AccessKey})
	edit := func(change string, status int) {
		t.Helper()
		a.mc(rootKey, "POST update-service-account?accessKey="+app.AccessKey, "*{"+change+"}").want(status, "")
	}
	a.as(child, "PUT", "/bkt/b", "x").want(200, "")
	edit(`"newPolicy": `+statement("Allow", "Action", "GetObject", "bkt/*"), 204)
	a.as(child, "PUT", "/bkt/b", "x").want(403, "") // or the narrowed key would keep its rights through a key that it has created
	edit(`"newName": "reader", "newSecretKey": "another secret", "newExpiration": "2999-01-01T00:00:00Z"`, 204)
	app.Secret = "another secret"
	a.as(app, "GET", "/bkt/a", "").want(200, "x")
	a.as(app, "PUT", "/bkt/b", "x").want(403, "")

	revision := a.masters.now.Revision
	for _, change := range []string{`"newStatus": "x"`, `"newSecretKey": "short"`, `"newExpiration": "2001-01-01T00:00:00Z"`, `"newPolicy": {"Rules": []}`} {
		if edit(change, 400); a.masters.now.Revision != revision {
			t.Fatalf("%s has changed a record", change)
		}
	}
	edit(`"newStatus": "off"`, 204)
	edit(`"newPolicy": {}, "newExpiration": "1970-01-01T00:00:00Z"`, 204)
	a.as(app, "GET", "/bkt/a", "").want(403, "")
	edit(`"newStatus": "on"`, 204)
	a.as(app, "PUT", "/bkt/b", "x").want(200, "")
	if all, _ := a.records.Snapshot(t.Context()); !all.Key(app.AccessKey).Expires.IsZero() || all.Key(app.AccessKey).Label != "reader" {
		t.Errorf("%+v", all.Key(app.AccessKey))
	}
}

func TestAdminCallsBesideABucketNamedMinio(t *testing.T) {
	a := startAccounts(t)
	a.as(rootKey, "GET", "/minio/admin/v4/info", "", "User-Agent: MinIO (linux; amd64) madmin-go/4.0.6").want(426, "XMinioAdminVersionMismatch")
	a.mc(rootKey, "POST service?action=stop", "").want(501, "service manager")
	a.as(rootKey, "GET", "/minio/admin/v3/info", "").want(200, "online") // any client, while it can't mean an object
	a.as(rootKey, "PUT", "/minio", "").want(200, "")
	for _, path := range []string{"/minio/admin/v3/info", "/minio/admin/v4/info", "/minio/health/cluster/read"} {
		a.as(rootKey, "PUT", path, "object").want(200, "")
		a.holds(path, "object")
		a.send(a.link("GET", path), "").want(200, "object")
	}
	a.mc(rootKey, "GET info", "").want(200, "online")
}

func TestAdminPathsBelowABucketsHost(t *testing.T) {
	g := start(t, Config{Domains: []string{"s3.test"}})
	g.as(rootKey, "PUT", "/bkt/minio/admin/v3/info", "object").want(200, "")
	h := g.sign(nobody, "GET", "/minio/admin/v3/info", "")
	h.Host = "bkt.s3.test"
	if _, err := rootKey.Sign(h, "UNSIGNED-PAYLOAD", g.time()); err != nil {
		t.Fatal(err)
	}
	g.send(h, "").want(200, "object")
}

func TestHealthPagesOfMinIO(t *testing.T) {
	var unsafe atomic.Bool
	g := startWith(t, Config{}, func(s *Server) {
		s.mayStop = func(context.Context) error {
			if unsafe.Load() {
				return io.ErrClosedPipe
			}
			return nil
		}
	})
	check := func(statuses ...int) {
		t.Helper()
		for i, page := range []string{"live?maintenance=true", "ready?a=b", "cluster?", "cluster/read", "cluster?maintenance=true", "cluster/read?maintenance=true"} {
			g.as(nobody, "GET", "/minio/health/"+page, "").want(statuses[i], "")
		}
	}
	check(200, 200, 200, 200, 200, 200)
	g.store.Fail(io.ErrClosedPipe)
	check(200, 503, 503, 503, 412, 412)
	g.store.Fail(nil)
	unsafe.Store(true)
	check(200, 200, 200, 200, 412, 412)
}

func TestServiceAccountsEndWithTheAccountThatCreatedThem(t *testing.T) {
	a := startAccounts(t)
	a.must(format.Raise(t.Context(), a.store, a.store))
	for user, policy := range map[string]string{"boss": "consoleAdmin", "chief": "consoleAdmin", "app": "readwrite"} {
		a.mc(rootKey, "PUT add-user?accessKey="+user, `*{"secretKey": "long enough"}`).want(200, "")
		a.mc(rootKey, "PUT set-user-or-group-policy?isGroup=false&userOrGroup="+user+"&policyName="+policy, "").want(200, "")
	}
	create := func(by signature.Signer, user, accessKey string) signature.Signer {
		t.Helper()
		a.mc(by, "PUT add-service-account", `*{"secretKey": "long enough", "targetUser": "`+user+`", "accessKey": "`+accessKey+`"}`).want(200, "")
		return signature.Signer{AccessKey: accessKey, Secret: "long enough", Region: "x"}
	}
	par := create(rootKey, "boss", "par")
	kid, ofApp := create(par, "boss", "kid"), create(par, "app", "of-app")
	bound := []signature.Signer{kid, create(kid, "", "grandchild"), create(par, "chief", "of-chief")}
	check := func(status int) {
		t.Helper()
		for _, key := range bound {
			a.mc(key, "GET groups", "").want(status, "")
		}
		a.as(ofApp, "PUT", "/bkt/a", "x").want(200, "")
	}
	edit := func(change string) {
		t.Helper()
		a.mc(rootKey, "POST update-service-account?accessKey=par", "*{"+change+"}").want(204, "")
	}
	edit(`"newSecretKey": "another secret"`)
	check(200)
	edit(`"newPolicy": ` + statement("Allow", "Action", "GetObject", "bkt/*"))
	check(403)
	edit(`"newPolicy": {}`)
	check(200)
	edit(`"newStatus": "off"`)
	check(403)
	edit(`"newStatus": "on"`)
	check(200)

	all, err := a.records.Snapshot(t.Context())
	a.must(err)
	expired := *all.Key("par")
	expired.Expires = time.Unix(1, 0)
	a.must(a.records.Put(t.Context(), expired, func(*keyring.Key) error { return nil }))
	a.ring.Refresh(t.Context())
	check(403)

	// A new key with the parent's access key brings nothing back, whether the parent or its user was deleted.
	a.mc(rootKey, "DELETE delete-service-account?accessKey=par", "").want(204, "")
	par = create(rootKey, "boss", "par")
	bound = append(bound, create(par, "chief", "second"))
	a.mc(rootKey, "DELETE remove-user?accessKey=boss", "").want(200, "")
	create(rootKey, "chief", "par")
	for _, key := range bound {
		a.mc(rootKey, "GET info-service-account?accessKey="+key.AccessKey, "").want(404, "")
	}
	a.as(ofApp, "PUT", "/bkt/a", "x").want(200, "")
}

func TestNarrowedKeysAdministerNoBucket(t *testing.T) {
	a := startAccounts(t)
	everything := statement("Allow", "Action", "*", "bkt*")
	const public = `{"Statement": [{"Effect": "Allow", "Principal": "*", "Action": "s3:GetObject", "Resource": "arn:aws:s3:::bkt/*"}]}`
	for _, key := range []signature.Signer{
		a.addKey(keyring.Key{Identity: "root", Actions: []string{"Admin"}, Policy: []byte(everything)}),
		a.call(rootKey, "sts", "AssumeRole", "Policy="+everything).key(),
	} {
		a.as(key, "PUT", "/bkt/a", "x").want(200, "")
		a.as(key, "PUT", "/bkt?policy", public).want(403, "narrowing policy")
		a.as(key, "GET", "/bkt?policy", "").want(403, "narrowing policy")
		a.as(key, "DELETE", "/bkt?policy", "").want(403, "narrowing policy")
		a.as(key, "POST", "/bkt?rewind&x-time=2020-01-01T00:00:00Z", "").want(403, "narrowing policy")
	}
	a.as(nobody, "GET", "/bkt/a", "").want(403, "")
	a.as(a.call(rootKey, "sts", "AssumeRole").key(), "PUT", "/bkt?policy", public).want(204, "")
}

func TestDetachThatRemovesNothingFails(t *testing.T) {
	a := startAccounts(t)
	a.mc(rootKey, "PUT add-user?accessKey=app", `*{"secretKey": "long enough"}`).want(200, "")
	a.mc(rootKey, "POST idp/builtin/policy/attach", `*{"user": "app", "policies": ["readonly"]}`).want(200, "")
	a.mc(rootKey, "POST idp/builtin/policy/detach", `*{"user": "app", "policies": ["readwrite"]}`).
		want(400, "XMinioAdminInvalidArgument").want(400, "Its own policies are: readonly")
	a.mc(rootKey, "POST idp/builtin/policy/detach", `*{"user": "app", "policies": ["readonly"]}`).want(200, "")
}
