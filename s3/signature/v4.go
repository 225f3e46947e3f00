package signature

import (
	"cmp"
	"crypto/subtle"
	"encoding/hex"
	"errors"
	"slices"
	"strconv"
	"strings"
	"time"

	"weed/s3/request"
	"weed/s3/s3err"
)

const (
	shortTime       = "20060102T150405Z"
	contentSHA256   = "x-amz-content-sha256"
	unsignedPayload = "UNSIGNED-PAYLOAD"
	emptySHA256     = "e3b0c44298fc1c149afbf4c8996fb92427ae41e4649b934ca495991b7852b855"

	// MaxLinkSeconds is how long a presigned link of version 4 may be good for: a week.
	MaxLinkSeconds = 7 * 24 * 60 * 60
)

// A claim is what a signature of version 4 says of itself.
type claim struct {
	credential, accessKey    string
	day, region, scope       string
	signedHeaders, signature string
	date                     string // as signed
	payload                  string
	inLink                   bool
	service                  string // that the credential must name; "" for s3
}

func (m *claim) cacheKey() cacheKey {
	return cacheKey{m.accessKey, m.day, m.region, cmp.Or(m.service, "s3")}
}

// readCredential takes apart accessKey/day/region/s3/aws4_request. An access key may hold slashes. An error begins with
// where the credential stands.
func (m *claim) readCredential(code s3err.Code, where string) error {
	malformed := func(format string, args ...any) error { return code.Because(where+format, args...) }
	rest := m.credential
	var parts [4]string
	for i := len(parts) - 1; i >= 0; i-- {
		slash := strings.LastIndexByte(rest, '/')
		if slash < 0 {
			return malformed("the Credential is mal-formed; expecting \"<YOUR-AKID>/YYYYMMDD/REGION/SERVICE/aws4_request\".")
		}
		rest, parts[i] = rest[:slash], rest[slash+1:]
	}
	m.accessKey, m.day, m.region = rest, parts[0], parts[1]
	m.scope = m.credential[len(rest)+1:]
	if parts[3] != "aws4_request" {
		return malformed("incorrect terminal %q. This endpoint uses \"aws4_request\".", parts[3])
	}
	if service := cmp.Or(m.service, "s3"); parts[2] != service {
		return malformed("incorrect service %q. This endpoint belongs to %q.", parts[2], service)
	}
	if _, err := time.Parse("20060102", m.day); err != nil {
		return malformed("incorrect date format %q. This date in the credential must be in the format \"yyyyMMdd\".", m.day)
	}
	return nil
}

// verifyHeader checks a signature in the Authorization field.
func (v *Verifier) verifyHeader(c *request.Call, s *seal, hasBody bool, now time.Time) error {
	algorithm, rest, _ := strings.Cut(c.Get("authorization"), " ")
	if algorithm != algorithmV4 {
		return unheardOf(c.Get("authorization"))
	}
	var m claim
	if err := m.readAuthorization(rest); err != nil {
		return err
	}
	signed, err := m.readDate(c)
	if err != nil {
		return err
	}
	if err := checkSkew(signed, now); err != nil {
		return err
	}
	if m.payload = c.Get(contentSHA256); m.payload == "" {
		if hasBody {
			return s3err.InvalidRequest.Because("Missing required header for this request: x-amz-content-sha256 (UNSIGNED-PAYLOAD will do)")
		}
		m.payload = emptySHA256 // older versions of curl sign it without sending it
	}
	return v.verifyClaim(c, &m, s)
}

// inHeader begins what is said of a malformed Authorization field.
const inHeader = "The authorization header is malformed; "

