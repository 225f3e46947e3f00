//go:build integration

package testcluster

import (
	"archive/zip"
	"bytes"
	"errors"
	"html"
	"image"
	"image/png"
	"io"
	"maps"
	"net/url"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"weed/client"
	"weed/internal/security/secret"
	"weed/internal/security/trust"
	"weed/s3/keyring"
)

func formOf(pairs ...string) string {
	form := url.Values{}
	for i := 0; i < len(pairs); i += 2 {
		form.Add(pairs[i], pairs[i+1])
	}
	return form.Encode()
}

// submit posts a form, and returns the page that follows, which must have a text.
func (v *visitor) submit(path, text string, pairs ...string) string {
	v.t.Helper()
	a := v.post(path, formOf(pairs...))
	if a.Status == 303 {
		a = v.get(a.Header.Get("Location"))
	}
	if _, page, _ := strings.Cut(string(a.Body), "<main"); !strings.Contains(page, text) {
		v.t.Fatalf("%s %q: no %q in %d %s", path, pairs, text, a.Status, page)
	}
	return string(a.Body)
}

func (v *visitor) get(path string, headers ...string) Answer {
	return Do("GET", v.m.URL(path), "", append(headers, v.cookie)...)
}

func (v *visitor) put(bucket, key, content string, headers ...string) Answer {
	return Do("PUT", v.m.URL("/ui/data?"+formOf("bucket", bucket, "key", key)), content, append(headers, v.cookie, "X-Form-Token: "+v.token)...)
}

func (v *visitor) want(status int, a Answer) Answer {
	v.t.Helper()
	if err := a.Want(status); err != nil {
		v.t.Error(err)
	}
	return a
}

func snippetIn(page, title string) string {
	return html.UnescapeString(regexp.MustCompile(title + `</span><pre>([^<]*)`).FindStringSubmatch(page)[1])
}

func (v *visitor) createKey(name, rights string, buckets ...string) keyring.Key {
	v.t.Helper()
	pairs := []string{"do", "create", "name", name, "rights", rights, "expiry", "1 day", "endpoint", "http://s3.test"}
	for _, bucket := range buckets {
		pairs = append(pairs, "buckets", bucket)
	}
	page := v.submit("/ui/newkey", "The key was created", pairs...)
	key := keyring.Key{AccessKey: snippetIn(page, "Access key"), Secret: snippetIn(page, "Secret key"), Identity: name}
	if again := string(v.get("/ui/keys").Body); !strings.Contains(again, key.AccessKey) || strings.Contains(again, key.Secret) {
		v.t.Errorf("the key is not listed, or its secret is shown again: %s", again)
	}
	return key
}

func (v *visitor) shareLink(gateway, bucket, key string) string {
	v.t.Helper()
	page := v.submit("/ui/object?"+formOf("bucket", bucket, "key", key), "The link expires", "do", "share", "expiry", "1 hour", "endpoint", "http://"+gateway)
	return snippetIn(page, "Share link")
}

func somePicture(t *testing.T) string {
	var picture bytes.Buffer
	if err := png.Encode(&picture, image.NewGray(image.Rect(0, 0, 300, 200))); err != nil {
		t.Fatal(err)
	}
	return picture.String()
}

