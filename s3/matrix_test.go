package s3

import (
	"crypto/md5" //nolint:gosec // S3's Content-MD5
	"encoding/base64"
	"maps"
	"slices"
	"strings"
	"testing"

	"weed/internal/bucket/acl"
	"weed/internal/test/oidctest"
	"weed/s3/access"
	"weed/s3/keyring"
	"weed/s3/request"
	"weed/s3/signature"
)

// An opening says who a policy can give an operation to. Each includes the one before.
type opening int

const (
	adminsOnly   opening = iota // no policy gives it
	byOwnPolicy                 // and the policy of a bucket has no say
	toNamedUsers                // by the policy of the bucket
	toEverybody
)

// A route says what an operation needs, as the manual has it. It repeats package access on purpose.
type route struct {
	request string // method, target, and perhaps a header
	actions string // of a policy; all are needed
	rights  string // of a key, besides Admin; one is enough. "!" says that the rights of anonymous are not enough
	opening opening
	byACL   bool
}

const (
	anyRight = "Read Write List Tagging"
	copied   = " x-amz-copy-source: source/a"
	control  = "/v20180820/tags/arn:aws:s3:::bkt x-amz-account-id: 000000000000"
)

// The requests that change settings have no document. An allowed one fails with 400, and changes nothing.
var routes = map[request.Operation]route{
	"ListBuckets":             {"GET /", "ListAllMyBuckets", anyRight, byOwnPolicy, false},
	"CreateBucket":            {"PUT /bkt2", "CreateBucket", "", byOwnPolicy, false},
	"HeadBucket":              {"HEAD /bkt", "ListBucket", anyRight, toEverybody, true},
	"DeleteBucket":            {"DELETE /bkt", "DeleteBucket", "", toEverybody, false},
	"GetBucketLocation":       {"GET /bkt?location", "GetBucketLocation", anyRight, toEverybody, false},
	"GetBucketTagging":        {"GET /bkt?tagging", "GetBucketTagging", "Read Tagging", toEverybody, false},
	"PutBucketTagging":        {"PUT /bkt?tagging", "PutBucketTagging", "Tagging", toEverybody, false},
	"DeleteBucketTagging":     {"DELETE /bkt?tagging", "PutBucketTagging", "Tagging", toEverybody, false},
	"ListTagsForResource":     {"GET " + control, "GetBucketTagging", "Read Tagging", toEverybody, false},
	"TagResource":             {"POST " + control, "PutBucketTagging", "Tagging", toEverybody, false},
	"UntagResource":           {"DELETE " + control, "PutBucketTagging", "Tagging", toEverybody, false},
	"GetBucketCors":           {"GET /bkt?cors", "GetBucketCORS", "Read", toEverybody, false},
	"PutBucketCors":           {"PUT /bkt?cors", "PutBucketCORS", "", toEverybody, false},
	"DeleteBucketCors":        {"DELETE /bkt?cors", "PutBucketCORS", "", toEverybody, false},
	"GetBucketAcl":            {"GET /bkt?acl", "GetBucketAcl", "Read", toEverybody, true},
	"PutBucketAcl":            {"PUT /bkt?acl x-amz-acl: private", "PutBucketAcl", "", toEverybody, true},
	"GetBucketVersioning":     {"GET /bkt?versioning", "GetBucketVersioning", "Read", toEverybody, false},
	"ListObjects":             {"GET /bkt", "ListBucket", "List", toEverybody, true},
	"ListObjectsV2":           {"GET /bkt?list-type=2", "ListBucket", "List", toEverybody, true},
	"ListObjectVersions":      {"GET /bkt?versions", "ListBucketVersions", "List", toEverybody, true},
	"ListMultipartUploads":    {"GET /bkt?uploads", "ListBucketMultipartUploads", "List Write", toEverybody, true},
	"PutObject":               {"PUT /bkt/new", "PutObject", "Write", toEverybody, true},
	"PostObject":              {"POST /bkt", "PutObject", "Write", toEverybody, true},
	"CopyObject":              {"PUT /bkt/new" + copied, "PutObject", "Write", toEverybody, true},
	"GetObject":               {"GET /bkt/a", "GetObject", "Read", toEverybody, true},
	"HeadObject":              {"HEAD /bkt/a", "GetObject", "Read", toEverybody, true},
	"GetObjectAttributes":     {"GET /bkt/a?attributes x-amz-object-attributes: ETag", "GetObject GetObjectAttributes", "Read", toEverybody, true},
	"DeleteObject":            {"DELETE /bkt/new", "DeleteObject", "Write", toEverybody, true},
	"DeleteObjects":           {"POST /bkt?delete", "DeleteObject", "Write", toEverybody, true},
	"GetObjectTagging":        {"GET /bkt/a?tagging", "GetObjectTagging", "Read Tagging", toEverybody, false},
	"PutObjectTagging":        {"PUT /bkt/a?tagging", "PutObjectTagging", "Tagging", toEverybody, false},
	"DeleteObjectTagging":     {"DELETE /bkt/a?tagging", "DeleteObjectTagging", "Tagging", toEverybody, false},
	"GetObjectAcl":            {"GET /bkt/a?acl", "GetObjectAcl", "Read", toEverybody, true},
	"PutObjectAcl":            {"PUT /bkt/a?acl x-amz-acl: private", "PutObjectAcl", "Write", toEverybody, true},
	"CreateMultipartUpload":   {"POST /bkt/new?uploads", "PutObject", "Write", toEverybody, true},
	"UploadPart":              {"PUT /bkt/new?uploadId=u&partNumber=1", "PutObject", "Write", toEverybody, true},
	"UploadPartCopy":          {"PUT /bkt/new?uploadId=u&partNumber=1" + copied, "PutObject", "Write", toEverybody, true},
	"CompleteMultipartUpload": {"POST /bkt/new?uploadId=u", "PutObject", "Write", toEverybody, true},
	"AbortMultipartUpload":    {"DELETE /bkt/new?uploadId=u", "AbortMultipartUpload", "Write", toEverybody, true},
	"ListParts":               {"GET /bkt/new?uploadId=u", "ListMultipartUploadParts", "Read Write", toEverybody, false},
	"GetObjectRetention":      {"GET /bkt/a?retention", "GetObjectRetention", "Read !", toEverybody, false},
	"GetObjectLegalHold":      {"GET /bkt/a?legal-hold", "GetObjectLegalHold", "Read !", toEverybody, false},
	"PutObjectRetention":      {"PUT /bkt/a?retention", "PutObjectRetention", "Write !", toNamedUsers, false},
	"PutObjectLegalHold":      {"PUT /bkt/a?legal-hold", "PutObjectLegalHold", "Write !", toNamedUsers, false},
	"GetBucketQuota":          {"GET /bkt?quota", "GetBucketQuota", "Read Write", toNamedUsers, false},
	"GetBucketPolicy":         {"GET /bkt?policy", "GetBucketPolicy", "", adminsOnly, false},
	"PutBucketPolicy":         {"PUT /bkt?policy", "PutBucketPolicy", "", adminsOnly, false},
	"DeleteBucketPolicy":      {"DELETE /bkt?policy", "DeleteBucketPolicy", "", adminsOnly, false},
	"ExplainAccess":           {"GET /bkt?explain", "GetBucketPolicy", "", adminsOnly, false},
	"PutBucketQuota":          {"PUT /bkt?quota", "PutBucketQuota", "", adminsOnly, false},
	"GetBucketLeadingSlash":   {"GET /bkt?leading-slash", "GetBucketPolicy", "", adminsOnly, false},
	"PutBucketLeadingSlash":   {"PUT /bkt?leading-slash", "PutBucketPolicy", "", adminsOnly, false},
	"PreviewRewind":           {"GET /bkt?rewind", "RewindBucket", "", adminsOnly, false},
	"RewindBucket":            {"POST /bkt?rewind", "RewindBucket", "", adminsOnly, false},

	"PutBucketVersioning":                        setting("PUT versioning", "PutBucketVersioning"),
	"GetObjectLockConfiguration":                 setting("GET object-lock", "GetBucketObjectLockConfiguration"),
	"PutObjectLockConfiguration":                 setting("PUT object-lock", "PutBucketObjectLockConfiguration"),
	"GetBucketLifecycleConfiguration":            setting("GET lifecycle", "GetLifecycleConfiguration"),
	"PutBucketLifecycleConfiguration":            setting("PUT lifecycle", "PutLifecycleConfiguration"),
	"DeleteBucketLifecycle":                      setting("DELETE lifecycle", "PutLifecycleConfiguration"),
	"PreviewLifecycle":                           setting("POST lifecycle-preview", "PutLifecycleConfiguration"),
	"GetBucketPolicyStatus":                      setting("GET policyStatus", "GetBucketPolicyStatus"),
	"GetPublicAccessBlock":                       setting("GET publicAccessBlock", "GetBucketPublicAccessBlock"),
	"PutPublicAccessBlock":                       setting("PUT publicAccessBlock", "PutBucketPublicAccessBlock"),
	"DeletePublicAccessBlock":                    setting("DELETE publicAccessBlock", "PutBucketPublicAccessBlock"),
	"GetBucketOwnershipControls":                 setting("GET ownershipControls", "GetBucketOwnershipControls"),
	"PutBucketOwnershipControls":                 setting("PUT ownershipControls", "PutBucketOwnershipControls"),
	"DeleteBucketOwnershipControls":              setting("DELETE ownershipControls", "PutBucketOwnershipControls"),
	"GetBucketEncryption":                        setting("GET encryption", "GetEncryptionConfiguration"),
	"PutBucketEncryption":                        setting("PUT encryption", "PutEncryptionConfiguration"),
	"DeleteBucketEncryption":                     setting("DELETE encryption", "PutEncryptionConfiguration"),
	"GetBucketNotificationConfiguration":         setting("GET notification", "GetBucketNotification"),
	"PutBucketNotificationConfiguration":         setting("PUT notification", "PutBucketNotification"),
	"GetBucketReplication":                       setting("GET replication", "GetReplicationConfiguration"),
	"DeleteBucketReplication":                    setting("DELETE replication", "PutReplicationConfiguration"),
	"GetBucketWebsite":                           setting("GET website", "GetBucketWebsite"),
	"PutBucketWebsite":                           setting("PUT website", "PutBucketWebsite"),
	"DeleteBucketWebsite":                        setting("DELETE website", "DeleteBucketWebsite"),
	"GetBucketAccelerateConfiguration":           setting("GET accelerate", "GetAccelerateConfiguration"),
	"GetBucketLogging":                           setting("GET logging", "GetBucketLogging"),
	"GetBucketRequestPayment":                    setting("GET requestPayment", "GetBucketRequestPayment"),
	"GetBucketAbac":                              setting("GET abac", "GetBucketAbac"),
	"GetBucketDefaultStorageClass":               setting("GET default-storage-class", "GetBucketDefaultStorageClass"),
	"PutBucketAbac":                              setting("PUT abac", "PutBucketAbac"),
	"PutBucketAccelerateConfiguration":           setting("PUT accelerate", "PutAccelerateConfiguration"),
	"PutBucketDefaultStorageClass":               setting("PUT default-storage-class", "PutBucketDefaultStorageClass"),
	"PutBucketLogging":                           setting("PUT logging", "PutBucketLogging"),
	"PutBucketRequestPayment":                    setting("PUT requestPayment", "PutBucketRequestPayment"),
	"GetBucketAnalyticsConfiguration":            setting("GET analytics&id=a", "GetAnalyticsConfiguration"),
	"ListBucketAnalyticsConfigurations":          setting("GET analytics", "GetAnalyticsConfiguration"),
	"GetBucketIntelligentTieringConfiguration":   setting("GET intelligent-tiering&id=a", "GetIntelligentTieringConfiguration"),
	"ListBucketIntelligentTieringConfigurations": setting("GET intelligent-tiering", "GetIntelligentTieringConfiguration"),
	"GetBucketInventoryConfiguration":            setting("GET inventory&id=a", "GetInventoryConfiguration"),
	"ListBucketInventoryConfigurations":          setting("GET inventory", "GetInventoryConfiguration"),
	"GetBucketMetricsConfiguration":              setting("GET metrics&id=a", "GetMetricsConfiguration"),
	"ListBucketMetricsConfigurations":            setting("GET metrics", "GetMetricsConfiguration"),
}

