package s3

import (
	"cmp"
	"encoding/xml"
	"errors"
	"fmt"
	"net/http"
	"regexp"
	"slices"
	"strings"

	"weed/internal/cluster/live"
	"weed/internal/security/auth"
	"weed/s3/access"
	"weed/s3/internal/iam"
	"weed/s3/internal/reply"
	"weed/s3/s3err"
	"weed/s3/signature"
)

// This file describes requests for "weed trace". What a client has sent is shown only where a list here allows it.

// describe fills in the request's span. err is what the client gets, or nil.
func (c *exchange) describe(err error) {
	r := &c.span.Record
	r.Operation, r.Bucket = cmp.Or(string(c.Op), strings.Clone(c.method())), strings.Clone(c.Bucket)
	if c.Bucket != "" { // the bucket may be in the host, and the key in a form
		r.Path = "/" + c.Bucket + "/" + c.Key
	}
	switch accessKey, _ := c.claimedCredential(); {
	case c.Signer != "":
		r.User, r.AccessKey = c.signerIdentity().Name, strings.Clone(c.Signer)
	case accessKey != "":
		c.describeClaim(accessKey)
	default:
		r.User = access.Anonymous
	}
	if err != nil && c.http.Response.StatusCode() >= http.StatusBadRequest {
		c.span.Fail(c.reason(err))
	}
	for _, o := range c.Reply.Deleted {
		if o.Err != nil {
			c.span.Fail(fmt.Sprintf("%q was not deleted: %s", o.Key, c.reason(o.Err)))
			break
		}
	}
}

// describeAccountCall is describe for STS and IAM. response is the document that the client gets.
func (c *exchange) describeAccountCall(ic *iam.Call, err error, response []byte) {
	c.span.Record.Operation = cmp.Or(ic.Action(), http.MethodPost)
	if accessKey, _ := c.claimedCredential(); ic.Who == nil && accessKey != "" {
		if c.describeClaim(accessKey); err != nil {
			c.span.Fail(c.reason(err))
		}
	}
	var failure struct {
		Error struct{ Code, Message string }
	}
	if err != nil && xml.Unmarshal(response, &failure) == nil {
		// Other messages may quote a parameter, and parameters of these services hold tokens.
		if e := failure.Error; e.Code == string(s3err.AccessDenied) {
			c.span.Fail(e.Code + ": " + e.Message)
		} else {
			c.span.Fail(e.Code)
		}
	}
}

// claimedCredential returns the access key and the region that a request names, whether or not its signature is right.
func (c *exchange) claimedCredential() (accessKey, region string) {
	header := c.Get("authorization")
	if v2, ok := strings.CutPrefix(header, "AWS "); ok {
		return v2[:max(0, strings.LastIndexByte(v2, ':'))], ""
	}
	_, credential, _ := strings.Cut(header, "Credential=")
	credential, _, _ = strings.Cut(credential, ",")
	parts := strings.Split(cmp.Or(credential, c.Params.Get("X-Amz-Credential"), c.Get("x-amz-credential")), "/")
	if n := len(parts) - 4; n > 0 { // an access key may have slashes
		return strings.Join(parts[:n], "/"), parts[n+1]
	}
	return c.Params.Get("AWSAccessKeyId"), ""
}

// usualAccessKey is the form of the access keys that weed and AWS create.
var usualAccessKey = regexp.MustCompile(`^(WEED|AKIA|ASIA)[A-Z0-9]{16}$`)

// describeClaim names the user of a signature that was not accepted. An unknown access key may be a secret in the wrong field.
func (c *exchange) describeClaim(accessKey string) {
	r := &c.span.Record
	r.Unverified = true
	if who := c.server.keys.Of(auth.WithToken(accessKey, signature.SessionToken(&c.Call))); who.Name != access.Anonymous {
		r.User = who.Name
	}
	if r.User != "" || c.server.stores(accessKey) || usualAccessKey.MatchString(accessKey) {
		r.AccessKey = strings.Clone(accessKey)
	}
}

// stores reports whether the masters keep an access key, even a key that can't sign.
func (s *Server) stores(accessKey string) bool { return s.ring != nil && s.ring.Stores(accessKey) }

var (
	// shownFields are the fields of S3 errors that never hold a credential.
	shownFields = []string{"Detail", "HeadersNotSigned", "Expires", "ServerTime", "ArgumentName"}
	// quotedPart finds where an error quotes a piece of a malformed credential.
	quotedPart = regexp.MustCompile(`(component|terminal|service|date format|credential date) "(\\.|[^"\\]){17,}"`)
)

