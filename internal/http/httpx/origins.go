package httpx

import (
	"errors"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"

	"github.com/valyala/fasthttp"

	"weed/internal/text/plaintext"
)

// Origins are the sites whose pages may use a server.
//
// A browser sends requests for a page of any site to servers that only this browser can reach, on the same machine above
// all. CORS keeps the page from reading the answer, but forms and pictures need no leave to be sent. So a request that
// changes something and comes from another site is refused, unless the site is allowed. Programs other than browsers send
// none of the header fields that tell it.
type Origins struct {
	protection http.CrossOriginProtection // which knows the allowed ones, too
	allowed    map[string]bool
	all        bool
}

// ParseOrigins reads an -allowedOrigins: origins such as https://app.example.com with commas or line ends between them, or *
// for all. An empty list allows none.
func ParseOrigins(text string) (*Origins, error) {
	o := &Origins{allowed: map[string]bool{}}
	lines := string(plaintext.Decode([]byte(text)))
	for item := range strings.FieldsFuncSeq(lines, func(r rune) bool { return r == ',' || r == '\n' }) {
		item = strings.TrimSuffix(strings.TrimSpace(item), "/")
		switch {
		case item == "":
			continue
		case item == "*":
			o.all = true
			continue
		}
		item = strings.ToLower(item) // as browsers write it
		if err := o.protection.AddTrustedOrigin(item); err != nil {
			return nil, fmt.Errorf("-allowedOrigins: %q is not an origin such as https://app.example.com or http://localhost:3000", item)
		}
		o.allowed[item] = true
	}
	return o, nil
}

// List returns the allowed origins, or a star for all.
func (o *Origins) List() []string {
	switch {
	case o == nil:
		return nil
	case o.all:
		return []string{"*"}
	}
	return slices.Sorted(maps.Keys(o.allowed))
}

// ErrForeign says that a page of another site wants to change something.
var ErrForeign = errors.New("a page of another site may not do this: add its origin to the server's -allowedOrigins")

// Check returns ErrForeign if a request that changes something comes from a page of a site that is not allowed. site and
// origin are the fields Sec-Fetch-Site and Origin, host is the request's.
func (o *Origins) Check(host, site, origin string) error {
	if o.all || site == "" && origin == "" {
		return nil
	}
	// Some routes change things on GET, so the method that is checked is always one that does.
	r := http.Request{Method: http.MethodPost, Host: host, Header: http.Header{"Sec-Fetch-Site": {site}, "Origin": {origin}}}
	if o.protection.Check(&r) != nil {
		return ErrForeign
	}
	return nil
}

// Share returns the header fields that let a page of the origin read an answer, none if it may not.
func (o *Origins) Share(origin string) [][2]string {
	switch {
	case origin == "" || !o.all && !o.allowed[origin]:
		return nil
	case o.all:
		origin = "*"
	}
	return [][2]string{{"Access-Control-Allow-Origin", origin}, {"Access-Control-Expose-Headers", "*"}, {"Vary", "Origin"}}
}

// Preflight returns the header fields that, with those of Share, let a page send a request of the method and the header
// fields that its browser asks for.
func (o *Origins) Preflight(method, fields string) [][2]string {
	answer := [][2]string{{"Access-Control-Allow-Methods", method}, {"Access-Control-Max-Age", "600"}}
	if fields != "" {
		answer = append(answer, [2]string{"Access-Control-Allow-Headers", fields})
	}
	return answer
}

// share adds to an answer what a page of an allowed site needs.
func (g *Guard) share(ctx *fasthttp.RequestCtx) {
	if g == nil || g.Origins == nil {
		return
	}
	// A response that comes from another server may have these headers already. Browsers refuse a response with two origins.
	h := &ctx.Response.Header
	for _, field := range g.Origins.Share(string(ctx.Request.Header.Peek(fasthttp.HeaderOrigin))) {
		name, value := field[0], field[1]
		if name == fasthttp.HeaderAccessControlAllowOrigin {
			h.Set(name, value)
		} else if !slices.ContainsFunc(h.PeekAll(name), func(line []byte) bool { return string(line) == value }) {
			h.Add(name, value)
		}
	}
}

// preflight answers the question of a browser whether a page may send a request, if it is one and the site is allowed.
func (g *Guard) preflight(ctx *fasthttp.RequestCtx) bool {
	h := &ctx.Request.Header
	method := string(h.Peek(fasthttp.HeaderAccessControlRequestMethod))
	if g == nil || g.Origins == nil || !ctx.IsOptions() || method == "" || g.Origins.Share(string(h.Peek(fasthttp.HeaderOrigin))) == nil {
		return false
	}
	for _, field := range g.Origins.Preflight(method, string(h.Peek(fasthttp.HeaderAccessControlRequestHeaders))) {
		ctx.Response.Header.Set(field[0], field[1])
	}
	ctx.SetStatusCode(fasthttp.StatusNoContent)
	return true
}
