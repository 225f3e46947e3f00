package blobapi

import (
	"context"
	"math/rand/v2"
	"time"

	"github.com/valyala/fasthttp"

	"weed/internal/blob"
	"weed/internal/cluster/address"
	"weed/internal/http/httpx"
	"weed/internal/task/outage"
	"weed/internal/wire"
	"weed/replica"
	"weed/replication"
	"weed/storage"
	"weed/volume/internal/httperr"
)

// redirectLookupTimeout bounds how long a reader waits for a master that does not answer.
const redirectLookupTimeout = 5 * time.Second

var noLookup = outage.Kind{Began: "no master responds to volume lookups", Over: "a master responds to volume lookups again"}

// separator returns what comes between a query and one more parameter.
func separator(query []byte) string {
	if len(query) == 0 {
		return "?"
	}
	return "&"
}

// redirect sends a reader to a server that holds the volume, or fetches the blob from there.
func (s *Handler) redirect(ctx *fasthttp.RequestCtx, fid blob.FileID) {
	id := fid.Volume
	if !s.cfg.ReadRedirect && s.node.AnyDiskOut() { // 404 would say that the blob was deleted
		s.fail(ctx, httperr.ErrDiskOut)
		return
	}
	if !s.cfg.ReadRedirect {
		s.fail(ctx, storage.ErrNotFound)
		return
	}
	lookup, cancel := context.WithTimeout(context.Background(), redirectLookupTimeout)
	defer cancel()
	locations, err := s.node.Client.Lookup(lookup, uint32(id))
	holders := make([]string, 0, len(locations))
	for _, l := range locations {
		switch {
		case l.URL == s.cfg.URL:
		case httpx.NamesStore(ctx): // our own servers may be unable to reach a public address, and must not depend on its proxy
			holders = append(holders, l.URL)
		default:
			holders = append(holders, l.PublicURL)
		}
	}
	silent := err != nil && !isNotFound(err)
	if !silent {
		s.node.Troubles.Note(&noLookup, nil, nil)
	}
	if len(holders) == 0 {
		if silent {
			s.node.Troubles.Note(&noLookup, nil, err, "volume", id)
			s.failElsewhere(ctx, "the volume is not here and no master says where it is")
			return
		}
		_, here := s.node.Store.Volume(id)
		switch {
		case err != nil || len(locations) == 0:
			err = storage.ErrNotFound
		case here:
			err = httperr.ErrIdle
		default:
			err = httperr.ErrLeftOut
		}
		s.fail(ctx, err)
		return
	}
	if s.cfg.Proxy != nil && len(ctx.Request.Header.Peek(headerProxied))+len(ctx.Request.Header.Peek(wire.HeaderPassedOn)) == 0 {
		s.proxy(ctx, fid)
		return
	}
	u := ctx.URI()
	path := string(u.PathOriginal())
	if path == "" || path[0] != '/' {
		path = "/" + path
	}
	location := address.Base(httpx.Scheme(ctx), holders[rand.IntN(len(holders))]) + path
	if query := u.QueryString(); len(query) > 0 {
		location += "?" + string(query)
	}
	if s.node.Guard.ClosedToReaders() && !ctx.QueryArgs().Has(httpx.TokenParam) { // clients drop the header when they follow a redirect to another server
		location += separator(u.QueryString()) + httpx.TokenParam + "=" + httpx.Token(ctx)
	}
	httpx.Redirect(ctx, fasthttp.StatusMovedPermanently, []byte(location))
}

// redirectUnsure answers a read of a copy that can't be served.
func (s *Handler) redirectUnsure(ctx *fasthttp.RequestCtx, r *replica.Member, fid blob.FileID) {
	if r.Status().Role == replication.Outside && s.cfg.ReadRedirect { // without a redirect, 404 would say that the blob was deleted
		s.redirect(ctx, fid)
		return
	}
	s.fail(ctx, storage.ErrWait)
}
