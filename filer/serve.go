package filer

import (
	"context"
	"fmt"
	"net"
	"net/http"

	"github.com/valyala/fasthttp"

	"weed/filer/store"
	"weed/internal/auth"
	"weed/internal/httpx"
	"weed/internal/unserved"
	"weed/internal/wire"
)

// maxHeadBytes bounds a request's head; the longest path takes most of it.
const maxHeadBytes = 256 << 10

// serve runs the HTTP server until ctx ends and running requests have been answered, or DrainTimeout is over.
func (f *Filer) serve(ctx context.Context, ln net.Listener) error {
	defer context.AfterFunc(ctx, f.stopServing)()
	return httpx.New(httpx.Config{
		Name: "filer", Handler: f.handle, Expect: f.expect, IdleTimeout: f.cfg.IdleTimeout, DrainTimeout: f.cfg.DrainTimeout,
		MaxConns: f.cfg.MaxConns, MaxHeadBytes: maxHeadBytes, Guard: f.cfg.Guard, NamesAreFree: true, Access: f.access, Logger: f.log,
		Registry: f.deps.Registry, Unhandled: func(ctx *fasthttp.RequestCtx) { f.metrics.count(string(ctx.Method()), ctx.Response.StatusCode()) },
	}).Serve(ctx, ln)
}

// handle answers one request.
func (f *Filer) handle(ctx *fasthttp.RequestCtx) {
	r := newCall(f.life, ctx)
	f.route(r)
	f.metrics.count(r.method, ctx.Response.StatusCode())
}

// expect answers a request that is refused before its body is sent, and returns true for others.
func (f *Filer) expect(ctx *fasthttp.RequestCtx) (wanted bool) {
	r := newCall(f.life, ctx)
	r.asks = true
	f.route(r)
	if !r.wanted {
		f.metrics.count(r.method, ctx.Response.StatusCode())
	}
	return r.wanted
}

func (f *Filer) route(r *call) {
	if r.malformed != nil && (r.path == "" || !isRead(r.method)) {
		f.fail(r, r.malformed)
		return
	}
	if page, ok := pages[r.path]; ok {
		if (page.open || f.cfg.Guard.Demand(r.http, page.right)) && httpx.AllowOnly(r.http, page.methods...) {
			page.serve(f, r)
		}
		return
	}
	if r.method == http.MethodOptions && r.path == "*" {
		httpx.AllowOnly(r.http, treeMethods...)
		return
	}
	if isForMaster(r) {
		f.fail(r, errNoMaster)
		return
	}
	if f.serveTus(r) {
		return
	}
	path, dir, err := parsePath(cleanPath(r.path))
	if err == nil && isReserved(path) {
		if err = errNothing; !isRead(r.method) {
			err = errReserved
		}
	}
	if err != nil {
		f.fail(r, err)
		return
	}
	if f.serveBucket(r, path, dir) {
		return
	}
	if err := f.permit(r, path); err != nil {
		f.fail(r, err)
		return
	}
	switch r.method {
	case http.MethodGet, http.MethodHead:
		f.get(r, path, dir)
	case http.MethodPut, http.MethodPost:
		f.write(r, path, dir)
	case http.MethodDelete:
		f.delete(r, path)
	default:
		httpx.AllowOnly(r.http, treeMethods...)
	}
}

func isRead(method string) bool {
	return method == http.MethodGet || method == http.MethodHead || method == http.MethodOptions
}

// isForMaster reports whether a server or a tool takes this filer for a master. What it says would become a file, a secret
// of an S3 client for one.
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
	serve   func(*Filer, *call)
	open    bool       // to everybody, also in a cluster with a secret
	right   auth.Right // that it takes otherwise
}

var (
	readOnly  = []string{http.MethodGet, http.MethodHead}
	readWrite = []string{http.MethodGet, http.MethodHead, http.MethodPost}
	pages     = map[string]page{
		"/healthz":          {methods: readOnly, open: true, serve: (*Filer).serveHealth},
		"/readyz":           {methods: readOnly, open: true, serve: (*Filer).serveReady},
		"/metrics":          {methods: readOnly, right: auth.Monitor, serve: func(f *Filer, r *call) { f.scrape(r.http) }},
		"/.weed/status":     {methods: readOnly, right: auth.Monitor, serve: (*Filer).serveStatus},
		"/.weed/conf":       {methods: readWrite, right: auth.Administer, serve: (*Filer).serveConf},
		"/.weed/entries":    {methods: readWrite, right: auth.Administer, serve: (*Filer).serveEntries},
		"/.weed/verify":     {methods: []string{http.MethodPost}, right: auth.Administer, serve: (*Filer).serveVerify},
		"/.weed/convert":    {methods: []string{http.MethodPost}, right: auth.Administer, serve: (*Filer).serveConvert},
		"/.weed/console":    {methods: readOnly, open: true, serve: (*Filer).serveConsole},
		wire.PathKeys:       {methods: readOnly, right: auth.Administer, serve: inBucket((*bucketCall).listKeys)},
		wire.PathObject:     {methods: readOnly, right: auth.Administer, serve: inBucket((*bucketCall).getByKey)},
		wire.PathBucketSize: {methods: readOnly, right: auth.Administer, serve: inBucket((*bucketCall).count)},
	}
)

// write tells the kinds of PUT and POST apart.
func (f *Filer) write(r *call, path store.Path, dir bool) {
	var err error
	switch q := r.query; {
	case q == nil:
		f.put(r, path, dir)
		return
	case serves(unserved.FilerWrite, q) != nil:
		err = serves(unserved.FilerWrite, q)
	case q.Has("mv.from") && r.method == http.MethodPost:
		f.move(r, path, dir, q.Get("mv.from"))
		return
	case q.Has("mv.from"):
		err = fmt.Errorf("%w: mv.from goes with POST", errParameter)
	case q.Has("cp.from") && r.method == http.MethodPost:
		f.copyTo(r, path, dir, q.Get("cp.from"))
		return
	case q.Has("cp.from"):
		err = fmt.Errorf("%w: cp.from goes with POST", errParameter)
	case q.Has("tagging") && r.method == http.MethodPut:
		f.tag(r, path)
		return
	case q.Has("tagging"):
		err = fmt.Errorf("%w: tagging goes with PUT and DELETE", errParameter)
	default:
		f.put(r, path, dir)
		return
	}
	f.fail(r, err)
}
