package s3

import (
	"cmp"
	"io"
	"net/http"
	"strings"
	"sync"
	"unsafe"

	"github.com/valyala/fasthttp"

	"weed/internal/bucket/events"
	"weed/internal/cluster/live"
	"weed/internal/cluster/trace"
	"weed/internal/http/httpx"
	"weed/internal/meta/confirm"
	"weed/s3/internal/call"
	"weed/s3/internal/reply"
	"weed/s3/internal/rights"
	"weed/s3/request"
	"weed/s3/s3err"
)

// An exchange is a request on its way through the gateway, with its response. A handler gets only the call.Request.
// Exchanges are reused, so a string that outlives the response must be a copy.
type exchange struct {
	call.Request
	server *Server
	http   *fasthttp.RequestCtx
	id     string
	span   *live.Span    // nil unless the request is traced
	counts *bucketCounts // nil unless the bucket exists

	wrongLogin   httpx.Caller // has an Err if the signature is wrong
	mustBeSigned bool         // a form whose bucket only an untrusted X-Forwarded-Host names
	document     document

	fields [48]request.Field // the usual space for Call.Fields
}

var exchanges = sync.Pool{New: func() any { return new(exchange) }}

// handle answers one request.
func (s *Server) handle(ctx *fasthttp.RequestCtx) {
	if s.servePage(ctx) || s.serveSite(ctx) {
		return
	}
	c := s.newExchange(ctx)
	defer c.release()
	if c.isAdminCall() {
		c.serveAdminCall()
		return
	}
	if s.isAccountCall(ctx) {
		c.serveAccountCall()
		return
	}
	c.finish(c.confirmOutcome(c.serve()))
}

// expect tells a client that waits with its body whether to send it, and answers the request if not. handle checks everything again.
func (s *Server) expect(ctx *fasthttp.RequestCtx) (wanted bool) {
	c := s.newExchange(ctx)
	defer c.release()
	if c.length() == 0 || isSiteCall(ctx) || c.isAdminCall() || s.isAccountCall(ctx) { // there is nothing to save, and a refusal here closes the connection
		return true
	}
	op, err := c.admit()
	if err == nil && op.Check != nil {
		err = op.Check(&c.Request)
	}
	if err != nil {
		c.finish(c.confirmOutcome(err))
	}
	return err == nil
}

func (s *Server) newExchange(ctx *fasthttp.RequestCtx) *exchange {
	c := exchanges.Get().(*exchange)
	c.id, c.span = httpx.Trace(ctx), httpx.Span(ctx)
	c.server, c.http, c.Ctx, c.Now, c.Client = s, ctx, trace.With(c.span.With(s.life), c.id), s.now(), httpx.ClientOf(ctx)
	if confirm.Mutates(c.method()) {
		c.Ctx = confirm.Track(c.Ctx)
	}
	c.Clock = s.buckets.Clock()
	c.TLS = httpx.ClientTLS(ctx)
	c.Rights, c.Reply, c.Document.Parsers = rights.New(c.Ctx, &c.Attempt, s.buckets), reply.To(ctx, c), s.parsers
	return c
}

// confirmOutcome returns the outcome of a request once no failover of the database can make that outcome untrue.
func (c *exchange) confirmOutcome(outcome error) error {
	if c.Reply.Pending() || outcome != nil && !confirm.Acknowledges(s3err.From(reply.S3Error(outcome)).Code.Status()) {
		return outcome
	}
	return cmp.Or(confirm.Wait(c.Ctx), outcome)
}

// finish completes the response. err is what the client gets, or nil.
func (c *exchange) finish(err error) {
	if err != nil {
		c.fail(err)
	}
	c.answerOrigin()
	c.Reply.Set("x-amz-request-id", c.id)
	c.audit()
	if c.span != nil {
		c.describe(err)
	}
	c.noteOutcome(c.http.Response.StatusCode(), err)
	c.countTraffic()
}

func (c *exchange) release() {
	c.Body.Close()
	c.document.release()
	if !c.Reply.Pending() {
		*c = exchange{}
		exchanges.Put(c)
	}
}

// serve is what happens to every request.
func (c *exchange) serve() error {
	op, err := c.admit()
	if err == nil && op.MaxDocument > 0 {
		err = c.receiveDocument(op.MaxDocument)
	}
	switch {
	case err != nil:
		return err
	case c.Op == request.Preflight:
		return c.preflight()
	case c.Op == request.ListBuckets && c.isLostBrowser():
		c.server.console(c.http)
		return nil
	case c.Op == request.PostObject:
		if err := c.admitForm(op); err != nil {
			return err
		}
	}
	if c.Method != http.MethodGet && c.Method != http.MethodHead {
		// Every change gets its origin, also in a bucket without event rules, because the cached rules may be stale.
		c.Ctx = events.With(c.Ctx, events.Origin{Who: c.Who.Name, Addr: c.Client.Addr, Intent: op.Event})
	}
	c.span.Checked()
	return op.Serve(&c.Request)
}

// admit checks, in this order, all that the head of a request decides. It reads no body and changes nothing.
func (c *exchange) admit() (call.Operation, error) {
	if err := c.authenticate(); err != nil {
		return call.Operation{}, c.unidentified(err)
	}
	op := c.server.operations[c.Op]
	if op.Unsigned {
		return op, nil
	}
	c.identify()
	if op.Serve == nil && c.Signer == "" {
		return op, c.Rights.Denied()
	}
	if err := c.enter(op); err != nil {
		return op, err
	}
	if op.MaxDocument > 0 && c.length() > op.MaxDocument {
		return op, documentTooLarge(op.MaxDocument)
	}
	return op, c.CheckFields()
}

// openAs finds out what a head asks for, and checks its signature.
func (c *exchange) openAs(head request.Head) (err error) {
	c.Call, err = request.Parse(head, c.server.cfg.Domains)
	c.own()
	op := c.server.operations[c.Op]
	if err != nil || op.Unsigned {
		return err
	}
	var body io.Reader = &c.document.text // which receiveDocument fills
	if op.MaxDocument == 0 {
		body = c.stream()
	}
	opened, err := c.server.verifier.Open(&c.Call, body, c.length(), op.Sums, c.Now)
	c.Signer, c.Body = opened.AccessKey, opened.Body
	return err
}

// readHead takes the head of the request as it was sent, without copying it.
func (c *exchange) readHead() request.Head {
	h := &c.http.Request.Header
	head := request.Head{Method: text(h.Method()), Host: text(h.Host()), Fields: c.fields[:0]}
	head.SetTarget(text(h.RequestURI()))
	head.SetFields(text(h.RawHeaders()))
	return head
}

// own copies the names of the bucket and the key: stores keep them, and the request's buffer is reused.
func (c *exchange) own() { c.Bucket, c.Key = strings.Clone(c.Bucket), strings.Clone(c.Key) }

// text is b as a string that is good as long as b is.
func text(b []byte) string { return unsafe.String(unsafe.SliceData(b), len(b)) }

// stream is the body as it arrives.
func (c *exchange) stream() io.Reader {
	if r := httpx.Stream(c.http); r != nil {
		return r
	}
	return http.NoBody
}

// length returns the length of the body, or -1 if the body is chunked.
func (c *exchange) length() int64 {
	if n := c.http.Request.Header.ContentLength(); n >= -1 {
		return int64(n)
	}
	return 0 // none is declared
}