// setting returns the route of a setting that readers may read, and administrators may change.
func setting(methodAndQuery, action string) route {
	r := route{request: strings.Replace(methodAndQuery, " ", " /bkt?", 1), actions: action, opening: toNamedUsers}
	if strings.HasPrefix(methodAndQuery, "GET") {
		r.rights = "Read"
	}
	return r
}

// A way is a state of users, bucket and sessions. In a policy, ACTIONS stands for those of the route.
type way struct {
	right                                  string // of every caller
	ownPolicy, bucketPolicy, sessionPolicy string
	grantees                               string // that have full control of the bucket and the object
	blocked                                bool
}

const (
	allowing       = `"Effect": "Allow", "Action": ACTIONS`
	allowingOthers = `"Effect": "Allow", "NotAction": ACTIONS`
	denying        = `"Effect": "Deny", "Action": ACTIONS`
	everybody      = `, "Principal": "*"`
	byName         = `, "Principal": {"AWS": ["key", "user", "member", "idp:web"]}`
	allUsers       = `uri="` + acl.AllUsers + `"`
	eachUser       = `id="key", id="user", id="member", id="idp:web"`
	bucketAdmin    = "Admin:bkt*"
)

var callers = []string{"anonymous", "key", "user", "member", "session", "web", "admin"}