func TestConsoleBucketSettings(t *testing.T) {
	s := startConsoleStore(t)
	const settings = "/ui/settings?bucket=films"
	s.submit("/ui/buckets", "was created", "name", "films")
	s.submit("/ui/buckets", "exists already", "name", "films")
	s.submit("/ui/buckets", `value="No Name"`, "do", "create", "name", "No Name")
	s.want(201, s.put("films", "a", "content"))
	anonymous := func(status int, headers ...string) Answer {
		return s.want(status, Do("GET", "http://"+s.gateway+"/films/a", "", headers...))
	}
	anonymous(403)
	s.submit(settings, "<option selected>Public", "do", "access", "access", "Public: anybody can download objects")
	waitShown(t, s.m, "/ui/buckets", ">public<", s.cookie)
	s.submit(settings, "AllowedOrigin&#34;: []}]</textarea>", "do", "cors", "rules", `[{"AllowedOrigin": []}]`) // refused, and kept
	s.submit(settings, "https://a.test", "do", "cors", "rules", `[{"AllowedOrigins": ["https://a.test"], "AllowedMethods": ["GET"]}]`)
	if got := anonymous(200, "Origin: https://a.test").Header.Get("Access-Control-Allow-Origin"); got != "https://a.test" {
		t.Errorf("CORS allows %q", got)
	}
	const private = "Private: only with a key or a share link"
	s.submit(settings, ">private<", "do", "access", "access", private)
	anonymous(403)

	s.submit(settings, "was saved", "do", "policy", "policy", `{"Statement": [{"Effect": "Deny", "Principal": "*", "Action": "s3:PutObject", "Resource": "arn:aws:s3:::films/*"}]}`)
	s.want(409, s.post(settings, formOf("do", "access", "access", private)))
	s.want(403, s.put("films", "b", "content"))

	s.submit(settings, `value="&lt;x&gt;"`, "do", "tags", "tag.name", "<x>", "tag.value", "refused")
	s.submit(settings, "were saved", "do", "tags", "tag.name", "team", "tag.value", "a=b", "tag.name", "", "tag.value", "dropped")
	if tags := askSigned(t, "GET", s.gateway, "/films?tagging", ""); !strings.Contains(tags, "<TagSet><Tag><Key>team</Key><Value>a=b</Value></Tag></TagSet>") {
		t.Error(tags)
	}
	s.submit(settings, "Uploads would fail", "do", "copies", "copies", "2 copies on different servers (001)")
	s.submit(settings, "<option selected>1 copy", "do", "copies", "copies", "1 copy (000)")
	s.submit(settings, "<option selected>The default", "do", "copies", "copies", "The default of the cluster")

	s.want(400, s.post(settings, "do=delete&confirm=photos"))
	s.want(409, s.post(settings, "do=delete&confirm=films"))
	s.submit("/ui/objects?bucket=films", "Deleted 1 object", "do", "delete", "pick", "object:a", "confirmed", "yes")
	s.want(400, s.post("/ui/objects?bucket=films", "do=delete&pick=object:&confirmed=yes")) // that would be the bucket
	s.submit(settings, "was deleted", "do", "delete", "confirm", "films")

	WaitFor(t, "the overview shows traffic", func() error {
		askSigned(t, "PUT", s.gateway, "/photos/a", strings.Repeat("x", 5000))
		page := s.get("/ui/").Body
		if !regexp.MustCompile(`(?s)Upload per second</dt><dd><b>[\d.]+ [KM]iB.*Latency of 99%</dt><dd><b>[\d.]+ ms`).Match(page) {
			return errors.New(string(page))
		}
		return nil
	})
	waitShown(t, s.m, "/ui/buckets", "The store has 1 object.", s.cookie)
}

