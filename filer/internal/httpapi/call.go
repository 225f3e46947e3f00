package httpapi

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strings"

	"github.com/valyala/fasthttp"

	"weed/filer/internal/tree"
	"weed/filer/store"
	"weed/internal/cluster/live"
	"weed/internal/cluster/trace"
	"weed/internal/http/field"
	"weed/internal/http/httpx"
	"weed/internal/http/unserved"
	"weed/internal/meta/confirm"
)

const mimeJSON = "application/json"

// A call is a request that is being answered.
type call struct {
	http      *fasthttp.RequestCtx
	ctx       context.Context // ends with the filer, not with the connection: a client may half-close and still read the response
	span      *live.Span      // nil unless the request is traced
	method    string
	path      string     // decoded
	rawQuery  string     // as it was sent
	query     url.Values // nil if there is none
	malformed error      // the error from parsing the path or the query
	isPage    bool       // the path is one of pages, and names no file

	granted store.Path // a path that the client may read because of a right in a bucket

	expectsContinue bool // the client waits for 100 Continue before it sends the body: see Expect
	wanted          bool // the client may send the body
}

// newCall parses the request line. All work for the request ends with ctx.
func newCall(ctx context.Context, req *fasthttp.RequestCtx) *call {
	span := httpx.Span(req)
	r := &call{http: req, span: span, ctx: trace.With(span.With(ctx), httpx.Trace(req)), method: methodOf(req.Method())}
	if confirm.Mutates(r.method) {
		r.ctx = confirm.Track(r.ctx)
	}
	path, query, _ := strings.Cut(string(req.Request.Header.RequestURI()), "?")
	if _, rest, full := strings.Cut(path, "://"); full && path[0] != '/' { // absolute form, as sent to proxies
		_, path, _ = strings.Cut(rest, "/")
		path = "/" + path
	}
	if r.path = path; strings.IndexByte(path, '%') >= 0 {
		var err error
		if r.path, err = url.PathUnescape(path); err != nil {
			r.malformed = fmt.Errorf("%w: write %%25 for %%", tree.ErrPath)
			return r
		}
	}
	if r.rawQuery = query; query != "" {
		var err error
		// ParseQuery skips parameters that it can't parse. That could turn the deletion of a tag into the deletion of the file.
		if r.query, err = url.ParseQuery(query); err != nil {
			r.malformed = fmt.Errorf("%w: the query can't be read: write %%25 for %%, %%3B for a semicolon", tree.ErrParameter)
		}
	}
	return r
}

// methodOf returns a method as a string, without an allocation for the common methods.
func methodOf(b []byte) string {
	for _, m := range treeMethods {
		if string(b) == m {
			return m
		}
	}
	return string(b)
}

// header returns a request header, or "" if it is missing.
func (r *call) header(name string) string { return string(r.http.Request.Header.Peek(name)) }

// length returns the length of the request body, or -1 for a chunked body.
func (r *call) length() int64 {
	n := r.http.Request.Header.ContentLength()
	if n < -1 { // a request without a length has no body
		n = 0
	}
	return int64(n)
}

// errAsked ends a call that needs the body while the client is still waiting for 100 Continue.
var errAsked = errors.New("the body may come")

// wantsBody returns errAsked if the body has not been sent yet. A handler must not change anything before this check.
func (r *call) wantsBody() error {
	if r.expectsContinue && r.length() != 0 {
		return errAsked
	}
	return nil
}

// body returns the request body as a stream.
func (r *call) body() io.Reader {
	if r.wantsBody() != nil {
		return unsent{}
	}
	if b := httpx.Stream(r.http); b != nil {
		return b
	}
	return http.NoBody
}

// unsent is a body that the client has not sent yet.
type unsent struct{}

func (unsent) Read([]byte) (int, error) { return 0, errAsked }

// set sets a response header, without normalizing its name. It skips invalid headers, because a loaded entry may hold anything.
func (r *call) set(name, value string) {
	if field.Valid(name, value) {
		r.http.Response.Header.SetCanonical([]byte(name), []byte(value))
	}
}

// status sets the status code of the response.
func (r *call) status(status int) { r.http.SetStatusCode(status) }

// answerJSON responds with JSON that is already encoded. It indents the JSON if the query has pretty=y.
func answerJSON(r *call, status int, text []byte) {
	if httpx.Pretty(r.http) {
		var out bytes.Buffer
		if json.Indent(&out, text, "", "  ") == nil {
			text = out.Bytes()
		}
	}
	httpx.RawJSON(r.http, status, text)
}

// checkServed refuses the parameters and headers that SeaweedFS's filer supports, and this filer does not.
func (r *call) checkServed() error {
	kind := unserved.FilerWrite
	switch {
	case isRead(r.method):
		kind = unserved.FilerRead
	case r.method == http.MethodDelete:
		kind = unserved.FilerDelete
	case r.query.Has("cp.from"):
		kind |= unserved.FilerCopy
	}
	return unserved.Check(kind,
		func(name string) (string, bool) { return r.query.Get(name), r.query.Has(name) },
		func(name string) (string, bool) { return r.header(name), true })
}
