//go:build integration

package testcluster

import (
	"fmt"
	"io"
	"net/http"
	"net/http/cookiejar"
	"net/url"
	"regexp"
	"strings"
	"testing"

	"weed/internal/test/oidctest"
)

// A browser follows redirects, keeps cookies, and trusts a provider.
type browser struct {
	t *testing.T
	*http.Client
}

func newBrowser(t *testing.T, idp *oidctest.Provider) browser {
	jar, _ := cookiejar.New(nil)
	return browser{t, &http.Client{Transport: idp.Client().Transport, Jar: jar}}
}

func (b browser) open(address, want string) error {
	response, err := b.Get(address)
	if err != nil {
		return err
	}
	defer response.Body.Close()
	if page, _ := io.ReadAll(response.Body); !strings.Contains(string(page), want) {
		return fmt.Errorf("%s: no %q in %d %s", address, want, response.StatusCode, page)
	}
	return nil
}

func (b browser) sees(address, want string) {
	b.t.Helper()
	if err := b.open(address, want); err != nil {
		b.t.Error(err)
	}
}

// callback begins a login, and returns the URL to which the provider sends the browser.
func (b browser) callback(signOn string) string {
	stopping := *b.Client
	stopping.CheckRedirect = func(r *http.Request, _ []*http.Request) error {
		if r.URL.Path == "/ui/callback" {
			return http.ErrUseLastResponse
		}
		return nil
	}
	response, err := stopping.Get(signOn)
	if err != nil {
		b.t.Fatal(err)
	}
	defer response.Body.Close()
	return response.Header.Get("Location")
}

func TestConsoleSingleSignOn(t *testing.T) {
	s, idp := startConsoleStore(t), oidctest.Start(t)
	act := func(pairs ...string) {
		t.Helper()
		waitShown(t, s.m, s.want(303, s.post("/ui/actions", formOf(pairs...))).Header.Get("Location"), "The mapping was", s.cookie)
	}
	provider := []string{"do", "provider", "name", "corp", "client", oidctest.ClientID, "nameClaim", "email", "ca", idp.CA(), "issuer"}
	s.submit("/ui/providers", "must be a URL with https", append(provider, "http://login.test")...)
	s.submit("/ui/providers", "was saved", append(provider, idp.URL, "secret", oidctest.ClientSecret)...)
	s.submit("/ui/providers", "was saved", append(provider, idp.URL)...) // which keeps the secret
	s.submit("/ui/policies", "invalid action", "do", "policy", "name", "see", "document", `{"Statement": {"Effect": "Allow", "Action": "x", "Resource": "*"}}`)
	s.submit("/ui/policies", "was saved", "do", "policy", "name", "see", "document", `{"Statement": {"Effect": "Allow", "Action": "s3:List*", "Resource": "*"}}`)
	s.save("groups", "create", "admins", "rights", "Admin")
	s.save("groups", "create", "staff", "policies", "see")
	act("do", "map", "name", "corp", "-group", "everybody", "-to", "staff")
	act("do", "map", "name", "corp", "-subject", "1", "-to", "admins")
	if page := string(s.get("/ui/providers?edit=corp").Body); !strings.Contains(page, "everybody") || strings.Contains(page, "s secret") {
		t.Errorf("the page lacks a mapping, or shows the client's secret: %s", page)
	}
	waitShown(t, s.m, "/ui/login", "Log in with corp")
	signOn := func(back string) string { return s.m.URL("/ui/signon?provider=corp&back=" + url.QueryEscape(back)) }

	admin, member, other := newBrowser(t, idp), newBrowser(t, idp), newBrowser(t, idp)
	idp.SetVisitor(oidctest.Claims{"sub": "1", "email": "admin@a.test"})
	WaitFor(t, "the administrator logs in", func() error { return admin.open(signOn("/ui/policies"), "group staff") })
	idp.SetVisitor(oidctest.Claims{"sub": "2", "email": "member@a.test", "groups": []string{"everybody"}})
	WaitFor(t, "the gateway knows the member", func() error { return member.open(signOn("/ui/buckets"), "photos") })
	member.sees(s.m.URL("/ui/keys"), "This page is for administrators")
	member.sees(s.m.URL("/ui/buckets"), "corp:member@a.test")
	member.sees(signOn("/ui/buckets")+"&browser=mine", `data-browser="mine"`)

	stolen := member.callback(signOn("/ui/"))
	other.sees(stolen, "has begun no login")
	own := other.callback(signOn("/ui/"))
	other.sees(stolen, "a login that this browser has not begun")
	other.sees(own, "has begun no login") // each attempt counts once
	code := regexp.MustCompile(`code=\w+`)
	other.sees(code.ReplaceAllString(other.callback(signOn("/ui/")), code.FindString(stolen)), "invalid_grant")
	idp.SetVisitor(oidctest.Claims{"sub": "1", "email": "admin@a.test", "nonce": "of another login"})
	other.sees(signOn("/ui/"), "issued for another login")
	idp.SetVisitor(oidctest.Claims{"sub": "3", "email": "guest@a.test", "groups": "guests"})
	other.sees(signOn("/ui/"), "or its groups &#34;guests&#34;")

	act("do", "unmap", "name", "corp", "-subject", "1")
	WaitFor(t, "the session ends", func() error { return admin.open(s.m.URL("/ui/keys"), "Log in with corp") })
}

func TestConsoleACLs(t *testing.T) {
	s := startConsoleStore(t)
	const settings, object, public = "/ui/settings?bucket=films", "/ui/object?bucket=films&key=a", "Public: anybody can download this object"
	s.submit("/ui/buckets", "was created", "name", "films")
	s.want(201, s.put("films", "a", "content"))
	anonymous := func(status int) { t.Helper(); s.want(status, Do("GET", "http://"+s.gateway+"/films/a", "")) }
	if page := string(s.get(object).Body); strings.Contains(page, public) {
		t.Error("a bucket without ACLs offers one")
	}
	s.submit(settings, "<option selected>Enabled: single", "do", "acls", "acls", "Enabled: single objects can be public")
	anonymous(403)
	s.submit(object, ">public<", "do", "acl", "acl", public)
	anonymous(200)
	s.submit(object, "The metadata was saved", "do", "metadata", "type", "text/plain")
	anonymous(200)
	s.submit(object, "not public by its ACL", "do", "acl", "acl", "Private: as the bucket says")
	anonymous(403)
	s.submit(object, ">public<", "do", "acl", "acl", public)
	s.submit(settings, "<option selected>Disabled: only", "do", "acls", "acls", "Disabled: only keys and policies decide")
	anonymous(403)
}
