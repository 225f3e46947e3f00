//go:build integration

package testcluster

import (
	"fmt"
	"html"
	"net/url"
	"regexp"
	"strings"
	"testing"
)

// targets returns the links and the targets of the buttons with a text.
func targets(page, text string) (all []string) {
	for _, m := range regexp.MustCompile(`(?:href|formaction)="([^"]*)">`+text+`<`).FindAllStringSubmatch(page, -1) {
		all = append(all, html.UnescapeString(m[1]))
	}
	return all
}

// confirm posts a form, expects a question, and sends the question's hidden fields as a browser does.
func (v *visitor) confirm(path, question, outcome string, pairs ...string) string {
	v.t.Helper()
	_, form, _ := strings.Cut(v.submit(path, question, pairs...), "<section")
	var hidden []string
	for _, m := range regexp.MustCompile(`type="hidden" name="(\w+)" value="([^"]*)"`).FindAllStringSubmatch(form, -1) {
		hidden = append(hidden, m[1], html.UnescapeString(m[2]))
	}
	return v.submit(path, outcome, hidden...)
}

func TestConsoleVersions(t *testing.T) {
	s := startConsoleStore(t)
	const settings, list, key = "/ui/settings?bucket=films", "/ui/objects?bucket=films", "a b+%?&<é>"
	object, data := "/ui/object?"+formOf("bucket", "films", "key", key), "/ui/data?"+formOf("bucket", "films", "key", key)
	s.submit("/ui/buckets", "was created", "name", "films")
	s.want(201, s.put("films", key, "first", "Content-Type: text/x-first"))
	s.submit(object, "tags were saved", "do", "tags", "tag.name", "t", "tag.value", "kept")
	s.submit(settings, "Suspend versioning", "do", "versioning", "state", "Enabled")
	for i := range 51 {
		s.want(201, Do("PUT", s.m.URL(data+"&replace=yes"), fmt.Sprint(i), s.cookie, "X-Form-Token: "+s.token))
	}
	s.want(201, s.put("films", key+"2", "neighbour"))
	newest := waitShown(t, s.m, object, "Older versions", s.cookie)
	older := string(s.get(targets(newest, "Older versions")[0]).Body)
	if a, b := len(targets(newest, "Delete")), len(targets(older, "Restore")); a != 1+50 || b != 2 || strings.Contains(newest, "Legal hold") {
		t.Fatal(a, b, newest, older)
	}
	if a := s.get(targets(older, "Download")[2]); string(a.Body) != "first" {
		t.Errorf("the oldest version is %q", a.Body)
	}

	s.confirm(list, "only hidden", "Versions stay", "do", "delete", "pick", "object:"+url.QueryEscape(key))
	waitShown(t, s.m, targets(waitShown(t, s.m, list, "1 item", s.cookie), "Show deleted")[0], ">deleted<", s.cookie)
	waitShown(t, s.m, object, "a delete marker hides", s.cookie)
	page := s.submit(targets(older, "Restore")[1], "was restored", "do", "versions")
	if got := string(s.get(data).Body); got != "first" || !strings.Contains(page, "text/x-first") || !strings.Contains(page, `value="kept"`) {
		t.Error(got, page)
	}
	page = s.confirm(targets(page, "Delete")[1], "permanently?", "a delete marker hides", "do", "versions")
	page = s.confirm(targets(page, "Remove marker")[0], "this delete marker?", "marker was removed", "do", "versions")
	if got := string(s.get(data).Body); got != "50" {
		t.Error(got)
	}
	s.submit(settings, ">suspended<", "do", "versioning", "state", "Suspended")
	s.submit(targets(page, "Restore")[0], "replaces the version “null”", "do", "versions")
	s.confirm(list, "is suspended", "Deleted 2", "do", "delete", "pick", "folder:a")
	s.submit(settings, "still holds old versions", "do", "delete", "confirm", "films")
}

