package s3

import (
	"fmt"
	"net/url"
	"regexp"
	"strings"
	"testing"
	"time"

	"weed/s3/internal/arg"
	"weed/s3/signature"
)

const enable = "<VersioningConfiguration><Status>Enabled</Status></VersioningConfiguration>"

func (g *gateway) pass(d time.Duration) time.Time {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.now = g.now.Add(d)
	return g.now
}

// version returns the version id of a successful response.
func (a *answer) version() string {
	a.t.Helper()
	id := a.header.Get("x-amz-version-id")
	if a.status >= 300 || id == "" {
		a.t.Fatalf("%s: %d without a version: %s", a.asked, a.status, a.body)
	}
	return id
}

// all returns the texts of the elements with some names, with spaces between.
func (a *answer) all(names string) string {
	var texts []string
	for _, m := range regexp.MustCompile(`<(?:`+names+`)>([^<]*)`).FindAllStringSubmatch(a.body, -1) {
		texts = append(texts, m[1])
	}
	return strings.Join(texts, " ")
}

func TestVersions(t *testing.T) {
	g := start(t, Config{})
	g.as(rootKey, "PUT", "/bkt/k", "before").has("x-amz-version-id: ")
	g.as(rootKey, "PUT", "/bkt?versioning", enable).want(200, "")
	g.as(rootKey, "GET", "/bkt?versioning", "").want(200, "<Status>Enabled<")
	first := g.as(rootKey, "PUT", "/bkt/k", "first").version()
	second := g.as(rootKey, "PUT", "/bkt/k", "", "x-amz-copy-source: bkt/k", "x-amz-metadata-directive: REPLACE", "x-amz-meta-a: 1").
		has("x-amz-copy-source-version-id: " + first).version()
	g.as(rootKey, "HEAD", "/bkt/k?versionId="+first, "").has("x-amz-version-id: "+first, "x-amz-meta-a: ")
	g.as(rootKey, "PUT", "/bkt/k?tagging&versionId="+first, "<Tagging><TagSet><Tag><Key>t</Key><Value/></Tag></TagSet></Tagging>").has("x-amz-version-id: " + first)
	g.as(rootKey, "GET", "/bkt/k?tagging", "").want(200, "<TagSet></TagSet>")

	marker := g.as(rootKey, "DELETE", "/bkt/k", "").has("x-amz-delete-marker: true").version()
	g.as(rootKey, "DELETE", "/bkt/k", "", `if-match: "any"`).want(204, "").has("x-amz-delete-marker: ")
	g.as(rootKey, "GET", "/bkt/k", "").want(404, "NoSuchKey").has("x-amz-delete-marker: true", "x-amz-version-id: "+marker)
	g.as(rootKey, "GET", "/bkt/k?versionId="+marker, "").want(405, "").has("x-amz-delete-marker: true")
	g.as(rootKey, "GET", "/bkt/k?versionId=x", "").want(400, "Invalid version id")
	g.as(rootKey, "GET", "/bkt/other?versionId="+first, "").want(404, "NoSuchVersion")
	g.as(rootKey, "GET", "/bkt?list-type=2", "").want(200, "<KeyCount>0<")
	if got, want := g.as(rootKey, "GET", "/bkt?versions", "").all("VersionId|IsLatest"), fmt.Sprintf("%s true %s false %s false null false", marker, second, first); got != want {
		t.Errorf("listed %s, want %s", got, want)
	}
	g.as(rootKey, "DELETE", "/bkt", "").want(409, "delete all versions")

	g.as(rootKey, "POST", "/bkt?delete", "<Delete><Object><Key>k</Key><VersionId>"+marker+"</VersionId></Object></Delete>").want(200, "<DeleteMarkerVersionId>"+marker)
	g.as(rootKey, "DELETE", "/bkt/k?versionId="+first, "").has("x-amz-version-id: " + first)
	g.holds("/bkt/k", "first") // the copy has a content of its own
	g.as(rootKey, "PUT", "/bkt/k", "", "x-amz-copy-source: bkt/k?versionId=null").has("x-amz-copy-source-version-id: null")
	g.holds("/bkt/k", "before")

	g.as(rootKey, "PUT", "/bkt?versioning", strings.Replace(enable, "Enabled", "Suspended", 1)).want(200, "")
	g.as(rootKey, "PUT", "/bkt/k", "suspended").want(200, "").has("x-amz-version-id: ")
	g.as(rootKey, "GET", "/bkt/k", "").want(200, "suspended").has("x-amz-version-id: null")
}

