package signature

import (
	"crypto/hmac"
	"crypto/sha1"
	"crypto/subtle"
	"encoding/base64"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"

	"weed/internal/http/field"
	"weed/s3/request"
	"weed/s3/s3err"
)

// signedV2 are the parameters that a signature of version 2 covers.
var signedV2 = map[string]bool{
	"accelerate": true, "acl": true, "analytics": true, "cors": true, "defaultObjectAcl": true, "delete": true,
	"inventory": true, "lifecycle": true, "location": true, "logging": true, "metrics": true, "notification": true,
	"object-lock": true, "partNumber": true, "policy": true, "replication": true, "requestPayment": true,
	"response-cache-control": true, "response-content-disposition": true, "response-content-encoding": true,
	"response-content-language": true, "response-content-type": true, "response-expires": true, "restore": true,
	"select": true, "select-type": true, "storageClass": true, "tagging": true, "torrent": true, "uploadId": true,
	"uploads": true, "versionId": true, "versioning": true, "versions": true, "website": true,
}

// needV4 are subresources that are refused with any signature of version 2.
var needV4 = []string{"retention", "legal-hold", "quota", "leading-slash", "rewind", "lifecycle-preview", "explain"}

// checkCoverage refuses a request that has the same string to sign as a request with another effect.
func checkCoverage(c *request.Call, inLink bool) error {
	// Version 2 covers a fixed list of subresources. The holder of a link for a bucket could add any other one, and so change a setting.
	// Only a read with the signature in its header may name one: the holder of the key sends that request.
	switch name := c.Subresource(); {
	case name == "" || signedV2[name]:
	case slices.Contains(needV4, name):
		return s3err.InvalidRequest.Because("The subresource %s needs Signature Version 4.", name)
	case inLink || c.Method != http.MethodGet:
		return s3err.AccessDenied.Because("The subresource %s needs Signature Version 4.", name)
	}
	// The string to sign does not escape its separators. A value that holds one could swallow the next signed name.
	for _, p := range c.Params {
		if signedV2[p.Name] && holdsSignedParam(p.Value) {
			return ambiguous(p.Name)
		}
	}
	for i := range c.Fields {
		if f := &c.Fields[i]; (f.InQuery || isAmz(f.Name)) && !field.Valid(f.Name, f.Value) {
			return ambiguous(f.Name)
		}
	}
	return nil
}

func holdsSignedParam(value string) bool {
	for _, pair := range strings.Split(value, "&")[1:] {
		if name, _, _ := strings.Cut(pair, "="); signedV2[name] {
			return true
		}
	}
	return false
}

func ambiguous(name string) error {
	return s3err.AccessDenied.Because("A signature of version 2 can't cover this value of %.100q. Use Signature Version 4.", name)
}

// verifyV2 checks a signature of version 2, in the Authorization field or in a link.
func (v *Verifier) verifyV2(c *request.Call, s *seal, inLink bool, now time.Time) error {
	if err := checkCoverage(c, inLink); err != nil {
		return err
	}
	var accessKey, signature, date string
	if inLink {
		accessKey, signature, date = c.Params.Get("AWSAccessKeyId"), c.Params.Get("Signature"), c.Params.Get("Expires")
		if err := checkExpires(date, accessKey, signature, now); err != nil {
			return err
		}
	} else {
		credential := strings.TrimPrefix(c.Get("authorization"), prefixV2)
		colon := strings.LastIndexByte(credential, ':')
		if colon < 0 {
			return s3err.InvalidArgument.Because("AWS authorization header is invalid. Expected AwsAccessKeyId:signature")
		}
		accessKey, signature = credential[:colon], credential[colon+1:]
		var err error
		if date, err = dateV2(c, now); err != nil {
			return err
		}
	}
	secret, err := v.secret(c, accessKey)
	if err != nil {
		return err
	}
	matches := func(path string) bool {
		return subtle.ConstantTimeCompare([]byte(signV2(secret, stringToSignV2(c, date, path))), []byte(signature)) == 1
	}
	right := false
	for path := range c.SignedPaths {
		right = right || matches(path) ||
			c.Key == "" && !strings.HasSuffix(path, "/") && matches(path+"/") || // some clients send /bucket and sign /bucket/
			matches(string(appendPath(nil, path))) // a proxy that removes a prefix encodes the rest in its own way
	}
	if !right {
		return s3err.SignatureDoesNotMatch.With("AWSAccessKeyId", strings.Clone(accessKey)).
			With("SignatureProvided", strings.Clone(signature)).With("StringToSign", string(stringToSignV2(c, date, c.Prefix+c.Path)))
	}
	s.accessKey, s.payload = accessKey, c.Get(contentSHA256)
	return nil
}