// allows is the rule of the manual.
func (w *way) allows(caller string, op request.Operation, r *route) bool {
	hasPolicies, temporary := caller != "key" && caller != "admin", caller == "session" || caller == "web"
	right, bucket, _ := strings.Cut(w.right, ":")
	switch {
	case op == request.ListBuckets && caller != "anonymous" && (hasPolicies && w.ownPolicy == allowingOthers || temporary && w.sessionPolicy == allowingOthers):
		return true // the caller lacks ListAllMyBuckets, and may use the bucket
	case caller == "anonymous" && (op == request.ListBuckets || op == "PutBucketAcl" || op == "PutObjectAcl"),
		temporary && w.sessionPolicy == allowingOthers,
		temporary && w.sessionPolicy != "" && r.opening == adminsOnly,
		hasPolicies && w.ownPolicy == denying,
		w.bucketPolicy == denying+everybody && r.opening >= toNamedUsers:
		return false
	case caller == "admin", w.right == bucketAdmin:
		return true
	case bucket == "bkt" && slices.Contains(strings.Fields(r.rights), right):
		return caller != "anonymous" || !strings.Contains(r.rights, "!")
	}
	return hasPolicies && w.ownPolicy == allowing && r.opening >= byOwnPolicy ||
		w.bucketPolicy == allowing+byName && r.opening >= toNamedUsers && caller != "anonymous" ||
		w.bucketPolicy == allowing+everybody && r.opening == toEverybody && !w.blocked ||
		r.byACL && (w.grantees == allUsers && !w.blocked || w.grantees == eachUser && caller != "anonymous")
}

