package minio

import (
	"archive/zip"
	"bytes"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"weed/client"
	"weed/internal/meta/format"
	"weed/internal/minio/policy"
	"weed/internal/security/secret"
	"weed/internal/text/unpack"
	"weed/internal/wire"
	"weed/s3/access"
	"weed/s3/keyring"
	"weed/s3/request"
)

// masters keep records in memory.
type masters struct {
	now     wire.S3Keys
	changes int // that succeed before all others fail; negative for no limit
}

func (m *masters) S3Keys(_ context.Context, known wire.S3Keys) (wire.S3Keys, error) {
	if m.now.Same(&known) {
		return known, nil
	}
	return m.now, nil
}

func (m *masters) change(revision uint64, name string, with ...wire.S3Key) error {
	if m.changes == 0 {
		return client.ErrUnavailable
	} else if revision != m.now.Revision {
		return client.ErrS3KeysChanged
	}
	m.changes, m.now.Revision = m.changes-1, revision+1
	m.now.Keys = append(slices.DeleteFunc(slices.Clone(m.now.Keys), func(k wire.S3Key) bool { return k.AccessKey == name }), with...)
	slices.SortFunc(m.now.Keys, func(a, b wire.S3Key) int { return strings.Compare(a.AccessKey, b.AccessKey) })
	return nil
}

func (m *masters) PutS3Key(_ context.Context, revision uint64, key wire.S3Key) error {
	return m.change(revision, key.AccessKey, key)
}

func (m *masters) RemoveS3Key(_ context.Context, revision uint64, name string) error {
	return m.change(revision, name)
}

type cluster struct {
	keyring.Records
	t       *testing.T
	masters *masters
}

func newCluster(t *testing.T) *cluster {
	m := &masters{now: wire.S3Keys{Cluster: "c"}, changes: -1}
	return &cluster{keyring.Records{Masters: m, Secret: secret.New()}, t, m}
}

func (c *cluster) must(err error) {
	c.t.Helper()
	if err != nil {
		c.t.Fatal(err)
	}
}

// run imports, and wants exactly these findings, each given by its beginning. A dry run must foresee the report.
func (c *cluster) run(ids *Identities, opts Options, want ...string) *Report {
	c.t.Helper()
	revision, dry := c.masters.now.Revision, opts
	dry.DryRun, opts.Upgraded = true, true
	foreseen, err := Import(c.t.Context(), c.Records, ids, dry)
	c.must(err)
	if c.masters.now.Revision != revision {
		c.t.Error("the dry run has changed a record")
	}
	report, err := Import(c.t.Context(), c.Records, ids, opts)
	c.must(err)
	if fmt.Sprint(foreseen) != fmt.Sprint(report) {
		c.t.Errorf("the dry run: %v\nthe import: %v", foreseen, report)
	}
	if !slices.EqualFunc(report.Findings, want, func(f Finding, text string) bool { return strings.HasPrefix(f.Subject+" "+f.Text, text) }) {
		c.t.Errorf("findings: %v\nwant %q", report.Findings, want)
	}
	return report
}

// rights returns for each key R if it may read b/a, W if it may write it, and - if a gateway refuses the key.
func (c *cluster) rights(want string, accessKeys ...string) {
	c.t.Helper()
	ring := keyring.New(keyring.Config{Records: c.Records})
	ring.Refresh(c.t.Context())
	var got []string
	for _, key := range accessKeys {
		text := ""
		if _, found := ring.Secret(key); !found && key != "" {
			text = "-"
		}
		for i, op := range []request.Operation{request.GetObject, request.PutObject} {
			if access.Allowed(ring.Of(key), nil, op, "b", "a") {
				text += "RW"[i : i+1]
			}
		}
		got = append(got, text)
	}
	if strings.Join(got, ",") != want {
		c.t.Errorf("the rights of %q: %q, want %s", accessKeys, got, want)
	}
}

func allow(actions string) string {
	return `{"Version":"2012-10-17","Statement":[{"Effect":"Allow","Action":["s3:` + strings.ReplaceAll(actions, " ", `","s3:`) + `"],"Resource":["arn:aws:s3:::b/*"]}]}`
}

