//go:build integration

package testcluster

import (
	"bytes"
	"errors"
	"net/url"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"weed/internal/security/secret"
)

// waitShown returns a page of the console once it has a text.
func waitShown(t *testing.T, m *Server, path, text string, headers ...string) (page string) {
	t.Helper()
	WaitFor(t, path+" shows "+text, func() error {
		if page = string(Do("GET", m.URL(path), "", headers...).Body); !strings.Contains(page, text) {
			return errors.New(page)
		}
		return nil
	})
	return page
}

// visitor has logged in at a console.
type visitor struct {
	t             *testing.T
	m             *Server
	cookie, token string
}

func logInAt(t *testing.T, m *Server, key, password string) *visitor {
	v := &visitor{t: t, m: m, cookie: "Cookie: none=1"}
	WaitFor(t, "the login", func() error {
		a := v.post("/ui/login", url.Values{"key": {key}, "secret": {password}, "back": {"//elsewhere/ui/"}}.Encode())
		if to := a.Header.Get("Location"); a.Status == 303 && to != "/ui/" {
			t.Errorf("sent to %s", to)
		}
		v.cookie, _, _ = strings.Cut("Cookie: "+a.Header.Get("Set-Cookie"), ";")
		return a.Want(303)
	})
	v.token = regexp.MustCompile(`name="token" value="(\w+)"`).FindStringSubmatch(waitShown(t, m, "/ui/login", "Log out", v.cookie))[1]
	return v
}

func (v *visitor) post(path, form string, headers ...string) Answer {
	return Do("POST", v.m.URL(path), form+"&token="+v.token, append(headers, v.cookie, "Content-Type: application/x-www-form-urlencoded")...)
}

// act returns the page of an action once it has a text, and its path.
func (v *visitor) act(form, text string) (page, path string) {
	v.t.Helper()
	path = v.post("/ui/actions", form).Header.Get("Location")
	return waitShown(v.t, v.m, path, text, v.cookie), path
}

// save creates or changes a user or a group.
func (v *visitor) save(page, do, name string, pairs ...string) {
	v.t.Helper()
	v.submit("/ui/"+page, name+" was saved.", append(pairs, "do", do, "name", name)...)
}

// The console works with the secret of the cluster, so it must keep out all others itself.
func TestConsoleOfClosedCluster(t *testing.T) {
	t.Parallel()
	file, audit := filepath.Join(t.TempDir(), "secret"), filepath.Join(t.TempDir(), "audit")
	if err := secret.Write(file, secret.New()); err != nil {
		t.Fatal(err)
	}
	want := func(status int, a Answer) Answer {
		t.Helper()
		if err := a.Want(status); err != nil {
			t.Error(err)
		}
		return a
	}
	c := New(t)
	m, _ := c.StartServer("-secretFile="+file, "-auditLog="+audit, "-whiteList=192.0.2.1")
	filer := c.StartFiler("-secretFile="+file, "-pulseSeconds=1")
	want(302, Do("GET", m.URL("/"), "", "Accept: text/html"))
	want(401, Do("GET", m.URL("/"), ""))
	for _, page := range []string{"", "servers", "volume?name=1", "files", "content?path=/a", "users", "actions"} {
		want(303, Do("GET", m.URL("/ui/"+page), ""))
	}
	stranger := &visitor{t: t, m: m, cookie: "Cookie: none=1"}
	want(403, stranger.post("/ui/login", "secret="))
	want(403, stranger.post("/ui/actions", "do=vacuum"))
	want(403, Do("PUT", m.URL("/ui/content?path=/a"), "x"))

	passwordFile := filepath.Join(m.Dir, "console.password")
	password, _ := os.ReadFile(passwordFile)
	root := logInAt(t, m, "", string(password))
	want(403, root.post("/ui/actions", "do=vacuum&token=guess"))
	want(403, root.post("/ui/actions", "do=vacuum", "Sec-Fetch-Site: same-site"))
	want(403, Do("GET", m.URL("/ui/users"), "", root.cookie, "Origin: "+filer.URL("")))
	want(400, root.post("/ui/actions", "do=fs.meta.save"))
	want(503, Do("GET", m.URL("/ui/files?filer="+m.Addr), "", root.cookie))

	content := m.URL("/ui/content?path=/a.svg")
	WaitFor(t, "an upload", func() error {
		return Do("PUT", content+"&replace=yes", "<svg/>", root.cookie, "X-Form-Token: "+root.token, "Content-Type: image/svg+xml").Want(201)
	})
	want(412, Do("PUT", content, "other", root.cookie, "X-Form-Token: "+root.token))
	want(409, root.post("/ui/actions", "do=rename&name=/b/a.svg&to=/"))
	root.act("do=count&name="+url.QueryEscape(`/"; fs.rm "/a.svg`), "does not exist")
	if a := Do("GET", content, "", root.cookie); string(a.Body) != "<svg/>" || a.Header.Get("Content-Type") != "application/octet-stream" {
		t.Errorf("%v: %s", a.Header, a.Body)
	}

	root.save("users", "create", "watcher", "rights", "Monitor")
	_, made := root.act("do=vacuum", "Done.")
	key := root.createKey("watcher", "The rights of the user with this name")
	watcher := logInAt(t, m, key.AccessKey, key.Secret)
	want(403, watcher.post("/ui/users", "do=change&name=watcher&rights=Admin"))
	want(403, watcher.post("/ui/actions", "do=backup"))
	for path, method := range map[string]string{"/backup/start": "POST", "/backup/run?id=a": "GET", "/cluster/clock/confirm?date=2030-01-01": "POST"} {
		want(401, Do(method, m.URL(path), ""))
		if a := want(403, Do(method, m.URL(path), "", "Authorization: Bearer "+key.AccessKey+":"+key.Secret)); !bytes.Contains(a.Body, []byte("the action Admin")) {
			t.Errorf("%s: %s", path, a.Body)
		}
	}
	if strings.Contains(waitShown(t, m, "/ui/", "Last backup", root.cookie), "Back up now") {
		t.Error("the overview offers a backup that has no target")
	}
	root.act("do=backup", "start all masters with -backup.to")
	want(403, Do("GET", m.URL(made), "", watcher.cookie))
	want(403, Do("GET", content, "", watcher.cookie))

	_, asked := root.act("do=dropUser&name=watcher", "needs your confirmation")
	root.post(asked, "answer=no")
	waitShown(t, m, asked, "Nothing was changed", root.cookie)
	filer.Kill()
	waitShown(t, m, "/ui/", "The filer "+filer.Addr+" is down", watcher.cookie)
	root.save("users", "change", "watcher")
	WaitFor(t, "the overview closes with the rights", func() error { return Do("GET", m.URL("/ui/"), "", watcher.cookie).Want(303) })
	_, asked = root.act("do=dropUser&name=watcher", "needs your confirmation")
	root.post(asked, "answer=yes")
	waitShown(t, m, asked, "watcher is deleted.", root.cookie)
	waitShown(t, m, asked, "read its warning", root.cookie) // without a gateway, no bucket's policy was checked
	_ = os.Remove(passwordFile)
	want(303, Do("GET", m.URL("/ui/"), "", root.cookie))

	log, _ := os.ReadFile(audit)
	if !bytes.Contains(log, []byte("yes: user.delete")) || bytes.Contains(log, bytes.TrimSpace(password)) || bytes.Contains(log, []byte(root.token)) {
		t.Errorf("the audit log:\n%s", log)
	}
}

