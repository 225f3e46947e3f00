package console

import (
	"context"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/valyala/fasthttp"

	"weed/client"
	"weed/internal/http/httpx"
	"weed/internal/wire"
)

// newVisit returns a visit to a cluster whose volume server v:1 is down. Its filer has two rules and no entries; "plain" is no bucket.
func newVisit(t *testing.T, query string) *visit {
	t.Helper()
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Content-Type", "application/json")
		if r.URL.Query().Get("bucket") == "plain" {
			w.WriteHeader(http.StatusNotFound)
		}
		_, _ = io.WriteString(w, `{"Leader":"m:1","rules":[{"prefix":"/","collection":"all","ttl":"7d"},{"prefix":"/logs/","ttl":"1d"}]}`)
	}))
	t.Cleanup(server.Close)
	address := server.Listener.Addr().String()
	masters, err := client.New(client.Config{Masters: []string{address}})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = masters.Close() })
	c := &Console{ctx: t.Context(), cfg: Config{Client: masters, Guard: &httpx.Guard{}}}
	c.overview.fetch = func(context.Context) (wire.Overview, error) {
		return wire.Overview{Servers: []wire.ServerOverview{
			{Role: wire.RoleFiler, Address: address},
			{Role: wire.RoleVolume, Address: "v:1", DownSince: 1},
		}}, nil
	}
	c.volumes.fetch = func(context.Context) ([]client.Volume, error) { return nil, nil }
	v := &visit{Console: c, http: &fasthttp.RequestCtx{}, asking: t.Context()}
	v.http.Request.SetRequestURI("/?" + query)
	return v
}

func TestActionsOfPaths(t *testing.T) {
	for at, want := range map[string]string{
		"/":                 "count copies",
		"/a":                "rename delete",
		"/buckets/":         "count",
		"/buckets/photos/":  "count deleteTree",
		"/buckets/photos/a": "delete",
		"/buckets/plain/":   "count rename deleteTree",
		"/buckets/plain/a":  "rename delete",
	} {
		v := newVisit(t, "path="+at)
		err := inFiles((*fileVisit).showFiles)(v)
		var names []string
		for _, f := range v.Forms {
			names = append(names, f.Name)
		}
		if got := strings.Join(names, " "); err != nil || got != want {
			t.Errorf("%s: %q, %v, want %q", at, got, err, want)
		}
	}
}

func TestSettingCopiesKeepsTheRestOfTheRule(t *testing.T) {
	v := newVisit(t, "path=/")
	if err := inFiles((*fileVisit).showFiles)(v); err != nil {
		t.Fatal(err)
	}
	v.http.Request.SetRequestURI(v.Forms[1].Target() + "&-replication=001")
	a := actions["copies"]
	if got := a.line(v.param); got != `fs.configure -prefix=/ -collection="all" -ttl="7d" -replication="001"` {
		t.Error(got)
	}
}

func TestDownServerIsNotShownAsEmpty(t *testing.T) {
	v := newVisit(t, "name=v:1")
	if err := inCluster((*clusterVisit).showServer)(v); err != nil || len(v.Charts) > 0 || v.Table != nil || len(v.Forms) != 2 {
		t.Errorf("%v, %+v", err, v.page)
	}
	v = newVisit(t, "q=v:1")
	if err := inCluster((*clusterVisit).showServers)(v); err != nil {
		t.Fatal(err)
	}
	if got := v.Table.Rows[0][6].Text; got != "" {
		t.Errorf("its size is shown as %q", got)
	}
}
