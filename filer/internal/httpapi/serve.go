package httpapi

import (
	"context"
	"fmt"
	"net"
	"net/http"

	"github.com/valyala/fasthttp"

	"weed/filer/internal/tree"
	"weed/filer/store"
	"weed/internal/http/httpx"
	"weed/internal/meta/confirm"
	"weed/internal/security/auth"
	"weed/internal/wire"
)

// maxHeadBytes bounds the request line and headers. The longest path needs most of it.
const maxHeadBytes = 256 << 10

// Serve runs the HTTP server until ctx ends and running requests have been answered, or DrainTimeout is over.
func (a *Server) Serve(ctx context.Context, ln net.Listener) error {
	return httpx.New(httpx.Config{
		Name: "filer", Handler: a.Handle, Expect: a.Expect, IdleTimeout: a.cfg.IdleTimeout, DrainTimeout: a.cfg.DrainTimeout,
		MaxConns: a.cfg.MaxConns, MaxHeadBytes: maxHeadBytes, Guard: a.cfg.Guard, NamesAreFree: true, Traced: true, Access: a.rights.access, Logger: a.Log,
		Registry: a.cfg.Registry, Unhandled: func(ctx *fasthttp.RequestCtx) { a.metrics.count(string(ctx.Method()), ctx.Response.StatusCode()) },
	}).Serve(ctx, ln)
}

// Handle answers one request.
func (a *Server) Handle(ctx *fasthttp.RequestCtx) {
	r := newCall(a.Life, ctx)
	a.route(r)
	a.confirmOutcome(r)
	a.noteSuccess(r)
	a.metrics.count(r.method, ctx.Response.StatusCode())
}

// confirmOutcome replaces a response that a failover of the database could make untrue. A streamed response reports its outcome later.
func (a *Server) confirmOutcome(r *call) {
	response := &r.http.Response
	if !confirm.Acknowledges(response.StatusCode()) || response.IsBodyStream() {
		return
	}
	if err := confirm.Wait(r.ctx); err != nil {
		response.Reset()
		a.fail(r, err)
	}
}

// Expect handles Expect: 100-continue. It returns true if the client may send the body. Otherwise it has set the response.
func (a *Server) Expect(ctx *fasthttp.RequestCtx) (wanted bool) {
	r := newCall(a.Life, ctx)
	r.expectsContinue = true
	a.route(r)
	if !r.wanted {
		a.confirmOutcome(r)
		a.metrics.count(r.method, ctx.Response.StatusCode())
	}
	return r.wanted
}

func (a *Server) route(r *call) {
	if r.span != nil {
		r.nameSpan()
	}
	if r.malformed != nil && (r.path == "" || !isRead(r.method)) {
		a.fail(r, r.malformed)
		return
	}
	if page, ok := pages[r.path]; ok {
		r.isPage = true
		if (page.open || a.cfg.Guard.Demand(r.http, page.right)) && httpx.AllowOnly(r.http, page.methods...) {
			r.span.Checked()
			page.serve(adminRoutes{a}, r)
		}
		return
	}
	if r.method == http.MethodOptions && r.path == "*" {
		httpx.AllowOnly(r.http, treeMethods...)
		return
	}
	if isForMaster(r) {
		a.fail(r, errNoMaster)
		return
	}
	if isForGateway(r) {
		a.refuseS3(r)
		return
	}
	if err := r.checkServed(); err != nil {
		a.fail(r, err)
		return
	}
	if (tusRoutes{a}).serveTus(r) {
		return
	}
	path, dir, err := tree.ParsePath(tree.CleanPath(r.path))
	if err == nil && tree.IsReserved(path) {
		if err = tree.ErrNothing; !isRead(r.method) {
			err = tree.ErrReserved
		}
	}
	if err != nil {
		a.fail(r, err)
		return
	}
	if a.serveBucket(r, path, dir) {
		return
	}
	if err := a.rights.permit(r, path); err != nil {
		a.fail(r, err)
		return
	}
	r.span.Checked()
	switch r.method {
	case http.MethodGet, http.MethodHead:
		readRoutes{a}.get(r, path, dir)
	case http.MethodPut, http.MethodPost:
		writeRoutes{a}.write(r, path, dir)
	case http.MethodDelete:
		writeRoutes{a}.delete(r, path)
	default:
		httpx.AllowOnly(r.http, treeMethods...)
	}
}

func isRead(method string) bool {
	return method == http.MethodGet || method == http.MethodHead || method == http.MethodOptions
}