var ways = []way{
	{}, {right: "Read:bkt"}, {right: "Write:bkt"}, {right: "List:bkt"}, {right: "Tagging:bkt"}, {right: bucketAdmin}, {right: "Admin:other"},
	{ownPolicy: allowing}, {ownPolicy: allowingOthers, bucketPolicy: allowingOthers + everybody},
	{bucketPolicy: allowing + everybody}, {bucketPolicy: allowing + byName},
	{grantees: allUsers}, {grantees: eachUser},
	{bucketPolicy: allowing + everybody, grantees: allUsers, blocked: true},
	{right: bucketAdmin, ownPolicy: denying, bucketPolicy: allowing + everybody, grantees: allUsers},
	{right: bucketAdmin, ownPolicy: allowing, bucketPolicy: denying + everybody, grantees: allUsers},
	{sessionPolicy: allowing}, {right: bucketAdmin, sessionPolicy: allowing},
	{right: bucketAdmin, ownPolicy: allowing, bucketPolicy: allowing + byName, grantees: allUsers, sessionPolicy: allowingOthers},
}

// A matrix is a gateway with every kind of caller.
type matrix struct {
	*accounts
	keys  map[string]signature.Signer
	token string
}

func (r *route) policy(statement string, more ...string) []byte {
	statement = strings.Replace(statement, "ACTIONS", `["s3:`+strings.ReplaceAll(r.actions, " ", `", "s3:`)+`"]`, 1)
	return []byte(`{"Statement": [{` + strings.Join(append(more, statement+`, "Resource": "arn:aws:s3:::bkt*"`), "}, {") + `}]}`)
}