func TestConsoleObjects(t *testing.T) {
	s := startConsoleStore(t)
	const list, odd = "/ui/objects?bucket=photos", "dir/a b+%?&#\r\n<é>.html"
	WaitFor(t, "the bucket exists", func() error { return s.put("photos", odd, "<script>", "Content-Type: text/html").Want(201) })
	s.want(412, s.put("photos", odd, "other"))
	s.want(200, Do("HEAD", s.m.URL("/ui/data?"+formOf("bucket", "photos", "key", odd)), "", s.cookie)) // the script asks before it replaces
	for key, content := range map[string]string{"dir/../up": "up", "dir/empty": "", "dirt": "stays", "p.png": somePicture(t), "fake.png": "<svg/>"} {
		s.want(201, s.put("photos", key, content, "Content-Type: image/svg+xml"))
	}
	s.submit(list+"&prefix=dir/", "The folder was created", "do", "folder", "name", "new")

	page := "/ui/object?" + formOf("bucket", "photos", "key", odd)
	s.submit(page, "tags were saved", "do", "tags", "tag.name", "t", "tag.value", "kept")
	saved := s.submit(page, `value="Orléans &lt;b&gt;"`, "do", "metadata", "type", "text/html", "cache", "no-cache", "meta.name", "City", "meta.value", "Orléans <b>")
	if !strings.Contains(saved, "metadata was saved") || !strings.Contains(saved, `value="kept"`) || strings.Contains(saved, "<é>") {
		t.Error(saved)
	}
	s.want(400, s.post(page, formOf("do", "metadata", "meta.name", "a", "meta.value", "b\r\nX-Amz-Acl: public-read")))
	s.want(409, s.post(page, formOf("do", "metadata", "etag", `"replaced"`)))
	s.want(400, s.post(page, formOf("do", "share", "expiry", "1 hour", "endpoint", "http://a/'; rm x")))
	shared := s.shareLink(s.gateway, "photos", odd)
	if a := s.want(200, Do("GET", shared, "")); string(a.Body) != "<script>" || a.Header.Get("Cache-Control") != "no-cache" || !strings.Contains(shared, "Expires=3600&") {
		t.Error(shared, a.Header)
	}
	for _, key := range []string{odd, "dirt"} {
		h := s.want(200, s.get("/ui/data?"+formOf("bucket", "photos", "key", key))).Header
		if h.Get("Content-Type") != "application/octet-stream" || !strings.HasPrefix(h.Get("Content-Disposition"), "attachment") || !strings.HasPrefix(h.Get("Content-Security-Policy"), "sandbox") {
			t.Errorf("%q could run as a page: %v", key, h)
		}
	}

	small := s.want(200, s.get("/ui/thumbnail?bucket=photos&key=p.png"))
	if c, err := png.DecodeConfig(bytes.NewReader(small.Body)); err != nil || c.Width != 72 {
		t.Error(c, err)
	}
	s.want(304, s.get("/ui/thumbnail?bucket=photos&key=p.png", "If-None-Match: "+small.Header.Get("ETag")))
	s.want(415, s.get("/ui/thumbnail?bucket=photos&key=fake.png"))

	body := s.want(200, s.post(list, formOf("do", "download", "pick", "folder:dir%2F", "pick", "object:dirt"))).Body
	archive, err := zip.NewReader(bytes.NewReader(body), int64(len(body)))
	if err != nil {
		t.Fatal(err)
	}
	files := map[string]string{}
	for _, f := range archive.File {
		r, _ := f.Open()
		content, _ := io.ReadAll(r)
		files[f.Name] = string(content)
	}
	if !maps.Equal(files, map[string]string{odd: "<script>", "dir/%2E%2E/up": "up", "dir/empty": "", "dir/new/": "", "dirt": "stays"}) {
		t.Errorf("%q", files)
	}
	s.submit(list, "Delete 4 objects", "do", "delete", "pick", "folder:dir%2F")
	s.submit(list, "Deleted 4 objects", "do", "delete", "pick", "folder:dir%2F", "confirmed", "yes")
	waitShown(t, s.m, list, "3 items", s.cookie)
}

func TestConsoleUsersAndGroups(t *testing.T) {
	s := startConsoleStore(t)
	s.save("groups", "create", "team", "rights", "List:photos/team/*, Read:photos/team/*")
	s.save("users", "create", "ann", "groups", "team")
	s.submit("/ui/users", "exists already", "do", "create", "name", "ann")
	s.submit("/ui/users", "deleted meanwhile", "do", "change", "name", "bob")
	s.submit("/ui/users", `value="team" checked`, "do", "create", "name", "bob", "rights", "Fly", "groups", "team") // refused, and kept
	waitShown(t, s.m, "/ui/groups", ">ann</td>", s.cookie)
	waitShown(t, s.m, "/ui/users?edit=ann", `name="groups" value="team" checked`, s.cookie)
	WaitFor(t, "the bucket exists", func() error { return s.put("photos", "team/a", "content").Want(201) })

	key := s.createKey("ann", "The rights of the user with this name")
	ann := logInAt(t, s.m, key.AccessKey, key.Secret)
	waitShown(t, s.m, "/ui/objects?bucket=photos", "Open folder", ann.cookie) // she may not list the top
	ann.submit("/ui/objects?bucket=photos", "1 item", "do", "open", "name", "team")
	s.save("users", "change", "ann")
	WaitFor(t, "the rights of the group end", func() error { return ann.get("/ui/data?bucket=photos&key=team/a").Want(403) })

	waitShown(t, s.m, "/ui/buckets", ">private<", s.cookie)
	s.save("users", "create", "anonymous", "rights", "Read:photos/team/*")
	waitShown(t, s.m, "/ui/buckets", ">public<", s.cookie)
	waitShown(t, s.m, "/ui/settings?bucket=photos", "“anonymous” has rights", s.cookie)
}