func TestRightsForVersions(t *testing.T) {
	g := start(t, Config{})
	g.as(writer, "PUT", "/bkt/own/k", "old").want(200, "")
	g.as(writer, "DELETE", "/bkt/own/k?versionId=null", "").want(204, "") // tools that empty a plain bucket do that
	g.as(writer, "PUT", "/bkt/own/k", "old").want(200, "")
	g.as(writer, "PUT", "/bkt?versioning", enable).want(403, "")
	g.as(rootKey, "PUT", "/bkt?versioning", enable).want(200, "")
	id := g.as(writer, "PUT", "/bkt/own/k", "new").version()
	marker := g.as(writer, "DELETE", "/bkt/own/k", "").version()
	for _, version := range []string{"null", id, marker} {
		g.as(writer, "DELETE", "/bkt/own/k?versionId="+version, "").want(403, "")
		g.as(writer, "POST", "/bkt?delete", "<Delete><Object><Key>own/k</Key><VersionId>"+version+"</VersionId></Object></Delete>").want(200, "AccessDenied")
	}
	g.as(reader, "GET", "/bkt/own/k?versionId=null", "").want(200, "old")
	for _, r := range [][2]string{{"PUT", "lifecycle"}, {"DELETE", "lifecycle"}, {"POST", "lifecycle-preview"}, {"PUT", "quota"}, {"PUT", "object-lock"}, {"GET", "rewind"}, {"POST", "rewind"}} {
		g.as(al, r[0], "/bkt?"+r[1], "").want(403, "")
	}

	allow := func(action string) {
		g.as(rootKey, "PUT", "/bkt?policy", `{"Statement":[{"Effect":"Allow","Principal":"*","Action":"`+action+`","Resource":"arn:aws:s3:::bkt/*"}]}`).want(204, "")
	}
	allow("s3:GetObject")
	g.as(nobody, "GET", "/bkt/own/k?versionId=null", "").want(403, "")
	g.as(nobody, "GET", "/bkt/own/k", "").want(403, "").has("x-amz-version-id: ")
	g.as(writer, "PUT", "/bkt/own/copy", "", "x-amz-copy-source: bkt/own/k?versionId=null").want(403, "")
	allow("s3:GetObjectVersion")
	g.as(nobody, "GET", "/bkt/own/k?versionId=null", "").want(200, "old")

	g.as(rootKey, "PUT", "/open", "", "x-amz-bucket-object-lock-enabled: true").want(200, "") // where the anonymous identity has Read and Write
	id = g.as(nobody, "PUT", "/open/k", "x").version()
	g.as(nobody, "GET", "/open/k?versionId="+id, "").want(403, "")
	g.as(nobody, "PUT", "/open/k", "x", "x-amz-object-lock-legal-hold: ON").want(403, "")
}

func retention(mode string, until time.Time) string {
	return "<Retention><Mode>" + mode + "</Mode><RetainUntilDate>" + until.UTC().Format(time.RFC3339Nano) + "</RetainUntilDate></Retention>"
}