func (m *matrix) set(kind keyring.Kind, name string, e keyring.Entry) {
	if _, err := m.records.Set(m.t.Context(), kind, name, func(kept *keyring.Entry) {
		kept.Actions, kept.Groups, kept.Policies, kept.Document = e.Actions, e.Groups, e.Policies, e.Document
	}); err != nil {
		m.t.Fatal(err)
	}
}

// setUsers gives every caller the way's right and the policy "own".
func (m *matrix) setUsers(w *way) {
	e := keyring.Entry{Actions: strings.Fields(w.right)}
	key, err := m.records.Create(m.t.Context(), "key", e.Actions)
	m.keys["key"] = signature.Signer{AccessKey: key.AccessKey, Secret: key.Secret, Region: "x"}
	if w.ownPolicy != "" {
		e.Policies = []string{"own"}
	}
	m.set(keyring.User, access.Anonymous, e)
	m.set(keyring.User, "user", e)
	m.set(keyring.Group, "group", e)
	m.must(err)
}

func (m *matrix) setSessions(params ...string) {
	m.keys["session"] = m.call(m.keys["user"], "sts", "AssumeRole", params...).key()
	m.keys["web"] = m.call(nobody, "", "AssumeRoleWithWebIdentity", append(params, "WebIdentityToken="+m.token)...).key()
}

// setBucket undoes what an allowed request may have changed.
func (m *matrix) setBucket(w *way, r *route) {
	root := func(method, target, body string, fields ...string) {
		if a := m.as(rootKey, method, target, body, fields...); a.status >= 300 {
			m.t.Fatalf("%s: %s", a.asked, a.body)
		}
	}
	grant := "x-amz-acl: private"
	if w.grantees != "" {
		grant = "x-amz-grant-full-control: " + w.grantees
	}
	root("DELETE", "/bkt?policy", "")
	root("DELETE", "/bkt?publicAccessBlock", "")
	root("PUT", "/bkt?ownershipControls", "<OwnershipControls><Rule><ObjectOwnership>ObjectWriter</ObjectOwnership></Rule></OwnershipControls>")
	root("PUT", "/bkt?acl", "", grant)
	root("PUT", "/bkt/a", "", grant)
	if w.bucketPolicy != "" && r.opening != byOwnPolicy { // a bucket's policy can't name such actions
		root("PUT", "/bkt?policy", string(r.policy(w.bucketPolicy)))
	}
	if w.blocked {
		root("PUT", "/bkt?publicAccessBlock", "<PublicAccessBlockConfiguration><IgnorePublicAcls>true</IgnorePublicAcls>"+
			"<RestrictPublicBuckets>true</RestrictPublicBuckets></PublicAccessBlockConfiguration>")
	}
}

// try sends the request of an operation.
func (m *matrix) try(who signature.Signer, op request.Operation, r *route) (a *answer, allowed bool) {
	parts, body := strings.SplitN(r.request, " ", 3), ""
	fields := parts[2:]
	switch op {
	case "DeleteObjects":
		body = "<Delete><Object><Key>new</Key></Object></Delete>"
		sum := md5.Sum([]byte(body)) //nolint:gosec // see the import
		fields = []string{"Content-MD5: " + base64.StdEncoding.EncodeToString(sum[:])}
	case request.PostObject:
		policy := base64.StdEncoding.EncodeToString([]byte(`{"expiration": "2999-01-01T00:00:00Z", "conditions": [{"bucket": "bkt"}, {"key": "new"}, ["starts-with", "$x-amz-security-token", ""]]}`))
		form := []string{"policy: " + policy, "AWSAccessKeyId: " + who.AccessKey, "signature: " + signV2(who.Secret, policy), "x-amz-security-token: " + who.Token}
		if who == nobody {
			form = nil
		}
		who, fields = nobody, []string{""}
		body, fields[0] = formOf("new", "x", form...)
	}
	head := m.sign(who, parts[0], parts[1], body, fields...)
	if c, err := request.Parse(*head, nil); err != nil || c.Op != op {
		m.t.Fatalf("%s is %s, not %s: %v", r.request, c.Op, op, err)
	}
	a = m.send(head, body)
	if a.status >= 500 || strings.Contains(a.body, "InvalidToken") || a.status == 403 && a.body != "" && !strings.Contains(a.body, "<Code>AccessDenied<") {
		m.t.Fatalf("%s: %d %s", a.asked, a.status, a.body)
	}
	return a, a.status != 403 && !strings.Contains(a.body, "<Code>AccessDenied<") && (op != request.ListBuckets || strings.Contains(a.body, "<Name>bkt<"))
}