var (
	reads, writes = allow("GetObject"), allow("*Object *ObjectTagging")
	// exported are the files of a zip.
	exported = map[string]string{
		"policies":      `{"reads":` + reads + `,"writes":` + writes + `}`,
		"users":         `{"ann":{"secretKey":"ann-secret","status":"enabled"},"bob":{"secretKey":"bob-secret","status":"enabled"}}`,
		"groups":        `{"staff":{"status":"enabled","members":["bob"]}}`,
		"svcaccts":      `{"svc":{"parent":"ann","secretKey":"svc-secret","status":"on","name":"a\nb","expiration":"2999-01-01T00:00:00Z","sessionPolicy":` + reads + `}}`,
		"user_mappings": `{"ann":{"policy":"writes,gone"}}`, "group_mappings": `{"staff":{"policy":"reads"}}`, "stsuser_mappings": `{}`,
	}
)

// export returns the zip with some texts replaced.
func export(replaced ...string) []byte {
	var file bytes.Buffer
	archive := zip.NewWriter(&file)
	for name, text := range exported {
		w, _ := archive.Create(strings.NewReplacer(replaced...).Replace("iam-assets/" + name + ".json"))
		strings.NewReplacer(replaced...).WriteString(w, text)
	}
	archive.Close()
	return file.Bytes()
}

func identities(t *testing.T, replaced ...string) *Identities {
	t.Helper()
	ids, err := ReadExport(export(replaced...))
	if err != nil {
		t.Fatal(err)
	}
	return ids
}

func TestRepeatedImport(t *testing.T) {
	c := newCluster(t)
	if _, err := Import(t.Context(), c.Records, identities(t), Options{}); !errors.Is(err, format.ErrOld) {
		t.Fatalf("before the upgrade: %v", err)
	}
	if r := c.run(identities(t), Options{}); r.Written != 8 {
		t.Errorf("%+v", r)
	}
	c.rights("RW,R,R", "ann", "bob", "svc")
	if r := c.run(identities(t), Options{}); r.Written+r.Removed > 0 {
		t.Errorf("without changes: %+v", r)
	}

	// A new secret, a revoked key, a narrower policy, and a group without its member.
	c.run(identities(t, "ann-secret", "new-secret", `"on"`, `"off"`, writes, reads, `["bob"]`, `[]`), Options{})
	c.rights("R,,-", "ann", "bob", "svc")
	if all, _ := c.Snapshot(t.Context()); all.Key("ann").Secret != "new-secret" || all.Key("svc").Expires.Year() != 2999 {
		t.Errorf("%+v", all.Keys())
	}
	c.run(identities(t), Options{})
	c.rights("RW,R,R", "ann", "bob", "svc")

	other := &Identities{Source: "other"}
	if r := c.run(other, Options{}); r.Removed > 0 {
		t.Errorf("another MinIO: %+v", r)
	}
	running := identities(t)
	running.Source = "id"
	c.run(running, Options{}) // continues what the zip has begun
	c.run(&Identities{Source: "id"}, Options{})
	if left := slices.DeleteFunc(c.masters.now.Keys, func(k wire.S3Key) bool { return wire.IsRetired(k.AccessKey) }); len(left) > 0 {
		t.Errorf("left over: %+v", left)
	}
}

func TestImportResumes(t *testing.T) {
	large := strings.Replace(writes, `"arn:`, `"arn:aws:s3:::`+strings.Repeat("x", 1400)+`/*","arn:aws:s3:::`+strings.Repeat("y", 1400)+`/*","arn:`, 1)
	for changes, err := 0, client.ErrUnavailable; err != nil; changes++ {
		c := newCluster(t)
		c.masters.changes = changes
		_, err = Import(t.Context(), c.Records, identities(t, writes, large), Options{Upgraded: true})
		c.masters.changes = -1
		c.run(identities(t, writes, large), Options{})
		c.rights("RW,R,R", "ann", "bob", "svc")
		all, _ := c.Snapshot(t.Context())
		c.run(identities(t), Options{})
		if now, _ := c.Snapshot(t.Context()); len(all.Entries(keyring.Policy)) != 3 || len(now.Entries(keyring.Policy)) != 2 {
			t.Fatalf("%d policies with the large one, then %d", len(all.Entries(keyring.Policy)), len(now.Entries(keyring.Policy)))
		}
	}
}

