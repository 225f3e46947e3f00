package s3

import (
	"bytes"
	"context"
	"errors"
	"net/http"
	"net/url"
	"strings"

	"github.com/valyala/fasthttp"

	"weed/filer/objects"
	"weed/internal/http/httpx"
	"weed/internal/meta/confirm"
	"weed/internal/security/auth"
	"weed/s3/internal/mcadmin"
	"weed/s3/request"
	"weed/s3/s3err"
	"weed/s3/signature"
)

// isAdminCall reports whether a request is for MinIO's admin API. Its paths are also those of objects in a bucket named minio.
func (c *exchange) isAdminCall() bool {
	h := &c.http.Request.Header
	if uri := h.RequestURI(); !bytes.HasPrefix(uri, []byte(mcadmin.Prefix)) && !bytes.HasPrefix(uri, []byte("/minio/kms/")) {
		return false
	}
	if isGoAdminClient(h) { // it does not speak S3
		return true
	}
	if !bytes.HasPrefix(h.Peek(fasthttp.HeaderAuthorization), []byte("AWS4-")) || c.server.hostNamesBucket(c.http) {
		return false
	}
	call := c.adminCall()
	if bytes.Contains(h.UserAgent(), []byte("minio-py")) && isPythonAdminCall(c.http, call) {
		return true
	}
	if !call.IsServed() {
		return false
	}
	_, err := c.server.settings.Read(c.Ctx, "minio")
	return errors.Is(err, objects.ErrNoBucket)
}

func isGoAdminClient(h *fasthttp.RequestHeader) bool {
	return bytes.Contains(h.UserAgent(), []byte("madmin-go"))
}

// isPythonAdminCall tells minio-py's two clients apart, which have the same User-Agent. The admin client sends a type with every
// request, and the S3 client only with an upload.
func isPythonAdminCall(ctx *fasthttp.RequestCtx, call *mcadmin.Call) bool {
	if string(ctx.Request.Header.ContentType()) != "application/octet-stream" || ctx.QueryArgs().Has("uploads") || ctx.QueryArgs().Has("uploadId") {
		return false
	}
	// The calls that are refused must not become objects either.
	return !ctx.IsPut() || call.IsServed() || strings.HasSuffix(call.Name, "-kv") || strings.HasPrefix(call.Name, "v3/site-replication/")
}

// hostNamesBucket reports whether the whole path of a request may be the key of an object.
func (s *Server) hostNamesBucket(ctx *fasthttp.RequestCtx) bool {
	h := &ctx.Request.Header
	head := request.Head{Method: http.MethodGet, Host: text(h.Host()), Path: "/", Forwarded: true}
	head.SetFields(text(h.RawHeaders()))
	c, _ := request.Parse(head, s.cfg.Domains) // it finds the bucket before anything that may fail
	return c.Bucket != ""
}

func (c *exchange) adminCall() *mcadmin.Call {
	h := &c.http.Request.Header
	path, _, _ := strings.Cut(string(h.RequestURI()), "?")
	return &mcadmin.Call{ID: c.id, Method: c.method(), Name: strings.TrimPrefix(path, mcadmin.Prefix), TakesPBKDF2: isGoAdminClient(h)}
}

func (c *exchange) serveAdminCall() {
	call := c.adminCall()
	var response mcadmin.Response
	if call.IsServed() {
		var err error
		if response, err = c.answerAdminCall(call); err != nil {
			var code string
			if response, code = c.server.admin.Failure(call, err); c.span != nil {
				c.span.Fail(code)
			}
		}
		c.auditAdminCall(call)
	} else {
		response = mcadmin.Refusal(call)
	}
	c.Reply.SetStatus(response.Status)
	c.http.Response.Header.SetContentType("application/json")
	c.http.Response.SetBodyRaw(response.Body)
	c.Reply.Set("x-amz-request-id", c.id)
	c.Reply.Set("Cache-Control", "no-store")
	c.server.metrics.count(call.Method, response.Status)
}

func (c *exchange) auditAdminCall(call *mcadmin.Call) {
	who := httpx.Caller{Name: unverified}
	if c.wrongLogin.Err != nil {
		who = c.wrongLogin
	} else if call.Who != nil {
		who = httpx.Caller{Proof: httpx.ByKey, Name: call.Who.Name, Key: call.AccessKey}
	}
	httpx.SetCaller(c.http, who)
	httpx.Concerns(c.http, call.Concerns())
	if c.span != nil {
		c.span.Record.Operation = call.Operation()
	}
}

func (c *exchange) answerAdminCall(call *mcadmin.Call) (_ mcadmin.Response, err error) {
	var none mcadmin.Response
	c.Head = c.readHead()
	c.Forwarded, c.Prefix = true, c.Client.Prefix // as for IAM
	if c.Params, err = request.ParseQuery(c.Query); err != nil {
		return none, err
	}
	if call.Params, err = url.ParseQuery(strings.Clone(c.Query)); err != nil {
		return none, s3err.InvalidRequest.Because("The query is malformed.")
	}
	for name, values := range call.Params {
		if len(values) > 1 && !call.TakesList(name) {
			return none, s3err.InvalidRequest.Because("The parameter %.100q is given more than once.", name)
		}
	}
	if err := c.JoinFields(); err != nil {
		return none, err
	}
	if err := c.readDocument(maxAccountCallBytes); err != nil {
		return none, err
	}
	call.Body, call.Host = c.document.body.Bytes, strings.Clone(c.Host)
	accessKey, err := c.verifyAccountCall("s3", call.Body)
	if err != nil {
		return none, c.unidentified(err)
	}
	call.AccessKey, call.Token = strings.Clone(accessKey), strings.Clone(signature.SessionToken(&c.Call))
	call.Who = c.server.keys.Of(auth.WithToken(call.AccessKey, call.Token))
	var found bool
	if call.Secret, found = c.server.keys.Secret(call.AccessKey); !found && call.Token == "" { // it was revoked just now
		return none, s3err.InvalidAccessKeyID
	}
	c.span.Checked()
	ctx, cancel := context.WithTimeout(c.Ctx, accountCallTimeout)
	defer cancel()
	response, err := c.server.admin.Serve(ctx, call)
	if err != nil {
		return none, err
	}
	return response, confirm.Wait(ctx)
}