func TestConsoleLocksAndLimits(t *testing.T) {
	s := startConsoleStore(t)
	const settings, object = "/ui/settings?bucket=films", "/ui/object?bucket=films&key=a"
	const governance, compliance = "Governance: an administrator can bypass it", "Compliance: nobody can shorten it"
	s.submit("/ui/buckets", "was created", "name", "films")
	s.submit(settings, "1 day to 100 years", "do", "lock", "mode", governance, "period", "101", "unit", "Years", "confirmed", "yes")
	s.submit(settings, "Enable object lock?", "do", "lock", "mode", "None")
	waitShown(t, s.m, settings+"&show=versioning", "Enable versioning", s.cookie) // neither form has changed anything
	s.confirm(settings, "ever be turned off", "keeps versioning enabled", "do", "lock", "mode", governance, "period", "2", "unit", "Days")

	s.want(201, s.put("films", "a", "content"))
	remove := targets(waitShown(t, s.m, object, "(governance)", s.cookie), "Delete")[1]
	s.confirm(remove, "Bypass it", "Object lock protects", "do", "versions")
	s.submit(object, "Object lock protects", "do", "retention", "mode", "None")
	s.submit(object, "no retention now", "do", "retention", "mode", "None", "bypass", "yes")
	s.submit(object, "Choose the mode", "do", "retention", "mode", "None", "until", "2100-01-01")
	s.submit(object, "Retained until</dt><dd>2100-01-01", "do", "retention", "mode", governance, "until", "2100-01-01")
	s.submit(object, "Lift legal hold", "do", "hold", "hold", "ON")
	s.submit(remove, "Object lock protects", "do", "versions", "confirmed", "yes", "bypass", "yes")
	s.submit(object, "Set legal hold", "do", "hold", "hold", "OFF")
	s.submit(remove, "There are no objects", "do", "versions", "confirmed", "yes", "bypass", "yes")

	s.want(201, s.put("films", "a", "content"))
	s.submit(object, "in the future", "do", "retention", "mode", compliance, "until", "2001-01-01")
	page := s.confirm(object, "Set compliance retention?", "(compliance)", "do", "retention", "mode", compliance, "until", "2100-01-01", "bypass", "yes")
	s.submit(targets(page, "Delete")[1], "Object lock protects", "do", "versions", "confirmed", "yes", "bypass", "yes")
	waitShown(t, s.m, targets(page, `[-\d :]+UTC`)[0], "(compliance)", s.cookie)

	s.submit(settings, "as a number", "do", "quota", "size", "NaN", "unit", "GiB")
	s.submit(settings, "7 B of 1.5 KiB", "do", "quota", "size", "1.5", "unit", "KiB", "objects", "5")
	if a := s.put("films", "b", strings.Repeat("x", 2000)); a.Status == 201 || !strings.Contains(string(a.Body), "quota") {
		t.Errorf("%d %s", a.Status, a.Body)
	}
	waitShown(t, s.m, "/ui/buckets", "versioning, lock, quota", s.cookie)

	askSigned(t, "PUT", s.gateway, "/films?lifecycle", `<LifecycleConfiguration><Rule><ID>theirs</ID><Status>Disabled</Status><Filter><And><Prefix>x</Prefix>`+
		`<Tag><Key>k</Key><Value>v</Value></Tag></And></Filter><Expiration><Date>2100-01-01T00:00:00Z</Date></Expiration></Rule></LifecycleConfiguration>`)
	before := askSigned(t, "GET", s.gateway, "/films?lifecycle", "")
	s.submit(settings, "exists already", "do", "lifecycle", "name", "theirs", "days", "1")
	s.submit(settings, "would remove nothing", "do", "lifecycle", "name", "ours")
	s.submit("/ui/objects?bucket=films", "Deleted 1", "do", "delete", "pick", "object:lone+marker", "confirmed", "yes")
	s.submit(settings, ">lone marker</td>", "do", "lifecycle", "name", "ours", "markers", "yes")
	page = s.confirm(settings, "Nothing is due now", "rule was added", "do", "lifecycle", "name", "a & b", "prefix", "a", "days", "30")
	waitShown(t, s.m, object, "(lifecycle rule a &amp; b)", s.cookie)
	s.confirm(targets(page, "Remove")[1], "Remove this rule?", "rule was removed", "do", "lifecycle")
	if after := askSigned(t, "GET", s.gateway, "/films?lifecycle", ""); after != before || !strings.Contains(after, "theirs") {
		t.Errorf("the rules were\n%s\nand are\n%s", before, after)
	}
}

func TestConsoleEncryption(t *testing.T) {
	s := startConsoleStore(t)
	const settings, object = "/ui/settings?bucket=photos", "/ui/object?bucket=photos&key=a"
	s.submit(settings, "s3.kms.create", "do", "encryption", "mode", "Named key (SSE-KMS)", "kms", "missing")
	s.submit(settings, "encryption was saved", "do", "encryption", "mode", "Default key (SSE-S3)", "kms", "")
	s.want(201, s.put("photos", "a", "first"))
	s.submit(settings, "encryption was saved", "do", "encryption", "mode", "Only on request", "kms", "")
	s.submit(object, "SSE-S3", "do", "metadata", "type", "text/plain")
	if got := string(s.get("/ui/data?bucket=photos&key=a").Body); got != "first" {
		t.Errorf("the object is %q", got)
	}
}

