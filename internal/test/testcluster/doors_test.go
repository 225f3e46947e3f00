//go:build integration

package testcluster

import (
	"bytes"
	"crypto/hmac"
	"crypto/md5"  //nolint:gosec // S3's ETags
	"crypto/sha1" //nolint:gosec // signatures of version 2
	"crypto/sha256"
	"encoding/base64"
	"errors"
	"fmt"
	"maps"
	"mime/multipart"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"weed/client"
	"weed/internal/security/secret"
	"weed/internal/security/trust"
	"weed/s3/keyring"
	"weed/s3/request"
	"weed/s3/signature"
)

// doors is a store with S3, a filer's port and the console.
type doors struct {
	startedStore
	t       *testing.T
	records *keyring.Records
	root    *entrant
}

// An entrant is a user at all doors.
type entrant struct {
	*doors
	key     signature.Signer
	console *visitor
}

var doorClusters = map[string]start{"open": {command: "server", flags: []string{"-filer"}}, "closed": {command: "filer", closed: true}}

func startDoors(t *testing.T, how start) *doors {
	d := &doors{startedStore: how.run(t), t: t}
	clusterSecret, err := secret.Read(d.secretFile)
	if err != nil {
		t.Fatal(err)
	}
	masters, err := client.New(client.Config{Masters: []string{d.master.Addr}, Trust: trust.New(clusterSecret, trust.Required)})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = masters.Close() })
	d.records = &keyring.Records{Masters: masters, Secret: clusterSecret}
	d.root = d.user("boss", "Admin", "")
	return d
}

// user creates a user with actions, and with the statements of a policy unless they are "". The servers know it a moment later.
func (d *doors) user(name, actions, statements string) *entrant {
	ctx, user := d.t.Context(), keyring.Entry{Actions: strings.Fields(actions)}
	var policyErr error
	if statements != "" {
		user.Policies = []string{name}
		_, policyErr = d.records.Set(ctx, keyring.Policy, name, func(e *keyring.Entry) { e.Document = []byte(`{"Statement": [` + statements + `]}`) })
	}
	_, userErr := d.records.Set(ctx, keyring.User, name, func(e *keyring.Entry) { e.Actions, e.Policies = user.Actions, user.Policies })
	key, err := d.records.Create(ctx, name, nil)
	if err = errors.Join(policyErr, userErr, err); err != nil {
		d.t.Fatal(err)
	}
	return &entrant{doors: d, key: signature.Signer{AccessKey: key.AccessKey, Secret: key.Secret, Region: "x"}}
}

func (e *entrant) waitKnown() {
	WaitFor(e.t, "the gateway knows the key", func() error { return e.s3("GET", "/", "").Want(200) })
}

func (e *entrant) s3(method, target, body string, headers ...string) Answer {
	head := request.Head{Method: method, Host: e.gateway}
	head.SetTarget(target)
	if body != "" {
		sum := md5.Sum([]byte(body)) //nolint:gosec // see the import
		headers = append(headers, "Content-MD5: "+base64.StdEncoding.EncodeToString(sum[:]))
	}
	head.SetFields(strings.Join(headers, "\n"))
	if _, err := e.key.Sign(&head, "UNSIGNED-PAYLOAD", time.Now()); err != nil {
		e.t.Fatal(err)
	}
	headers = nil
	for _, f := range head.Fields {
		headers = append(headers, f.Name+": "+f.Value)
	}
	return Do(method, "http://"+e.gateway+target, body, headers...)
}

func (e *entrant) must(a Answer) Answer {
	e.t.Helper()
	if a.Status < 200 || a.Status > 299 {
		e.t.Fatal(a.Err())
	}
	return a
}

// form uploads with a policy that allows exactly these fields.
func (e *entrant) form(bucket string, fields ...string) Answer {
	var body bytes.Buffer
	w, conditions := multipart.NewWriter(&body), fmt.Sprintf(`{"bucket": %q}`, bucket)
	for _, f := range fields {
		name, value, _ := strings.Cut(f, ": ")
		_ = w.WriteField(name, value)
		conditions += fmt.Sprintf(", {%q: %q}", name, value)
	}
	policy := base64.StdEncoding.EncodeToString([]byte(`{"expiration": "2999-01-01T00:00:00Z", "conditions": [` + conditions + `]}`))
	mac := hmac.New(sha1.New, []byte(e.key.Secret))
	mac.Write([]byte(policy))
	_ = errors.Join(w.WriteField("policy", policy), w.WriteField("AWSAccessKeyId", e.key.AccessKey),
		w.WriteField("signature", base64.StdEncoding.EncodeToString(mac.Sum(nil))), w.WriteField("file", "new"), w.Close())
	return Do("POST", "http://"+e.gateway+"/"+bucket, body.String(), "Content-Type: "+w.FormDataContentType())
}