// isForMaster reports whether a server or a tool mistakes this filer for a master. The request body would otherwise become a file, and it may hold
// the secret of an S3 client.
func isForMaster(r *call) bool {
	if r.method != http.MethodPost || r.header("Content-Type") != mimeJSON {
		return false
	}
	switch r.path {
	case wire.PathHeartbeat, wire.PathConfigure, wire.PathConfigureMany, wire.PathS3KeyPut, wire.PathS3KeyRemove:
		return true
	}
	return false
}

var treeMethods = []string{http.MethodGet, http.MethodHead, http.MethodPut, http.MethodPost, http.MethodDelete}

// page is a handler under a fixed path.
type page struct {
	methods []string
	serve   func(adminRoutes, *call)
	open    bool       // needs no login, even in a cluster with a secret
	right   auth.Right // required unless open is set
}

var (
	readOnly  = []string{http.MethodGet, http.MethodHead}
	readWrite = []string{http.MethodGet, http.MethodHead, http.MethodPost}
	pages     = map[string]page{
		"/healthz":          {methods: readOnly, open: true, serve: adminRoutes.serveHealth},
		"/readyz":           {methods: readOnly, open: true, serve: adminRoutes.serveReady},
		"/metrics":          {methods: readOnly, right: auth.Monitor, serve: func(a adminRoutes, r *call) { a.scrape(r.http) }},
		"/.weed/status":     {methods: readOnly, right: auth.Monitor, serve: adminRoutes.serveStatus},
		"/.weed/conf":       {methods: readWrite, right: auth.Administer, serve: adminRoutes.serveConf},
		"/.weed/entries":    {methods: readWrite, right: auth.Administer, serve: adminRoutes.serveEntries},
		"/.weed/verify":     {methods: []string{http.MethodPost}, right: auth.Administer, serve: adminRoutes.serveVerify},
		"/.weed/convert":    {methods: []string{http.MethodPost}, right: auth.Administer, serve: adminRoutes.serveConvert},
		"/.weed/console":    {methods: readOnly, open: true, serve: adminRoutes.serveConsole},
		wire.PathLockedIn:   {methods: readOnly, right: auth.Administer, serve: adminRoutes.serveLockedIn},
		wire.PathPause:      {methods: readWrite, right: auth.Administer, serve: adminRoutes.servePause},
		wire.PathFormat:     {methods: readWrite, right: auth.Administer, serve: adminRoutes.serveFormat},
		wire.PathTargets:    {methods: readWrite, right: auth.Administer, serve: adminRoutes.serveTargets},
		wire.PathSites:      {methods: readWrite, right: auth.Administer, serve: adminRoutes.serveSites},
		wire.PathKeys:       {methods: readOnly, right: auth.Administer, serve: inBucket((*bucketCall).listKeys)},
		wire.PathObject:     {methods: readOnly, right: auth.Administer, serve: inBucket((*bucketCall).getByKey)},
		wire.PathBucketSize: {methods: readOnly, right: auth.Administer, serve: inBucket((*bucketCall).count)},
		wire.PathUnlisted:   {methods: readOnly, right: auth.Administer, serve: inBucket((*bucketCall).countUnlisted)},

		wire.PathEncryptionKeys: {methods: readWrite, right: auth.Administer, serve: adminRoutes.serveEncryption},
		wire.PathRawRows:        {methods: []string{http.MethodPost}, open: true, serve: withSecret(adminRoutes.serveRaw)},
		wire.PathRestoreItem:    {methods: []string{http.MethodPost}, open: true, serve: withSecret(adminRoutes.serveRestore)},
		wire.PathImport:         {methods: []string{http.MethodPost}, open: true, serve: withSecret(adminRoutes.serveImport)},
	}
)

// write dispatches the kinds of PUT and POST.
func (a writeRoutes) write(r *call, path store.Path, dir bool) {
	var err error
	switch q := r.query; {
	case q == nil:
		a.put(r, path, dir)
		return
	case q.Has("mv.from") && r.method == http.MethodPost:
		a.move(r, path, dir, q.Get("mv.from"))
		return
	case q.Has("mv.from"):
		err = fmt.Errorf("%w: mv.from needs POST", tree.ErrParameter)
	case q.Has("cp.from") && r.method == http.MethodPost:
		a.copyTo(r, path, dir, q.Get("cp.from"))
		return
	case q.Has("cp.from"):
		err = fmt.Errorf("%w: cp.from needs POST", tree.ErrParameter)
	case q.Has("tagging") && r.method == http.MethodPut:
		a.tag(r, path)
		return
	case q.Has("tagging"):
		err = fmt.Errorf("%w: tagging needs PUT or DELETE", tree.ErrParameter)
	default:
		a.put(r, path, dir)
		return
	}
	a.fail(r, err)
}