func TestConsoleLoginEndsForGood(t *testing.T) {
	s := startConsoleStore(t)
	s.save("users", "create", "ann", "rights", "List:photos")
	key := s.createKey("ann", "The rights of the user with this name")
	for kind, name := range map[string]string{"Key": key.AccessKey, "User": "ann"} {
		ann := logInAt(t, s.m, key.AccessKey, key.Secret)
		s.act("do=disable"+kind+"&name="+name, "was disabled.")
		s.act("do=enable"+kind+"&name="+name, "was enabled.")
		again := logInAt(t, s.m, key.AccessKey, key.Secret)
		waitShown(t, s.m, "/ui/buckets", "ann", again.cookie)
		ann.want(303, ann.get("/ui/buckets"))
	}
}

// The console has the cluster's secret, and must not lend it to a user.
func TestConsoleJudgesUsersByTheirKeys(t *testing.T) {
	t.Parallel()
	for name, how := range map[string]start{"one process": {command: "server", keyIn: "config"}, "separate processes": {command: "filer", closed: true}} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := how.run(t)
			waitShown(t, s.master, "/ui/login", "console.password")
			password, _ := os.ReadFile(filepath.Join(s.master.Dir, "console.password"))
			root := logInAt(t, s.master, "", string(password))
			waitShown(t, s.master, "/ui/buckets", "0 buckets", root.cookie)
			for _, bucket := range []string{"mine", "theirs"} {
				root.submit("/ui/buckets", "was created", "name", bucket)
				WaitFor(t, "an upload", func() error { return root.put(bucket, "p.png", somePicture(t)).Want(201) })
			}
			root.want(400, root.post("/ui/newkey", formOf("name", "x", "rights", "Administrator of the whole cluster", "buckets", "mine", "expiry", "Never", "endpoint", "http://a")))
			keys := []keyring.Key{root.createKey("reader", "Read only", "mine"), root.createKey("owner", "Read, write and change bucket settings", "mine")}
			var users []*visitor
			var links []string
			for _, key := range keys {
				u := logInAt(t, s.master, key.AccessKey, key.Secret)
				if page := waitShown(t, s.master, "/ui/buckets", ">mine<", u.cookie); strings.Contains(page, "theirs") || strings.Contains(page, "/ui/servers") {
					t.Error(page)
				}
				u.want(200, u.get("/ui/thumbnail?bucket=mine&key=p.png"))
				link := u.shareLink(s.gateway, "mine", "p.png")
				u.want(200, Do("GET", link, ""))
				u.wantRefused(403, "theirs")
				u.wantNoStatus(403)
				u.want(400, u.post("/ui/settings?bucket=mine", formOf("do", "copies", "copies", "1 copy (000)")))
				users, links = append(users, u), append(links, link)
			}
			reader, owner := users[0], users[1]
			reader.wantNoChange("mine")
			owner.want(201, owner.put("mine", "new", "content"))
			owner.wantOwnConnectionJudged(s.gateway)

			root.act("do=disableKey&name="+keys[0].AccessKey, "was disabled.")
			expire(t, s, keys[1])
			for i, u := range users {
				WaitFor(t, "the login ends", func() error { return u.get("/ui/buckets").Want(303) })
				WaitFor(t, "the link ends", func() error { return Do("GET", links[i], "").Want(403) })
				if u.wantRefused(303, "mine"); how.closed { // an open cluster shows its status to strangers
					u.wantNoStatus(303)
				}
				u.want(403, u.post("/ui/login", formOf("key", keys[i].AccessKey, "secret", keys[i].Secret)))
			}
			waitShown(t, s.master, "/ui/keys", ">expired<", root.cookie)
			for _, bucket := range []string{"mine", "theirs"} {
				root.want(200, root.get("/ui/data?key=p.png&bucket="+bucket))
			}
		})
	}
}