// reason says why a request has failed. An administrator reads it, so it may say more than the client's response.
func (c *exchange) reason(err error) string {
	e := s3err.From(reply.S3Error(err))
	text := quotedPart.ReplaceAllString(e.Text(), "$1 "+live.Hidden)
	switch owner := c.Get("x-amz-expected-bucket-owner"); {
	case e.Code == s3err.SignatureDoesNotMatch:
		text = cmp.Or(c.mismatch(e), text)
	case e.Code == s3err.InvalidAccessKeyID:
		text = c.unknownKey()
	case e.Code.Status() >= http.StatusInternalServerError && !errors.Is(err, e.Code): // the cause, as in the log
		text = err.Error()
	case !errors.Is(err, s3err.AccessDenied):
	case c.Rights.LastRefusal() != "" && text == s3err.From(s3err.AccessDenied).Message:
		text = c.Rights.LastRefusal()
	case c.Rights.LastRefusal() != "":
		text = c.Rights.LastRefusal() + ". " + text
	case owner != "" && c.In != nil && owner != c.In.Owner:
		text = "x-amz-expected-bucket-owner is not the bucket's owner, " + c.In.Owner
	}
	for _, f := range e.Fields {
		if slices.Contains(shownFields, f.Name) {
			text += " (" + f.Name + ": " + f.Value + ")"
		}
	}
	return string(e.Code) + ": " + text
}

func (c *exchange) unknownKey() string {
	switch accessKey, _ := c.claimedCredential(); {
	case !c.server.stores(accessKey):
		return fmt.Sprintf("this gateway knows no such access key (%d characters)", len(accessKey))
	case c.server.keys.Of(accessKey).Name != access.Anonymous:
		return "the key is stored as a hash, so it can't sign S3 requests"
	}
	return "the key or its user is disabled, has expired, or was sealed with another cluster secret: see s3.key.list"
}

// mismatch describes what the server has signed. It returns "" if the error has a message that says more.
func (c *exchange) mismatch(e *s3err.Error) string {
	if len(e.Fields) == 0 {
		return ""
	}
	const text = "the secret key is wrong, or the request was changed after it was signed"
	i := slices.IndexFunc(e.Fields, func(f s3err.Field) bool { return f.Name == "CanonicalRequest" })
	if i < 0 { // version 2 and forms: their signed texts hold tokens
		return text
	}
	c.span.Record.Canonical = publicCanonical(e.Fields[i].Value)
	_, region := c.claimedCredential()
	return fmt.Sprintf("%s. The client has named the region %.32q; every region is accepted. Compare the client's canonical request with the server's", text, region)
}

// The parameters and headers whose values a canonical request shows. Any other may hold a secret, as x-amz-meta-* and cookies do.
var (
	shownParams = []string{"X-Amz-Algorithm", "X-Amz-Date", "X-Amz-Expires", "X-Amz-SignedHeaders", "delimiter", "encoding-type", "list-type",
		"max-keys", "partNumber", "prefix", "versionId", "x-id"}
	shownHeaders = []string{"accept", "accept-encoding", "amz-sdk-request", "connection", "content-encoding", "content-length", "content-type", "date",
		"expect", "host", "range", "transfer-encoding", "x-amz-acl", "x-amz-checksum-mode", "x-amz-content-sha256", "x-amz-date",
		"x-amz-decoded-content-length", "x-amz-sdk-checksum-algorithm", "x-amz-storage-class", "x-amz-trailer"}
)

// publicCanonical hides the values in a canonical request. Its lines are the method, the path, the query, one line for each header,
// an empty line, the names of the headers, and the hash of the body.
func publicCanonical(canonical string) string {
	lines := strings.Split(canonical, "\n")
	if len(lines) < 6 {
		return ""
	}
	params := strings.Split(lines[2], "&")
	for i, p := range params {
		if name, _, _ := strings.Cut(p, "="); len(name) > 50 { // a token without a name
			params[i] = live.Hidden
		} else {
			params[i] = hideValue(p, "=", shownParams)
		}
	}
	lines[2] = strings.Join(params, "&")
	for i := 3; i < len(lines)-3; i++ {
		lines[i] = hideValue(lines[i], ":", shownHeaders)
	}
	return strings.Join(lines, "\n")
}

// hideValue keeps an empty value, which shows that a proxy has removed a signed header.
func hideValue(pair, separator string, shown []string) string {
	name, value, _ := strings.Cut(pair, separator)
	if value == "" || slices.Contains(shown, name) {
		return pair
	}
	return name + separator + live.Hidden
}
