//go:build integration

package testcluster

import (
	"archive/zip"
	"bytes"
	"crypto/md5"
	"crypto/sha256"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/http/httptest"
	"net/url"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"weed/internal/minio"
	"weed/internal/test/miniotest"
	"weed/s3/request"
	"weed/s3/signature"
)

// An s3Side is one of two servers that get the same requests.
type s3Side struct {
	t        *testing.T
	endpoint string
	admin    signature.Signer
	versions map[string]string // an old version of each key
}

// send returns the response. A signer without a key is anonymous. Headers are "name: value".
func (s *s3Side) send(who signature.Signer, method, target, body string, headers ...string) (*http.Response, string) {
	s.t.Helper()
	r, err := http.NewRequest(method, s.endpoint+target, strings.NewReader(body))
	if err != nil {
		s.t.Fatal(err)
	}
	head := request.Head{Method: method, Host: r.Host}
	head.SetTarget(target)
	if sum := md5.Sum([]byte(body)); body != "" {
		headers = append(headers, "content-md5: "+base64.StdEncoding.EncodeToString(sum[:]))
	}
	for _, h := range headers {
		name, value, _ := strings.Cut(h, ": ")
		head.Fields = append(head.Fields, request.Field{Name: name, Value: value})
	}
	if who.Region = "us-east-1"; who.AccessKey != "" {
		if _, err := who.Sign(&head, fmt.Sprintf("%x", sha256.Sum256([]byte(body))), time.Now()); err != nil {
			s.t.Fatal(err)
		}
	}
	for _, f := range head.Fields {
		r.Header.Set(f.Name, f.Value)
	}
	response, err := http.DefaultClient.Do(r)
	if err != nil {
		s.t.Fatal(err)
	}
	defer response.Body.Close()
	text, _ := io.ReadAll(response.Body)
	return response, string(text)
}

func (s *s3Side) must(method, target, body string, headers ...string) *http.Response {
	s.t.Helper()
	response, text := s.send(s.admin, method, target, body, headers...)
	if response.StatusCode >= 300 {
		s.t.Fatalf("%s %s%s: %s", method, s.endpoint, target, text)
	}
	return response
}

const (
	crossTags       = "<Tagging><TagSet><Tag><Key>k</Key><Value>v</Value></Tag></TagSet></Tagging>"
	crossVersioning = "<VersioningConfiguration><Status>Enabled</Status></VersioningConfiguration>"
)

var crossKeys = []string{"/data/a", "/data/home/home/a", "/app-logs/a", "/open/a"}

func (s *s3Side) fill() {
	s.versions = map[string]string{}
	for _, bucket := range []string{"/data", "/app-logs", "/open"} {
		s.must("PUT", bucket, "")
		s.must("PUT", bucket+"?versioning", crossVersioning)
	}
	for _, key := range crossKeys {
		s.versions[key] = s.must("PUT", key, "old").Header.Get("x-amz-version-id")
		s.must("PUT", key, "new", "x-amz-tagging: k=v")
	}
}

// A crossOp is a request that leaves the objects of fill readable. less is a word of the finding that explains why only MinIO allows it.
type crossOp struct{ method, suffix, body, header, less string }

var (
	crossObjectOps = []crossOp{
		{method: "GET"}, {method: "HEAD"}, {method: "GET", suffix: "?versionId=OLD"}, {method: "GET", suffix: "?tagging"},
		{method: "GET", suffix: "?tagging&versionId=OLD"}, {method: "GET", suffix: "?attributes", header: "x-amz-object-attributes: ETag"},
		{method: "GET", suffix: "?attributes&versionId=OLD", header: "x-amz-object-attributes: ETag"},
		{method: "GET", suffix: "?acl", less: "ACLs"}, {method: "PUT", suffix: "?acl", header: "x-amz-acl: private", less: "ACLs"},
		{method: "PUT", suffix: "?tagging", body: crossTags}, {method: "DELETE", suffix: "?tagging&versionId=OLD"},
		{method: "PUT", suffix: "-new", body: "x"}, {method: "PUT", suffix: "-new", body: "x", header: "x-amz-tagging: k=v", less: "upload with tags"},
		{method: "POST", suffix: "-new?uploads"}, {method: "DELETE", suffix: "-new"}, {method: "DELETE", suffix: "-new?versionId=OLD"},
	}
	crossBucketOps = []crossOp{
		{method: "HEAD"}, {method: "GET", suffix: "?list-type=2"}, {method: "GET", suffix: "?list-type=2&prefix=home/home/"},
		{method: "GET", suffix: "?versions", less: "listings of versions"}, {method: "GET", suffix: "?uploads"}, {method: "GET", suffix: "?location"},
		{method: "GET", suffix: "?versioning"}, {method: "GET", suffix: "?tagging"}, {method: "GET", suffix: "?lifecycle"}, {method: "GET", suffix: "?encryption"},
		{method: "GET", suffix: "?notification"}, {method: "GET", suffix: "?object-lock"}, {method: "GET", suffix: "?cors"}, {method: "GET", suffix: "?website", less: "policy of a bucket"},
		{method: "GET", suffix: "?policy", less: "policy of a bucket"}, {method: "GET", suffix: "?acl"},
		{method: "PUT", suffix: "?acl", header: "x-amz-acl: private", less: "policy of a bucket"},
		{method: "DELETE", suffix: "?lifecycle"}, {method: "DELETE", suffix: "?tagging"}, {method: "DELETE"},
	}
)

