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
	"weed/internal/field"
	"weed/internal/httpx"
	"weed/internal/trace"
	"weed/internal/unserved"
)

const mimeJSON = "application/json"

// A call is a request that is being answered.
type call struct {
	http      *fasthttp.RequestCtx
	ctx       context.Context // ends with the filer: a client that reads its answer may have closed its half of the connection
	method    string
	path      string     // decoded
	rawQuery  string     // as it was sent
	query     url.Values // nil if there is none
	malformed error      // what can't be read of path and query

	granted store.Path // that a right in a bucket lets the client read

	asks   bool // the client waits for leave to send the body: see expect
	wanted bool // it may
}

// newCall reads the first line of a request. What belongs to it ends with ctx.
func newCall(ctx context.Context, req *fasthttp.RequestCtx) *call {
	r := &call{http: req, ctx: trace.With(ctx, httpx.Trace(req)), method: methodOf(req.Method())}
	path, query, _ := strings.Cut(string(req.Request.Header.RequestURI()), "?")
	if _, rest, full := strings.Cut(path, "://"); full && path[0] != '/' { // as it is sent to proxies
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
		// What can't be read is left out, which would make the deletion of a tag that of the file.
		if r.query, err = url.ParseQuery(query); err != nil {
			r.malformed = fmt.Errorf("%w: the query can't be read: write %%25 for %%, %%3B for a semicolon", tree.ErrParameter)
		}
	}
	return r
}

// methodOf returns a method as a string, which costs nothing for the usual ones.
func methodOf(b []byte) string {
	for _, m := range treeMethods {
		if string(b) == m {
			return m
		}
	}
	return string(b)
}

// header returns a field of the request, "" if it has none.
func (r *call) header(name string) string { return string(r.http.Request.Header.Peek(name)) }

// length returns that of the request's body, -1 if it comes in chunks.
func (r *call) length() int64 {
	n := r.http.Request.Header.ContentLength()
	if n < -1 { // none is told, so there is none
		n = 0
	}
	return int64(n)
}

// errAsked ends a call that wants its body, when the client only asks whether it may send that.
var errAsked = errors.New("the body may come")

// wantsBody returns errAsked if the body has not been sent yet. Nothing may change before.
func (r *call) wantsBody() error {
	if r.asks && r.length() != 0 {
		return errAsked
	}
	return nil
}

// body returns the request's body as it comes.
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

// set sets a field of the answer, with its name as it is. It leaves out what is no valid header: a loaded entry may hold anything.
func (r *call) set(name, value string) {
	if field.Valid(name, value) {
		r.http.Response.Header.SetCanonical([]byte(name), []byte(value))
	}
}

// status answers without a body, unless one is set.
func (r *call) status(status int) { r.http.SetStatusCode(status) }

// answerJSON answers with JSON that was made by hand, indented when the query says pretty=y.
func answerJSON(r *call, status int, text []byte) {
	if httpx.Pretty(r.http) {
		var out bytes.Buffer
		if json.Indent(&out, text, "", "  ") == nil {
			text = out.Bytes()
		}
	}
	httpx.RawJSON(r.http, status, text)
}

// serves refuses parameters that have a meaning elsewhere and none here.
func serves(what unserved.Request, q url.Values) error {
	return unserved.Check(what, func(name string) (string, bool) { return q.Get(name), q.Has(name) })
}