func checkExpires(expires, accessKey, signature string, now time.Time) error {
	if expires == "" || accessKey == "" || signature == "" {
		return s3err.AccessDenied.Because("Query-string authentication requires the Signature, Expires and AWSAccessKeyId parameters")
	}
	seconds, err := strconv.ParseInt(expires, 10, 64)
	if err != nil {
		return s3err.AccessDenied.Because("Invalid date (should be seconds since epoch): %.40s", expires)
	}
	if now.Unix() > seconds {
		return expired(time.Unix(seconds, 0), now)
	}
	return nil
}

// dateV2 checks the clocks, and returns the date as it is signed: not at all when x-amz-date has it.
func dateV2(c *request.Call, now time.Time) (string, error) {
	text, inAmz := c.Lookup("x-amz-date")
	if !inAmz {
		text = c.Get("date")
	}
	signed, err := parseDate(text)
	if err != nil {
		return "", err
	}
	if inAmz {
		text = ""
	}
	return text, checkSkew(signed, now)
}

func signV2(secret string, text []byte) string {
	mac := hmac.New(sha1.New, []byte(secret))
	mac.Write(text)
	return base64.StdEncoding.EncodeToString(mac.Sum(nil))
}

// stringToSignV2 writes the request as its signer wrote it.
func stringToSignV2(c *request.Call, date, path string) []byte {
	t := append(make([]byte, 0, 256), c.Method...)
	for _, line := range []string{c.Get("content-md5"), c.Get("content-type"), date} {
		t = append(append(t, '\n'), line...)
	}
	t = append(t, '\n')
	t = appendAmzFields(t, &c.Head)
	if c.ByHost {
		t = append(append(t, '/'), c.Bucket...)
	}
	t = append(t, path...)
	return appendSignedParams(t, c.Params)
}

func isAmz(name string) bool {
	const prefix = "x-amz-"
	return len(name) >= len(prefix) && strings.EqualFold(name[:len(prefix)], prefix)
}

// appendAmzFields appends the x-amz- fields, in a link also those that are parameters.
func appendAmzFields(dst []byte, h *request.Head) []byte {
	var signed []request.Field
	for _, f := range h.Fields {
		if isAmz(f.Name) {
			signed = append(signed, request.Field{Name: strings.ToLower(f.Name), Value: f.Value})
		}
	}
	slices.SortFunc(signed, func(a, b request.Field) int { return strings.Compare(a.Name, b.Name) })
	for _, f := range signed {
		dst = append(dst, f.Name+":"+f.Value+"\n"...)
	}
	return dst
}

// appendSignedParams appends the parameters that are signed, in order, as "name=value" or as "name" when it has no value.
func appendSignedParams(dst []byte, params request.Query) []byte {
	signed := slices.DeleteFunc(slices.Clone(params), func(p request.Param) bool { return !signedV2[p.Name] })
	slices.SortStableFunc(signed, func(a, b request.Param) int { return strings.Compare(a.Name, b.Name) })
	separator := byte('?')
	for _, p := range signed {
		if dst = append(append(dst, separator), p.Name...); p.Value != "" {
			dst = append(append(dst, '='), p.Value...)
		}
		separator = '&'
	}
	return dst
}