func startMatrix(t *testing.T) *matrix {
	m := &matrix{accounts: startAccounts(t), keys: map[string]signature.Signer{"anonymous": nobody, "admin": rootKey}}
	m.as(rootKey, "PUT", "/source", "").want(200, "")
	m.as(rootKey, "PUT", "/source/a", "x").want(200, "")
	m.as(rootKey, "PUT", "/source?policy", `{"Statement": {"Effect": "Allow", "Principal": "*", "Action": "s3:GetObject", "Resource": "*"}}`).want(204, "")
	m.set(keyring.Policy, "own", keyring.Entry{Document: []byte(statement("Allow", "Action", "GetObject", "none/*"))})
	m.set(keyring.Group, "group", keyring.Entry{})
	m.set(keyring.User, "user", keyring.Entry{})
	m.set(keyring.User, "member", keyring.Entry{Groups: []string{"group"}})
	m.token = m.trust().Token(oidctest.Claims{"sub": "web", "groups": "theirs"})
	m.must(m.records.Map(t.Context(), keyring.Mapping{Provider: "idp", Group: "theirs", To: []string{"group"}}))
	for _, name := range []string{"user", "member"} {
		m.keys[name] = m.iam(200, "", "CreateAccessKey", "UserName="+name).key()
	}
	return m
}

// TestEveryOperationForEveryCaller crosses the gateway's operations with the kinds of caller, and with the ways to be allowed or denied.
func TestEveryOperationForEveryCaller(t *testing.T) {
	t.Parallel()
	ops := slices.DeleteFunc(slices.Sorted(maps.Keys(start(t, Config{}).server.operations)), func(op request.Operation) bool { return op == request.Preflight }) // which needs no right
	for _, op := range ops {
		if _, found := routes[op]; !found {
			t.Fatalf("%s needs a row in routes", op)
		}
	}
	const readingSource = `"Effect": "Allow", "Action": "s3:GetObject", "Resource": "arn:aws:s3:::source/*"`
	changesBucket := []request.Operation{"PutBucketAcl", "PutObjectAcl", "DeleteBucketPolicy", "DeletePublicAccessBlock", "DeleteBucketOwnershipControls"}
	m := startMatrix(t)
	for _, w := range ways {
		m.setUsers(&w)
		m.setSessions()
		for i, op := range ops {
			r := routes[op]
			if w.ownPolicy != "" {
				m.set(keyring.Policy, "own", keyring.Entry{Document: r.policy(w.ownPolicy)})
				m.must(nil)
			}
			if w.sessionPolicy != "" {
				m.setSessions("Policy=" + string(r.policy(w.sessionPolicy, readingSource)))
			}
			if i == 0 || w.bucketPolicy != "" {
				m.setBucket(&w, &r)
			}
			for _, caller := range callers {
				a, allowed := m.try(m.keys[caller], op, &r)
				if allowed != w.allows(caller, op, &r) {
					t.Errorf("%s by %s with %+v: %d %.300s", op, caller, w, a.status, a.body)
				}
				if allowed && op == request.CreateBucket {
					m.as(rootKey, "DELETE", "/bkt2", "").want(204, "")
				} else if allowed && slices.Contains(changesBucket, op) {
					m.setBucket(&w, &r)
				}
			}
		}
	}
}
