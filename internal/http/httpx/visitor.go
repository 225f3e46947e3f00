package httpx

import (
	"strings"

	"github.com/valyala/fasthttp"
)

// HeaderVisitor names the client for which the console sends a request, so that policies and the audit log see that client and not
// the master. The header counts only on a connection that has proved the secret of the cluster.
const HeaderVisitor = "Weed-Visitor"

// AsVisitor returns the value of HeaderVisitor.
func (c Client) AsVisitor() string {
	if c.HTTPS {
		return "https " + c.Addr.String()
	}
	return "http " + c.Addr.String()
}

func visitorOf(h *fasthttp.RequestHeader) (c Client, named bool) {
	scheme, addr, named := strings.Cut(string(h.Peek(HeaderVisitor)), " ")
	if !named {
		return c, false
	}
	return Client{Addr: parseForwardedAddr(addr), HTTPS: scheme == "https"}, true
}