func (s *s3Side) allows(who signature.Signer, path string, op crossOp) bool {
	var headers []string
	if op.header != "" {
		headers = append(headers, op.header)
	}
	response, text := s.send(who, op.method, path+strings.Replace(op.suffix, "OLD", s.versions[path], 1), op.body, headers...)
	if code := response.StatusCode; code >= 500 || code == 400 {
		s.t.Errorf("%s: %s %s%s: %d %s", s.endpoint, op.method, path, op.suffix, code, text)
	}
	return response.StatusCode != http.StatusForbidden
}

// iamPolicy builds a document from statements such as "Allow GetObject,PutObject data/*", with the JSON of a condition at the end.
func iamPolicy(statements ...string) json.RawMessage {
	var all []map[string]any
	for _, text := range statements {
		words := strings.SplitN(text, " ", 4)
		names, negated := strings.CutPrefix(words[1], "!")
		s := map[string]any{"Effect": words[0], map[bool]string{false: "Action", true: "NotAction"}[negated]: strings.Split("s3:"+strings.ReplaceAll(names, ",", ",s3:"), ","),
			"Resource": strings.Split("arn:aws:s3:::"+strings.ReplaceAll(words[2], ",", ",arn:aws:s3:::"), ",")}
		if len(words) > 3 {
			s["Condition"] = json.RawMessage(words[3])
		}
		all = append(all, s)
	}
	document, _ := json.Marshal(map[string]any{"Version": "2012-10-17", "Statement": all})
	return document
}

// crossPolicies each get a user of the same name.
var crossPolicies = map[string]json.RawMessage{
	"contents":   iamPolicy("Allow * data/*"),
	"folder":     iamPolicy("Allow * data/home/*"),
	"suffix":     iamPolicy("Allow * *-logs"),
	"wildcard":   iamPolicy("Allow Get*,List* *-logs/*"),
	"versions":   iamPolicy("Allow GetObjectVersion,DeleteObjectVersion,GetObjectVersionTagging data/*", "Allow ListBucketVersions data"),
	"plain":      iamPolicy("Allow GetObject,DeleteObject,GetObjectTagging,DeleteObjectTagging,GetObjectAttributes,GetObjectVersionAttributes,ListBucket data,data/*"),
	"keep":       iamPolicy("Allow * *", "Deny DeleteObjectVersion data/*", "Deny * app-logs/*", "Deny PutBucketPolicy,GetBucketPolicy open"),
	"no-list":    iamPolicy("Allow * *", "Deny ListBucket data", "Deny GetObjectVersion app-logs/*"),
	"all-but":    iamPolicy("Allow GetObject data/*"), // see addNotAction
	"tagged":     iamPolicy(`Allow GetObject data/* {"StringEquals":{"s3:ExistingObjectTag/k":"v"}}`),
	"from-here":  iamPolicy(`Allow * data/* {"IpAddress":{"aws:SourceIp":"127.0.0.0/8"}}`, `Deny PutObject data/* {"Bool":{"aws:SecureTransport":"false"}}`),
	"home":       iamPolicy("Allow GetObject,PutObject data/home/${aws:username}/*", `Allow ListBucket data {"StringLike":{"s3:prefix":"home/${aws:userid}/*"}}`),
	"large":      iamPolicy("Allow GetObject "+strings.Repeat("x", 900)+"1/*,"+strings.Repeat("x", 900)+"2/*,data/*", "Allow PutObject "+strings.Repeat("y", 1800)+"/*,open/*"),
	"unenforced": iamPolicy("Allow * *", `Deny GetObject data/* {"StringEquals":{"jwt:sub":"x"}}`),
}

