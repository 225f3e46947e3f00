package httpx

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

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

// An Identity says who a server is. Its address does not say that, because another store or another disk may have had the address before.
type Identity struct {
	// Store returns the id of the server's store, and an earlier id that still counts, or 0. Default: the id in a request is ignored.
	Store func() (own, former clusterid.Line)
	// Name is the name of a volume server. Default: the addressee of a request is ignored.
	Name string
	// Pin closes the server to clients while it finds only the masters of another store. Default: the pin of the guard.
	Pin *clusterid.Pin
	// HasData reports whether the pin closes a path. Default: it closes all but the signs of life.
	HasData func(path []byte) bool
}

// signsOfLife are served by a server that its masters refuse. A restart would not help it.
var signsOfLife = []string{"/healthz", "/metrics", "/minio/health/live"}

// refuseStranger refuses a request that is meant for another store or another server. It returns the status that it gave, or 0.
func (s *Server) refuseStranger(ctx *fasthttp.RequestCtx) int {
	refuse := func(status int, reason string) int {
		s.cfg.Refuse(ctx, status, reason)
		return status
	}
	id := &s.cfg.Identity
	if id.Store != nil && NamesStore(ctx) {
		theirs, err := clusterid.ParseLine(ctx.Request.Header.Peek(wire.HeaderStore))
		if err != nil {
			return refuse(fasthttp.StatusBadRequest, wire.HeaderStore+": "+err.Error())
		}
		if own, former := id.Store(); theirs.Differs(own) && theirs != former {
			defer ctx.Response.Header.Set(wire.HeaderStore, own.String())
			return refuse(fasthttp.StatusMisdirectedRequest, fmt.Sprintf("this server belongs to the store %s, and the request is for the store %s", own, theirs))
		}
	} else if id.closes(ctx) { // the clients of the other store come here, with names and file ids that mean other data
		if reason := refusalOf(ctx, cmp.Or(id.Pin, s.cfg.Guard.Store())); reason != "" {
			return refuse(fasthttp.StatusServiceUnavailable, reason)
		}
	}
	if id.Name != "" {
		if to := addresseeOf(ctx); len(to) > 0 && string(to) != id.Name {
			return refuse(fasthttp.StatusMisdirectedRequest, fmt.Sprintf("another volume server responds at this address: the request is for %.300s", to))
		}
	}
	return 0
}

// confirmationWait is how long a change waits for the masters after a start. It covers an election.
const confirmationWait = 5 * time.Second

// refusalOf returns why a pin closes the server to a request, or "".
func refusalOf(ctx *fasthttp.RequestCtx, pin *clusterid.Pin) string {
	if pin.InDoubt() && !IsRead(ctx) && pin.Refusal() == "" {
		within, cancel := context.WithTimeout(context.Background(), confirmationWait)
		defer cancel()
		if err := pin.AwaitConfirmation(within); err != nil {
			return cmp.Or(pin.Refusal(), err.Error())
		}
	}
	return pin.Refusal()
}

func (id *Identity) closes(ctx *fasthttp.RequestCtx) bool {
	if id.HasData != nil {
		return id.HasData(ctx.Path())
	}
	return !IsRead(ctx) || !slices.ContainsFunc(signsOfLife, func(path string) bool { return path == string(ctx.Path()) })
}

// addresseeOf returns the name of the server that a request is for. Outside of the servers' own routes, the query belongs to the client.
func addresseeOf(ctx *fasthttp.RequestCtx) []byte {
	if bytes.HasPrefix(ctx.Path(), []byte("/internal/")) {
		return ctx.QueryArgs().Peek(wire.ServerParam)
	}
	return ctx.Request.Header.Peek(wire.HeaderServer)
}