func TestLocks(t *testing.T) {
	const config = `<ObjectLockConfiguration><ObjectLockEnabled>Enabled</ObjectLockEnabled><Rule><DefaultRetention><Mode>GOVERNANCE</Mode><Days>1</Days>` +
		`</DefaultRetention></Rule></ObjectLockConfiguration>`
	const bypass, locked = "x-amz-bypass-governance-retention: true", "protected by object lock"
	g := start(t, Config{LifecycleDay: time.Second})
	g.as(rootKey, "PUT", "/bkt/own/k", "x", "x-amz-object-lock-legal-hold: ON").want(400, "missing ObjectLock")
	g.as(rootKey, "PUT", "/bkt?object-lock", config).want(409, "Versioning must be")
	g.as(rootKey, "PUT", "/bkt", "", "x-amz-bucket-object-lock-enabled: true").want(409, "BucketAlreadyOwnedByYou")
	g.as(rootKey, "PUT", "/bkt?versioning", enable).want(200, "")
	g.as(rootKey, "PUT", "/bkt?object-lock", config).want(200, "")
	for _, period := range []string{"<Days>0</Days>", "<Days>-3</Days>", "<Days>36501</Days>", "<Years>101</Years>"} {
		g.as(rootKey, "PUT", "/bkt?object-lock", strings.Replace(config, "<Days>1</Days>", period, 1)).want(400, "Default retention period")
	}
	g.as(rootKey, "GET", "/bkt?object-lock", "").want(200, "<Mode>GOVERNANCE</Mode><Days>1</Days>")
	g.as(rootKey, "PUT", "/bkt?versioning", strings.Replace(enable, "Enabled", "Suspended", 1)).want(409, "InvalidBucketState")

	version := "/bkt/own/k?versionId=" + g.as(writer, "PUT", "/bkt/own/k", "x").version()
	tomorrow := g.time().Add(24 * time.Hour).UTC().Format("2006-01-02T15:04:05.000Z")
	g.as(reader, "HEAD", version, "").has(arg.LockMode+": GOVERNANCE", arg.LockUntil+": "+tomorrow)
	soon := g.pass(time.Hour).Add(time.Minute)
	g.as(rootKey, "DELETE", version, "").want(403, locked)
	g.as(writer, "PUT", version+"&retention", retention("GOVERNANCE", soon), bypass).want(403, locked)
	g.as(rootKey, "PUT", version+"&retention", retention("COMPLIANCE", soon), bypass).want(200, "")
	g.as(rootKey, "PUT", version+"&retention", "<Retention/>", bypass).want(403, locked)
	g.as(rootKey, "DELETE", version, "", bypass).want(403, locked)
	shown, _ := time.Parse(time.RFC3339, g.as(reader, "GET", version+"&retention", "").all("RetainUntilDate"))
	g.as(writer, "PUT", version+"&retention", retention("COMPLIANCE", shown)).want(200, "")

	g.as(writer, "PUT", version+"&legal-hold", "<LegalHold><Status>ON</Status></LegalHold>").want(200, "")
	g.pass(2 * time.Minute)
	g.as(rootKey, "DELETE", version, "", bypass).want(403, locked)
	g.as(writer, "PUT", version+"&legal-hold", "<LegalHold><Status>OFF</Status></LegalHold>").want(403, locked)
	g.as(reader, "GET", version+"&legal-hold", "").want(200, ">ON<")
	g.as(rootKey, "PUT", version+"&legal-hold", "<LegalHold><Status>OFF</Status></LegalHold>").want(200, "")
	g.as(rootKey, "DELETE", version, "").want(204, "")

	// Version 2 does not sign these subresources, so a link for an upload could be used for them.
	g.as(signature.Signer{}, "PUT", "/bkt/k?legal-hold&AWSAccessKeyId=ROOT&Expires=9999999999&Signature=x", "").want(400, "needs Signature Version 4")
}

func rules(inner string) string {
	return "<LifecycleConfiguration>" + inner + "</LifecycleConfiguration>"
}