func (v *visitor) wantNoStatus(status int) {
	v.t.Helper()
	v.want(303, v.get("/ui/"))
	for _, page := range []string{"servers", "server", "volumes", "volume?name=1", "collections", "collection"} {
		v.want(status, v.get("/ui/"+page))
	}
}

// wantRefused tries a bucket, and the pages of administrators.
func (v *visitor) wantRefused(status int, bucket string) {
	v.t.Helper()
	in := "?key=p.png&bucket=" + bucket
	for _, page := range []string{"settings" + in, "objects" + in, "object" + in, "data" + in, "thumbnail" + in,
		"files", "content?path=/buckets/" + bucket + "/p.png", "keys", "newkey", "users", "groups", "actions", "action"} {
		v.want(status, v.get("/ui/"+page))
	}
	for _, path := range []string{"bucket=mine/../theirs&key=p.png", "bucket=mine&key=../theirs/p.png", "bucket=mine%2F..%2Ftheirs%2Fp.png%3F&key=x"} {
		if v.get("/ui/data?"+path).Status == 200 {
			v.t.Errorf("%s is served", path)
		}
	}
	v.want(403, v.post("/ui/object"+in, formOf("do", "share", "expiry", "1 hour", "endpoint", "http://a")))
	v.want(403, v.post("/ui/objects"+in, "do=download&pick=object:p.png&pick=folder:p"))
	v.wantNoChange(bucket)
}

func (v *visitor) wantNoChange(bucket string) {
	v.t.Helper()
	in := "?key=p.png&bucket=" + bucket
	for path, forms := range map[string][]string{
		"buckets":       {"name=another"},
		"objects" + in:  {"do=folder&name=x", "do=delete&pick=object:p.png&confirmed=yes"},
		"object" + in:   {"do=tags", "do=metadata"},
		"settings" + in: {"do=policy", "do=cors", "do=tags", "do=delete&confirm=" + bucket, formOf("do", "access", "access", "Public: anybody can download objects")},
		"actions":       {"do=vacuum", "do=backup"},
		"users":         {"do=create&name=x&rights=Admin"},
		"groups":        {"do=create&name=x&rights=Admin"},
		"action":        {"answer=yes"},
		"key":           {"key=a&secret=b"},
		"newkey":        {formOf("name", "x", "rights", "Administrator of the whole cluster", "expiry", "Never", "endpoint", "http://a")},
	} {
		for _, form := range forms {
			v.want(403, v.post("/ui/"+path, form))
		}
	}
	v.want(403, v.put(bucket, "x", "content"))
	v.want(403, Do("PUT", v.m.URL("/ui/content?path=/x"), "content", v.cookie, "X-Form-Token: "+v.token))
}

// wantOwnConnectionJudged uses a policy that demands TLS. The console's connection to the gateway has TLS, and the visitor's has none.
func (v *visitor) wantOwnConnectionJudged(gateway string) {
	v.t.Helper()
	v.submit("/ui/settings?bucket=mine", "was saved", "do", "policy", "policy", `{"Statement": [
		{"Effect": "Allow", "Principal": "*", "Action": "s3:GetObject", "Resource": "arn:aws:s3:::mine/new"},
		{"Effect": "Deny", "Principal": "*", "Action": "s3:GetObject", "Resource": "arn:aws:s3:::mine/new", "Condition": {"Bool": {"aws:SecureTransport": "false"}}}]}`)
	const claim = "Weed-Visitor: https 127.0.0.1"
	v.want(403, v.get("/ui/data?bucket=mine&key=new", claim))
	v.want(403, Do("GET", "http://"+gateway+"/mine/new", "", claim))
}