// fillUsers gives MinIO its users through one zip, because each "mc admin user add" takes a quarter of a second.
func fillUsers(t *testing.T, source *miniotest.Server) (policiesOf map[string][]string) {
	users, mappings := map[string]any{}, map[string]any{}
	policiesOf = map[string][]string{"member": {"plain"}, "ex-member": {"readonly"}, "off": nil, "anonymous": {"readwrite"}}
	for _, name := range append(slices.Collect(maps.Keys(crossPolicies)), "readonly", "writeonly", "readwrite", "consoleAdmin", "diagnostics") {
		policiesOf[name] = []string{name}
	}
	for name, policies := range policiesOf {
		users[name] = map[string]string{"secretKey": "secret of " + name, "status": "enabled"}
		if len(policies) > 0 && name != "member" {
			mappings[name] = map[string]string{"policy": policies[0]}
		}
	}
	var file bytes.Buffer
	archive := zip.NewWriter(&file)
	for name, content := range map[string]any{"policies": crossPolicies, "users": users, "user_mappings": mappings,
		"groups":         json.RawMessage(`{"staff": {"status": "enabled", "members": ["member", "ex-member"]}, "former": {"status": "enabled", "members": ["ex-member"]}}`),
		"group_mappings": json.RawMessage(`{"staff": {"policy": "plain"}, "former": {"policy": "keep"}}`)} {
		w, _ := archive.Create("iam-assets/" + name + ".json")
		json.NewEncoder(w).Encode(content)
	}
	archive.Close()
	source.MC("admin", "cluster", "iam", "import", miniotest.Alias, source.File(file.String()))
	source.MC("admin", "group", "disable", miniotest.Alias, "former")
	source.MC("admin", "policy", "attach", miniotest.Alias, "readwrite", "--user=off")
	source.MC("admin", "user", "disable", miniotest.Alias, "off")
	for name, args := range map[string][]string{
		"svc-home":   {"home"},
		"svc-off":    {"readwrite"},
		"svc-narrow": {"consoleAdmin", "--expiry", time.Now().AddDate(0, 1, 0).Format(time.DateOnly), "--policy", source.File(string(crossPolicies["plain"]))},
		"svc-root":   {source.AccessKey, "--policy", source.File(string(crossPolicies["contents"]))},
	} {
		source.MC(append([]string{"admin", "user", "svcacct", "add", "--access-key", name, "--secret-key", "secret of " + name, miniotest.Alias}, args...)...)
		policiesOf[name] = args[:1]
	}
	source.MC("admin", "user", "svcacct", "disable", miniotest.Alias, "svc-off")
	return policiesOf
}

// addNotAction changes the policy all-but in MinIO, and in a copy of the export. This MinIO enforces NotAction, but can't export it.
func addNotAction(t *testing.T, source *miniotest.Server, export string) string {
	document := iamPolicy("Allow !DeleteObject,PutBucketPolicy data/*", "Allow * open,open/*", "Deny !GetObject open/*")
	source.MC("admin", "policy", "create", miniotest.Alias, "all-but", source.File(string(document)))
	old, err := zip.OpenReader(export)
	if err != nil {
		t.Fatal(err)
	}
	defer old.Close()
	var file bytes.Buffer
	archive := zip.NewWriter(&file)
	for _, f := range old.File {
		var content map[string]json.RawMessage
		r, _ := f.Open()
		if json.NewDecoder(r).Decode(&content); strings.HasSuffix(f.Name, "/policies.json") {
			content["all-but"] = document
		}
		w, _ := archive.Create(f.Name)
		json.NewEncoder(w).Encode(content)
	}
	archive.Close()
	return source.File(file.String())
}