func TestConsoleBacksUpThroughFollower(t *testing.T) {
	t.Parallel()
	file, target, other := filepath.Join(t.TempDir(), "secret"), t.TempDir(), t.TempDir()
	if err := secret.Write(file, secret.New()); err != nil {
		t.Fatal(err)
	}
	c := New(t)
	places, peers := Peers(t, 2)
	for _, at := range places {
		c.StartMasterAt(at, "-peers="+peers, "-secretFile="+file, "-backup.to="+target)
	}
	waitShown(t, c.Masters[0], "/ui/login", "console.password") // the page creates the file
	waitShown(t, c.Masters[1], "/ui/login", "console.password")
	logIn := func(m *Server) *visitor {
		password, _ := os.ReadFile(filepath.Join(m.Dir, "console.password"))
		return logInAt(t, m, "", string(password))
	}
	follower, root := c.Masters[0], logIn(c.Masters[0])
	if strings.Contains(waitShown(t, follower, "/ui/servers?q=leader", ">leader</td>", root.cookie), ">"+follower.Addr+"</a>") {
		follower, root = c.Masters[1], logIn(c.Masters[1])
	}
	waitShown(t, follower, "/ui/", "Back up now", root.cookie)
	// The first backup may be the schedule's own. The second is not due for a day.
	for range 2 {
		root.act(formOf("do", "backup", "to", other, "-to", other), "UTC is saved")
	}
	waitShown(t, follower, "/ui/", " ago</b>", root.cookie)
	if files, err := os.ReadDir(other); err != nil || len(files) > 0 {
		t.Errorf("the request has chosen the target: %v, %v", files, err)
	}
}

// Servers without blobs are in no record of the masters. The console shows their death all the same.
func TestConsoleRemembersTheDead(t *testing.T) {
	t.Parallel()
	c := New(t)
	c.StartMasters(3)
	first := c.WaitLeader(c.Masters...)
	dead, alive, empty := c.StartFiler(), c.StartFiler(), c.StartVolume()
	waitShown(t, first, "/ui/servers", "6 servers")
	dead.Kill()
	empty.Kill()
	waitShown(t, first, "/ui/", "The filer "+dead.Addr+" is down")
	waitShown(t, first, "/ui/", "The volume server "+empty.Addr+" is down")
	first.Kill()
	second := c.WaitLeader(c.Others(first)...)
	waitShown(t, second, "/ui/", "The filer "+dead.Addr+" is down")
	waitShown(t, second, "/ui/server?name="+alive.Addr, "<b>up</b>")
	for _, s := range []*Server{first, dead, empty} {
		s.Restart()
	}
	waitShown(t, second, "/ui/", "Filers or gateways use different metadata stores")
	alive.Term()
	waitShown(t, second, "/ui/", "Everything is all right")
}

func TestTraceID(t *testing.T) {
	t.Parallel()
	c := New(t)
	m, v, f := c.StartMaster("-v=1"), c.StartVolume("-v=1"), c.StartFiler("-v=1")
	c.WaitWritable()
	form, kind := Form("a", "content")
	for first, path := range map[*Server]string{m: "/submit", f: "/dir/"} {
		var id string
		WaitFor(t, "a file is stored", func() error {
			a := Do("POST", first.URL(path), form, kind)
			id = a.Header.Get("X-Request-Id")
			return a.Want(201)
		})
		WaitFor(t, "both logs have "+id, func() error {
			if id == "" || !strings.Contains(first.Log(), "request="+id) || !strings.Contains(v.Log(), "request="+id) {
				return errors.New(path)
			}
			return nil
		})
	}
}
