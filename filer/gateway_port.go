package filer

import (
	"errors"

	"github.com/valyala/fasthttp"

	"weed/internal/auth"
	"weed/internal/httpx"
)

var errAdminNeeded = errors.New("on the port of an S3 gateway the filer needs the secret of the cluster (-secretFile), or the key of a user with the action Admin")

// GatewayPort serves a filer without a port of its own on the port of its S3 gateway, for the console and the shell. Strangers can
// reach that port, so it serves only administrators, also in an open cluster.
type GatewayPort struct{ f *Filer }

// GatewayPort returns the handlers. They work while the filer runs.
func (f *Filer) GatewayPort() GatewayPort { return GatewayPort{f} }

// Handle answers one request.
func (p GatewayPort) Handle(ctx *fasthttp.RequestCtx) {
	if p.admit(ctx) {
		p.f.handle(ctx)
	}
}

// Expect answers a request that is refused before its body is sent, and returns true for others.
func (p GatewayPort) Expect(ctx *fasthttp.RequestCtx) (wanted bool) {
	return p.admit(ctx) && p.f.expect(ctx)
}

// admit returns true for an administrator, and answers everybody else.
func (p GatewayPort) admit(ctx *fasthttp.RequestCtx) bool {
	g := p.f.cfg.Guard
	c := g.Caller(ctx)
	if c.Proof == httpx.BySecret || c.Proof == httpx.ByKey && c.May(auth.Administer, "") {
		return g.Permit(ctx) // the gateway does not check the -whiteList
	}
	err := c.Err
	if err == nil {
		err = errAdminNeeded
	}
	p.f.fail(newCall(p.f.life, ctx), err)
	return false
}