func (m *claim) readAuthorization(fields string) error {
	malformed := func(format string, args ...any) error {
		return s3err.AuthorizationHeaderMalformed.Because(inHeader+format, args...)
	}
	if strings.Count(fields, ",") != 2 {
		return malformed("the authorization header requires three components: Credential, SignedHeaders, and Signature.")
	}
	for field := range strings.SplitSeq(fields, ",") {
		field = strings.TrimSpace(field)
		name, value, found := strings.Cut(field, "=")
		if !found {
			return malformed("the authorization component %q is malformed.", field)
		}
		switch name {
		case "Credential":
			m.credential = value
		case "SignedHeaders":
			m.signedHeaders = value
		case "Signature":
			m.signature = value
		}
	}
	switch "" {
	case m.credential:
		return malformed("missing Credential.")
	case m.signedHeaders:
		return malformed("missing SignedHeaders.")
	case m.signature:
		return malformed("missing Signature.")
	}
	return m.readCredential(s3err.AuthorizationHeaderMalformed, inHeader)
}

// readDate finds the time of a signature in the header.
func (m *claim) readDate(c *request.Call) (time.Time, error) {
	m.date = c.Get("x-amz-date")
	signed, err := time.Parse(shortTime, m.date)
	if err != nil {
		if signed, err = parseDate(cmp.Or(m.date, c.Get("date"))); err != nil {
			return signed, err
		}
		m.date = signed.UTC().Format(shortTime)
	}
	if !strings.HasPrefix(m.date, m.day) {
		return signed, s3err.AuthorizationHeaderMalformed.Because(inHeader + "Invalid credential date. Date is not the same as X-Amz-Date.")
	}
	return signed, nil
}

// verifyLink checks a presigned link.
func (v *Verifier) verifyLink(c *request.Call, s *seal, now time.Time) error {
	const code = s3err.AuthorizationQueryParametersError
	q := c.Params
	m := claim{inLink: true, credential: q.Get("X-Amz-Credential"), signedHeaders: q.Get("X-Amz-SignedHeaders"),
		signature: q.Get("X-Amz-Signature"), date: q.Get("X-Amz-Date"), payload: c.Get(contentSHA256)}
	expires := q.Get("X-Amz-Expires")
	if m.credential == "" || m.signedHeaders == "" || m.signature == "" || m.date == "" || expires == "" {
		return code.Because("Query-string authentication version 4 requires the X-Amz-Algorithm, X-Amz-Credential, X-Amz-Signature, " +
			"X-Amz-Date, X-Amz-SignedHeaders, and X-Amz-Expires parameters.")
	}
	if q.Get("X-Amz-Algorithm") != algorithmV4 {
		return code.Because("X-Amz-Algorithm only supports \"AWS4-HMAC-SHA256\"")
	}
	if err := m.readCredential(code, "Error parsing the X-Amz-Credential parameter; "); err != nil {
		return err
	}
	signed, err := time.Parse(shortTime, m.date)
	if err != nil {
		return code.Because("X-Amz-Date must be in the ISO8601 Long Format \"yyyyMMdd'T'HHmmss'Z'\"")
	}
	if !strings.HasPrefix(m.date, m.day) {
		return code.Because("Invalid credential date %q. This date is not the same as X-Amz-Date: %q.", m.day, m.date[:8])
	}
	seconds, err := strconv.ParseInt(expires, 10, 64)
	switch {
	case err != nil:
		return code.Because("X-Amz-Expires should be a number")
	case seconds < 0:
		return code.Because("X-Amz-Expires must be non-negative")
	case seconds > MaxLinkSeconds:
		return code.Because("X-Amz-Expires must be less than a week (in seconds); that is, the given X-Amz-Expires must be less than 604800 seconds")
	}
	if signed.Sub(now) > MaxSkew {
		return checkSkew(signed, now)
	}
	if end := signed.Add(time.Duration(seconds) * time.Second); now.After(end) {
		return expired(end, now).With("X-Amz-Expires", expires)
	}
	sent := m.payload
	m.payload = cmp.Or(sent, unsignedPayload)
	err = v.verifyClaim(c, &m, s)
	if m.payload != unsignedPayload && errors.Is(err, s3err.SignatureDoesNotMatch) {
		// The link was made before the body was known, and its user has added the hash. The body is checked against it.
		m.payload = unsignedPayload
		if v.verifyClaim(c, &m, s) == nil {
			s.payload = sent
			return nil
		}
	}
	return err
}

