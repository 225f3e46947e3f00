package console

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/valyala/fasthttp"
	"golang.org/x/sync/semaphore"

	"weed/internal/http/httpx"
	"weed/internal/security/auth"
	"weed/internal/security/secret"
	"weed/internal/security/trust"
	"weed/internal/wire"
	"weed/s3/access"
)

// Every route is tried, so a new one is covered. The console has no client of the masters here: a page of the cluster would panic.
func TestUsersReachOnlyTheGatewayWithTheirKey(t *testing.T) {
	var asked atomic.Int64
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if asked.Add(1); r.URL.Path != "/healthz" && (!strings.Contains(r.Header.Get("Authorization"), "Credential=USER/") || r.Header.Get(wire.HeaderForFiler) != "") {
			t.Errorf("%s %s is not the user's own request: %v", r.Method, r.URL, r.Header)
		}
		_, _ = io.WriteString(w, "<Result></Result>")
	}))
	defer server.Close()
	users, err := access.ReadIdentities(strings.NewReader(`{"identities": [{"name": "u", "actions": ["Admin:*"], "credentials": [{"accessKey": "USER", "secretKey": "s"}]}]}`))
	if err != nil {
		t.Fatal(err)
	}
	c := &Console{ctx: t.Context(), forms: httpx.NewBudget(1<<20, 0), gateways: &http.Transport{DisableKeepAlives: true}, thumbnailSlots: semaphore.NewWeighted(1),
		cfg: Config{Guard: &httpx.Guard{}, Users: users, Trust: trust.New(secret.New(), trust.Optional)}}
	c.key.Store(&serverKey{server.Listener.Addr().String(), "GIVEN", "by an administrator"})
	c.overview.fetch = func(context.Context) (wire.Overview, error) {
		return wire.Overview{Servers: []wire.ServerOverview{{Role: wire.RoleGateway, Address: server.Listener.Addr().String()}}}, nil
	}
	send := func(route, accessKey, do string) int {
		c.sessions.all = []*session{{cookie: auth.Hash("c"), token: "t", accessKey: accessKey, secret: "s", begun: time.Now()}}
		method, path, _ := strings.Cut(route, " ")
		ctx := &fasthttp.RequestCtx{}
		ctx.Request.SetRequestURI("http://console" + path + "?bucket=photos&key=a&name=b&pick=folder:a&confirmed=yes&do=" + do + "&show=" + do)
		ctx.Request.Header.SetMethod(method)
		ctx.Request.Header.SetContentType("application/x-www-form-urlencoded")
		ctx.Request.Header.Set("X-Form-Token", "t")
		ctx.Request.Header.SetCookie((&visit{http: ctx}).cookieName(), "c")
		if method == http.MethodPost {
			ctx.Request.SetBodyString("token=t")
		}
		c.Serve(ctx)
		_ = ctx.Response.Body() // reads a stream to its end
		return ctx.Response.StatusCode()
	}
	actions := []string{"folder", "download", "vacuum"}
	for _, tab := range bucketSettings {
		for _, s := range tab.sections {
			actions = append(actions, s.name)
		}
	}
	for _, s := range objectSections {
		actions = append(actions, s.name)
	}
	forUsers := []string{"buckets", "settings", "objects", "object", "data", "thumbnail", "logout"}
	for name, r := range routes {
		_, page, _ := strings.Cut(name, "/ui/")
		if slices.Contains([]string{"login", "disown", "signon", "callback", "style.css", "live.js"}, page) {
			continue
		}
		if r.showsAgain && routes["GET /ui/"+page].needs > r.needs {
			t.Errorf("%s shows a page of a higher level", name)
		}
		for _, do := range actions {
			before, status := asked.Load(), send(name, "USER", do)
			if open := slices.Contains(forUsers, page); open == (status == http.StatusForbidden) && page != "" || !open && asked.Load() > before {
				t.Errorf("%s, %s: a user gets %d", name, do, status)
			}
		}
		// Without its key the visitor is a stranger. This cluster is open, so strangers see its status.
		if before := asked.Load(); r.needs != viewer {
			if status := send(name, "DELETED", "delete"); status != http.StatusForbidden && status != http.StatusSeeOther || asked.Load() > before || len(c.sessions.all) > 0 {
				t.Errorf("%s: a deleted key gets %d", name, status)
			}
		}
	}
	if asked.Load() == 0 {
		t.Error("the gateway was never asked")
	}
}

func TestOneUserCannotEndOtherSessions(t *testing.T) {
	var all sessions
	all.add(&session{who: "ADMIN", cookie: auth.Hash("admin"), begun: time.Now()})
	for i := range maxSessions {
		all.add(&session{who: "USER", cookie: auth.Hash(fmt.Sprint(i)), begun: time.Now()})
	}
	if all.find("admin") == nil || all.find("0") != nil || all.find(fmt.Sprint(maxSessions-1)) == nil {
		t.Errorf("%d sessions", len(all.all))
	}
}

func FuzzArchiveName(f *testing.F) {
	for _, key := range []string{"a/b", "../a", "/etc/a", `a\..\..\b`, "C:a", "a//", ".. /a", ""} {
		f.Add(key, true)
		f.Add(key, false)
	}
	f.Fuzz(func(t *testing.T, key string, empty bool) {
		name := archiveName(key, empty)
		parts := strings.Split(strings.TrimSuffix(name, "/"), "/")
		if slices.ContainsFunc(parts, func(p string) bool { return strings.Trim(p, ". ") == "" }) || strings.Contains(name, `\`) ||
			!empty && strings.HasSuffix(name, "/") || len(parts[0]) > 1 && name[1] == ':' {
			t.Errorf("%q becomes %q", key, name)
		}
	})
}
