// Package cors decides which origins a bucket lets browsers talk to, and with which answers.
//
// It owns the rules and their matching. Browsers must see the real error of a request that failed, so that the fields of
// Answer belong to every answer, whatever its status; a preflight carries no signature and needs no right.
package cors

import (
	"slices"
	"strconv"
	"strings"

	"weed/internal/http/field"
	"weed/s3/s3err"
)

// MaxRules is how many rules a bucket may have.
const MaxRules = 100

// A Rule lets some origins send some requests. Origins and headers may hold one star each, for any text.
type Rule struct {
	ID      string   `json:"id,omitempty"`
	Origins []string `json:"origins"`
	Methods []string `json:"methods"`
	Headers []string `json:"headers,omitempty"` // that a request may have
	Expose  []string `json:"expose,omitempty"`  // that a page may read from the answer

	MaxAgeSeconds int  `json:"maxAgeSeconds,omitempty"` // for which a browser remembers a preflight; S3 takes less than 0, too
	ZeroMaxAge    bool `json:"zeroMaxAge,omitempty"`    // MaxAgeSeconds was given as 0, and is not absent
}

// methods are those that a rule may allow. Their case counts.
var methods = []string{"GET", "PUT", "POST", "DELETE", "HEAD"}

// badHeader is what S3 says of every header field that can't exist, also of one to expose.
const badHeader = "AllowedHeader \"%s\" contains invalid character."

// Check accepts a configuration that can be evaluated as it stands.
func Check(rules []Rule) error {
	if len(rules) == 0 || len(rules) > MaxRules {
		return s3err.MalformedXML.For("a CORS configuration has 1 to %d rules", MaxRules)
	}
	for i := range rules {
		r := &rules[i]
		if len(r.Origins) == 0 || len(r.Methods) == 0 {
			return s3err.MalformedXML.For("a CORS rule needs AllowedOrigin and AllowedMethod")
		}
		for _, m := range r.Methods {
			if !slices.Contains(methods, m) {
				return s3err.InvalidRequest.Because("Found unsupported HTTP method in CORS config. Unsupported method is %.40s", m)
			}
		}
		for _, o := range r.Origins {
			if strings.Count(o, "*") > 1 {
				return s3err.InvalidRequest.Because("AllowedOrigin \"%s\" can not have more than one wildcard.", o)
			}
		}
		for _, h := range r.Headers {
			if strings.Count(h, "*") > 1 {
				return s3err.InvalidRequest.Because("AllowedHeader \"%s\" can not have more than one wildcard.", h)
			}
			if !field.ValidName(h) {
				return s3err.InvalidRequest.Because(badHeader, h)
			}
		}
		for _, h := range r.Expose {
			if strings.Contains(h, "*") {
				return s3err.InvalidRequest.Because("ExposeHeader %q contains wildcard. We currently do not support wildcard for ExposeHeader.", h)
			}
			if !field.ValidName(h) {
				return s3err.InvalidRequest.Because(badHeader, h)
			}
		}
	}
	return nil
}

// Default returns the rules that let the pages of some origins send every request, and read every header of the response.
func Default(origins []string) []Rule {
	if len(origins) == 0 {
		return nil
	}
	// Browsers ignore the star for requests with cookies, and uploads in parts need the ETag.
	return []Rule{{Origins: origins, Methods: methods, Headers: []string{"*"}, Expose: []string{"ETag", "*"}, MaxAgeSeconds: 600}}
}

// A Field is a header field of an answer.
type Field struct{ Name, Value string }

// Preflight answers OPTIONS. Method and headers are those of Access-Control-Request-Method and -Headers.
func Preflight(rules []Rule, origin, method, headers string) ([]Field, error) {
	if origin == "" {
		return nil, s3err.BadRequest.Because("Insufficient information. Origin request header needed.")
	}
	if !slices.Contains(methods, method) {
		return nil, s3err.BadRequest.Because("Invalid Access-Control-Request-Method: %s", method)
	}
	for name := range strings.SplitSeq(headers, ",") {
		if trimmed := strings.TrimSpace(name); trimmed != "" && !field.ValidName(trimmed) {
			return nil, s3err.BadRequest.Because("Access-Control-Request-Headers \"%s\" contains invalid character.", name)
		}
	}
	names := split(headers)
	for i := range rules {
		r := &rules[i]
		if pattern := r.match(origin, method); pattern != "" && r.allows(names) {
			fields := r.answer(pattern, origin)
			if len(names) > 0 {
				fields = append(fields, Field{"Access-Control-Allow-Headers", strings.Join(names, ", ")})
			}
			if r.MaxAgeSeconds > 0 || r.ZeroMaxAge {
				fields = append(fields, Field{"Access-Control-Max-Age", strconv.Itoa(r.MaxAgeSeconds)})
			}
			return fields, nil
		}
	}
	return nil, s3err.AccessForbidden.With("Method", method).With("ResourceType", "OBJECT")
}

// Answer returns the fields of an answer to a request that has an Origin, or none when no rule lets it.
func Answer(rules []Rule, origin, method string) []Field {
	if origin == "" {
		return nil
	}
	for i := range rules {
		if pattern := rules[i].match(origin, method); pattern != "" {
			return rules[i].answer(pattern, origin)
		}
	}
	return nil
}

// match returns the pattern that lets the origin, or "".
func (r *Rule) match(origin, method string) string {
	if !slices.Contains(r.Methods, method) {
		return ""
	}
	for _, o := range r.Origins {
		if matches(o, origin) {
			return o
		}
	}
	return ""
}

func (r *Rule) allows(names []string) bool {
	for _, name := range names {
		if !slices.ContainsFunc(r.Headers, func(h string) bool { return matches(strings.ToLower(h), name) }) {
			return false
		}
	}
	return true
}

func (r *Rule) answer(pattern, origin string) []Field {
	var fields []Field
	if pattern == "*" {
		fields = append(fields, Field{"Access-Control-Allow-Origin", "*"})
	} else {
		fields = append(fields, Field{"Access-Control-Allow-Origin", origin}, Field{"Access-Control-Allow-Credentials", "true"})
	}
	fields = append(fields, Field{"Access-Control-Allow-Methods", strings.Join(r.Methods, ", ")},
		Field{"Vary", "Origin, Access-Control-Request-Headers, Access-Control-Request-Method"})
	if len(r.Expose) > 0 {
		fields = append(fields, Field{"Access-Control-Expose-Headers", strings.Join(r.Expose, ", ")})
	}
	return fields
}

// matches compares text with a pattern that may hold one star.
func matches(pattern, text string) bool {
	before, after, star := strings.Cut(pattern, "*")
	if !star {
		return pattern == text
	}
	return len(text) >= len(before)+len(after) && strings.HasPrefix(text, before) && strings.HasSuffix(text, after)
}

// split returns the names of a list with commas between, in lower case.
func split(list string) []string {
	var names []string
	for name := range strings.SplitSeq(list, ",") {
		if name = strings.ToLower(strings.TrimSpace(name)); name != "" {
			names = append(names, name)
		}
	}
	return names
}
