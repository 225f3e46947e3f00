package s3

import (
	"context"
	"io"
	"net/http"
	"strings"
	"sync"
	"time"
	"unsafe"

	"github.com/valyala/fasthttp"

	"weed/filer/objects"
	"weed/internal/cluster/trace"
	"weed/internal/http/httpx"
	"weed/s3/access"
	"weed/s3/request"
	"weed/s3/signature"
	"weed/s3/xmlbody"
)

// A call is a request on its way through the gateway. It is used again when it is answered; what is read or kept longer
// than that has strings of its own.
type call struct {
	request.Call
	server *Server
	http   *fasthttp.RequestCtx
	ctx    context.Context
	now    time.Time
	id     string
	who    *access.Identity
	body   *signature.Body // nil when there is none
	in     *bucket         // that the request is about, nil until it is found
	counts *bucketCounts   // nil unless the bucket is there
	found  *objects.Object // by a read, also if its conditions fail
	marker *objects.Object // the delete marker that a read has met

	// See admitted.
	deferring   lateFacts
	provisional bool
	undecided   error           // the store has failed to give a fact that a policy needs
	subject     *objects.Object // whose tags and ACL count; nil until confirm
	asked       *asked          // by the body; nil until the handler has read it
	tagging     parsedTagging

	deleted      []xmlbody.Deleted // by DeleteObjects, for the audit log
	wrongLogin   httpx.Caller      // has an Err if the signature is not right
	signer       string            // the access key of a signature that was found right
	mustBeSigned bool              // a form whose bucket only an untrusted X-Forwarded-Host names
	document     document

	working bool // after the handler has returned: see slowly

	fields [48]request.Field // the usual space for Call.Fields
}

var calls = sync.Pool{New: func() any { return new(call) }}

// handle answers one request.
func (s *Server) handle(ctx *fasthttp.RequestCtx) {
	if s.servePage(ctx) || refuseMinIOAdmin(ctx) {
		return
	}
	c := s.newCall(ctx)
	defer c.release()
	if s.isAccountCall(ctx) {
		c.serveAccountCall()
		return
	}
	c.finish(c.serve())
}

// expect tells a client that waits with its body whether to send it, and answers the request if not. handle checks everything again.
func (s *Server) expect(ctx *fasthttp.RequestCtx) (wanted bool) {
	c := s.newCall(ctx)
	defer c.release()
	if c.length() == 0 || s.isAccountCall(ctx) { // there is nothing to save, and a refusal here closes the connection
		return true
	}
	op, err := c.admit()
	if err == nil && op.check != nil {
		err = op.check(c)
	}
	if err != nil {
		c.finish(err)
	}
	return err == nil
}

func (s *Server) newCall(ctx *fasthttp.RequestCtx) *call {
	c := calls.Get().(*call)
	c.id = httpx.Trace(ctx)
	c.server, c.http, c.ctx, c.now = s, ctx, trace.With(s.life, c.id), s.now()
	return c
}

// finish completes the response. err is what the client gets, or nil.
func (c *call) finish(err error) {
	if err != nil {
		c.fail(err)
	}
	c.answerOrigin()
	c.set("x-amz-request-id", c.id)
	c.audit()
	c.server.metrics.count(c.Method, c.http.Response.StatusCode())
	c.counts.count(c.http)
}

func (c *call) release() {
	c.body.Close()
	c.document.release()
	if !c.working { // or it still needs the call
		*c = call{}
		calls.Put(c)
	}
}

// serve is what happens to every request.
func (c *call) serve() error {
	op, err := c.admit()
	if err == nil && op.document > 0 {
		err = c.receiveDocument(op.document)
	}
	if err != nil {
		return err
	}
	c.noteOrigin()
	return op.serve(c)
}

// admit checks, in this order, all that the head of a request decides. It reads no body and changes nothing.
func (c *call) admit() (operation, error) {
	if err := c.authenticate(); err != nil {
		return operation{}, c.unidentified(err)
	}
	op := operations[c.Op]
	if op.unsigned {
		return op, nil
	}
	c.identify()
	if op.serve == nil && c.signer == "" {
		return op, c.denied()
	}
	if err := c.enter(op); err != nil {
		return op, err
	}
	if op.document > 0 && c.length() > op.document {
		return op, documentTooLarge(op.document)
	}
	return op, c.CheckFields()
}

// openAs finds out what a head asks for, and checks its signature.
func (c *call) openAs(head request.Head) (err error) {
	c.Call, err = request.Parse(head, c.server.cfg.Domains)
	c.own()
	op := operations[c.Op]
	if err != nil || op.unsigned {
		return err
	}
	var body io.Reader = &c.document.text // which receiveDocument fills
	if op.document == 0 {
		body = c.stream()
	}
	opened, err := c.server.verifier.Open(&c.Call, body, c.length(), op.sums, c.now)
	c.signer, c.body = opened.AccessKey, opened.Body
	return err
}

// readHead takes the head of the request as it was sent, without copying it.
func (c *call) readHead() request.Head {
	h := &c.http.Request.Header
	head := request.Head{Method: text(h.Method()), Host: text(h.Host()), Fields: c.fields[:0]}
	head.SetTarget(text(h.RequestURI()))
	head.SetFields(text(h.RawHeaders()))
	return head
}

// own gives the call a bucket and a key of its own: stores keep them, and the request's buffer is used again.
func (c *call) own() { c.Bucket, c.Key = strings.Clone(c.Bucket), strings.Clone(c.Key) }

// text is b as a string that is good as long as b is.
func text(b []byte) string { return unsafe.String(unsafe.SliceData(b), len(b)) }

// stream is the body as it arrives.
func (c *call) stream() io.Reader {
	if r := httpx.Stream(c.http); r != nil {
		return r
	}
	return http.NoBody
}

// length is the body's, -1 if it comes in chunks of HTTP.
func (c *call) length() int64 {
	if n := c.http.Request.Header.ContentLength(); n >= -1 {
		return int64(n)
	}
	return 0 // none is declared
}