func (e *entrant) atFiler(method, target, body string, headers ...string) Answer {
	if e.key.Token != "" {
		headers = append(headers, "X-Amz-Security-Token: "+e.key.Token)
	}
	return Do(method, "http://"+e.filer+target, body, append(headers, "Authorization: Bearer "+e.key.AccessKey+":"+e.key.Secret)...)
}

// A scene is an object with the content "now" and tags. In a bucket with versioning it has the older version old.
type scene struct{ bucket, key, old string }

func (s scene) expand(text string) string {
	return strings.NewReplacer("BUCKET", s.bucket, "KEY", s.key, "OLD", s.old, "ETAG", fmt.Sprintf(`"%x"`, md5.Sum([]byte("now")))).Replace(text) //nolint:gosec // see the import
}

// try sends a request, which is written as door, method, target, body and headers with bars between. A form and the console have fields.
func (e *entrant) try(s scene, way string) Answer {
	parts := strings.Split(s.expand(way), "|")
	switch door, rest := parts[0], parts[1:]; {
	case door == "s3":
		return e.s3(rest[0], rest[1], rest[2], rest[3:]...)
	case door == "filer":
		return e.atFiler(rest[0], rest[1], rest[2], rest[3:]...)
	case door == "form":
		if !strings.HasPrefix(rest[0], "key: ") {
			rest = append(rest, "key: "+s.key+"-new")
		}
		return e.form(s.bucket, rest...)
	case rest[0] == "POST":
		return e.console.post(rest[1], formOf(rest[2:]...))
	}
	return Do(parts[1], e.master.URL(parts[2]), parts[3], e.console.cookie, "X-Form-Token: "+e.console.token)
}

// state returns all that a request could have changed.
func (e *entrant) state(s scene) (text string) {
	for _, target := range []string{"/BUCKET?versions&prefix=KEY", "/BUCKET?uploads&prefix=KEY", "/BUCKET/KEY?tagging", "/BUCKET/KEY?acl"} {
		text += string(e.must(e.s3("GET", s.expand(target), "")).Body)
	}
	h := e.s3("HEAD", s.expand("/BUCKET/KEY"), "").Header
	return text + h.Get("x-amz-object-lock-mode") + h.Get("x-amz-object-lock-legal-hold")
}

// writes returns every way in which S3 creates an object with some headers.
func writes(headers string) []string {
	return []string{"s3|PUT|/BUCKET/KEY-new|new|" + headers, "s3|POST|/BUCKET/KEY-new?uploads||" + headers, "form|" + headers,
		"s3|PUT|/BUCKET/KEY-new||x-amz-copy-source: BUCKET/KEY|x-amz-tagging-directive: REPLACE|" + headers}
}

const (
	someTags    = "<Tagging><TagSet><Tag><Key>public</Key><Value>yes</Value></Tag></TagSet></Tagging>"
	copyOfKey   = "s3|PUT|/BUCKET/KEY-new||x-amz-copy-source: BUCKET/KEY"
	objectPage  = "console|POST|/ui/object?bucket=BUCKET&key=KEY|"
	inFiler     = "/buckets/BUCKET/KEY"
	withRelease = "|x-amz-object-lock-retain-until-date: 2999-01-01T00:00:00Z"
)

