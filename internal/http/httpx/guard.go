package httpx

import (
	"bytes"
	"crypto/tls"
	"fmt"
	"net"
	"net/netip"

	"github.com/valyala/fasthttp"

	"weed/internal/cluster/clusterid"
	"weed/internal/cluster/failures"
	"weed/internal/security/audit"
	"weed/internal/security/auth"
	"weed/internal/security/certexpiry"
	"weed/internal/security/trust"
)

// A Guard lets only listed addresses change things, and no pages of other sites. With the secret of a cluster it also asks
// for what an Access says. A nil *Guard lets everyone. It judges the address of the TCP peer, never a header, which anybody
// may write. Who has proved to have the secret may do everything.
type Guard struct {
	prefixes Networks     // none = every address is listed
	Proxies  Networks     // whose X-Forwarded headers count: see ClientOf
	Origins  *Origins     // nil = pages of all sites may change things, but read nothing
	Trust    *trust.Trust // nil = there is no secret
	// Pin is the store of the server, for the requests that the server sends. nil = no other server or client of the process needs it.
	Pin *clusterid.Pin
	// ReadTokens says that with a secret blobs are read with tokens, too.
	ReadTokens bool
	// ListBinds says that a key or a token is not enough to change things from an address that is not listed.
	ListBinds bool
	// Exposed says that other machines can use the server without a key, and that its operator has not confirmed that.
	Exposed bool

	TLS   *tls.Config // for clients; nil = they speak plain HTTP
	Users auth.Users  // nil = there are none
	Brake *auth.Brake // nil = wrong logins are not counted
	Audit *audit.Log  // nil = there is no audit log

	AccessLog *audit.Log      // nil = there is no access log
	Failures  *failures.Tally // nil = failed requests are not counted

	Certificates *certexpiry.Set // of the whole process; nil = their expiry is not reported
}

// guardedPaths need a listed address with any method.
var guardedPaths = [][]byte{[]byte("/admin"), []byte("/internal"), []byte("/debug")}

// ParseGuard reads a -whiteList, as ParseNetworks does. An empty list is a nil Guard.
func ParseGuard(text string) (*Guard, error) {
	listed, err := ParseNetworks(text)
	if err != nil {
		return nil, fmt.Errorf("-whiteList: %w", err)
	}
	if len(listed) == 0 {
		return nil, nil
	}
	return &Guard{prefixes: listed}, nil
}

// Listed reports whether addr may change things.
func (g *Guard) Listed(addr netip.Addr) bool {
	return g == nil || len(g.prefixes) == 0 || g.prefixes.Contain(addr)
}

// Permit reports whether the request may change things, and otherwise answers 403. Server asks it for every request
// with a method other than GET, HEAD and OPTIONS and for paths under /admin, /internal and /debug; a
// handler that changes something on GET asks it by itself.
func (g *Guard) Permit(ctx *fasthttp.RequestCtx) bool {
	if g == nil || Trusted(ctx) {
		return true
	}
	if h := &ctx.Request.Header; g.Origins != nil {
		site, origin := h.Peek("Sec-Fetch-Site"), h.Peek(fasthttp.HeaderOrigin)
		if len(site)+len(origin) > 0 && g.Origins.Check(Host(ctx), string(site), string(origin)) != nil {
			Error(ctx, fasthttp.StatusForbidden, ErrForeign.Error())
			return false
		}
	}
	addr := peerOf(ctx)
	if g.Listed(addr) || g.Closed() && !g.ListBinds && g.Caller(ctx).Proof != NoProof {
		return true
	}
	Error(ctx, fasthttp.StatusForbidden, "address "+addr.String()+" may not do this: add it to the server's -whiteList")
	return false
}

// peerOf returns the address of the TCP peer.
func peerOf(ctx *fasthttp.RequestCtx) netip.Addr {
	if tcp, ok := ctx.RemoteAddr().(*net.TCPAddr); ok {
		return tcp.AddrPort().Addr().Unmap()
	}
	return netip.Addr{}
}

// guards reports whether the request needs a listed address.
func (g *Guard) guards(ctx *fasthttp.RequestCtx, namesAreFree bool) bool {
	switch string(ctx.Method()) {
	case fasthttp.MethodGet, fasthttp.MethodHead, fasthttp.MethodOptions:
		if namesAreFree {
			return false
		}
	default:
		return true
	}
	path := ctx.Path() // decoded and cleaned: %61dmin and //admin are found
	for _, p := range guardedPaths {
		if rest, ok := bytes.CutPrefix(path, p); ok && (len(rest) == 0 || rest[0] == '/') {
			return true
		}
	}
	return false
}