func TestImportMergesNothing(t *testing.T) {
	c := newCluster(t)
	for kind, name := range map[keyring.Kind]string{keyring.User: "ann", keyring.Group: "staff"} {
		_, err := c.Set(t.Context(), kind, name, func(e *keyring.Entry) { e.Actions = []string{"Admin"} })
		c.must(err)
	}
	c.must(c.Add(t.Context(), keyring.Key{AccessKey: "svc", Secret: "local secret", Identity: "local", Actions: []string{"Write"}}))
	before := slices.Clone(c.masters.now.Keys)
	ids := identities(t, writes, reads, `"bob"`, `"anonymous"`)
	for range 2 {
		c.run(ids, Options{}, "group staff is called staff-", "user ann is called ann-", "user anonymous is called anonymous-", "service account svc can't log in")
		c.rights("R,R,W,", "ann", "anonymous", "svc", "")
	}
	c.run(&Identities{Source: ExportSource}, Options{})
	if left := slices.DeleteFunc(c.masters.now.Keys, func(k wire.S3Key) bool { return wire.IsRetired(k.AccessKey) }); fmt.Sprint(left) != fmt.Sprint(before) {
		t.Errorf("before: %v\nafter: %v", before, left)
	}
}

func TestImportFailsClosed(t *testing.T) {
	const deny = `{"Statement":[{"Effect":"Deny","Action":"s3:GetObject","Resource":"arn:aws:s3:::b/${ldap:user}"}]}`
	c := newCluster(t)
	c.run(identities(t, reads, deny), Options{}, "policy reads denies everything", "user bob is disabled", "service account svc is disabled")
	c.rights("RW,-,-", "ann", "bob", "svc")
	c.must(c.Disable(t.Context(), "svc", false))
	c.rights("", "svc")

	c = newCluster(t)
	home := strings.Replace(reads, "b/*", "b/${aws:username}/*", 1)
	c.run(identities(t, `"bob"`, `"jörg"`, reads, home), Options{}, "user jörg is called j-rg-", "user jörg is disabled", "user jörg has the access key j-rg-")

	c = newCluster(t)
	c.run(identities(t, `"enabled","members"`, `"disabled","members"`), Options{}, "group staff is disabled", "user bob is disabled")

	c = newCluster(t)
	ofRoot := identities(t, `"parent":"ann"`, `"parent":"minioadmin"`)
	c.run(ofRoot, Options{}, "service account svc is missing")
	c.run(identities(t, `"parent":"ann"`, `"claims":{"ldapUser":"x"},"parent":"x"`), Options{RootServiceAccounts: true}, "service account svc is missing")
	c.rights("-", "svc")
	c.run(ofRoot, Options{RootServiceAccounts: true})
	c.rights("R", "svc")

	c.run(identities(t, `"parent":"ann"`, `"parent":"minioadmin"`, `"sessionPolicy":`+reads, `"sessionPolicy":`+allow("*")), Options{}, "service account svc allows less")
	ring := keyring.New(keyring.Config{Records: c.Records})
	if ring.Refresh(t.Context()); access.Allowed(ring.Of("svc"), nil, "PutBucketQuota", "b", "") || !access.Allowed(ring.Of("svc"), nil, request.PutObject, "b", "a") {
		t.Error("a narrowed key of root may raise its quota, or may not write")
	}

	if _, err := ReadExport(export("svcaccts.json", "other.json")); err == nil {
		t.Error("a zip without its service accounts is read")
	}
}

func TestImportKeepsLocalChanges(t *testing.T) {
	c := newCluster(t)
	c.run(identities(t), Options{})
	c.must(c.Disable(t.Context(), "svc", true))
	c.must(c.Add(t.Context(), keyring.Key{AccessKey: "local", Secret: "local secret", Identity: "ann"}))
	_, err := c.Set(t.Context(), keyring.User, "bob", func(e *keyring.Entry) { e.Actions = []string{"Write"} })
	c.must(err)
	for range 2 {
		c.run(identities(t), Options{}, "key svc was disabled here", "user bob was changed here")
		c.rights("-,RW,RW", "svc", "bob", "local")
	}
	c.run(identities(t, `"bob-secret","status":"enabled"`, `"bob-secret","status":"disabled"`), Options{}, "key svc was disabled here", "user bob was changed here")
	c.rights("-", "bob")
	c.run(&Identities{Source: ExportSource}, Options{}, "user ann is gone", "user bob is gone", "group staff is gone", "policy reads is gone")
	c.rights("-,-,-,", "ann", "bob", "svc", "local")
}

