package filer

import (
	"errors"
	"fmt"
	"net/http"
	"strings"

	"weed/filer/store"
	"weed/internal/auth"
	"weed/internal/httpx"

	"github.com/valyala/fasthttp"
)

// In a cluster with a secret each path needs a right. Rights in buckets are S3's: see bucket_keys.go.

var errLoginNeeded = errors.New("this filer needs the key of a user (curl -u ACCESS_KEY:SECRET_KEY): user.set and user.key of weed shell make one")

// access is asked before a request is routed. It takes the token of a program that was written for SeaweedFS.
func (f *Filer) access(ctx *fasthttp.RequestCtx) (httpx.Access, error) {
	token := httpx.Token(ctx)
	if token == "" || strings.Contains(token, ":") || ctx.IsOptions() { // with a colon it is a key
		return httpx.AccessOpen, nil
	}
	user, err := f.cfg.Guard.Secret().FilerUser(token, string(ctx.Method()))
	if err != nil {
		httpx.SetCaller(ctx, f.cfg.Guard.WrongLogin(ctx))
		return httpx.AccessOpen, err
	}
	httpx.SetCaller(ctx, httpx.Caller{Proof: httpx.ByToken, Name: user.Who(), User: user})
	return httpx.AccessOpen, nil
}

// may returns nil if the client has a right at a path, and so below it.
func (f *Filer) may(r *call, right auth.Right, path store.Path) error {
	g := f.cfg.Guard
	if !g.Closed() {
		return nil
	}
	switch c := g.Caller(r.http); {
	case c.Err != nil:
		return c.Err
	case c.May(right, string(path)), g.Users != nil && g.Users.User("").May(right, string(path)): // a login takes no right away
		return nil
	case c.Proof == httpx.NoProof:
		return errLoginNeeded
	}
	return fmt.Errorf("%w: it needs the action %v:%s", errDenied, right, path)
}

// permit checks the rights of a request about the tree, before the tree is looked at or a body is read.
func (f *Filer) permit(r *call, path store.Path) error {
	if !f.cfg.Guard.Closed() || r.method == http.MethodOptions {
		return nil
	}
	if isRead(r.method) { // which of the two it takes is known when the path is found: see mayShow
		if f.may(r, auth.List, path) == nil {
			return nil
		}
		return f.may(r, auth.Read, path)
	}
	if r.query.Has("tagging") && r.method != http.MethodPost && f.may(r, auth.Tag, path) == nil {
		return nil
	}
	for _, source := range [...]struct {
		param string
		right auth.Right
	}{{"cp.from", auth.Read}, {"mv.from", auth.Read}, {"mv.from", auth.Write}} {
		if !r.query.Has(source.param) {
			continue
		}
		from, _, err := parsePath(cleanPath(r.query.Get(source.param)))
		if err == nil {
			err = f.may(r, source.right, from)
		}
		if err != nil {
			return err
		}
	}
	return f.may(r, auth.Write, path)
}

// mayShow checks the right to what a read has found, perhaps at the end of a link.
func (f *Filer) mayShow(r *call, path store.Path, e *Entry, metadata bool) error {
	if path == r.granted || metadata && f.may(r, auth.List, path) == nil { // a listing says as much: see showsFields
		return nil
	}
	if e.IsDir() && !metadata {
		return f.may(r, auth.List, path)
	}
	return f.may(r, auth.Read, path)
}

// showsFields reports whether the client may see the tags of what is at a path, and below it. List alone shows only names, sizes and times.
func (f *Filer) showsFields(r *call, path store.Path) bool {
	return path == r.granted || f.may(r, auth.Read, path) == nil || f.may(r, auth.Tag, path) == nil
}

// showsFIDs reports whether the client may see the fids of chunks. Those of files that were written one after the other differ only
// by a count, so one fid leads to the files of other users.
func (f *Filer) showsFIDs(r *call) bool { return f.cfg.Guard.Has(r.http, auth.ReadBlobs) }

// withoutFIDs returns the entry with a gap in the place of its chunks.
func (e *Entry) withoutFIDs() *Entry {
	shown := *e
	if len(e.Chunks) > 0 {
		shown.Chunks = []Chunk{{Size: e.Size()}}
	}
	return &shown
}

// sandbox keeps scripts in a file from asking for other files: a browser would add the password.
func (r *call) sandbox() {
	r.set("Content-Security-Policy", "sandbox")
	r.set("X-Content-Type-Options", "nosniff")
}

// mayUpload checks the right to the file that an open upload becomes.
func (f *Filer) mayUpload(r *call, id string) error {
	if !f.cfg.Guard.Closed() && !f.cfg.Guard.Audits() {
		return nil
	}
	up, err := f.findUpload(r.ctx, id)
	if err != nil {
		return err
	}
	httpx.Concerns(r.http, up.entry.Extended[tusPath])
	return f.may(r, auth.Write, store.Path(up.entry.Extended[tusPath]))
}
