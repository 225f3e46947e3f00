package s3

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"strings"
	"time"
	"unicode"

	"github.com/valyala/fasthttp"

	"weed/internal/http/httpx"
	"weed/internal/security/auth"
	"weed/internal/security/webid"
	"weed/s3/internal/arg"
	"weed/s3/internal/iam"
	"weed/s3/request"
	"weed/s3/s3err"
	"weed/s3/signature"
)

const (
	// maxAccountCallBytes has space for a policy and a token, percent-encoded.
	maxAccountCallBytes = 128 << 10
	accountCallTimeout  = 30 * time.Second
)

// isAccountCall reports whether a request is for STS or IAM. Their clients post a form to the root, where S3 has only GET.
func (s *Server) isAccountCall(ctx *fasthttp.RequestCtx) bool {
	uri := ctx.Request.Header.RequestURI()
	if len(uri) > 1 && uri[0] == '/' && uri[1] != '?' { // most requests end here
		return false
	}
	c := exchange{http: ctx}
	if (!ctx.IsPost() || c.length() == 0) && !ctx.QueryArgs().Has("Action") {
		return false
	}
	head := c.readHead()
	head.Forwarded = true
	parsed, _ := request.Parse(head, s.cfg.Domains) // which finds the bucket before it looks for an operation
	return !parsed.ByHost && parsed.Path == "/"
}

// serveAccountCall answers a request for STS or IAM.
func (c *exchange) serveAccountCall() {
	ic := &iam.Call{ID: c.id}
	body, err := c.answerAccountCall(ic)
	status := http.StatusOK
	if err != nil {
		status, body = c.server.accounts.Failure(ic, err)
	}
	c.Reply.SetStatus(status)
	c.http.Response.Header.SetContentType("text/xml")
	c.http.Response.SetBodyRaw(body)
	c.Reply.Set("x-amzn-RequestId", c.id)
	c.Reply.Set("Cache-Control", "no-store")
	c.answerOrigin()
	who := httpx.Caller{Name: unverified}
	switch {
	case c.wrongLogin.Err != nil:
		who = c.wrongLogin
	case ic.Who != nil:
		who = httpx.Caller{Proof: httpx.ByKey, Name: ic.Who.Name, Key: ic.AccessKey}
	case ic.WebIdentity != "":
		who = httpx.Caller{Proof: httpx.ByToken, Name: ic.WebIdentity}
	}
	httpx.SetCaller(c.http, who)
	httpx.Concerns(c.http, ic.Concerns())
	if c.span != nil {
		c.describeAccountCall(ic, err, body)
	}
	c.server.metrics.count(c.method(), status)
}

func (c *exchange) answerAccountCall(ic *iam.Call) (_ []byte, err error) {
	c.Head = c.readHead()
	c.Forwarded, c.Prefix = true, c.Client.Prefix // the signature covers the host, and the response does not depend on it
	if c.Params, err = request.ParseQuery(c.Query); err != nil {
		return nil, err
	}
	if err := c.JoinFields(); err != nil {
		return nil, err
	}
	if err := c.readDocument(maxAccountCallBytes); err != nil {
		return nil, err
	}
	form := c.document.body.Bytes
	if ic.Params, err = url.ParseQuery(c.Query + "&" + string(form)); err != nil || ic.Action() == "" {
		return nil, s3err.InvalidRequest.Because("A POST to / is a call of STS or IAM: a URL-encoded form with the parameter Action.")
	}
	for name, values := range ic.Params {
		if len(values) > 1 && name != "" && unicode.IsUpper(rune(name[0])) { // as the name of every parameter of these services
			return nil, arg.Invalid(name, fmt.Sprintf("The parameter %.100q is given more than once.", name))
		}
	}
	if !c.http.IsPost() { // caches keep a GET, and the audit log skips it
		return nil, s3err.MethodNotAllowed.For("send calls of STS and IAM as a POST")
	}
	if ic.NeedsSignature() {
		accessKey, err := c.verifyAccountCall(ic.Service(), form)
		if err != nil {
			return nil, c.unidentified(err)
		}
		ic.AccessKey, ic.Token = strings.Clone(accessKey), strings.Clone(signature.SessionToken(&c.Call))
		ic.Who = c.server.keys.Of(auth.WithToken(ic.AccessKey, ic.Token))
	}
	c.span.Checked()
	ctx, cancel := context.WithTimeout(c.Ctx, accountCallTimeout)
	defer cancel()
	body, err := c.server.accounts.Serve(ctx, ic)
	if errors.Is(err, webid.ErrInvalid) {
		c.wrongLogin = c.server.cfg.Guard.WrongLogin(c.http)
	}
	return body, err
}

// verifyAccountCall accepts a signature for the host that has arrived, or for the one that a proxy reports.
func (c *exchange) verifyAccountCall(service string, form []byte) (string, error) {
	accessKey, err := c.server.verifier.VerifyService(&c.Call, service, form, c.Now)
	if host, _, _ := strings.Cut(c.Get("x-forwarded-host"), ","); host != "" && errors.Is(err, s3err.SignatureDoesNotMatch) {
		c.Host = strings.TrimSpace(host)
		return c.server.verifier.VerifyService(&c.Call, service, form, c.Now)
	}
	return accessKey, err
}