// Release 0.3.0 refuses a record with an action that it does not know.
func TestEarlierReleaseRefusesNarrowedKey(t *testing.T) {
	c := newCluster(t)
	c.must(c.Add(t.Context(), keyring.Key{AccessKey: "k", Secret: "long secret", Identity: "a", Actions: []string{"Admin"}, Policy: []byte(reads)}))
	if _, err := access.NewIdentity("a", c.masters.now.Keys[0].Actions); err == nil {
		t.Errorf("%q", c.masters.now.Keys[0].Actions)
	}
	var err error
	c.Secret, err = secret.Parse(secret.New().Text() + "\n" + c.Secret.Text())
	c.must(err)
	_, err = c.Reseal(t.Context())
	c.must(err)
	c.rights("R", "k")
}

func FuzzExport(f *testing.F) {
	f.Add(export(), "bob", "a/b")
	f.Add([]byte("PK"), "ann", "root")
	f.Fuzz(func(t *testing.T, file []byte, old, replacement string) {
		for _, file := range [][]byte{file, export(old, replacement)} {
			if ids, err := ReadExport(file); err == nil {
				c := newCluster(t)
				_, err := Import(t.Context(), c.Records, ids, Options{Upgraded: true})
				c.must(err)
				c.rights("", "")
				if again, err := Import(t.Context(), c.Records, ids, Options{Upgraded: true}); err != nil || again.Written+again.Removed > 0 {
					t.Errorf("%+v, %v", again, err)
				}
			}
		}
	})
}

func TestImportThatDoesNotFitWritesNothing(t *testing.T) {
	var users strings.Builder
	for i := range 4100 { // each takes a record for itself, and one for its key
		fmt.Fprintf(&users, `"user%d":{"secretKey":"long enough","status":"enabled"},`, i)
	}
	c := newCluster(t)
	_, err := Import(t.Context(), c.Records, identities(t, `"ann":{"secretKey"`, users.String()+`"ann":{"secretKey"`), Options{Upgraded: true})
	if !errors.Is(err, client.ErrNoSpace) || c.masters.now.Revision != 0 {
		t.Errorf("%v after %d changes", err, c.masters.now.Revision)
	}
	if _, err := ReadExport(export(`"members":["bob"]`, `"members":[`+strings.Repeat(`"",`, maxValues)+`"bob"]`)); !errors.Is(err, unpack.ErrTooLarge) {
		t.Errorf("a file with too many values: %v", err)
	}
}

// MinIO may disable a user or a key before or after the administrator here does. Its later enabling must not count in either case.
func TestDisabledOnBothSidesStaysDisabled(t *testing.T) {
	disabled := identities(t, `"bob-secret","status":"enabled"`, `"bob-secret","status":"disabled"`, `"status":"on"`, `"status":"off"`)
	for _, hereFirst := range []bool{true, false} {
		c := newCluster(t)
		c.run(identities(t), Options{})
		if !hereFirst {
			c.run(disabled, Options{})
		}
		_, err := c.DisableUser(t.Context(), "bob", true)
		c.must(errors.Join(err, c.Disable(t.Context(), "svc", true)))
		c.run(disabled, Options{})
		c.run(identities(t), Options{}, "key svc was disabled here", "user bob was changed here")
		c.rights("-,-", "bob", "svc")
		c.run(identities(t), Options{Overwrite: true})
		c.rights("R,R", "bob", "svc")
	}
}

