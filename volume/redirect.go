package volume

import (
	"context"
	"errors"
	"math/rand/v2"
	"time"

	"github.com/valyala/fasthttp"

	"weed/internal/blob"
	"weed/internal/httpx"
	"weed/internal/outage"
	"weed/storage"
)

// redirectLookupTimeout bounds how long a reader waits for a master that does not answer.
const redirectLookupTimeout = 5 * time.Second

// errIdle is for readers of a copy that the masters have on record here, and that has no part in its volume.
var errIdle = errors.New("this copy of the volume is not in use, and there is no other: volume.list of weed shell says why")

// errLeftOut is for readers of a volume that the masters have on record here and nowhere else, and that is not here. It is not
// ErrNotFound, which would say that the blob was deleted.
var errLeftOut = errors.New("the only copy of this volume was here, and is in none of the server's directories now: " +
	"was one left out of -dir, or not mounted?")

var noLookup = outage.Kind{Began: "no master tells where a volume is", Over: "a master tells again where volumes are"}

// separator returns what comes between a query and one more parameter.
func separator(query []byte) string {
	if len(query) == 0 {
		return "?"
	}
	return "&"
}

// redirect sends a reader to a server that holds the volume.
func (s *Server) redirect(ctx *fasthttp.RequestCtx, id blob.VolumeID) {
	if !s.cfg.ReadRedirect {
		s.fail(ctx, storage.ErrNotFound)
		return
	}
	lookup, cancel := context.WithTimeout(context.Background(), redirectLookupTimeout)
	defer cancel()
	locations, err := s.client.Lookup(lookup, uint32(id))
	holders := make([]string, 0, len(locations))
	for _, l := range locations {
		if l.URL != s.cfg.URL {
			holders = append(holders, l.PublicURL)
		}
	}
	silent := err != nil && !isNotFound(err)
	if !silent {
		s.troubles.Note(&noLookup, nil, nil)
	}
	if len(holders) == 0 {
		if silent {
			s.troubles.Note(&noLookup, nil, err, "volume", id)
			ctx.Response.Header.Set(fasthttp.HeaderRetryAfter, "1")
			httpx.Error(ctx, fasthttp.StatusServiceUnavailable, "the volume is not here and no master says where it is: try again")
			return
		}
		_, here := s.store.Volume(id)
		switch {
		case err != nil || len(locations) == 0:
			err = storage.ErrNotFound
		case here:
			err = errIdle
		default:
			err = errLeftOut
		}
		s.fail(ctx, err)
		return
	}
	u := ctx.URI()
	path := string(u.PathOriginal())
	if path == "" || path[0] != '/' {
		path = "/" + path
	}
	location := httpx.Scheme(ctx) + holders[rand.IntN(len(holders))] + path
	if query := u.QueryString(); len(query) > 0 {
		location += "?" + string(query)
	}
	if s.cfg.Guard.ClosedToReaders() && !ctx.QueryArgs().Has(httpx.TokenParam) { // clients do not send a header field on to another server
		location += separator(u.QueryString()) + httpx.TokenParam + "=" + httpx.Token(ctx)
	}
	httpx.Redirect(ctx, fasthttp.StatusMovedPermanently, []byte(location))
}