// effects are the ways to each effect, by the action and the condition that a policy denies it with.
var effects = []struct {
	action, condition string
	needsVersions     bool
	ways              []string
}{
	{action: "GetObject", ways: []string{"s3|GET|/BUCKET/KEY|", copyOfKey, "filer|GET|" + inFiler + "|", "console|GET|/ui/data?bucket=BUCKET&key=KEY|",
		"s3|PUT|/BUCKET/KEY|new|If-Match: ETAG", "s3|DELETE|/BUCKET/KEY||If-Match: ETAG", "form|key: KEY|if-match: ETAG",
		"s3|POST|/BUCKET?delete|<Delete><Object><Key>KEY</Key><ETag>ETAG</ETag></Object></Delete>",
		"filer|PUT|" + inFiler + "|new|If-Match: ETAG", "filer|PUT|" + inFiler + `|new|If-None-Match: "other"`,
		"filer|PUT|" + inFiler + "|new|If-Unmodified-Since: Tue, 01 Jan 2999 00:00:00 GMT", "filer|DELETE|" + inFiler + "||If-Match: ETAG",
		"filer|PUT|" + inFiler + "?tagging||Seaweed-A: b|If-Match: ETAG", "filer|DELETE|" + inFiler + "?tagging||If-Match: ETAG"}},
	{action: "GetObject", condition: `"StringEquals": {"s3:ExistingObjectTag/public": "yes"}`, ways: []string{"s3|GET|/BUCKET/KEY|", copyOfKey,
		"s3|PUT|/BUCKET/KEY|new|If-Match: ETAG", "s3|DELETE|/BUCKET/KEY||If-Match: ETAG", "filer|PUT|" + inFiler + "|new|If-Match: ETAG",
		"s3|POST|/BUCKET?delete|<Delete><Object><Key>KEY</Key><ETag>ETAG</ETag></Object></Delete>", "console|GET|/ui/data?bucket=BUCKET&key=KEY|"}},
	{action: "GetObjectVersion", needsVersions: true, ways: []string{"s3|GET|/BUCKET/KEY?versionId=OLD|", copyOfKey + "?versionId=OLD",
		"s3|DELETE|/BUCKET/KEY?versionId=OLD||If-Match: ETAG", "filer|GET|" + inFiler + "?versionId=OLD|", "console|GET|/ui/data?bucket=BUCKET&key=KEY&version=OLD|"}},
	{action: "PutObject", ways: append(writes("Cache-Control: none"), "filer|PUT|"+inFiler+"|new", "filer|POST|"+inFiler+"-dir/|",
		"console|PUT|/ui/data?bucket=BUCKET&key=KEY-new|new")},
	{action: "DeleteObject", ways: []string{"s3|DELETE|/BUCKET/KEY|", "s3|POST|/BUCKET?delete|<Delete><Object><Key>KEY</Key></Object></Delete>",
		"filer|DELETE|" + inFiler + "|", "console|POST|/ui/objects?bucket=BUCKET|do|delete|pick|object:KEY|confirmed|yes"}},
	{action: "DeleteObjectVersion", needsVersions: true, ways: []string{"s3|DELETE|/BUCKET/KEY?versionId=OLD|",
		"s3|POST|/BUCKET?delete|<Delete><Object><Key>KEY</Key><VersionId>OLD</VersionId></Object></Delete>", objectPage + "do|versions|step|delete|id|OLD|confirmed|yes"}},
	{action: "GetObjectTagging", ways: []string{"s3|GET|/BUCKET/KEY?tagging|", copyOfKey}},
	{action: "PutObjectTagging", ways: append(writes("x-amz-tagging: public=yes"), "s3|PUT|/BUCKET/KEY?tagging|"+someTags, "form|tagging: "+someTags, copyOfKey,
		"filer|PUT|"+inFiler+"|new|Seaweed-A: b", "filer|PUT|"+inFiler+"?tagging||Seaweed-A: b", objectPage+"do|tags|tag.name|a|tag.value|b")},
	{action: "PutObjectTagging", needsVersions: true, ways: []string{"s3|PUT|/BUCKET/KEY||x-amz-copy-source: BUCKET/KEY?versionId=OLD", objectPage + "do|versions|step|restore|id|OLD"}},
	{action: "PutObject", condition: `"StringEquals": {"s3:RequestObjectTag/public": "yes"}`, ways: append(writes("x-amz-tagging: public=yes"),
		"form|tagging: "+someTags, copyOfKey, copyOfKey+"|x-amz-tagging: public=no", "filer|PUT|"+inFiler+"|new|Seaweed-public: yes")},
	{action: "PutObjectAcl", ways: append(writes("x-amz-acl: public-read"), "form|acl: public-read", "s3|PUT|/BUCKET/KEY?acl||x-amz-acl: public-read",
		objectPage+"do|acl|acl|Public: anybody can download this object")},
	{action: "PutObject", condition: `"StringEquals": {"s3:x-amz-grant-read": "id=\"free\""}`, ways: append(writes(`x-amz-grant-read: id="free"`),
		writes(`x-amz-grant-read: id="boss", ID=free`)...)},
	{action: "PutObjectRetention", needsVersions: true, ways: append(writes("x-amz-object-lock-mode: GOVERNANCE"+withRelease),
		"s3|PUT|/BUCKET/KEY?retention|<Retention><Mode>GOVERNANCE</Mode><RetainUntilDate>2999-01-01T00:00:00Z</RetainUntilDate></Retention>",
		objectPage+"do|retention|mode|Governance: an administrator can bypass it|until|2100-01-01")},
	{action: "PutObjectLegalHold", needsVersions: true, ways: append(writes("x-amz-object-lock-legal-hold: ON"),
		"s3|PUT|/BUCKET/KEY?legal-hold|<LegalHold><Status>ON</Status></LegalHold>", objectPage+"do|hold|hold|ON")},
	{action: "PutObject", condition: `"Null": {"s3:x-amz-server-side-encryption": "true"}`, ways: append(writes("Cache-Control: none"),
		"filer|PUT|"+inFiler+"|new", "console|PUT|/ui/data?bucket=BUCKET&key=KEY-new|new")},
	{action: "PutObject", condition: `"StringEquals": {"s3:x-amz-server-side-encryption-aws-kms-key-id": "default"}`, ways: slices.Concat(
		writes("x-amz-server-side-encryption: aws:kms|x-amz-server-side-encryption-aws-kms-key-id: default"),
		writes("x-amz-server-side-encryption: aws:kms|x-amz-server-side-encryption-aws-kms-key-id: arn:aws:kms:x:1:alias/default"))},
}