func TestLifecycle(t *testing.T) {
	const written = `<Rule><ID>a b</ID><Filter><And><Prefix>logs/</Prefix><Tag><Key>t</Key><Value></Value></Tag><ObjectSizeGreaterThan>0</ObjectSizeGreaterThan>` +
		`</And></Filter><Status>Enabled</Status><Expiration><Days>2</Days></Expiration></Rule>` +
		`<Rule><ID>old</ID><Prefix></Prefix><Status>Disabled</Status><Expiration><Date>2020-01-01T00:00:00.000Z</Date></Expiration></Rule>` +
		`<Rule><ID>rest</ID><Filter></Filter><Status>Enabled</Status><Expiration><ExpiredObjectDeleteMarker>true</ExpiredObjectDeleteMarker></Expiration>` +
		`<NoncurrentVersionExpiration><NoncurrentDays>1</NoncurrentDays><NewerNoncurrentVersions>1</NewerNoncurrentVersions></NoncurrentVersionExpiration>` +
		`<AbortIncompleteMultipartUpload><DaysAfterInitiation>1</DaysAfterInitiation></AbortIncompleteMultipartUpload></Rule>`
	g := start(t, Config{})
	g.pass(time.Date(2040, 3, 1, 10, 0, 0, 0, time.UTC).Sub(g.time()))
	g.as(rootKey, "POST", "/bkt?lifecycle-preview", "").want(404, "NoSuchLifecycleConfiguration")
	g.as(rootKey, "PUT", "/bkt?lifecycle", rules(written)).want(200, "")
	for inner, why := range map[string]string{
		`<Transition><Days>1</Days></Transition><ID>x</ID>`:                                     `Rule 4 (&#34;x&#34;): Transition is not implemented`,
		`<Expiration><Days>0</Days></Expiration>`:                                               "Rule 4: Days must be",
		`<Expiration><Date>2030-01-01T01:00:00Z</Date></Expiration>`:                            "midnight",
		`<Filter><Prefix>a</Prefix><Prefix>b</Prefix></Filter>`:                                 "put several into And",
		`<Filter><Prefix><Key>a</Key></Prefix></Filter><Expiration><Days>1</Days></Expiration>`: "Key in Prefix",
		`<Filter>logs/</Filter><Expiration><Days>1</Days></Expiration>`:                         "Filter has text",
		`<Filter><Suffix>a</Suffix></Filter><Expiration><Days>1</Days></Expiration>`:            "Suffix in Filter",
		`<ID>old</ID><Expiration><Days>1</Days></Expiration>`:                                   "same ID",
		`<Expiration><Days>1</Days></Expiration><Expiration><Days>9</Days></Expiration>`:        "more than one Expiration",
		``: "At least one action",
	} {
		if a := g.as(rootKey, "PUT", "/bkt?lifecycle", rules(written+"<Rule><Status>Enabled</Status>"+inner+"</Rule>")); a.status < 400 || !strings.Contains(a.body, why) {
			t.Errorf("%s: %d %s", inner, a.status, a.body)
		}
	}
	g.as(rootKey, "GET", "/bkt?lifecycle", "").want(200, `">`+written+"</Life").has("x-amz-transition-default-minimum-object-size: all_storage_classes_128K")

	g.as(rootKey, "PUT", "/bkt?versioning", enable).want(200, "")
	const expiration = `x-amz-expiration: expiry-date="Sun, 04 Mar 2040 00:00:00 GMT", rule-id="a%20b"`
	g.as(rootKey, "PUT", "/bkt/logs/tagged", "x", "x-amz-tagging: t=").has(expiration)
	g.as(rootKey, "HEAD", "/bkt/logs/tagged", "").has(expiration)
	g.as(rootKey, "PUT", "/bkt/logs/empty", "", "x-amz-tagging: t=").has("x-amz-expiration: ")
	for _, content := range []string{"1", "22", "333"} {
		g.as(rootKey, "PUT", "/bkt/logs/plain", content).has("x-amz-expiration: ")
	}
	g.as(rootKey, "DELETE", "/bkt/never", "").want(204, "")
	g.as(rootKey, "POST", "/bkt/large?uploads", "").has("x-amz-abort-date: Sat, 03 Mar 2040 00:00:00 GMT", "x-amz-abort-rule-id: rest")
	for at, want := range map[string]string{
		"2040-03-02T23:59:59Z": "marker never 0",
		"2040-03-03T00:00:00Z": "noncurrent logs/plain 1 marker never 0",
		"2040-03-04T00:00:00Z": "noncurrent logs/plain 1 current logs/tagged 1 marker never 0",
	} {
		if got := g.as(rootKey, "POST", "/bkt?lifecycle-preview&x-time="+at, "").all("Action|Key|Size"); got != want {
			t.Errorf("at %s: %q, want %q", at, got, want)
		}
	}
	g.as(rootKey, "POST", "/bkt?lifecycle-preview&marker=u&x-time=2040-03-03T00:00:00Z", "").want(200, "<Action>upload</Action><Key>large<")
	g.as(rootKey, "DELETE", "/bkt?lifecycle", "").want(204, "")
	g.as(rootKey, "HEAD", "/bkt/logs/tagged", "").want(200, "").has("x-amz-expiration: ")
}

