package console

import (
	"context"
	"net"
	"net/url"

	"github.com/valyala/fasthttp"

	"weed/client"
	"weed/internal/httpx"
)

// Redirect returns what sends the visitor of a filer or a gateway to the console of the leader. secure says that it has TLS.
func Redirect(ctx context.Context, masters *client.Client, secure bool) fasthttp.RequestHandler {
	status := cached[client.ClusterStatus]{fetch: masters.ClusterStatus} // everybody may ask
	return func(r *fasthttp.RequestCtx) {
		asking, cancel := context.WithTimeout(ctx, patience)
		defer cancel()
		s, err := status.get(asking)
		if err != nil || s.Leader == "" {
			httpx.Error(r, fasthttp.StatusServiceUnavailable, "no master answers, or none leads: each one that runs has the console at /ui/")
			return
		}
		to := url.URL{Scheme: "http", Host: s.Leader, Path: "/ui/"}
		if secure {
			to.Scheme = "https"
		}
		// A master on loopback is on this machine, which the visitor may know by another name, as with a container.
		if here := (&url.URL{Host: httpx.Host(r)}).Hostname(); here != "" && net.ParseIP(to.Hostname()).IsLoopback() {
			to.Host = net.JoinHostPort(here, to.Port())
		}
		httpx.Redirect(r, fasthttp.StatusFound, []byte(to.String()))
	}
}