// TestEveryEffectAtEveryDoor gives a user everything but one effect. No way leads there, and each way works for a user without the Deny.
func TestEveryEffectAtEveryDoor(t *testing.T) {
	t.Parallel()
	for name, how := range doorClusters {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			d := startDoors(t, how)
			const everything = `{"Effect": "Allow", "Action": "s3:*", "Resource": "*"}`
			var denied []*entrant
			for i, e := range effects {
				if e.condition != "" {
					e.condition = `, "Condition": {` + e.condition + `}`
				}
				denied = append(denied, d.user(fmt.Sprint("u", i), "", everything+`, {"Effect": "Deny", "Action": "s3:`+e.action+`", "Resource": "*"`+e.condition+`}`))
			}
			allowed := d.user("free", "", everything)
			allowed.waitKnown()
			for _, u := range append(denied, allowed) {
				u.console = logInAt(t, d.master, u.key.AccessKey, u.key.Secret)
			}
			waitShown(t, d.master, "/ui/buckets", "0 buckets", allowed.console.cookie)
			for _, bucket := range []string{"plain", "versioned"} {
				d.root.must(d.root.s3("PUT", "/"+bucket, "", "x-amz-object-ownership: ObjectWriter", fmt.Sprint("x-amz-bucket-object-lock-enabled: ", bucket == "versioned")))
				WaitFor(t, "an upload", func() error { return d.root.s3("PUT", "/"+bucket+"/first", strings.Repeat("x", 5000)).Want(200) })
				for i, e := range effects {
					for j, way := range e.ways {
						if bucket == "versioned" || !e.needsVersions {
							d.cross(scene{bucket: bucket, key: fmt.Sprintf("k%02d%02d", i, j)}, way, denied[i], allowed)
						}
					}
				}
			}
		})
	}
}

func (d *doors) cross(s scene, way string, denied, allowed *entrant) {
	put := func() Answer {
		return d.root.must(d.root.s3("PUT", s.expand("/BUCKET/KEY"), "now", "x-amz-tagging: public=yes"))
	}
	s.old = put().Header.Get("x-amz-version-id")
	put()
	isRefusal := func(a Answer) bool { return a.Status == 403 || bytes.Contains(a.Body, []byte("<Code>AccessDenied<")) }
	before := d.root.state(s)
	if a := denied.try(s, way); !isRefusal(a) || d.root.state(s) != before {
		d.t.Errorf("%s is not refused, or has changed something: %v", s.expand(way), a.Err())
	} else if a := allowed.try(s, way); a.Status < 200 || a.Status > 303 || isRefusal(a) {
		d.t.Errorf("%s fails without the Deny: %v", s.expand(way), a.Err())
	}
}

// temporary returns a temporary key of the user.
func (e *entrant) temporary() *entrant {
	const form = "Action=GetSessionToken&Version=2011-06-15"
	head, sts := request.Head{Method: "POST", Host: e.gateway, Path: "/"}, e.key
	sts.Service = "sts"
	if _, err := sts.Sign(&head, fmt.Sprintf("%x", sha256.Sum256([]byte(form))), time.Now()); err != nil {
		e.t.Fatal(err)
	}
	var headers []string
	for _, f := range head.Fields {
		headers = append(headers, f.Name+": "+f.Value)
	}
	text := string(e.must(Do("POST", "http://"+e.gateway+"/", form, headers...)).Body)
	element := func(name string) string {
		return regexp.MustCompile("<" + name + ">([^<]*)").FindStringSubmatch(text)[1]
	}
	return &entrant{doors: e.doors, key: signature.Signer{AccessKey: element("AccessKeyId"), Secret: element("SecretAccessKey"), Token: element("SessionToken"), Region: "x"}}
}

