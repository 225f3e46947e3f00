package httpx

import (
	"fmt"
	"slices"

	"github.com/valyala/fasthttp"

	"weed/internal/cluster/clusterid"
	"weed/internal/wire"
)

// Store returns the pin of the server, which may be nil.
func (g *Guard) Store() *clusterid.Pin {
	if g == nil {
		return nil
	}
	return g.Pin
}

// NamesStore reports whether a request comes from a server that has named its store. Clients and releases up to 0.7.0 name none.
func NamesStore(ctx *fasthttp.RequestCtx) bool {
	return len(ctx.Request.Header.Peek(wire.HeaderStore)) > 0
}

// signsOfLife are served by a server that its masters refuse. A restart would not help it.
var signsOfLife = []string{"/healthz", "/metrics", "/minio/health/live"}

// refuseStranger refuses the request of another store's server, and the clients that mean another store. It returns the status that it gave, or 0.
func (s *Server) refuseStranger(ctx *fasthttp.RequestCtx) int {
	if reason := s.cfg.Guard.Store().Refusal(); reason != "" && !(IsRead(ctx) && slices.Contains(signsOfLife, string(ctx.Path()))) {
		s.cfg.Refuse(ctx, fasthttp.StatusServiceUnavailable, reason)
		return fasthttp.StatusServiceUnavailable
	}
	if s.cfg.Store == nil {
		return 0
	}
	theirs, err := clusterid.ParseLine(ctx.Request.Header.Peek(wire.HeaderStore))
	if err != nil {
		s.cfg.Refuse(ctx, fasthttp.StatusBadRequest, wire.HeaderStore+": "+err.Error())
		return fasthttp.StatusBadRequest
	}
	own, former := s.cfg.Store()
	if !theirs.Differs(own) || theirs == former {
		return 0
	}
	s.cfg.Refuse(ctx, fasthttp.StatusMisdirectedRequest, fmt.Sprintf("this server belongs to the store %s, and the request is for the store %s", own, theirs))
	ctx.Response.Header.Set(wire.HeaderStore, own.String())
	return fasthttp.StatusMisdirectedRequest
}