func expired(end, now time.Time) *s3err.Error {
	return s3err.AccessDenied.Because("Request has expired.").
		With("Expires", end.UTC().Format(time.RFC3339)).With("ServerTime", now.UTC().Format(time.RFC3339))
}

// verifyClaim compares the signature with the one that the secret gives.
func (v *Verifier) verifyClaim(c *request.Call, m *claim, s *seal) error {
	secret, err := v.secret(c, m.accessKey)
	if err != nil {
		return err
	}
	if err := checkSigned(c, m); err != nil {
		return err
	}
	if n, err := hex.Decode(s.signature[:], []byte(m.signature[:min(len(m.signature), 2*sumBytes)])); err != nil || n != sumBytes || len(m.signature) != 2*sumBytes {
		return s3err.SignatureDoesNotMatch.With("SignatureProvided", strings.Clone(m.signature))
	}
	key, cached := v.cache.find(m.cacheKey(), secret)
	b := buffers.Get().(*buffer)
	defer buffers.Put(b)
	if !b.matches(c, m, key, &s.signature) {
		b.canonicalRequest(c, m, c.Host, c.Prefix+c.Path) // the error shows the likeliest form
		b.stringToSign(m)
		return s3err.SignatureDoesNotMatch.With("AWSAccessKeyId", strings.Clone(m.accessKey)).
			With("SignatureProvided", strings.Clone(m.signature)).
			With("StringToSign", string(b.toSign)).With("CanonicalRequest", string(b.request))
	}
	if !cached {
		v.cache.keep(m.cacheKey(), key)
	}
	s.accessKey, s.payload, s.key, s.date, s.scope = m.accessKey, m.payload, key, m.date, m.scope
	return nil
}

// matches reports whether the signature is right for one of the forms that the request may have had before a proxy.
func (b *buffer) matches(c *request.Call, m *claim, key *signingKey, signature *[sumBytes]byte) bool {
	for host := range c.SignedHosts {
		for path := range c.SignedPaths {
			b.canonicalRequest(c, m, host, path)
			b.stringToSign(m)
			var sum [sumBytes]byte
			key.sign(b.toSign, &sum)
			if subtle.ConstantTimeCompare(sum[:], signature[:]) == 1 {
				return true
			}
		}
	}
	return false
}

// checkSigned wants the host and every x-amz- field to be signed: others could be changed on the way.
func checkSigned(c *request.Call, m *claim) error {
	var missing []string
	if !isSigned(m.signedHeaders, "host") {
		missing = append(missing, "host")
	}
	for i := range c.Fields {
		f := &c.Fields[i]
		if f.InQuery || !isAmz(f.Name) || isSigned(m.signedHeaders, f.Name) {
			continue
		}
		// CloudFront adds the first. The signature covers the second in any case, as the last line of the canonical request.
		if name := strings.ToLower(f.Name); name != "x-amz-cf-id" && name != contentSHA256 {
			missing = append(missing, name)
		}
	}
	if missing == nil {
		return nil
	}
	slices.Sort(missing)
	return s3err.AccessDenied.Because("There were headers present in the request which were not signed").With("HeadersNotSigned", strings.Join(missing, ", "))
}

// isSigned finds a name in a list with semicolons between.
func isSigned(list, name string) bool {
	for len(list) >= len(name) {
		end := strings.IndexByte(list, ';')
		if end < 0 {
			end = len(list)
		}
		if end == len(name) && strings.EqualFold(list[:end], name) {
			return true
		}
		list = list[min(end+1, len(list)):]
	}
	return false
}