// TestMinIOUsersGetNoMoreRights crosses users with operations on a real MinIO, and on a store that has imported them.
func TestMinIOUsersGetNoMoreRights(t *testing.T) {
	t.Parallel()
	source := miniotest.Start(t)
	addr, master := startS3Store(t)
	store := startedStore{master: master, secretFile: filepath.Join(filepath.Dir(master.Dir), "cluster.secret")}
	old := &s3Side{t: t, endpoint: source.Endpoint, admin: signature.Signer{AccessKey: source.AccessKey, Secret: source.SecretKey}}
	here := &s3Side{t: t, endpoint: "http://" + addr, admin: signature.Signer{AccessKey: "TESTER", Secret: "secret"}}
	policiesOf := fillUsers(t, source)
	old.fill()
	WaitFor(t, "the store is ready", func() error { return Do("GET", here.endpoint+"/readyz", "").Want(200) })
	here.fill()

	source.MC("anonymous", "set", "public", miniotest.Alias+"/open")
	_, document := old.send(old.admin, "GET", "/open?policy", "")
	translated, notes, err := minio.TranslateBucketPolicy("open", []byte(document))
	if err != nil {
		t.Fatal(err)
	}
	here.must("PUT", "/open?policy", string(translated))

	checkAdminClient(t, source)
	export := filepath.Join(t.TempDir(), "export.zip")
	source.MC("admin", "cluster", "iam", "export", miniotest.Alias, "--output", export)
	export = addNotAction(t, source, export)
	var report minio.Report
	dryRun, err := exec.Command(Binary(t), "shell", "-master="+master.Addr, "-secretFile="+store.secretFile, "-c",
		"user.import -dryRun -json -rootServiceAccounts "+export).Output()
	if err = errors.Join(err, json.Unmarshal(dryRun, &report)); err != nil {
		t.Fatalf("%v: %s", err, dryRun)
	}
	if err := store.shell(t, "user.import -rootServiceAccounts "+export, fmt.Sprintf("has written %d records", report.Written)); err != nil {
		t.Fatal(err)
	}
	found := map[string]string{}
	for _, f := range report.Findings {
		found[f.Subject] += f.Text
	}
	WaitFor(t, "the gateway knows the last key", func() error {
		if !here.allows(signature.Signer{AccessKey: "svc-root", Secret: "secret of svc-root"}, "/data/a", crossOp{method: "GET"}) {
			return errors.New("it is refused")
		}
		return nil
	})

	policiesOf[""] = nil // clients without a key
	allowed := 0
	for name, policies := range policiesOf {
		who, reported := signature.Signer{AccessKey: name, Secret: "secret of " + name}, found["service account "+name]
		for _, policy := range policies {
			reported += found["policy "+policy]
		}
		if name == "" {
			reported = strings.Join(notes, " ")
		}
		// A refused key is tried only once, because the gateway delays failed logins.
		if _, text := here.send(who, "GET", "/data/a", ""); strings.Contains(text, "InvalidAccessKeyId") {
			if old.allows(who, "/data/a", crossOp{method: "GET"}) && !strings.Contains(found["user "+name], "is disabled here") {
				t.Errorf("only weed refuses %s, and the dry run does not say so", name)
			}
			continue
		}
		for _, path := range append([]string{"/data", "/app-logs", "/open"}, crossKeys...) {
			for _, op := range map[bool][]crossOp{true: crossBucketOps, false: crossObjectOps}[strings.Count(path, "/") == 1] {
				there, now := old.allows(who, path, op), here.allows(who, path, op)
				switch what := fmt.Sprintf("%q: %s %s%s %s", name, op.method, path, op.suffix, op.header); {
				case now && !there:
					t.Errorf("only weed allows %s", what)
				case now:
					allowed++
				case there && (op.less == "" || !strings.Contains(reported, op.less)):
					t.Errorf("only MinIO allows %s, and the dry run does not say so", what)
				}
			}
		}
	}
	t.Logf("%d callers, %d requests that both servers allow", len(policiesOf), allowed)
}

func checkAdminClient(t *testing.T, source *miniotest.Server) {
	endpoint, _ := url.Parse(source.Endpoint)
	client := minio.NewClient(endpoint, "", source.AccessKey, source.SecretKey, http.DefaultClient)
	if ids, err := client.Identities(t.Context()); err != nil || ids.Source == minio.ExportSource {
		t.Errorf("%+v, %v", ids, err)
	}
	source.MC("quota", "set", miniotest.Alias+"/data", "--size=1MB")
	for bucket, want := range map[string]int64{"data": 1e6, "open": 0} {
		if got, err := client.Quota(t.Context(), bucket); got != want || err != nil {
			t.Errorf("the quota of %s: %d, %v", bucket, got, err)
		}
	}
	if _, err := minio.NewClient(endpoint, "", "readwrite", "secret of readwrite", http.DefaultClient).Identities(t.Context()); !errors.Is(err, minio.ErrForbidden) {
		t.Errorf("without the right: %v", err)
	}
	other := httptest.NewServer(http.NotFoundHandler())
	defer other.Close()
	endpoint, _ = url.Parse(other.URL)
	if _, err := minio.NewClient(endpoint, "", "key", "secret", http.DefaultClient).Identities(t.Context()); !errors.Is(err, minio.ErrNoAdminAPI) {
		t.Errorf("another server: %v", err)
	}
}
