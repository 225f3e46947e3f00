package s3

import (
	"bytes"
	"context"
	"net/url"
	"strings"

	"github.com/valyala/fasthttp"

	"weed/internal/http/httpx"
	"weed/internal/security/auth"
	"weed/s3/internal/mcadmin"
	"weed/s3/request"
	"weed/s3/s3err"
	"weed/s3/signature"
)

// isAdminCall reports whether a request is from "mc admin". Other clients may use a bucket named minio.
func isAdminCall(ctx *fasthttp.RequestCtx) bool {
	uri := ctx.Request.Header.RequestURI()
	return (bytes.HasPrefix(uri, []byte(mcadmin.Prefix)) || bytes.HasPrefix(uri, []byte("/minio/kms/"))) && bytes.Contains(ctx.UserAgent(), []byte("madmin-go"))
}

// An adminExchange is a request for MinIO's admin API.
type adminExchange struct{ *exchange }

func (c adminExchange) serveCall() {
	path, _, _ := strings.Cut(string(c.http.Request.Header.RequestURI()), "?")
	call := &mcadmin.Call{ID: c.id, Method: c.method(), Name: strings.TrimPrefix(path, mcadmin.Prefix)}
	var response mcadmin.Response
	if call.IsServed() {
		var err error
		if response, err = c.answerCall(call); err != nil {
			var code string
			if response, code = c.server.admin.Failure(call, err); c.span != nil {
				c.span.Fail(code)
			}
		}
		c.auditCall(call)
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

func (c adminExchange) auditCall(call *mcadmin.Call) {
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

func (c adminExchange) answerCall(call *mcadmin.Call) (_ mcadmin.Response, err error) {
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
		if len(values) > 1 && name != "users" { // the signature does not cover their order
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
	return c.server.admin.Serve(ctx, call)
}
