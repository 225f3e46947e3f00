package httpapi

import (
	"testing"

	"github.com/valyala/fasthttp"

	"weed/internal/http/httpx"
)

// TestEveryRouteIsDecided: a route says who may call it, and what changes something is for administrators.
func TestEveryRouteIsDecided(t *testing.T) {
	t.Parallel()
	decided := func(path string, access httpx.Access) {
		if access == httpx.AccessUndecided {
			t.Errorf("%s: say with Access who may call it in a cluster with a secret", path)
		}
		ctx := &fasthttp.RequestCtx{}
		ctx.Request.SetRequestURI(path)
		if got, err := accessOf(ctx); got != access || err != nil {
			t.Errorf("%s: %v, %v", path, got, err)
		}
	}
	for path, r := range ownRoutes {
		decided(path, r.access)
	}
	for path, r := range leaderRoutes {
		decided(path, r.access)
		if r.decides && r.access != httpx.AccessAdmin {
			t.Errorf("%s changes something, but needs no administrator", path)
		}
	}
	// What a client without keys can do is this and no more.
	open := map[string]bool{"/dir/lookup": true, "/vol/lookup": true, "/healthz": true, "/cluster/healthz": true, "/stats/health": true, "/readyz": true,
		"/cluster/synced": true}
	for path, r := range ownRoutes {
		if (r.access == httpx.AccessOpen) != open[path] {
			t.Errorf("%s: open to everybody is %v", path, r.access == httpx.AccessOpen)
		}
	}
	for path, r := range leaderRoutes {
		if r.access == httpx.AccessOpen {
			t.Errorf("%s is open to everybody", path)
		}
	}
}