func TestQuota(t *testing.T) {
	g := start(t, Config{})
	g.as(rootKey, "PUT", "/bkt/k", "12345").want(200, "")
	g.as(rootKey, "PUT", "/bkt?quota", "<BucketQuota><Bytes>-1</Bytes></BucketQuota>").want(400, "")
	g.as(rootKey, "PUT", "/bkt?quota", "<BucketQuota><Bytes>8</Bytes></BucketQuota>").want(200, "")
	g.as(rootKey, "PUT", "/bkt/k", "12345678").want(200, "")
	g.as(rootKey, "PUT", "/bkt/more", "1").want(403, "bkt may hold 8 bytes")
	_, next := g.dial(g.sign(rootKey, "PUT", "/bkt/large", "", "content-length: 5000000", "expect: 100-continue")) // the body is never sent
	next().want(403, "QuotaExceeded")
	g.as(rootKey, "PUT", "/bkt?versioning", enable).want(200, "")
	g.as(rootKey, "PUT", "/bkt?quota", "<BucketQuota><Bytes>1</Bytes><Objects>1</Objects></BucketQuota>").want(200, "")
	g.as(rootKey, "DELETE", "/bkt/k", "").want(204, "")
	g.as(reader, "GET", "/bkt?quota", "").want(200, "<UsedBytes>8</UsedBytes><UsedObjects>1</UsedObjects>")
}

func TestRewind(t *testing.T) {
	g := start(t, Config{})
	rewind := func(method string, to time.Time) *answer {
		return g.as(rootKey, method, "/bkt?rewind&x-time="+url.QueryEscape(to.Format(time.RFC3339Nano)), "")
	}
	g.as(rootKey, "PUT", "/bkt/early", "before versioning").want(200, "")
	rewind("POST", g.time()).want(409, "versioning is not enabled")
	g.as(rootKey, "PUT", "/bkt?versioning", enable).want(200, "")
	first := map[string]string{}
	for _, key := range []string{"deleted", "gone", "overwritten", "pruned", "same", "was-deleted"} {
		first[key] = g.as(rootKey, "PUT", "/bkt/"+key, "then", "x-amz-meta-a: 1").version()
	}
	g.as(rootKey, "DELETE", "/bkt/was-deleted", "")
	then := g.pass(time.Second)
	g.pass(time.Second)
	between := g.as(rootKey, "PUT", "/bkt/pruned", "between").version()
	for _, key := range []string{"early", "gone", "new", "overwritten", "pruned", "was-deleted"} {
		g.as(rootKey, "PUT", "/bkt/"+key, "now").want(200, "")
	}
	g.as(rootKey, "DELETE", "/bkt/deleted", "")
	g.as(rootKey, "DELETE", "/bkt/gone?versionId="+first["gone"], "")
	g.as(rootKey, "DELETE", "/bkt/pruned?versionId="+between, "")
	rewind("POST", g.pass(time.Second).Add(time.Second)).want(400, "in the future")

	const want = "restore deleted restore early gone gone delete new restore overwritten restore pruned delete was-deleted"
	var undo time.Time
	for _, method := range []string{"GET", "POST"} {
		g.holds("/bkt/overwritten", "now")
		a := rewind(method, then)
		if undo, _ = time.Parse(time.RFC3339, a.all("Began")); a.all("Action|Key") != want {
			t.Errorf("%s: %s", method, a.body)
		}
	}
	if got := rewind("POST", then).all("Action|Key"); got != "gone gone" {
		t.Errorf("once more: %s", got)
	}
	g.as(rootKey, "DELETE", "/bkt/overwritten?versionId="+first["overwritten"], "").want(204, "")
	g.as(rootKey, "HEAD", "/bkt/overwritten", "").has("x-amz-meta-a: 1")
	for key, content := range map[string]string{"deleted": "then", "early": "before versioning", "gone": "now", "new": "", "overwritten": "then", "was-deleted": ""} {
		g.holds("/bkt/"+key, content)
	}
	g.pass(time.Second)
	rewind("POST", undo).want(200, "")
	for key, content := range map[string]string{"deleted": "", "early": "now", "new": "now", "overwritten": "now", "same": "then", "was-deleted": "now"} {
		g.holds("/bkt/"+key, content)
	}
}
