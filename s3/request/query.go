package request

import (
	"strings"

	"weed/s3/s3err"
)

// A Query holds the parameters of a request in their order, decoded.
type Query []Param

// A Param is one of them.
type Param struct{ Name, Value string }

// Get returns the first value of that name, or "". Names are as in the service model, such as uploadId.
func (q Query) Get(name string) string {
	v, _ := q.Lookup(name)
	return v
}

// Lookup is Get that also reports whether there is such a parameter.
func (q Query) Lookup(name string) (value string, found bool) {
	for i := range q {
		if q[i].Name == name {
			return q[i].Value, true
		}
	}
	return "", false
}

const maxParams = 256

// ParseQuery takes a query apart. A plus sign is a space here, as forms and most clients have it.
func ParseQuery(raw string) (Query, error) {
	if raw == "" {
		return nil, nil
	}
	n := strings.Count(raw, "&") + 1
	if n > maxParams {
		return nil, s3err.InvalidURI.Because("the query has more than %d parameters", maxParams)
	}
	q := make(Query, 0, n)
	for raw != "" {
		var pair string
		pair, raw, _ = strings.Cut(raw, "&")
		if pair == "" {
			continue
		}
		name, value, _ := strings.Cut(pair, "=")
		name, ok1 := Unescape(name, true)
		value, ok2 := Unescape(value, true)
		if !ok1 || !ok2 {
			return nil, s3err.InvalidURI.Because("a parameter of the query is not percent-encoded as it should be: %.100q", pair)
		}
		q = append(q, Param{name, value})
	}
	return q, nil
}

// Unescape decodes %XX once, and a plus sign when plusIsSpace. It reports false for a % without two hex digits.
func Unescape(s string, plusIsSpace bool) (string, bool) {
	if strings.IndexByte(s, '%') < 0 && (!plusIsSpace || strings.IndexByte(s, '+') < 0) {
		return s, true
	}
	out := make([]byte, 0, len(s))
	for i := 0; i < len(s); i++ {
		switch c := s[i]; {
		case c == '%':
			if i+2 >= len(s) {
				return "", false
			}
			high, low := unhex(s[i+1]), unhex(s[i+2])
			if high > 15 || low > 15 {
				return "", false
			}
			out = append(out, high<<4|low)
			i += 2
		case c == '+' && plusIsSpace:
			out = append(out, ' ')
		default:
			out = append(out, c)
		}
	}
	return string(out), true
}

func unhex(c byte) byte {
	switch {
	case c >= '0' && c <= '9':
		return c - '0'
	case c >= 'a' && c <= 'f':
		return c - 'a' + 10
	case c >= 'A' && c <= 'F':
		return c - 'A' + 10
	}
	return 255
}
