package httpapi

import (
	"errors"
	"fmt"
	"net/http"
	"strings"

	"github.com/valyala/fasthttp"

	"weed/filer/internal/buckets"
	"weed/filer/internal/tree"
	"weed/filer/store"
	"weed/internal/http/httpx"
	"weed/internal/security/auth"
)

// rights decides what the client of a request may do.
type rights struct {
	guard   *httpx.Guard
	keys    Keys
	buckets *buckets.Service
}

// AdmitAdmin returns true for an administrator. Any other client gets an error response.
func (a *Server) AdmitAdmin(ctx *fasthttp.RequestCtx) bool {
	g := a.cfg.Guard
	c := g.Caller(ctx)
	if c.Proof == httpx.BySecret || c.Proof == httpx.ByKey && c.May(auth.Administer, "") {
		return g.Permit(ctx) // the gateway does not check the -whiteList
	}
	err := c.Err
	if err == nil {
		err = errAdminNeeded
	}
	a.fail(newCall(a.Life, ctx), err)
	return false
}

// In a cluster with a secret, each path needs a right. Buckets use the rights of S3: see Keys.

var errLoginNeeded = errors.New("this filer needs the key of a user (curl -u ACCESS_KEY:SECRET_KEY): weed user set and weed user key create one")

// access runs before a request is routed. It accepts the tokens that programs written for SeaweedFS send.
func (g rights) access(ctx *fasthttp.RequestCtx) (httpx.Access, error) {
	token := httpx.Token(ctx)
	if token == "" || strings.Contains(token, ":") || ctx.IsOptions() { // a token with a colon is an access key and its secret
		return httpx.AccessOpen, nil
	}
	user, err := g.guard.Secret().FilerUser(token, string(ctx.Method()))
	if err != nil {
		httpx.SetCaller(ctx, g.guard.WrongLogin(ctx))
		return httpx.AccessOpen, err
	}
	httpx.SetCaller(ctx, httpx.Caller{Proof: httpx.ByToken, Name: user.Who(), User: user})
	return httpx.AccessOpen, nil
}

// may returns nil if the client has a right at a path, and so below it.
func (g rights) may(r *call, right auth.Right, path store.Path) error {
	guard := g.guard
	if !guard.Closed() {
		return nil
	}
	switch c := guard.Caller(r.http); {
	case c.Err != nil:
		return c.Err
	case c.May(right, string(path)), guard.Users != nil && guard.Users.User("").May(right, string(path)): // a logged-in user keeps the anonymous rights
		return nil
	case c.Proof == httpx.NoProof:
		return errLoginNeeded
	}
	return fmt.Errorf("%w: it needs the action %v:%s", errDenied, right, path)
}

// permit checks the rights of a request about the tree, before the tree is looked at or a body is read.
func (g rights) permit(r *call, path store.Path) error {
	if !g.guard.Closed() || r.method == http.MethodOptions {
		return nil
	}
	if isRead(r.method) { // List or Read is enough here; mayShow checks the exact right when the entry is known
		if g.may(r, auth.List, path) == nil {
			return nil
		}
		return g.may(r, auth.Read, path)
	}
	if compares(r) { // 412 or 201 would confirm a guess of the content
		if err := g.may(r, auth.Read, path); err != nil {
			return err
		}
	}
	if r.query.Has("tagging") && r.method != http.MethodPost && g.may(r, auth.Tag, path) == nil {
		return nil
	}
	for _, source := range [...]struct {
		param string
		right auth.Right
	}{{"cp.from", auth.Read}, {"mv.from", auth.Read}, {"mv.from", auth.Write}} {
		if !r.query.Has(source.param) {
			continue
		}
		from, _, err := tree.ParsePath(tree.CleanPath(r.query.Get(source.param)))
		if err == nil {
			err = g.may(r, source.right, from)
		}
		if err != nil {
			return err
		}
	}
	return g.may(r, auth.Write, path)
}

// mayShow checks the right to the entry that a read has found, which may be the target of a link.
func (g rights) mayShow(r *call, path store.Path, e *tree.Entry, metadata bool) error {
	if path == r.granted || metadata && g.may(r, auth.List, path) == nil { // a listing shows the same data: see showsFields
		return nil
	}
	if e.IsDir() && !metadata {
		return g.may(r, auth.List, path)
	}
	return g.may(r, auth.Read, path)
}

// showsFields reports whether the client may see the tags of entries at or below a path. List alone shows only names, sizes and times.
func (g rights) showsFields(r *call, path store.Path) bool {
	return path == r.granted || g.may(r, auth.Read, path) == nil || g.may(r, auth.Tag, path) == nil
}

// showsFIDs reports whether the client may see the fids of chunks. Files that are written in sequence get consecutive fids, so one fid leads to the
// files of other users.
func (g rights) showsFIDs(r *call) bool { return g.guard.Has(r.http, auth.ReadBlobs) }

// sandbox keeps scripts in a file from asking for other files: a browser would add the password.
func (r *call) sandbox() {
	r.set("Content-Security-Policy", "sandbox")
	r.set("X-Content-Type-Options", "nosniff")
}

var errAdminNeeded = errors.New("on the port of an S3 gateway the filer needs the secret of the cluster (-secretFile), or the key of a user with the action Admin")
