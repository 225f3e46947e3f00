package signature

import (
	"io"
	"net/http"
	"net/mail"
	"strings"
	"time"

	"weed/s3/checksum"
	"weed/s3/request"
	"weed/s3/s3err"
)

// MaxSkew is how far the clocks of client and server may be apart.
const MaxSkew = 15 * time.Minute

// Keys finds the secret of an access key. It may be asked by many goroutines at once.
type Keys interface {
	Secret(accessKey string) (secret string, found bool)
}

// LateKeys are Keys that learn of some keys only after their start.
type LateKeys interface {
	// Complete reports whether a key that is not found does not exist.
	Complete() bool
}

// Sessions finds the secret of a temporary key. It may be asked by many goroutines at once.
type Sessions interface {
	// SessionSecret returns an error of package s3err if the token is not valid for the key.
	SessionSecret(accessKey, token string) (string, error)
}

// A Verifier opens requests. It is safe for use by many goroutines.
type Verifier struct {
	// Sessions is set before the first request. If it is nil, every token is refused.
	Sessions Sessions
	// Late is set before the first request, if the keys are not all known from the start.
	Late LateKeys

	keys  Keys
	cache keyCache
}

// New returns a Verifier for signatures with keys.
func New(keys Keys) *Verifier { return &Verifier{keys: keys} }

// Opened is a request whose signature is right.
type Opened struct {
	AccessKey string // of the signer; "" for a request without a signature
	Body      *Body  // nil when there is none
}

// Open checks the signature of c and returns its signer and its body. Length is the body's as HTTP declares it, or -1.
// The body computes the checksums of want, besides those that it is checked against. An error after the signature was
// found right comes with the signer.
func (v *Verifier) Open(c *request.Call, body io.Reader, length int64, want checksum.Set, now time.Time) (Opened, error) {
	if err := checkPayload(c.Get(contentSHA256)); err != nil {
		return Opened{}, err
	}
	var s seal
	var err error
	switch kind := mechanism(c); kind {
	case headerV4:
		err = v.verifyHeader(c, &s, length != 0, now)
	case queryV4:
		err = v.verifyLink(c, &s, now)
	case headerV2, queryV2:
		err = v.verifyV2(c, &s, kind == queryV2, now)
	case several:
		err = s3err.InvalidArgument.Because("Only one auth mechanism allowed; only the X-Amz-Algorithm query parameter, " +
			"Signature query string parameter or the Authorization header should be specified")
	case unheard:
		err = unheardOf(c.Get("authorization"))
	case anonymous:
		s.payload = c.Get(contentSHA256)
	}
	if err != nil {
		return Opened{}, err
	}
	o := Opened{AccessKey: s.accessKey}
	if length == 0 && c.Method != "PUT" && c.Method != "POST" {
		return o, s.checkNoBody()
	}
	o.Body, err = newBody(c, &s, body, length, want)
	return o, err
}

func unheardOf(authorization string) error {
	text := "Unsupported Authorization Type"
	kind, _, found := strings.Cut(authorization, " ")
	if !found {
		text = "Authorization header is invalid -- one and only one ' ' (space) required."
	}
	return s3err.InvalidArgument.Because("%s", text).With("ArgumentName", "Authorization").With("ArgumentValue", strings.Clone(kind))
}

// A seal is what a signature says of the body.
type seal struct {
	accessKey string
	payload   string // x-amz-content-sha256 as it was signed, or ""

	// Version 4 only: what signatures of chunks are made of.
	key         *signingKey
	date, scope string
	signature   [sumBytes]byte
}

// checkNoBody is for requests that have none, which are most.
func (s *seal) checkNoBody() error {
	switch s.payload {
	case "", unsignedPayload, emptySHA256:
		return nil
	}
	return s3err.XAmzContentSHA256Mismatch.With("ClientComputedContentSHA256", s.payload).With("S3ComputedContentSHA256", emptySHA256)
}

// A mechanismKind is a place and a version of a signature.
type mechanismKind byte

const (
	anonymous mechanismKind = iota
	headerV4
	queryV4
	headerV2
	queryV2
	unheard
	several
)

const (
	algorithmV4 = "AWS4-HMAC-SHA256"
	prefixV2    = "AWS "
)

func mechanism(c *request.Call) mechanismKind {
	kind := anonymous
	if auth := c.Get("authorization"); auth != "" {
		switch {
		case strings.HasPrefix(auth, algorithmV4):
			kind = headerV4
		case strings.HasPrefix(auth, prefixV2):
			kind = headerV2
		default:
			kind = unheard
		}
	}
	for i := range c.Params {
		var in mechanismKind
		switch c.Params[i].Name {
		case "X-Amz-Algorithm", "X-Amz-Signature", "X-Amz-Credential":
			in = queryV4
		case "AWSAccessKeyId", "Signature":
			in = queryV2
		default:
			continue
		}
		if kind != anonymous && kind != in {
			return several
		}
		kind = in
	}
	return kind
}

// Signed reports whether a request claims to have a signature, in its header or its query.
func Signed(c *request.Call) bool { return mechanism(c) != anonymous }

// CoversHost reports whether the signature of a request, if it is right, proves the host from which the bucket is taken. Version 4
// signs the host. Version 2 signs the bucket.
func CoversHost(c *request.Call) bool {
	kind := mechanism(c)
	return kind == headerV4 || kind == queryV4 || c.ByHost && (kind == headerV2 || kind == queryV2)
}

// parseDate reads the time of a signature in any form that clients send: those of HTTP, of mail (with -0000) and of x-amz-date.
func parseDate(text string) (time.Time, error) {
	for _, parse := range []func(string) (time.Time, error){http.ParseTime, mail.ParseDate, func(s string) (time.Time, error) { return time.Parse(shortTime, s) }} {
		if t, err := parse(text); err == nil {
			return t, nil
		}
	}
	return time.Time{}, s3err.AccessDenied.Because("AWS authentication requires a valid Date or x-amz-date header.")
}

// checkSkew compares the time of a signature with the server's.
func checkSkew(signed, now time.Time) error {
	if d := now.Sub(signed); d <= MaxSkew && d >= -MaxSkew {
		return nil
	}
	return s3err.RequestTimeTooSkewed.Because("The difference between the request time (%s) and the server's time (%s) is too large: set the clocks.",
		signed.UTC().Format(time.RFC3339), now.UTC().Format(time.RFC3339)).
		With("RequestTime", signed.UTC().Format(shortTime)).
		With("ServerTime", now.UTC().Format(time.RFC3339)).
		With("MaxAllowedSkewMilliseconds", "900000")
}

// SessionToken returns the token that a request has in a header, in its link or in its form, or "".
func SessionToken(c *request.Call) string { return c.Get("x-amz-security-token") }

// secret finds the secret of the access key that has signed c.
func (v *Verifier) secret(c *request.Call, accessKey string) (string, error) {
	token := SessionToken(c)
	switch {
	case token != "" && v.Sessions == nil:
		return "", s3err.InvalidToken.For("this gateway lacks the cluster's secret, so it accepts no temporary keys")
	case token != "":
		return v.Sessions.SessionSecret(accessKey, token)
	}
	complete := v.Late == nil || v.Late.Complete() // before the search, or keys that arrive in between would be missed
	secret, found := v.keys.Secret(accessKey)
	if !found && !complete { // clients retry this error, but not an unknown key
		return "", s3err.ServiceUnavailable.For("no master has reported the keys yet")
	}
	if !found || accessKey == "" {
		return "", s3err.InvalidAccessKeyID.With("AWSAccessKeyId", strings.Clone(accessKey))
	}
	return secret, nil
}
