package console

import (
	"context"
	"net"
	"net/url"

	"github.com/valyala/fasthttp"

	"weed/client"
	"weed/internal/http/httpx"
)

// Redirect returns what sends the visitor of a filer or a gateway to the console of the leader. secure says that it has TLS.
func Redirect(ctx context.Context, masters *client.Client, secure bool) fasthttp.RequestHandler {
	status := cached[client.ClusterStatus]{fetch: masters.ClusterStatus} // everybody may ask
	return func(r *fasthttp.RequestCtx) {
		asking, cancel := context.WithTimeout(ctx, patience)
		defer cancel()
		s, err := status.get(asking)
		if err != nil || s.Leader == "" {
			httpx.Error(r, fasthttp.StatusServiceUnavailable, "no master responds, or there is no leader: every running master has the console at /ui/")
			return
		}
		RedirectTo(s.Leader, secure)(r)
	}
}

// RedirectTo is Redirect for the console at a host:port.
func RedirectTo(address string, secure bool) fasthttp.RequestHandler {
	return func(r *fasthttp.RequestCtx) {
		to := url.URL{Scheme: "http", Host: address, Path: "/ui/"}
		if secure {
			to.Scheme = "https"
		}
		httpx.Redirect(r, fasthttp.StatusFound, []byte(asVisitorKnows(r, &to).String()))
	}
}

// asVisitorKnows changes the host of a server on loopback. That server is on this machine, which the visitor may know by another name,
// as with a container.
func asVisitorKnows(r *fasthttp.RequestCtx, u *url.URL) *url.URL {
	if here := (&url.URL{Host: httpx.Host(r)}).Hostname(); here != "" && net.ParseIP(u.Hostname()).IsLoopback() {
		u.Host = net.JoinHostPort(here, u.Port())
	}
	return u
}
