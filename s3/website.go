package s3

import (
	"context"
	"net"
	"net/http"
	"strings"

	"github.com/valyala/fasthttp"

	"weed/internal/http/httpx"
	"weed/s3/access"
	"weed/s3/internal/read"
	"weed/s3/internal/reply"
	"weed/s3/internal/website"
	"weed/s3/request"
	"weed/s3/s3err"
)

// serveWebsites serves the port for websites until ctx ends. Its requests appear in the trace of the S3 port, because every path
// of this port belongs to a site.
func (s *Server) serveWebsites(ctx context.Context, s3Port *httpx.Server, maxConns int) error {
	s.log.Info("websites are served", "address", s.websiteListener.Addr().String(), "tls", s.cfg.Website.TLS != nil)
	return httpx.New(httpx.Config{
		Name: "website", Handler: s.handleWebsite, IdleTimeout: s.cfg.IdleTimeout, DrainTimeout: s.cfg.DrainTimeout, MaxConns: maxConns,
		MaxHeadBytes: maxHeadBytes, TLS: s.cfg.Website.TLS, Guard: s.cfg.Guard, Access: httpx.ForAll, Signed: true, TracedAt: s3Port,
		Changes: func(*fasthttp.RequestCtx) bool { return false }, Logger: s.log, Registry: s.metrics.registry, Unhandled: s.countUnhandled,
	}).Serve(ctx, s.websiteListener)
}

// websiteURL returns where this gateway serves the site of a bucket, or "" if it serves no websites.
func (s *Server) websiteURL(bucket string) string {
	if s.websiteListener == nil {
		return ""
	}
	scheme, host := "http://", bucket
	if s.cfg.Website.TLS != nil {
		scheme = "https://"
	}
	if domains := s.cfg.Website.Domains; len(domains) > 0 {
		host += "." + domains[0]
	}
	_, port, _ := net.SplitHostPort(s.websiteListener.Addr().String()) // a TCP address has one
	return scheme + net.JoinHostPort(host, port) + "/"
}

// handleWebsite answers one request at the port for websites.
func (s *Server) handleWebsite(ctx *fasthttp.RequestCtx) {
	c := s.newExchange(ctx)
	defer c.release()
	c.Head = c.readHead()
	err := s.websites.Serve(&c.Request)
	if err == nil && c.Op == request.Preflight {
		err = c.preflight()
	}
	if err != nil {
		c.failWebsite(err)
	}
	if c.In != nil {
		c.answerOrigin()
		s.metrics.ofBucket(c.Bucket).count(ctx)
	}
	c.audit()
	if c.span != nil {
		c.describeWebsite(err)
	}
	c.noteOutcome(ctx.Response.StatusCode(), err)
	s.metrics.count(c.Method, ctx.Response.StatusCode())
}

// failWebsite responds with an error, as a page for a browser.
func (c *exchange) failWebsite(err error) {
	e := s3err.From(reply.S3Error(err))
	status := e.Code.Status()
	c.Reply.SetStatus(status)
	if c.Reply.Found != nil {
		read.DescribeRefusal(&c.Reply, status, c.Reply.Found)
	}
	switch status {
	case http.StatusNotModified:
		return
	case http.StatusMethodNotAllowed:
		c.Reply.Set("Allow", "GET, HEAD, OPTIONS")
	case http.StatusServiceUnavailable:
		c.Reply.Set("Retry-After", "1")
	}
	c.http.SetContentType("text/html; charset=utf-8")
	c.http.Response.SetBodyRaw(website.ErrorPage(e, c.id))
	c.logFailure(status, err)
}

// describeWebsite fills in the request's span. err is nil if the client gets the error document.
func (c *exchange) describeWebsite(err error) {
	r := &c.span.Record
	r.Operation, r.User, r.Bucket = strings.Clone(c.Method), access.Anonymous, c.Bucket
	if c.Bucket != "" {
		r.Path = "/" + c.Bucket + "/" + c.Key
	}
	switch status := c.http.Response.StatusCode(); {
	case status < http.StatusBadRequest:
	case err != nil:
		c.span.Fail(c.reason(err))
	case status == http.StatusForbidden:
		c.span.Fail(c.reason(s3err.AccessDenied))
	default:
		c.span.Fail(c.reason(s3err.NoSuchKey))
	}
}