// expire stores a key again, with an expiry in the past.
func expire(t *testing.T, s startedStore, key keyring.Key) {
	clusterSecret, err := secret.Read(s.secretFile)
	if err != nil {
		t.Fatal(err)
	}
	masters, err := client.New(client.Config{Masters: []string{s.master.Addr}, Trust: trust.New(clusterSecret, trust.Required)})
	if err != nil {
		t.Fatal(err)
	}
	key.Actions, key.Expires = []string{"Admin:mine"}, time.Now().Add(-time.Minute)
	records := keyring.Records{Masters: masters, Secret: clusterSecret}
	if err := errors.Join(records.Import(t.Context(), key), masters.Close()); err != nil {
		t.Fatal(err)
	}
}

func TestConsolePolicyTemplates(t *testing.T) {
	s := startConsoleStore(t)
	for _, bucket := range []string{"films", "films2"} {
		s.submit("/ui/buckets", "was created", "name", bucket)
		s.want(201, s.put(bucket, "a", "content"))
	}
	s.submit("/ui/policies", "not the name of a bucket", "do", "template", "bucket", "films*", "template", "read-only")
	for template, written := range map[string]int{"read-only": 403, "read-write": 201} {
		name, form := "films-"+template, []string{"do", "template", "bucket", "films", "template", template}
		document := regexp.MustCompile(`>([^<]*)</textarea>`).FindStringSubmatch(s.submit("/ui/policies", `value="`+name+`"`, form...))[1]
		s.submit("/ui/policies", "was saved", "do", "policy", "name", name, "document", html.UnescapeString(document))
		s.submit("/ui/policies", `name="name" value=""`, form...) // the name is taken now
		waitShown(t, s.m, "/ui/policies?edit="+name, `name="edited" value="`+name+`"`, s.cookie)
		s.submit("/ui/policies", "was saved", "do", "policy", "name", name, "edited", name, "document", html.UnescapeString(document))
		s.submit("/ui/policies", "the name is taken", "do", "policy", "name", name, "edited", "",
			"document", `{"Statement": {"Effect": "Allow", "Action": "s3:*", "Resource": "*"}}`)
		s.save("users", "create", name, "policies", name)
		key := s.createKey(name, "The rights of the user with this name")
		u := logInAt(t, s.m, key.AccessKey, key.Secret)
		waitShown(t, s.m, "/ui/objects?bucket=films", ">a</a>", u.cookie)
		u.want(200, u.get("/ui/data?bucket=films&key=a"))
		u.want(written, u.put("films", name, "content"))
		u.want(403, u.get("/ui/data?bucket=films2&key=a"))
		u.want(403, u.post("/ui/settings?bucket=films", "do=versioning&state=Enabled"))
		u.want(403, u.post("/ui/policies", formOf(form...)))
	}
}

func TestConsoleIsNoTraffic(t *testing.T) {
	s := startConsoleStore(t)
	s.submit("/ui/buckets", "was created", "name", "films")
	s.want(201, s.put("films", "a", "content"))
	s.want(200, s.get("/ui/data?bucket=films&key=a"))
	askSigned(t, "GET", s.gateway, "/films", "")
	for _, page := range []string{"", "buckets", "objects?bucket=films", "settings?bucket=films"} {
		s.want(200, s.get("/ui/"+page))
	}
	metrics := string(Do("GET", "http://"+s.gateway+"/metrics", "", "Authorization: Bearer TESTER:secret").Body)
	for _, want := range []string{`s3_requests_total{class="2xx",method="get"} 2`, `s3_requests_total{class="2xx",method="put"} 2`,
		`request_seconds_count{kind="read",server="s3"} 2`} {
		if !strings.Contains(metrics, want+"\n") {
			t.Errorf("want %s in %q", want, regexp.MustCompile(`weed_(s3_requests|request_seconds_count)[^ ]*} .*`).FindAllString(metrics, -1))
		}
	}
}