func TestOrdinaryPoliciesNeedNoAgreement(t *testing.T) {
	for _, c := range []struct {
		name, document string
		differs        bool
	}{
		{"readwrite", string(policy.BuiltIn()["readwrite"]), false}, {"writeonly", string(policy.BuiltIn()["writeonly"]), false},
		{"own", allow("*"), false}, {"own", allow("* PutBucketPolicy"), true}, {"readonly", allow("PutObject"), true},
	} {
		ids := identities(t, `{"reads":`, `{"`+c.name+`":`+c.document+`,"reads":`, "writes,gone", c.name)
		report, err := Import(t.Context(), newCluster(t).Records, ids, Options{DryRun: true})
		if err != nil || len(report.Findings) == 0 || slices.ContainsFunc(report.Findings, func(f Finding) bool { return f.Differs }) != c.differs {
			t.Errorf("%+v: %v, %v", c, report, err)
		}
	}
}

func TestAnEditedServiceAccountKeepsItsPolicy(t *testing.T) {
	c := newCluster(t)
	c.run(identities(t), Options{})
	all, err := c.Snapshot(t.Context())
	c.must(err)
	edited := *all.Key("svc")
	edited.Policy = policy.Nothing()
	c.must(c.Put(t.Context(), edited, func(*keyring.Key) error { return nil }))
	rotated := identities(t, "svc-secret", "new-secret")
	c.run(rotated, Options{}, "key svc has got another policy")
	c.rights("", "svc")
	c.run(rotated, Options{Overwrite: true})
	c.rights("R", "svc")
}

func (c *cluster) putPolicy(name, document string) {
	c.t.Helper()
	t, err := policy.Translate([]byte(document), keyring.MaxPolicyPartBytes)
	c.must(err)
	c.must(c.PutCompound(c.t.Context(), Compound(name, t), func(*keyring.Entry) error { return nil }))
}

func TestImportSharesBuiltInPolicies(t *testing.T) {
	const onAll = `,"Resource":["arn:aws:s3:::*"]}`
	for name, statements := range map[string]string{ // as MinIO exports them
		"readwrite":    `{"Effect":"Allow","Action":["s3:*"]` + onAll,
		"readonly":     `{"Effect":"Allow","Action":["s3:GetObject","s3:GetBucketLocation"]` + onAll,
		"writeonly":    `{"Effect":"Allow","Action":["s3:PutObject"]` + onAll,
		"diagnostics":  `{"Effect":"Allow","Action":["admin:ServerTrace","admin:Profiling","admin:ServerInfo"]` + onAll,
		"consoleAdmin": `{"Effect":"Allow","Action":["admin:*"]},{"Effect":"Allow","Action":["kms:*"]},{"Effect":"Allow","Action":["s3:*"]` + onAll,
	} {
		c := newCluster(t)
		c.putPolicy(name, string(policy.BuiltIn()[name]))
		ids := identities(t, `{"reads":`, `{"`+name+`":{"Version":"2012-10-17","Statement":[`+statements+`]},"reads":`, "writes,gone", name)
		report, err := Import(t.Context(), c.Records, ids, Options{Upgraded: true})
		c.must(err)
		all, err := c.Snapshot(t.Context())
		c.must(err)
		if got := all.Entry(keyring.User, "ann").Policies; !slices.Equal(got, []string{name}) || slices.ContainsFunc(report.Findings, func(f Finding) bool { return f.Differs }) {
			t.Errorf("ann has %q instead of %s: %v", got, name, report.Findings)
		}
	}
}

func TestImportLeavesASharedPolicyAlone(t *testing.T) {
	c, ids := newCluster(t), identities(t)
	c.putPolicy("writes", writes)
	c.run(ids, Options{})
	if report := c.run(ids, Options{}); report.Written > 0 || report.Policies != 2 {
		t.Errorf("%+v", report)
	}
	c.rights("RW", "ann")
	c.putPolicy("writes", reads)
	c.run(ids, Options{}, "policy writes was changed here or in MinIO")
	c.rights("R", "ann")
	c.run(ids, Options{Overwrite: true}, "policy writes is called writes-")
	c.rights("RW", "ann")
	c.run(&Identities{Source: ExportSource}, Options{})
	if left, err := c.Entries(t.Context(), keyring.Policy); err != nil || len(left) != 1 || left[0].Name != "writes" {
		t.Errorf("%v, %v", left, err)
	}
}
