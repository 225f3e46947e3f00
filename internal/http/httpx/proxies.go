package httpx

import (
	"cmp"
	"crypto/tls"
	"net/netip"
	"slices"
	"strings"

	"github.com/valyala/fasthttp"
)

// A Client is the sender of a request, before any trusted proxy. It is for policies, logs and links. The -whiteList never looks
// at it.
type Client struct {
	Addr   netip.Addr // not valid if a proxy has written something else than an address
	HTTPS  bool
	Host   string // that the client asked for; "" if no trusted proxy names it
	Prefix string // that a proxy has removed from the path, such as /s3; "" for none
}

// Proxied reports whether the peer of a request is a trusted proxy.
func Proxied(ctx *fasthttp.RequestCtx) bool {
	c, ok := connOf(ctx.Conn())
	return ok && c.srv.cfg.Guard != nil && len(c.srv.cfg.Guard.Proxies) > 0 && c.srv.cfg.Guard.Proxies.Contain(peerOf(ctx))
}

// ClientOf returns the client of a request. Headers count only if the peer is a trusted proxy, or has the secret of the cluster.
func ClientOf(ctx *fasthttp.RequestCtx) Client {
	c, ok := connOf(ctx.Conn())
	direct := Client{Addr: peerOf(ctx), HTTPS: ok && c.isTLS}
	if ok && c.trusted {
		if visitor, named := visitorOf(&ctx.Request.Header); named {
			return visitor
		}
	}
	if !Proxied(ctx) {
		return direct
	}
	return forwarded(direct, &ctx.Request.Header, c.srv.cfg.Guard.Proxies)
}

// ClientTLS returns the client's own TLS connection. It returns nil without TLS, and if the peer may speak for another client.
func ClientTLS(ctx *fasthttp.RequestCtx) *tls.Conn {
	c, ok := ctx.Conn().(*tlsConn)
	if !ok || Proxied(ctx) {
		return nil
	}
	if c.under.trusted {
		if _, named := visitorOf(&ctx.Request.Header); named {
			return nil
		}
	}
	return c.Conn
}

// Host returns the host that the client of a request asked for.
func Host(ctx *fasthttp.RequestCtx) string { return cmp.Or(ClientOf(ctx).Host, string(ctx.Host())) }

// forwarded follows the headers of trusted proxies from the peer back to the client.
func forwarded(peer Client, h *fasthttp.RequestHeader, proxies Networks) Client {
	c, hops := peer, 0
	// Each proxy appends the address of its own peer. Everything left of the first untrusted address is that client's claim.
	for _, text := range slices.Backward(listed(h, "X-Forwarded-For")) {
		hops++
		if c.Addr = parseForwardedAddr(text); !proxies.Contain(c.Addr) {
			break
		}
	}
	// Some proxies append here, too. Then the entry of the outermost trusted proxy counts, and not one that the client sent.
	if schemes := listed(h, "X-Forwarded-Proto"); len(schemes) > 0 {
		c.HTTPS = strings.EqualFold(schemes[max(len(schemes)-max(hops, 1), 0)], "https")
	}
	if hosts := listed(h, "X-Forwarded-Host"); len(hosts) > 0 && onlyOf(hosts[0], "-._:[]") {
		c.Host = hosts[0]
	}
	// A prefix that begins with two slashes would turn a path into a link to another site.
	if prefixes := listed(h, "X-Forwarded-Prefix"); len(prefixes) > 0 && onlyOf(prefixes[0], "-._~/%+=@") {
		if path := strings.Trim(prefixes[0], "/"); path != "" {
			c.Prefix = "/" + path
		}
	}
	return c
}

// listed returns the entries of a header that is a comma list, from all its lines.
func listed(h *fasthttp.RequestHeader, name string) (entries []string) {
	for _, line := range h.PeekAll(name) {
		for entry := range strings.SplitSeq(string(line), ",") {
			if entry = strings.TrimSpace(entry); entry != "" {
				entries = append(entries, entry)
			}
		}
	}
	return entries
}

// parseForwardedAddr reads an address, to which some proxies add the port.
func parseForwardedAddr(text string) netip.Addr {
	if withPort, err := netip.ParseAddrPort(text); err == nil {
		return withPort.Addr().Unmap().WithZone("")
	}
	addr, _ := netip.ParseAddr(strings.Trim(text, "[]")) // not valid after an error
	return addr.Unmap().WithZone("")
}

// onlyOf reports whether text has nothing but ASCII letters, digits and these signs.
func onlyOf(text, signs string) bool {
	return !strings.ContainsFunc(text, func(r rune) bool {
		return (r|0x20 < 'a' || r|0x20 > 'z') && (r < '0' || r > '9') && !strings.ContainsRune(signs, r)
	})
}

// addressOf returns the address to which a request is attributed: the client's, or the peer's if that is not known.
func addressOf(ctx *fasthttp.RequestCtx) netip.Addr { return cmp.Or(ClientOf(ctx).Addr, peerOf(ctx)) }
