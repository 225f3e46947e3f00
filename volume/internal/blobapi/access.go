package blobapi

import (
	"cmp"
	"fmt"

	"github.com/valyala/fasthttp"

	"weed/internal/blob"
	"weed/internal/http/httpx"
	"weed/internal/security/auth"
	"weed/internal/security/trust"
)

// Access decides who may send a request for a blob in a cluster with a secret. A writer needs the token that the masters
// return with the fid. A reader may need a token, too.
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
	default:
		if isFragment(ctx) {
			use = trust.Fragment
		}
	}
	p, err := blob.ParsePath(path)
	if err != nil {
		return httpx.AccessOpen, nil //nolint:nilerr // the handler says it in its own words, and changes nothing
	}
	who, err := s.node.Guard.CheckToken(ctx, use, p.FileID)
	if use == trust.Write && !ctx.IsDelete() && IsTrue(ctx.QueryArgs().Peek("cm")) && (err != nil || !s.node.Guard.Has(ctx, auth.WriteBlobs)) {
		// A manifest gives access to other blobs. The usual token is enough only from a client that could also get tokens for those blobs.
		if who, err = s.node.Guard.CheckToken(ctx, trust.Manifest, p.FileID); err != nil {
			err = fmt.Errorf("%w. For a chunk manifest ask the master with cm=true", err)
		}
	}
	if err == nil {
		httpx.SetCaller(ctx, httpx.Caller{Proof: httpx.ByToken, Name: cmp.Or(who, httpx.SecretHolder)})
	}
	return httpx.AccessOpen, err
}

// Changes reports whether a request belongs in the audit log. Commands of masters are in the masters' audit log.
func Changes(ctx *fasthttp.RequestCtx) bool { return IsBlob(ctx.Path()) && !httpx.IsRead(ctx) }
