package blobapi

import (
	"cmp"
	"fmt"

	"github.com/valyala/fasthttp"

	"weed/internal/auth"
	"weed/internal/blob"
	"weed/internal/httpx"
	"weed/internal/trust"
)

// Access says who may send a request for a blob in a cluster with a secret. Who writes a blob needs a token for it, as the masters
// give with the fid, and so may who reads it.
func (s *Handler) Access(ctx *fasthttp.RequestCtx) (httpx.Access, error) {
	path := ctx.Path()
	use := trust.Write
	switch string(ctx.Method()) {
	case fasthttp.MethodOptions:
		return httpx.AccessOpen, nil
	case fasthttp.MethodGet, fasthttp.MethodHead:
		if !s.node.Guard.ClosedToReaders() {
			return httpx.AccessOpen, nil
		}
		use = trust.Read
	}
	p, err := blob.ParsePath(path)
	if err != nil {
		return httpx.AccessOpen, nil //nolint:nilerr // the handler says it in its own words, and changes nothing
	}
	who, err := s.node.Guard.CheckToken(ctx, use, p.FileID)
	if use == trust.Write && !ctx.IsDelete() && IsTrue(ctx.QueryArgs().Peek("cm")) && (err != nil || !s.node.Guard.Has(ctx, auth.WriteBlobs)) {
		// A manifest reaches other blobs. The usual token will do only from a client that could get theirs, too.
		if who, err = s.node.Guard.CheckToken(ctx, trust.Manifest, p.FileID); err != nil {
			err = fmt.Errorf("%w. For a chunk manifest ask the master with cm=true", err)
		}
	}
	if err == nil {
		httpx.SetCaller(ctx, httpx.Caller{Proof: httpx.ByToken, Name: cmp.Or(who, httpx.SecretHolder)})
	}
	return httpx.AccessOpen, err
}

// Changes reports whether a request belongs into the audit log. What masters order is in theirs.
func Changes(ctx *fasthttp.RequestCtx) bool { return IsBlob(ctx.Path()) && !httpx.IsRead(ctx) }