// TestAdministratorsAtTheFilersPort sends the filer's routes that bypass the rights of S3.
func TestAdministratorsAtTheFilersPort(t *testing.T) {
	t.Parallel()
	for name, how := range doorClusters {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			d := startDoors(t, how)
			users := map[string]*entrant{
				"creator":      d.user("creator", "", `{"Effect": "Allow", "Action": "s3:CreateBucket", "Resource": "*"}`),
				"all of S3":    d.user("all", "", `{"Effect": "Allow", "Action": "s3:*", "Resource": "*"}`),
				"other bucket": d.user("other", "Admin:other", ""),
				"bucket":       d.user("owner", "Admin:private", ""),
				"every bucket": d.user("every", "Admin:*", ""),
				"blind bucket": d.user("blind", "Admin:private", `{"Effect": "Deny", "Action": "s3:GetObject", "Resource": "arn:aws:s3:::private/a"}`),
			}
			writer := d.user("writer", "Write:/in", "")
			writer.waitKnown()
			users["temporary"], users["temporary bucket"] = d.root.temporary(), users["bucket"].temporary()
			d.root.must(d.root.s3("PUT", "/private", ""))
			WaitFor(t, "an upload", func() error {
				return d.root.s3("PUT", "/private/a", "secret", "x-amz-server-side-encryption: AES256").Want(200)
			})
			for route, inOpenCluster := range map[string][]string{
				"GET /.weed/entries?path=/buckets/private":  {"bucket", "every bucket"},
				"GET /.weed/bucket/unlisted?bucket=private": {"bucket", "every bucket", "blind bucket"},
				"GET /.weed/bucket/size?bucket=private":     {"bucket", "every bucket", "blind bucket"},
				"GET /.weed/entries?path=/":                 nil,
				"GET /.weed/entries?path=/buckets":          nil,
				"GET /.weed/encryption":                     nil,
				"POST /.weed/encryption?do=create&name=k":   nil,
				"GET /.weed/locked?volumeId=1":              nil,
				"POST /.weed/verify":                        nil,
			} {
				method, target, _ := strings.Cut(route, " ")
				for _, who := range slices.Sorted(maps.Keys(users)) {
					want := 403
					if !how.closed && slices.Contains(inOpenCluster, who) {
						want = 200
					}
					if err := users[who].atFiler(method, target, "").Want(want); err != nil {
						t.Errorf("%s by %s: %v", route, who, err)
					}
				}
				d.root.must(d.root.atFiler(method, target, ""))
			}
			if !how.closed {
				return
			}
			// The same rule for conditions holds outside of buckets.
			etag := writer.must(writer.atFiler("PUT", "/in/a", "secret", "If-None-Match: *")).Header.Get("ETag")
			for _, method := range []string{"PUT", "DELETE"} {
				if err := writer.atFiler(method, "/in/a", "", "If-Match: "+etag).Want(403); err != nil {
					t.Error(err)
				}
			}
			for _, target := range []string{"/in/a?op=append", "/in/a?offset=0"} {
				d.root.must(d.root.atFiler("PUT", "/in/a", "secret"))
				if got := writer.must(writer.atFiler("PUT", target, "")).Header.Get("ETag"); got == etag {
					t.Errorf("%s shows the MD5 of the content", target)
				}
			}
		})
	}
}

// TestNameUsedAgain replaces a user in a whole server, whose gateway is wired to the masters' records.
func TestNameUsedAgain(t *testing.T) {
	t.Parallel()
	d := startDoors(t, doorClusters["open"])
	first := d.user("alice", "Admin:own", "")
	first.waitKnown()
	first.must(first.s3("PUT", "/own", ""))
	d.root.must(d.root.s3("PUT", "/shared", "", "x-amz-object-ownership: ObjectWriter"))
	WaitFor(t, "an upload", func() error { return d.root.s3("PUT", "/shared/old", "x", "x-amz-grant-read: id=alice").Want(200) })
	first.must(first.s3("GET", "/shared/old", ""))
	if err := d.shell(t, "user.delete -yes alice", ""); err != nil {
		t.Fatal(err)
	}
	second := d.user("alice", "Admin:own", "")
	second.waitKnown()
	if err := second.s3("GET", "/shared/old", "").Want(403); err != nil {
		t.Error(err)
	}
	if list := string(d.root.must(d.root.s3("GET", "/shared/old?acl", "")).Body); !strings.Contains(list, "<ID>alice~deleted<") {
		t.Error(list)
	}
	d.root.must(d.root.s3("PUT", "/shared/new", "x", "x-amz-grant-read: id=alice"))
	second.must(second.s3("GET", "/shared/new", ""))
	second.must(second.s3("PUT", "/own", "")) // applications create their bucket at each start
}
