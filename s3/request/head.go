package request

import "strings"

// A Head is a request without its body. The strings may lie in a buffer of the HTTP server: nothing here keeps them.
type Head struct {
	Method string
	Host   string // as the client sent it, with the port
	Path   string // as sent: percent-encoded, never cleaned
	Query  string // as sent, without the question mark
	Fields []Field

	// Forwarded says that X-Forwarded-Host and X-Forwarded-Port are from a proxy that is trusted.
	Forwarded bool
}

// A Field is a line of the header.
type Field struct {
	Name, Value string
	InQuery     bool // a presigned link carries it as a parameter
}

// SetTarget takes apart the target of the request line, also in the form that proxies get (http://host/path).
func (h *Head) SetTarget(target string) {
	if !strings.HasPrefix(target, "/") {
		if _, rest, found := strings.Cut(target, "://"); found {
			end := strings.IndexAny(rest, "/?")
			if end < 0 {
				end = len(rest)
			}
			h.Host, target = rest[:end], rest[end:]
		}
	}
	h.Path, h.Query, _ = strings.Cut(target, "?")
	if h.Path == "" {
		h.Path = "/"
	}
}

// Get returns the first field of that name, whatever its case, or "".
func (h *Head) Get(name string) string {
	v, _ := h.Lookup(name)
	return v
}

// Lookup is Get that also reports whether there is such a field.
func (h *Head) Lookup(name string) (value string, found bool) {
	for i := range h.Fields {
		if f := &h.Fields[i]; len(f.Name) == len(name) && strings.EqualFold(f.Name, name) {
			return f.Value, true
		}
	}
	return "", false
}

// forwardedHost is the host that the client used, as a trusted proxy says.
func (h *Head) forwardedHost() string {
	if !h.Forwarded {
		return ""
	}
	first, _, _ := strings.Cut(h.Get("x-forwarded-host"), ",")
	return strings.TrimSpace(first)
}

// SignedHosts yields what the client may have signed as its host. Proxies lose ports, so that there are several, but all of
// them have the name by which Parse looks for the bucket.
func (h *Head) SignedHosts(yield func(string) bool) {
	if !yield(h.Host) || !h.Forwarded {
		return
	}
	name := hostOnly(h.Host)
	if other := h.forwardedHost(); other != h.Host && hostOnly(other) == name && !yield(other) {
		return
	}
	if port := h.Get("x-forwarded-port"); port != "" {
		yield(name + ":" + port)
	}
}

// hostOnly takes off the port.
func hostOnly(host string) string {
	if i := strings.LastIndexByte(host, ':'); i >= 0 && !strings.HasSuffix(host, "]") {
		return host[:i]
	}
	return host
}
