package request

import "strings"

// A Head is a request without its body. The strings may lie in a buffer of the HTTP server: nothing here keeps them.
type Head struct {
	Method string
	Host   string // as the client sent it, with the port
	Path   string // as sent: percent-encoded, never cleaned
	Query  string // as sent, without the question mark
	Fields []Field

	// Forwarded says that X-Forwarded-Host and X-Forwarded-Port count: they are from a trusted proxy, or the caller accepts the
	// request only if its signature covers them.
	Forwarded bool
	// Prefix is what a trusted proxy has removed from the beginning of Path. The client may have signed it.
	Prefix string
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

// SetFields takes apart the header lines of a request that the HTTP server has accepted, and appends them to Fields. Signatures
// cover headers as they arrived: a library's view joins, drops and rewrites some.
func (h *Head) SetFields(lines string) {
	for line := range strings.Lines(lines) {
		folded := line[0] == ' ' || line[0] == '\t'
		if line = strings.Trim(line, " \t\r\n"); folded && len(h.Fields) > 0 {
			last := &h.Fields[len(h.Fields)-1]
			last.Value = strings.Trim(last.Value+" "+line, " ")
		} else if name, value, found := strings.Cut(line, ":"); found {
			h.Fields = append(h.Fields, Field{Name: name, Value: strings.TrimLeft(value, " \t")})
		}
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

// SignedHosts yields what the client may have signed as its host. Proxies lose ports, and clients disagree on whether a default
// port is signed, so that there are several. All of them have the name by which Parse looks for the bucket.
func (h *Head) SignedHosts(yield func(string) bool) {
	if !yield(h.Host) {
		return
	}
	name := hostOnly(h.Host)
	switch h.Host[len(name):] {
	case "":
		if !yield(name+":443") || !yield(name+":80") {
			return
		}
	case ":443", ":80":
		if !yield(name) {
			return
		}
	}
	if !h.Forwarded {
		return
	}
	if other := h.forwardedHost(); other != h.Host && hostOnly(other) == name && !yield(other) {
		return
	}
	if port, _, _ := strings.Cut(h.Get("x-forwarded-port"), ","); port != "" {
		yield(name + ":" + port)
	}
}

// SignedPaths yields what the client may have signed as its path.
func (h *Head) SignedPaths(yield func(string) bool) {
	if h.Prefix == "" || yield(h.Prefix+h.Path) {
		yield(h.Path)
	}
}

// hostOnly takes off the port.
func hostOnly(host string) string {
	if i := strings.LastIndexByte(host, ':'); i >= 0 && !strings.HasSuffix(host, "]") {
		return host[:i]
	}
	return host
}