func TestConsoleEvents(t *testing.T) {
	s := startConsoleStore(t)
	const settings = "/ui/settings?bucket=films"
	s.submit("/ui/buckets", "was created", "name", "films")
	rule := []string{"do", "events", "target", "hook", "kinds", "s3:ObjectCreated:*", "ends", "<b>"}
	s.submit(settings, "No such event target", rule...)
	s.want(200, Do("POST", "http://"+s.filer+"/.weed/targets", `{"do":"set","name":"hook","url":"http://al:hush@`+FreeAddr(t)+`/in"}`, "Authorization: Bearer TESTER:secret"))
	page := s.submit(settings, "created; suffix &#34;&lt;b&gt;&#34;; to hook", rule...)
	s.want(201, s.put("films", "<b>", "bold"))
	if shown := waitShown(t, s.m, settings+"&show=events", "connection refused", s.cookie); !strings.Contains(shown, "1 of 100000") || strings.Contains(shown, "hush") {
		t.Error(shown)
	}
	s.submit(targets(page, "Remove")[0], "sends no events", "do", "events")
}

func TestConsoleRestoresFolder(t *testing.T) {
	s := startConsoleStore(t)
	const list = "/ui/objects?bucket=films"
	has := func(status int, keys ...string) {
		t.Helper()
		for _, key := range keys {
			s.want(status, s.get("/ui/data?"+formOf("bucket", "films", "key", key)))
		}
	}
	s.submit("/ui/buckets", "was created", "name", "films")
	s.submit("/ui/settings?bucket=films", "Suspend versioning", "do", "versioning", "state", "Enabled")
	for _, key := range []string{"<d>/<a>", "<d>/sub/b", "<d>2"} {
		s.want(201, s.put("films", key, "content"))
	}
	key := s.createKey("writer", "Read and write", "films")
	writer := logInAt(t, s.m, key.AccessKey, key.Secret)
	s.confirm(list, "only hidden", "Deleted 3", "do", "delete", "pick", "folder:<d>")
	restore := targets(waitShown(t, s.m, list+"&deleted=yes", "Restore folder", writer.cookie), "Restore folder")[0]
	s.want(201, s.put("films", "<d>/new", "content"))

	page := s.submit(restore, "Restore 2 objects?", "do", "restore")
	if !strings.Contains(page, "This hides 1 object") || strings.Contains(page, "<d>") {
		t.Error(page)
	}
	moment := regexp.MustCompile(`\d+-\d+-\d+ [\d:]+\.\d+`)
	at := moment.FindString(page)
	confirmation := func(preview, at string) []string {
		return []string{"do", "restore", "time", at, "previewed", regexp.MustCompile(`name="previewed" value="(\w+)"`).FindStringSubmatch(preview)[1]}
	}
	writer.submit(restore, "needs the right Admin", confirmation(page, at)...)
	s.submit(restore, "Restore 0 objects?", confirmation(page, "2001-01-01 00:00:00")...)
	if again := s.submit(restore, "Give a time", confirmation(page, "noon")...); !strings.Contains(again, `value="noon"`) {
		t.Errorf("the form is gone: %s", again)
	}
	s.want(201, s.put("films", "<d>/after the preview", "content"))
	page = s.submit(restore, "since the last preview. This hides 2 objects", confirmation(page, at)...)
	has(404, "<d>/<a>")
	has(200, "<d>/new", "<d>/after the preview")
	s.want(201, Do("PUT", s.m.URL("/ui/data?"+formOf("bucket", "films", "key", "<d>/new", "replace", "yes")), "later", s.cookie, "X-Form-Token: "+s.token))
	page = s.submit(restore, "since the last preview. This hides 2 objects", confirmation(page, at)...)

	undo := moment.FindString(s.submit(restore, "Restored 2 objects", confirmation(page, at)...))
	has(200, "<d>/<a>", "<d>/sub/b")
	has(404, "<d>2", "<d>/new")
	page = s.submit(restore, "Restore 2 objects?", "do", "restore", "time", undo)
	s.submit(restore, "Restored 2 objects", confirmation(page, undo)...)
	has(200, "<d>/new")
}
